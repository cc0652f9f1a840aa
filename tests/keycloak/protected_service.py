"""A service that accepts only tokens that Keycloak has issued for it. It is an HTTP tool, and a proxy in front of real MCP servers."""

import json
import threading
from contextlib import closing
from dataclasses import dataclass
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

from keycloak import Keycloak

AUDIENCE = "tools"


@dataclass
class Visit:
    """A request. `user` is empty if its token was refused."""

    token: str
    user: str
    path: str
    body: str


class ProtectedService(ThreadingHTTPServer):
    """`ports` has the port of the MCP server for each path. Any other path returns the caller's name and token."""

    def __init__(self, keycloak: Keycloak, ports: dict[str, int]) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.keycloak, self.ports, self.url = keycloak, ports, f"http://127.0.0.1:{self.server_port}"
        self.visits: list[Visit] = []
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, *_: Any) -> None:
        """Streams break when the test stops the programs."""


class Handler(BaseHTTPRequestHandler):
    server: ProtectedService

    def log_message(self, *_: Any) -> None:
        pass

    def head(self, status: int, headers: dict[str, str]) -> None:
        self.send_response(status)
        for name, value in headers.items():
            self.send_header(name, value)
        self.end_headers()

    def forward(self, port: int, body: bytes) -> None:
        with closing(HTTPConnection("127.0.0.1", port)) as connection:
            connection.request(self.command, self.path, body, dict(self.headers))
            with connection.getresponse() as response:
                passed = ("content-type", "mcp-session-id")
                self.head(
                    response.status, {name: response.headers[name] for name in passed if name in response.headers}
                )
                while data := response.read1():
                    self.wfile.write(data)

    def serve(self) -> None:
        body = self.rfile.read(int(self.headers.get("content-length", 0)))
        token = self.headers.get("authorization", "").removeprefix("Bearer ")
        claims = self.server.keycloak.introspect(AUDIENCE, token)
        user = claims["username"] if claims["active"] and AUDIENCE in claims["aud"] else ""
        self.server.visits.append(Visit(token, user, self.path, body.decode()))
        if not user:
            self.head(401, {"www-authenticate": 'Bearer error="invalid_token"'})
        elif port := self.server.ports.get(self.path.partition("?")[0]):
            self.forward(port, body)
        else:
            self.head(200, {"content-type": "application/json"})
            self.wfile.write(json.dumps({"text": f"{user} sent {token}"}).encode())

    do_GET = do_POST = do_DELETE = serve
