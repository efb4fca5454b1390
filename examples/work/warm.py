"""A stand-in for a program that starts slowly, and works only while it is promoted. See standby.sh."""

import os
import select
import time
from http.server import BaseHTTPRequestHandler, HTTPServer

token: int | None = None


def work(token: int) -> None:
    print(f"working with token {token}", flush=True)


class Control(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response_only(204)
        self.end_headers()

    def do_POST(self) -> None:
        global token
        command, _, argument = self.path.partition("?token=")
        token = int(argument) if command == "/promote" else None
        print("demoted" if token is None else "promoted", flush=True)
        self.do_GET()


time.sleep(3)  # stands for loading a model or filling a cache
server = HTTPServer(("127.0.0.1", int(os.environ.get("CONTROL_PORT", "8081"))), Control)
print("warm", flush=True)

# One thread handles the commands and does the work, so no work is in progress when a demotion returns.
while True:
    # Handle every waiting request first, so that none of them waits for more than one item of work.
    while select.select([server], [], [], 0.5)[0]:
        server.handle_request()
    if token is not None:
        work(token)
