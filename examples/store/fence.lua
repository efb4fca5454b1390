-- A Redis script that rejects stale fencing tokens. KEYS[1] is a hash, ARGV[1] the token and ARGV[2] the value.
-- The token is stored as the string in which it arrived, because tostring and cjson round numbers to 14 digits.

-- [script]
if not string.match(ARGV[1], '^%d+$') then return redis.error_reply('ERR the token must be a decimal integer') end
if tonumber(ARGV[1]) < tonumber(redis.call('HGET', KEYS[1], 'token') or 0) then return 0 end
redis.call('HSET', KEYS[1], 'token', ARGV[1], 'value', ARGV[2])
return 1
-- [/script]
