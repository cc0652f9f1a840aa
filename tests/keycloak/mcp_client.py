"""The official MCP client for Python: mcp_client.py URL ISSUER. It makes the call on each line of standard input, as mcp_client.js does."""

import json
import sys

import anyio
import httpx2
from mcp import Client
from mcp.client.oauth import BrowserAuth, RegisteredClient, ServerSettings
from mcp.client.streamable_http import streamable_http_client


def report(**message: object) -> None:
    print(json.dumps(message), flush=True)


async def open_url(url: str) -> None:
    report(open=url)


async def main(url: str, issuer: str) -> None:
    settings = ServerSettings(
        client=RegisteredClient(issuer=issuer, client_id="mcp-client"),
        redirect_uri="http://127.0.0.1:0/callback",
        allow_fixed_redirect_uri=True,
    )
    auth = BrowserAuth("python", server_settings={url: settings}, open_url=open_url)
    async with Client(streamable_http_client(url, http_client=httpx2.AsyncClient(auth=auth, timeout=120))) as client:
        report(tools=[tool.name for tool in (await client.list_tools()).tools])
        while line := await anyio.to_thread.run_sync(sys.stdin.readline):
            try:
                result = await client.call_tool(**json.loads(line))
                report(result=result.model_dump(mode="json", by_alias=True, exclude_none=True))
            except Exception as error:
                report(error=repr(error))


anyio.run(main, *sys.argv[1:])
