# Runs long tasks on the leader, one at a time. Needs Ruby 3, and is meant to be translated to your language.
#
# Three threads take part in a task: one does the work, the main thread renews the deadline, and a watchdog exits the
# process if the deadline is about to pass.
require "json"
require "net/http"
require "securerandom"

SIDECAR = URI(ENV.fetch("TENURE_URL", "http://127.0.0.1:4040"))
# client:     gives leadership to this process only.
# stretch:    accepts longer deadlines while the nodes stall.
# continuous: promises to poll during a task. Without it, a frozen process whose HTTP library keeps its connection open
#             remains the leader for 20 s.
POLL = "/leader?client=#{SecureRandom.uuid}&stretch=true&continuous=true"

# Replace this with one task, and send the token with every write.
def work(token)
  warn "starting a task with token #{token}"
  sleep(5)
  warn "finished the task"
end

# Returns seconds on a monotonic clock, because the wall clock can jump.
def now
  Process.clock_gettime(Process::CLOCK_MONOTONIC)
end

# Returns the sidecar's JSON response, whatever its status is, and adds the deadline. A response that grants no time, or
# a failed request, has a deadline in the past.
def call(method, path)
  sent = now
  http = Net::HTTP.new(SIDECAR.host, SIDECAR.port, nil) # nil bypasses any proxy
  http.read_timeout = 1
  response = JSON.parse(http.send_request(method, path).body)
  response["deadline"] = sent + response.fetch("remainingMs", 0) / 1000.0 - 0.2 # leaves 0.2 s in which to exit
  response
rescue StandardError => error
  warn "no response from the sidecar: #{error}"
  { "deadline" => 0 }
end

# Returns a new deadline for the token, or 0 if there is none.
def renew(token)
  response = call("GET", POLL)
  if response["reason"] == "draining" # a handover is waiting for this task
    call("POST", "/extend?token=#{token}&stretch=true")["deadline"]
  elsif response["token"] == token
    response["deadline"]
  else
    0
  end
end

def run_task(token, deadline)
  task = Thread.new { work(token) }
  Thread.new do # the watchdog, which a slow request cannot delay
    while task.alive?
      if now > deadline
        warn "exiting, because leadership was lost during a task"
        exit!(1) # ends all threads at once
      end
      sleep(0.05)
    end
  end
  until task.join(0.2) # waits for up to 0.2 s, and raises the task's error if it has failed
    deadline = [deadline, renew(token)].max
  end
rescue StandardError # The task's thread has printed the error. An exit would take the whole pod out of its Services.
  call("POST", "/resign?token=#{token}&failed=true") # lets a healthy pod take over
  sleep(2)
end

token = nil
stopping = false
trap("TERM") { stopping = true } # lets the current task finish

until stopping
  response = call("GET", POLL)
  if response["isLeader"] && now < response["deadline"]
    token = response["token"]
    run_task(token, response["deadline"])
  else
    call("POST", "/resign?token=#{token}") if token && response["reason"] == "draining"
    sleep(0.1)
  end
end
call("POST", "/resign?token=#{token}") if token
