"""A minimal MCP client, in place of the editor that the quick start uses."""

import json
import subprocess
from pathlib import Path
from typing import Any


class Client:
    """An MCP client that starts the server of its configuration."""

    def __init__(self, configuration: Path, env: dict[str, str]) -> None:
        print("[the client restarts]")
        server = json.loads(configuration.read_text())["mcpServers"]["files"]
        command = [server["command"], *server["args"]]
        self.process = subprocess.Popen(command, env=env, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.count = 0
        client = {"name": "editor", "version": "1"}
        self.request("initialize", {"protocolVersion": "2025-06-18", "capabilities": {}, "clientInfo": client})
        self.send({"method": "notifications/initialized"})
        self.request("tools/list", {})

    def send(self, message: dict[str, Any]) -> None:
        print(json.dumps({"jsonrpc": "2.0", **message}), file=self.process.stdin, flush=True)

    def request(self, method: str, params: dict[str, Any]) -> Any:
        self.count += 1
        self.send({"id": self.count, "method": method, "params": params})
        return next(m for m in map(json.loads, self.process.stdout or []) if m.get("id") == self.count)["result"]

    def call(self, tool: str, runs: bool, **arguments: Any) -> str:
        result = self.request("tools/call", {"name": tool, "arguments": arguments})
        text: str = result["content"][0]["text"]
        print(f"[the model calls {tool} {json.dumps(arguments)}]\n{text}", flush=True)
        if runs == result.get("isError", False):
            raise SystemExit(f"the call should {'' if runs else 'not '}have run")
        return text
