"""Asks a server what standard input says, with the official client for Python, and prints what came of it: as client.js does."""

import asyncio
import json
import sys
import time
from typing import Any

import anyio
import httpx2
from mcp import Client, MCPError, StdioServerParameters, types
from mcp.client import stdio
from mcp.client.sse import sse_client
from mcp.client.streamable_http import streamable_http_client
from pydantic import BaseModel

Json = dict[str, Any]
events: list[Json] = []
# The library would kill the server after two seconds, and a busy machine needs longer to end one.
stdio.PROCESS_TERMINATION_TIMEOUT = 20.0


def plain(value: Any) -> Any:
    return value.model_dump(mode="json", by_alias=True, exclude_none=True) if isinstance(value, BaseModel) else value


def http_transport(url: str) -> Any:
    """Sends `initialized` only once the event stream is open. The library does both concurrently and may miss notifications."""
    if url.endswith("/sse"):
        return sse_client(url)
    is_open = asyncio.Event()

    async def before(request: httpx2.Request) -> None:
        if b"notifications/initialized" in request.content:
            await asyncio.wait_for(is_open.wait(), 30)

    async def after(response: httpx2.Response) -> None:
        if response.request.method == "GET":
            is_open.set()

    hooks: Json = {"request": [before], "response": [after]}
    return streamable_http_client(url, http_client=httpx2.AsyncClient(event_hooks=hooks, timeout=300))


class Session:
    """One connection to a server."""

    def __init__(self, server: Json, roots: list[Json], mode: str) -> None:
        async def note(message: Any) -> None:
            # Progress is noted with its call; that of a call that was given up may come or not.
            if not isinstance(message, types.ProgressNotification):
                events.append(plain(message) if isinstance(message, BaseModel) else {"method": repr(message)})

        async def list_roots(context: Any) -> types.ListRootsResult:
            events.append({"method": "roots/list"})
            return types.ListRootsResult.model_validate({"roots": roots})

        async def sample(context: Any, params: types.CreateMessageRequestParams) -> types.CreateMessageResult:
            events.append({"method": "sampling/createMessage", "params": plain(params)})
            content = types.TextContent(type="text", text="ünsampled")
            return types.CreateMessageResult(role="assistant", model="none", content=content)

        async def elicit(context: Any, params: types.ElicitRequestParams) -> types.ElicitResult:
            events.append({"method": "elicitation/create", "params": plain(params)})
            return types.ElicitResult(action="accept", content={"name": "Zoë"})

        self.client = Client(
            http_transport(server["url"]) if "url" in server else StdioServerParameters(**server),
            mode=mode,
            message_handler=note,
            list_roots_callback=list_roots,
            sampling_callback=sample,
            elicitation_callback=elicit,
        )

    async def complete(self, ref: Json, argument: Json, context: Json | None = None) -> types.CompleteResult:
        kind = types.PromptReference if ref["type"] == "ref/prompt" else types.ResourceTemplateReference
        return await self.client.complete(kind(**ref), argument, (context or {}).get("arguments"))

    async def together(self, steps: list[Json]) -> list[Json]:
        return await asyncio.gather(*(self.take(step) for step in steps))

    async def wait(self, method: str, times: int) -> None:
        with anyio.fail_after(10):
            while sum(event["method"] == method for event in events) < times:  # noqa: ASYNC110
                await anyio.sleep(0.02)

    async def take(self, step: Json) -> Json:
        method, params = step["method"], step["params"]
        progress: list[list[Any]] = []
        scope = anyio.CancelScope()

        async def on_progress(*report: Any) -> None:
            progress.append(list(report))
            if step["cancel"]:
                scope.cancel()

        if method == "call_tool":
            params = {**params, "progress_callback": on_progress}
        result = None
        try:
            with scope:
                result = plain(await getattr(self if hasattr(self, method) else self.client, method)(**params))
        except MCPError as error:
            return {"error": plain(error.error), "progress": progress}
        except Exception as error:
            return {"error": repr(error), "progress": progress}
        return {"error" if scope.cancelled_caught else "result": result, "progress": progress}


async def main() -> None:
    told = json.load(sys.stdin)
    session = Session(told["server"], told["roots"], told["mode"])
    async with session.client as client:
        hello = [client.protocol_version, client.server_info, client.server_capabilities, client.instructions]
        answers = [await session.take(step) for step in told["steps"]]
        closing = time.monotonic()
    ends = time.monotonic() - closing < stdio.PROCESS_TERMINATION_TIMEOUT
    print(json.dumps({"hello": [plain(each) for each in hello], "answers": answers, "events": events, "ends": ends}))


asyncio.run(main())
