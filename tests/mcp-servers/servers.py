"""The servers: how each is started, what lies ready for it, and what is asked of it."""

import os
import subprocess
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

Json = dict[str, Any]

# What writers of JSON escape in different ways, and what is no letter at all.
ODD = 'é 漢字 😀 \u2028 \u0000 \x7f \\ "quoted"\r\n\ttab \u202e'
# A commit's hash comes from its author and times, too.
ANN = {"NAME": "Ann", "EMAIL": "ann@example.com", "DATE": "1767323045 +0000"}
GIT = {f"GIT_{who}_{what}": value for who in ("AUTHOR", "COMMITTER") for what, value in ANN.items()}


@dataclass
class Server:
    """`command` names the folders that npm and PyPI install to; `steps` have the names that the client for Python gives them."""

    command: list[str]
    steps: list[Json]
    env: dict[str, str] = field(default_factory=dict)
    # The path at which it listens on $PORT, instead of its standard input: /mcp, or /sse for HTTP+SSE.
    path: str = ""
    # Whether it is reached through the gateway instead of `assent mcp`.
    gateway: bool = False
    prepare: Callable[[Path], None] = lambda folder: None


def ask(method: str, /, fails: bool = False, cancel: bool = False, **params: Any) -> Json:
    return {"method": method, "params": params, "cancel": cancel, "fails": fails}


def call(tool: str, /, fails: bool = False, cancel: bool = False, **arguments: Any) -> Json:
    return ask("call_tool", fails, cancel, name=tool, arguments=arguments)


def filesystem(folder: Path) -> Server:
    def prepare(folder: Path) -> None:
        (folder / "odd ü.txt").write_text(ODD, newline="")
        # More than one message holds in the ledger, and more than a pipe does.
        (folder / "long.txt").write_text("0123456789abcdé\n" * 150_000)
        (folder / "pixel.png").write_bytes(bytes(range(256)))

    def path(name: str) -> str:
        return str(folder / name)

    return Server(
        ["node", "{npm}/server-filesystem/dist/index.js", str(folder)],
        [
            # The server asks for its client's folders once it is ready.
            ask("wait", method="roots/list", times=1),
            ask("list_tools"),
            call("list_allowed_directories"),
            call("read_text_file", path=path("odd ü.txt")),
            call("read_text_file", path=path("long.txt")),
            call("read_text_file", path=path("long.txt"), head=2),
            call("read_media_file", path=path("pixel.png")),
            call("write_file", path=path("new.txt"), content=ODD * 3_000),
            call("edit_file", path=path("odd ü.txt"), edits=[{"oldText": "漢字", "newText": "字"}]),
            call("directory_tree", path=str(folder)),
            ask("together", steps=[call("read_text_file", path=path("odd ü.txt"), head=n) for n in range(1, 20)]),
            call("read_text_file", fails=True, path=path("none")),
            call("read_text_file", fails=True, path="/etc/hostname"),
            call("write_file", fails=True, path=7),
            call("no_such_tool", fails=True),
            ask("list_resources", fails=True),
            ask("send_roots_list_changed"),
            ask("wait", method="roots/list", times=2),
        ],
        prepare=prepare,
    )


def memory(folder: Path) -> Server:
    graph: Json = {"uri": "memory://knowledge-graph"}
    people = [{"name": name, "entityType": "person", "observations": [ODD]} for name in ("Zoë", "李")]
    return Server(
        ["node", "{npm}/server-memory/dist/index.js"],
        [
            ask("list_tools"),
            ask("list_resources"),
            ask("subscribe_resource", **graph),
            call("create_entities", entities=people),
            call("create_relations", relations=[{"from": "Zoë", "to": "李", "relationType": "knows"}]),
            ask("wait", method="notifications/resources/updated", times=2),
            ask("unsubscribe_resource", **graph),
            call("add_observations", fails=True, observations=[{"entityName": "nobody", "contents": ["x"]}]),
            call("delete_entities", entityNames=["李"]),
            call("search_nodes", query="zoë"),
            call("read_graph"),
            ask("read_resource", **graph),
            ask("read_resource", fails=True, uri="memory://none"),
        ],
        env={"MEMORY_FILE_PATH": str(folder / "memory.jsonl")},
    )


def everything(folder: Path) -> Server:
    text: Json = {"uri": "demo://resource/dynamic/text/7"}
    prompt = {"type": "ref/prompt", "name": "completable-prompt"}
    sales = {"arguments": {"department": "Sales"}}
    template = {"type": "ref/resource", "uri": "demo://resource/dynamic/text/{resourceId}"}
    slow = "trigger-long-running-operation"
    return Server(
        ["node", "{npm}/server-everything/dist/index.js"],
        [
            # It says so in a message once it has its client's folders.
            ask("wait", method="notifications/message", times=1),
            ask("send_ping"),
            ask("list_tools"),
            call("echo", message=ODD),
            call("echo", fails=True, wrong=1),
            call("get-sum", a=1e21, b=-0.1),
            call("get-tiny-image"),
            call("get-structured-content", location="Chicago"),
            call("get-annotated-message", messageType="error", includeImage=True),
            call("get-resource-links", count=3),
            call("gzip-file-as-resource", name="a.gz", data="data:text/plain,abc"),
            ask("wait", method="notifications/resources/list_changed", times=1),
            ask("list_resources"),
            ask("read_resource", uri="demo://resource/session/a.gz"),
            ask("list_resource_templates"),
            ask("read_resource", **text),
            ask("read_resource", fails=True, uri="demo://resource/dynamic/text/none"),
            ask("subscribe_resource", **text),
            call("toggle-subscriber-updates"),
            ask("wait", method="notifications/resources/updated", times=1),
            call("toggle-subscriber-updates"),
            ask("unsubscribe_resource", **text),
            ask("list_prompts"),
            ask("get_prompt", name="args-prompt", arguments={"city": "Zürich"}),
            ask("get_prompt", fails=True, name="args-prompt"),
            ask("complete", ref=prompt, argument={"name": "department", "value": "S"}),
            ask("complete", ref=prompt, argument={"name": "name", "value": ""}, context=sales),
            ask("complete", ref=template, argument={"name": "resourceId", "value": "7"}),
            ask("set_logging_level", level="emergency"),
            ask("subscribe_resource", **text),
            ask("set_logging_level", level="debug"),
            ask("unsubscribe_resource", **text),
            call("get-roots-list"),
            call("trigger-sampling-request", prompt="say é"),
            call("trigger-elicitation-request"),
            call("trigger-url-elicitation", url="http://127.0.0.1/", elicitationId="one"),
            call("trigger-url-elicitation", fails=True, url="http://127.0.0.1/", elicitationId="two", errorPath=True),
            call(slow, duration=0.4, steps=4),
            call(slow, fails=True, cancel=True, duration=0.4, steps=4),
            ask("together", steps=[call(slow, duration=0.2, steps=2), call("echo", message="first"), ask("send_ping")]),
            ask("task", name="simulate-research-query", arguments={"topic": "python", "ambiguous": True}),
            ask("task", name="trigger-sampling-request-async", arguments={"prompt": "later"}),
            ask("task", name="trigger-elicitation-request-async", arguments={}),
        ],
    )


def listening(server: Server, transport: str, path: str) -> Server:
    return replace(server, command=[*server.command, transport], path=path, gateway=True)


def fetch(site: str) -> Server:
    def prepare(folder: Path) -> None:
        (folder / "robots.txt").write_text("User-agent: *\nDisallow: /private/")
        (folder / "page.html").write_text("<html><body><h1>Grüße 😀</h1><p>Some <b>text</b>.</p></body></html>")
        (folder / "long.txt").write_text("é" * 800_000)

    return Server(
        ["{pypi}/mcp-server-fetch", "--allow-private-ips"],
        [
            ask("list_tools"),
            call("fetch", url=f"{site}/page.html"),
            call("fetch", url=f"{site}/page.html", raw=True, max_length=20, start_index=5),
            call("fetch", url=f"{site}/long.txt", max_length=900_000),
            call("fetch", fails=True, url=f"{site}/none"),
            call("fetch", fails=True, url=f"{site}/private/page"),
            call("fetch", fails=True),
            ask("list_prompts"),
            ask("get_prompt", name="fetch", arguments={"url": f"{site}/page.html"}),
            ask("get_prompt", fails=True, name="none"),
        ],
        prepare=prepare,
    )


def git(folder: Path) -> Server:
    def prepare(folder: Path) -> None:
        (folder / "a.txt").write_text("one\n")
        for command in (["init", "-q", "-b", "main"], ["add", "."], ["commit", "-q", "-m", "Début"]):
            subprocess.run(["git", "-C", folder, *command], check=True, env={**os.environ, **GIT})
        (folder / "a.txt").write_text(f"two\n{ODD}\n", newline="")

    here: Json = {"repo_path": str(folder)}
    return Server(
        ["{pypi}/mcp-server-git", "--repository", str(folder)],
        [
            ask("list_tools"),
            call("git_status", **here),
            call("git_diff_unstaged", **here),
            call("git_add", **here, files=["a.txt"]),
            call("git_commit", **here, message=f"Zwei 😀\n\n{ODD[:9]}"),
            call("git_log", **here),
            call("git_show", **here, revision="HEAD"),
            call("git_create_branch", **here, branch_name="side"),
            call("git_branch", **here, branch_type="local"),
            call("git_checkout", fails=True, **here, branch_name="none"),
            call("git_status", fails=True, repo_path="/"),
            call("no_such_tool", fails=True),
        ],
        env=GIT,
        prepare=prepare,
    )


def all_in(folder: Path, site: str) -> dict[str, Server]:
    """All of them, with their files in `folder` and a `site` to read."""
    programs = {
        "filesystem": filesystem(folder),
        "memory": memory(folder),
        "everything": everything(folder),
        "fetch": fetch(site),
        "git": git(folder),
    }
    return {
        **programs,
        **{f"{name}-gateway": replace(server, gateway=True) for name, server in programs.items()},
        "everything-gateway-http": listening(everything(folder), "streamableHttp", "/mcp"),
        "everything-gateway-sse": listening(everything(folder), "sse", "/sse"),
    }
