"""Runs the commands of docs/guides/local-node.md, and compares the output: local_node.py PROGRAMS"""

import json
import signal
import subprocess
import sys
import time
from pathlib import Path

import sandbox
from page import Page, expect, expect_shown, read
from terminal import Server, Shell

NODE_PORT, GATEWAY_PORT = 7400, 8787
EXIT_TAMPERED = 10


def wait_for_archive(shell: Shell) -> None:
    """Waits until the latest seal is anchored, which takes less time than a reader needs for the next command."""
    listing = ["target/debug/assent", "--config", ".assent/dev/client.toml", "--json", "entries"]
    while True:
        entries = subprocess.run(listing, cwd=shell.directory, env=shell.env, capture_output=True, text=True).stdout
        if entries.rfind("assent.span.anchored") > entries.rfind("assent.span.sealed"):
            return
        time.sleep(0.1)


def first_decision(page: Page, shell: Shell) -> None:
    wait_for_archive(shell)
    expect_shown(shell.run(page.take("sh")), page.take("text"))
    expect(shell.run(page.take("sh")), "tickets.get")
    expect((shell.directory / "entry-15.tlog-proof").read_text(), "index 15")
    verified = shell.run(page.take("sh"))
    expect_shown(verified, page.take("text"))
    expect(verified, "acme")


def gateway(page: Page, shell: Shell) -> None:
    with Server(page.take("sh"), GATEWAY_PORT, shell.directory, shell.env):
        expect_shown(shell.run(page.take("sh")), page.take("text"))
    # A second mail would make this invalid JSON.
    mail = json.loads((shell.directory / "examples/mail/outbox").read_text())
    if len(mail["to"]) != 8:
        raise SystemExit(f"the tool received {mail}")


def forgery(page: Page, shell: Shell) -> None:
    expect(shell.run(page.take("sh")), "allow", "deny")
    wait_for_archive(shell)
    expect_shown(shell.run(page.take("sh"), status=EXIT_TAMPERED), page.take("text"))


def main(programs: Path) -> None:
    sandbox.enter_private_network()
    with read("docs/guides/local-node.md") as page, sandbox.home() as home:
        root = sandbox.checkout(home, programs, "examples/fleet/bundles", "examples/mail")
        shell = Shell(root, sandbox.environment(home))
        start = page.take("sh")
        with Server(start, NODE_PORT, root, shell.env) as node:
            first_decision(page, shell)
            gateway(page, shell)
            print("[the node crashes]", flush=True)
            node.stop(signal.SIGKILL)
        with Server(start, NODE_PORT, root, shell.env) as node:
            forgery(page, shell)
            if status := node.stop(signal.SIGINT):
                raise SystemExit(f"after Ctrl-C the node exited with {status}")


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve())
