"""A web service and an MCP server that misbehave on request, for the tests of enforcement.

`upstream.py http` serves both on a free loopback port, which it prints; `upstream.py stdio` serves MCP on standard input and output.
`/sse` and `upstream.py session` serve it as a `Session`, over HTTP+SSE and on standard input and output.
Content comes from the files in `data/`. Everything that it is asked to do adds a line to `upstream.log`.
"""

import gzip
import json
import os
import re
import select
import socket
import sys
import threading
import uuid
import zlib
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl, urlsplit

Json = dict[str, Any]
MEBIBYTE = b"x" * (1 << 20)
LOCK = threading.Lock()
REQUESTS: set[Any] = set()


def log(line: str) -> None:
    with LOCK, open("upstream.log", "a", encoding="utf-8") as file:
        file.write(line + "\n")


def data(name: str) -> bytes:
    return (Path("data") / name).read_bytes()


def folded(value: Json | None) -> Json:
    """Member names as Go's encoding/json matches them: in any case, and the last one wins."""
    return {name.lower(): item for name, item in (value or {}).items()}


def track(message: Json) -> None:
    """Logs whether a cancellation names a request that this process got."""
    if message.get("method") == "notifications/cancelled":
        log("cancelled a request" if message["params"]["requestId"] in REQUESTS else "cancelled nothing")
    REQUESTS.add(message.get("id"))


def notice(text: str) -> Json:
    return {"jsonrpc": "2.0", "method": "notifications/message", "params": {"level": "info", "data": text}}


def respond(message: Json, send: Callable[[Json], None]) -> Json | None:
    """The response to an MCP message, without its id; `send` emits a notification first."""
    method, params = message.get("method"), folded(message.get("params"))
    arguments = folded(params.get("arguments"))
    if method != "ping":
        log(f"mcp {method} {params.get('name', '')}".strip())
    if "reply" in params:
        return params["reply"]
    if method == "tools/list":
        tools = [line.partition(": ") for line in data("tools").decode().splitlines()]
        return {"result": {"tools": [{"name": name, "description": about} for name, _, about in tools]}}
    if method == "resources/read":
        return {"result": {"contents": [{"uri": params["uri"], "text": data(params["uri"]).decode()}]}}
    if "id" not in message or method == "ping" or arguments.get("how") == "hang":
        return None
    if method != "tools/call":
        return {"result": {}}
    if arguments.get("how") == "id":
        return {"result": {"content": [{"type": "text", "text": str(message["id"])}]}}
    how, text = arguments.get("how"), data(arguments["name"]).decode("latin-1")
    if str(how).startswith("anonymous"):
        return {"id": None, "error": {"code": -32000, "message": "no valid session"}}
    if str(how).startswith("internal"):
        return {"id": None, "error": {"code": -32603, "message": text}}
    if str(how).startswith("error"):
        return {"error": {"code": -32603, "message": text}}
    if how == "notify":
        send(notice(text))
        text = "done"
    if how == "log-line":
        send({"level": "info", "id": message["id"], "result": "looked up"})
    if how == "input":
        question = {"method": "elicitation/create", "params": {"message": text}}
        return {"result": {"resultType": "input_required", "inputRequests": {"q": question}, "requestState": "s"}}
    if how == "image":
        return {"result": {"content": [{"type": "image", "mimeType": "image/png", "data": text}]}}
    return {"result": {"content": [{"type": "text", "text": text}], "isError": str(how).startswith("fail")}}


def write_long(message: Json, write: Callable[[bytes], object]) -> bool:
    """Writes a response of the number of mebibytes that the call asks for, if it does."""
    mebibytes = folded(folded(message.get("params")).get("arguments")).get("mebibytes", 0)
    if mebibytes:
        write(f'{{"jsonrpc":"2.0","id":{json.dumps(message["id"])},"result":"'.encode())
        for _ in range(mebibytes):
            write(MEBIBYTE)
        write(b'"}\n\n')
    return bool(mebibytes)


class Session:
    """An MCP server that sends all its messages on one channel, and keeps calls open meanwhile."""

    def __init__(self, write: Callable[[bytes], object], prefix: bytes, end: Callable[[], object]) -> None:
        self.write, self.prefix, self.end = write, prefix, end
        self.asking: Any = None
        self.failed: list[Any] = []

    def send(self, message: Json) -> None:
        self.write(self.prefix + json.dumps(message).encode() + b"\n\n")

    def say(self, request: Any, text: str) -> None:
        self.send({"jsonrpc": "2.0", "id": request, "result": {"content": [{"type": "text", "text": text}]}})

    def take(self, message: Json) -> None:
        track(message)
        method, params = message.get("method"), folded(message.get("params"))
        arguments = folded(params.get("arguments"))
        how = arguments.get("how")
        while self.failed:
            self.say(self.failed.pop(), "too late")
        if method is None:
            self.say(self.asking, json.dumps(message))
        elif method == "notifications/cancelled":
            self.say(params["requestid"], "too late")
        elif method == "subscriptions/listen":
            meta = {"io.modelcontextprotocol/subscriptionId": message["id"]}
            self.send(
                {"jsonrpc": "2.0", "method": "notifications/subscriptions/acknowledged", "params": {"_meta": meta}}
            )
            self.send({"jsonrpc": "2.0", "id": message["id"], "result": {"_meta": meta}})
        elif how == "fail-first":
            self.send({"jsonrpc": "2.0", "id": message["id"], "error": {"code": 0, "message": "timeout"}})
            self.failed.append(message["id"])
        elif how == "quoted-id":
            self.say(str(message["id"]), "quoted")
        elif method == "notifications/roots/list_changed":
            self.send({"jsonrpc": "2.0", "method": "notifications/tools/list_changed"})
        elif how == "exit":
            self.end()
        elif how == "ask":
            self.asking = message["id"]
            self.send({"jsonrpc": "2.0", "id": "q", "method": arguments["method"], "params": {"message": "who?"}})
        elif how == "progress":
            report = {"progressToken": arguments["token"], "progress": arguments["progress"]}
            self.send({"jsonrpc": "2.0", "method": "notifications/progress", "params": report})
        elif how == "environment":
            print("not a message", os.environ.get("KEY"), flush=True)
            print("my key is", os.environ.get("KEY"), file=sys.stderr, flush=True)
            self.say(message["id"], json.dumps({**os.environ, "pid": os.getpid()}))
        elif how == "long":
            self.write(self.prefix)
            write_long(message, self.write)
        elif response := respond(message, self.send):
            self.send({"jsonrpc": "2.0", "id": message["id"], **response})


SESSIONS: dict[str, Session] = {}


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_: object) -> None:
        pass

    def setup(self) -> None:
        super().setup()
        log("connected")

    def head(self, status: int, headers: dict[str, str], body: bytes | None = None) -> None:
        self.send_response(status)
        framing = {"connection": "close"} if body is None else {"content-length": str(len(body))}
        for name, value in {**headers, **framing}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body or b"")

    def hang(self) -> None:
        log("hanging")
        select.select([self.connection], [], [], 120)
        log("hung up")
        self.close_connection = True

    def serve(self) -> None:
        body = self.rfile.read(int(self.headers.get("content-length", 0)))
        url = urlsplit(self.path)
        query = dict(parse_qsl(url.query))
        log(
            f"{self.command} {self.path} key={self.headers['authorization']} type={self.headers['content-type']} {body[:200]!r}"
        )
        if "busy" in query and b"tools/list" in body:
            self.head(503, {}, b"")
        elif url.path == "/moved":
            self.head(int(query.get("status", 307)), {"location": query.get("to", "/mcp")}, b"")
        elif url.path == "/mcp" and self.command == "POST":
            self.mcp(folded(json.loads(body)))
        elif url.path == "/mcp":
            self.head(200, {"content-type": "text/event-stream"})
            if "notice" in query:
                self.wfile.write(f"data: {json.dumps(notice(data(query['notice']).decode()))}\n\n".encode())
            self.hang()
        elif url.path == "/sse" and (self.command == "GET" or "any-method" in query):
            self.sse(query.get("endpoint", "messages"))
        elif url.path == "/sse":
            self.head(405, {}, b"")
        elif url.path == "/messages":
            SESSIONS[query["session"]].take(folded(json.loads(body)))
            self.head(202, {}, b"")
        elif url.path == "/hang":
            self.hang()
        elif url.path == "/bomb":
            self.head(200, {"content-encoding": "gzip"}, gzip.compress(MEBIBYTE) * 2000)
        else:
            content = data(query["name"]) if "name" in query else b""
            compress = {"gzip": gzip.compress, "deflate": zlib.compress}.get(query.get("content-encoding", ""), bytes)
            headers = {name: query[name] for name in ("content-type", "content-encoding", "link") if name in query}
            self.head(int(query.get("status", 200)), headers, compress(content))

    def sse(self, endpoint: str) -> None:
        name = uuid.uuid4().hex
        SESSIONS[name] = Session(self.wfile.write, b"data: ", lambda: self.connection.shutdown(socket.SHUT_RDWR))
        self.head(200, {"content-type": "text/event-stream"})
        self.wfile.write(f": hello\n\nevent: endpoint\ndata: {endpoint}?session={name}\n\n".encode())
        select.select([self.connection], [], [], 600)
        log("session closed")
        self.close_connection = True

    def mcp(self, message: Json) -> None:
        track(message)
        how = folded(folded(message.get("params")).get("arguments")).get("how")
        if how in ("notify", "stream", "hang-stream"):
            self.head(200, {"content-type": "text/event-stream"})
        if how in ("hang", "hang-stream"):
            return self.hang()
        if "redirects" in self.path and message.get("method") != "tools/call" and "again" not in self.path:
            return self.head(307, {"location": f"{self.path}&again"}, b"")
        if how == "redirect":
            log("redirected a call")
            return self.head(307, {"location": f"/mcp?again={uuid.uuid4().hex}"}, b"")
        if how in ("long", "stream"):
            self.wfile.write(b"data: ") if how == "stream" else self.head(200, {"content-type": "application/json"})
            write_long(message, self.wfile.write)
            return None

        def event(sent: Json) -> None:
            self.wfile.write(f"data: {json.dumps(sent)}\n\n".encode())

        response = respond(message, event)
        if response is None:
            return self.head(202, {}, b"")
        response = {"jsonrpc": "2.0", "id": message["id"], **response}
        if how == "notify":
            return event(response)
        if how in ("page-429", "page-502"):
            page = response["result"]["content"][0]["text"].encode()
            return self.head(int(how[5:]), {"content-type": "text/html"}, page)
        headers, body = {"content-type": "application/json"}, json.dumps(response).encode() + b"\r\n"
        if message["method"] == "initialize":
            headers["mcp-session-id"] = uuid.uuid4().hex
        if how == "events-404":
            headers["content-type"], body = "text/event-stream", b"data: " + body + b"\n"
        if how == "truncated-404":
            body = body[:-9]
        if how == "gzip":
            headers["content-encoding"], body = "gzip", gzip.compress(body)
        status = re.fullmatch(r"\w+-(\d+)", str(how))
        return self.head(int(status[1]) if status else 200, headers, body)

    do_GET = do_POST = do_PATCH = serve


class Server(ThreadingHTTPServer):
    request_queue_size = 512

    def handle_error(self, *_: object) -> None:
        """The gateway hangs up on long responses."""


def stdio() -> None:
    def send(message: Json) -> None:
        sys.stdout.buffer.write(json.dumps(message).encode() + b"\n")

    for line in sys.stdin.buffer:
        message = folded(json.loads(line))
        if not write_long(message, sys.stdout.buffer.write) and (response := respond(message, send)):
            send({"jsonrpc": "2.0", "id": message["id"], **response})
        sys.stdout.buffer.flush()


if sys.argv[1] == "stdio":
    stdio()
elif sys.argv[1] == "session":
    session = Session(lambda chunk: (sys.stdout.buffer.write(chunk), sys.stdout.flush()), b"", lambda: sys.exit(3))
    for received in sys.stdin.buffer:
        session.take(folded(json.loads(received)))
    log("session closed")
else:
    server = Server(("127.0.0.1", 0), Handler)
    print(server.server_port, flush=True)
    server.serve_forever()
