# Runs tasks of any length on the leader, one at a time. Needs Ruby 3, and is meant to be translated to your language.

# Replace this with one task, and send the token with every write.
def work(token)
  warn "starting a task with token #{token}"
  sleep(5)
  warn "finished the task"
end

# [readme]
require "json"
require "net/http"
require "securerandom"

SIDECAR = URI(ENV.fetch("TENURE_URL", "http://127.0.0.1:4040"))
POLL = "/leader?client=#{SecureRandom.uuid}&stretch=true&continuous=true"

def now = Process.clock_gettime(Process::CLOCK_MONOTONIC) # the wall clock can jump

# Returns the JSON response, whatever its status is, and adds the deadline.
def call(method, path)
  sent = now
  http = Net::HTTP.new(SIDECAR.host, SIDECAR.port, nil) # nil bypasses any proxy
  http.read_timeout = 1
  reply = JSON.parse(http.send_request(method, path).body)
  reply.merge("deadline" => sent + reply.fetch("remainingMs", 0) / 1000.0 - 0.2) # leaves 0.2 s in which to exit
rescue => error
  warn "no response from the sidecar: #{error}"
  { "deadline" => 0 }
end

# Returns a new deadline for the token, or one in the past.
def renew(token)
  reply = call("GET", POLL)
  return call("POST", "/extend?token=#{token}&stretch=true")["deadline"] if reply["reason"] == "draining"
  reply["token"] == token ? reply["deadline"] : 0
end

# Returns whether the task succeeded.
def run_task(token, deadline)
  task = Thread.new { work(token) }
  Thread.new do # the watchdog has its own thread, because a request can hang
    sleep(0.05) while task.alive? && now < deadline
    if task.alive?
      warn "exiting, because leadership was lost during a task"
      exit!(1) # ends all threads at once
    end
  end
  deadline = [deadline, renew(token)].max until task.join(0.2) # join raises the task's error
  true
rescue # the task's thread has printed that error
  false
end

token, failures, stopping = nil, 0, false
trap("TERM") { stopping = true } # lets the current task finish
until stopping
  reply = call("GET", POLL)
  if reply["isLeader"] && now < reply["deadline"]
    token = reply["token"]
    failures = run_task(token, reply["deadline"]) ? 0 : failures + 1
    if failures >= 3
      call("POST", "/resign?token=#{token}&failed=true") # lets a healthy pod take over
      failures = 0
      sleep(2)
    end
  elsif token && reply["reason"] == "draining" # a handover is waiting for this process
    call("POST", "/resign?token=#{token}")
  end
  sleep(0.1)
end
call("POST", "/resign?token=#{token}") if token
# [/readme]
