-- A Redis script that rejects stale fencing tokens. KEYS[1] is a hash, ARGV[1] the token and ARGV[2] the value.
-- Without ARGV[2], the script claims the key and returns its value in a list, so that no value resembles a rejection.
-- The token is stored as the string in which it arrived, because tostring and cjson round numbers to 14 digits.

-- [script]
if not string.match(ARGV[1], '^%d+$') then return redis.error_reply('ERR the token must be a decimal integer') end
if tonumber(ARGV[1]) < tonumber(redis.call('HGET', KEYS[1], 'token') or 0) then return 0 end
redis.call('HSET', KEYS[1], 'token', ARGV[1])
if ARGV[2] == nil then return { redis.call('HGET', KEYS[1], 'value') } end
redis.call('HSET', KEYS[1], 'value', ARGV[2])
return 1
-- [/script]
