"""The same notes over streamable HTTP, on a free port that is printed. The answer to a call comes as a stream that breaks off before it,
and has to be asked for again."""

import json
import queue
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from server import QUESTION, answer

# What is still to be sent, by the id of the event before it.
rest = {}
answers = queue.Queue()


class Handler(BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def head(self, status, kind):
        self.send_response(status)
        self.send_header("content-type", kind)
        self.end_headers()

    def event(self, message, head=""):
        self.wfile.write(f"{head}data: {message}\r\n\r\n".encode())

    def ask(self):
        self.event(json.dumps(QUESTION))
        return answers.get(timeout=10)

    def do_GET(self):
        self.head(200, "text/event-stream")
        self.event(rest.pop(self.headers["last-event-id"]))

    def do_POST(self):
        message = json.loads(self.rfile.read(int(self.headers["content-length"])))
        if "method" not in message:
            answers.put(message)
            return self.head(202, "text/plain")
        if message["method"] != "tools/call":
            self.head(200, "application/json")
            return self.wfile.write(json.dumps(answer(message, None)).encode())
        self.head(200, "text/event-stream")
        name = str(len(rest))
        self.event("", f"id: {name}\r\nretry: 10\r\n")
        rest[name] = json.dumps(answer(message, self.ask))


server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
print(server.server_port, flush=True)
server.serve_forever()
