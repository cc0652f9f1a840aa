"""A small web server for tests: between nodes and their storage, where it lets things go wrong, or in front of a program."""

import ssl
from collections.abc import Callable
from contextlib import closing, suppress
from dataclasses import dataclass, field
from http.client import HTTPConnection, HTTPException
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Thread


@dataclass
class Answer:
    status: int
    body: bytes = b""
    headers: dict[str, str] = field(default_factory=dict)


@dataclass
class Request:
    method: str
    path: str
    body: bytes = b""
    headers: dict[str, str] = field(default_factory=dict)

    def begin(self, port: int, length: int) -> HTTPConnection:
        """Sends the headers, and so much of the body."""
        connection = HTTPConnection("127.0.0.1", port, timeout=60)
        connection.request(self.method, self.path, self.body[:length] or None, self.headers)
        return connection

    def send(self, port: int) -> Answer:
        with closing(self.begin(port, len(self.body))) as connection:
            answer = connection.getresponse()
            headers = {name.lower(): value for name, value in answer.getheaders()}
            return Answer(answer.status, answer.read(), headers)


class Relay(ThreadingHTTPServer):
    """Answers with what `answer` gives. When that raises OSError, the connection just ends."""

    request_queue_size = 128

    def __init__(self, answer: Callable[[Request], Answer], tls: ssl.SSLContext | None = None) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.answer = answer
        self.url = f"{'https' if tls else 'http'}://127.0.0.1:{self.server_port}"
        Thread(target=self.serve_forever, daemon=True).start()

    def close(self) -> None:
        self.shutdown()
        self.server_close()


class Handler(BaseHTTPRequestHandler):
    server: Relay

    def do_GET(self) -> None:
        with suppress(OSError, HTTPException):
            body = self.rfile.read(int(self.headers.get("content-length", 0)))
            answer = self.server.answer(Request(self.command, self.path, body, dict(self.headers)))
            self.send_response_only(answer.status)
            for name, value in {"content-length": str(len(answer.body)), **answer.headers}.items():
                if name not in ("connection", "keep-alive", "transfer-encoding"):
                    self.send_header(name, value)
            self.end_headers()
            if self.command != "HEAD":
                self.wfile.write(answer.body)

    do_DELETE = do_HEAD = do_POST = do_PUT = do_GET
