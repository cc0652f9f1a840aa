"""A small MCP server for tests: notes in memory. Each call that reaches it adds a line to the file that its first argument names."""

import json
import sys

TOOLS = [
    {"name": "note_read", "inputSchema": {"type": "object"}, "annotations": {"readOnlyHint": True}},
    {"name": "note_write", "inputSchema": {"type": "object"}},
    {"name": "note_fail", "inputSchema": {"type": "object"}},
    {"name": "note_huge", "inputSchema": {"type": "object"}},
    {"name": "note_ask", "inputSchema": {"type": "object"}},
]
QUESTION = {
    "jsonrpc": "2.0",
    "id": "question",
    "method": "sampling/createMessage",
    "params": {"messages": [], "maxTokens": 9},
}
notes = {}


def call(name, arguments, ask, state=None):
    with open(sys.argv[1], "a", encoding="utf-8") as log:
        log.write(json.dumps([name, arguments]) + "\n")
    if name == "note_write":
        notes[arguments["name"]] = arguments["text"]
    if name == "note_ask":
        return {"content": [{"type": "text", "text": json.dumps(ask())}]}
    if name == "note_confirm" and state is None:
        return {"resultType": "input_required", "requestState": "asked"}
    if name == "note_fail" or arguments.get("name") == "broken":
        return {"content": [{"type": "text", "text": "it broke halfway"}], "isError": True}
    text = "x" * 2_000_000 if name == "note_huge" else notes.get(arguments.get("name"), "")
    return {"content": [{"type": "text", "text": text}]}


def answer(message, ask):
    """What comes of a message; `ask` puts the question to the client's model."""
    method, params = message.get("method"), message.get("params", {})
    if "id" not in message or method is None:
        return None
    results = {
        "initialize": lambda: {
            "protocolVersion": params["protocolVersion"],
            "capabilities": {"tools": {}},
            "serverInfo": {"name": "notes", "version": "1"},
        },
        "tools/list": lambda: {"tools": TOOLS},
        "tools/call": lambda: call(params["name"], params.get("arguments", {}), ask, params.get("requestState")),
        "x/echo": lambda: params,
    }
    if method not in results:
        return {"jsonrpc": "2.0", "id": message["id"], "error": {"code": -32601, "message": "unknown method"}}
    return {"jsonrpc": "2.0", "id": message["id"], "result": results[method]()}


def ask():
    print(json.dumps(QUESTION), flush=True)
    return json.loads(sys.stdin.readline())


def main():
    print("not a message: notes are ready", flush=True)
    while line := sys.stdin.readline():
        asked = json.loads(line)
        answers = [
            a for a in (answer(message, ask) for message in (asked if isinstance(asked, list) else [asked])) if a
        ]
        if answers:
            print(json.dumps(answers if isinstance(asked, list) else answers[0]), flush=True)
    sys.exit(7)


if __name__ == "__main__":
    main()
