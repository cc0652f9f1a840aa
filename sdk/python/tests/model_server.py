"""A scripted server with the OpenAI and Anthropic APIs, for their real clients."""

from __future__ import annotations

import gzip
import json
import threading
from collections.abc import Callable
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

import anthropic
import openai

from assent_ledger import Price

Json = dict[str, Any]
PRICES: dict[str, Price] = {"m": {"input": 2, "output": 10, "cached_input": 0.5, "cache_write": 2.5}}
INPUT_TOKENS, INPUT_COST = 60, 10 * 2 + 40 * 0.5 + 10 * 2.5
"""Every request has 10 plain tokens, 40 from the cache, and 10 that are written to it."""
CACHE = {"cached_tokens": 40, "cache_write_tokens": 10}
PARTS = ("hél", "lo")


def chat(body: Json, output: int) -> tuple[Json, list[Any]]:
    usage = {
        "prompt_tokens": 60,
        "completion_tokens": output,
        "total_tokens": 60 + output,
        "prompt_tokens_details": CACHE,
    }
    choice = {"index": 0, "finish_reason": "stop", "message": {"role": "assistant", "content": "héllo"}}
    deltas = [{"delta": {"role": "assistant", "content": part}} for part in PARTS] + [
        {"delta": {}, "finish_reason": "stop"}
    ]
    chunks: list[Json] = [{"choices": [{"index": 0, **delta}], "usage": None} for delta in deltas]
    if body.get("stream_options", {}).get("include_usage"):
        chunks.append({"choices": [], "usage": usage})
    return {"choices": [choice], "usage": usage}, [
        *({"object": "chat.completion.chunk", **each} for each in chunks),
        "[DONE]",
    ]


def responses(_: Json, output: int) -> tuple[Json, list[Any]]:
    usage = {"input_tokens": 60, "output_tokens": output, "total_tokens": 60 + output, "input_tokens_details": CACHE}
    item = {"type": "message", "role": "assistant", "content": [{"type": "output_text", "text": "héllo"}]}
    whole = {"object": "response", "status": "completed", "output": [item], "usage": usage}
    created = {"type": "response.created", "response": {"status": "in_progress", "output": [], "usage": None}}
    return whole, [created, {"type": "response.completed", "response": whole}]


def messages(_: Json, output: int) -> tuple[Json, list[Any]]:
    usage = {"input_tokens": 10, "cache_read_input_tokens": 40, "cache_creation_input_tokens": 10, "output_tokens": 1}
    start = {"type": "message", "role": "assistant", "content": [], "usage": usage}
    whole = {**start, "content": [{"type": "text", "text": "héllo"}], "usage": {**usage, "output_tokens": output}}
    return whole, [
        {"type": "message_start", "message": start},
        {"type": "content_block_start", "index": 0, "content_block": {"type": "text", "text": ""}},
        *({"type": "content_block_delta", "index": 0, "delta": {"type": "text_delta", "text": part}} for part in PARTS),
        {"type": "content_block_stop", "index": 0},
        {
            "type": "message_delta",
            "delta": {"stop_reason": "end_turn"},
            "usage": {"input_tokens": None, "output_tokens": output},
        },
        {"type": "message_stop"},
    ]


def embeddings(*_: object) -> tuple[Json, list[Any]]:
    return {"data": [{"index": 0, "embedding": [0.5]}], "usage": {"prompt_tokens": 3, "total_tokens": 3}}, []


def event_text(event: Any) -> bytes:
    name = f"event: {event['type']}\n" if "type" in event else ""
    return f"{name}data: {event if isinstance(event, str) else json.dumps(event, ensure_ascii=False)}\n\n".encode()


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: ModelServer

    def do_POST(self) -> None:
        body = json.loads(self.rfile.read(int(self.headers["content-length"])))
        self.server.requests.append(body)
        fault = self.server.faults.pop(0) if self.server.faults else ""
        apis = {"completions": chat, "responses": responses, "messages": messages, "embeddings": embeddings}
        api = apis.get(self.path.partition("?")[0].rpartition("/")[2])
        whole, events = api(body, self.server.output(body)) if api else ({"input_tokens": 3}, [])
        if isinstance(fault, dict):
            whole |= fault
        is_stream = body.get("stream") and not isinstance(fault, int)
        content = b"".join(map(event_text, events)) if is_stream else json.dumps(whole).encode()
        self.send_response(fault if isinstance(fault, int) else 200)
        self.send_header("content-type", "text/event-stream" if is_stream else "application/json")
        self.send_header("retry-after-ms", "1")
        self.send_header("transfer-encoding", "chunked")
        self.send_header("connection", "close")
        if fault == "gzip":
            content = gzip.compress(content)
            self.send_header("content-encoding", "gzip")
        elif fault in ("break", "stall"):
            content = event_text(events[0])
        self.end_headers()
        # Small chunks split events and characters.
        chunks = (content[at : at + 37] for at in range(0, len(content), 37))
        with suppress(ConnectionError):
            self.wfile.write(b"".join(b"%x\r\n%s\r\n" % (len(chunk), chunk) for chunk in chunks))
            if fault == "stall":
                self.rfile.read()
            elif fault != "break":
                self.wfile.write(b"0\r\n\r\n")

    def log_message(self, *_: Any) -> None:
        pass


class ModelServer(ThreadingHTTPServer):
    request_queue_size = 128

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.requests: list[Json] = []
        self.faults: list[int | str | Json] = []
        """For the next requests: a status, `gzip`, `break`, `stall`, or members that replace those of the response."""
        self.output: Callable[[Json], int] = lambda _: 7
        threading.Thread(target=self.serve_forever, args=[0.01], daemon=True).start()

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()

    def client(self, library: Any, is_async: bool = False, **options: Any) -> Any:
        name = ("Async" if is_async else "") + {openai: "OpenAI", anthropic: "Anthropic"}[library]
        # Loading the system's certificates takes longer than a test.
        http = (library.DefaultAsyncHttpxClient if is_async else library.DefaultHttpxClient)(
            verify=False, trust_env=False
        )
        given = {"api_key": "none", "base_url": f"http://127.0.0.1:{self.server_port}", "http_client": http}
        return getattr(library, name)(**given | options)
