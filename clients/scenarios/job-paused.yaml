# A job that an operator has paused is not a skip, because no other pod runs it. The call fails with the reason.
- { lock: nightly-report }
- { rejects: job_paused }
- { program: tries }
- { seen: unknown, within: 5000 }
- { logs: the job is paused }
