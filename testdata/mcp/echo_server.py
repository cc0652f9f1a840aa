"""An MCP server for tests whose tools are its arguments. Each answers "ran TOOL". $ABOUT is their description, $PAGE the size of a page.

A tool written as NAME(a,b?) declares the required argument a and the optional argument b.
"""

import json
import os
import sys
from typing import Any


def tool(word: str) -> dict[str, Any]:
    name, _, rest = word.partition("(")
    schema: dict[str, Any] = {"type": "object"}
    if rest:
        arguments = rest.removesuffix(")").split(",")
        schema["properties"] = {argument.removesuffix("?"): {} for argument in arguments}
        schema["required"] = [argument for argument in arguments if not argument.endswith("?")]
    return {"name": name, "description": os.environ.get("ABOUT", ""), "inputSchema": schema}


TOOLS = [tool(word) for word in sys.argv[1:]]
PAGE = int(os.environ.get("PAGE", "100"))


def result(method: str, params: dict[str, Any]) -> dict[str, Any]:
    if method == "initialize":
        return {
            "protocolVersion": params["protocolVersion"],
            "capabilities": {"tools": {}},
            "serverInfo": {"name": "echo", "version": "1"},
        }
    if method == "tools/list":
        start = int(params.get("cursor", "0"))
        return {
            "tools": TOOLS[start : start + PAGE],
            **({"nextCursor": str(start + PAGE)} if start + PAGE < len(TOOLS) else {}),
        }
    return {"content": [{"type": "text", "text": f"ran {params['name']}"}]}


for line in sys.stdin:
    message = json.loads(line)
    # A subscription stays open.
    if "id" in message and message["method"] != "subscriptions/listen":
        print(
            json.dumps(
                {"jsonrpc": "2.0", "id": message["id"], "result": result(message["method"], message.get("params", {}))}
            ),
            flush=True,
        )
