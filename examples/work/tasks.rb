# Runs long tasks on the leader, one at a time, while a thread renews the deadline. Needs Linux and Ruby 3.
%w[json net/http securerandom].each { |library| require library }

SIDECAR = URI(ENV.fetch("TENURE_URL", "http://127.0.0.1:4040"))
POLL = "/leader?client=#{SecureRandom.uuid}&stretch=true"

def work(token) = sleep(5) # replace this with one task, and send the token with every write

def call(method, path)
  Net::HTTP.start(SIDECAR.host, SIDECAR.port, nil, read_timeout: 1) { JSON.parse(_1.send_request(method, path).body) }
rescue StandardError => error
  warn "no response from the sidecar: #{error}"
  {}
end

# The time until the deadline of a reply, less 200 ms in which to exit. It is negative if the reply has no deadline.
def time_left(reply) = reply["deadlineMonotonicNs"].to_i / 1e9 - Process.clock_gettime(Process::CLOCK_MONOTONIC) - 0.2

def run_task(grant)
  token = grant["token"]
  renewer = Thread.new do
    while sleep(0.2)
      reply = call("GET", POLL)
      reply = call("POST", "/extend?token=#{token}&stretch=true") if reply["reason"] == "draining"
      grant = reply if reply.fetch("token", token) == token && time_left(reply) > time_left(grant)
    end
  end
  watchdog = Thread.new do
    sleep(0.05) while time_left(grant).positive?
    warn "exiting, because leadership was lost during a task"
    exit!(1)
  end
  work(token)
rescue StandardError
  call("POST", "/resign?token=#{token}&failed=true") # lets a healthy pod take over while this container restarts
  raise
ensure
  [renewer, watchdog].each(&:kill)
end

stopping = token = nil
trap("TERM") { stopping = true } # lets the current task finish
until stopping
  reply = call("GET", POLL)
  call("POST", "/resign?token=#{token}") if token && reply["reason"] == "draining"
  next sleep(0.1) unless reply["isLeader"] && time_left(reply).positive?
  token = reply["token"]
  run_task(reply)
end
call("POST", "/resign?token=#{token}") if token
