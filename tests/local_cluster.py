"""The fixture that starts nodes for Python tests and benchmarks.

`DevNode` is `assentd --dev`. `Cluster` is three nodes, set up as docs/operating/cluster-manual.md does it, with what a test wants to break.
"""

from __future__ import annotations

import itertools
import json
import os
import random
import re
import shutil
import socket
import ssl
import subprocess
import time
import urllib.error
import urllib.request
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, Self

PROGRAMS = Path(os.environ.get("ASSENT_PROGRAMS", "")).resolve()
ORIGIN = "ledger.example/local"
# Generous, because CI machines can be overloaded. No test waits this long unless it fails.
DEADLINE_SECONDS = 60


def until[T](what: str, probe: Callable[[], T | None], seconds: float = DEADLINE_SECONDS) -> T:
    """The first result of `probe` that is true."""
    end = time.monotonic() + seconds
    while not (result := probe()):
        if time.monotonic() > end:
            raise AssertionError(f"not within {seconds:g} s: {what}")
        time.sleep(0.1)
    return result


def free_ports() -> range:
    """A block of consecutive free ports, reserved across processes as crates/testkit/src/ports.rs describes."""
    for first in random.SystemRandom().sample(range(10_000, 32_000, 16), 100):
        with socket.socket(type=socket.SOCK_DGRAM) as reservation, suppress(OSError):
            reservation.bind(("127.0.0.1", first))
            for port in range(first, first + 16):
                socket.create_server(("127.0.0.1", port)).close()
            # Stays open until the process exits.
            reservation.detach()
            return range(first, first + 16)
    raise SystemExit("no port is free")


PORTS = itertools.chain.from_iterable(iter(free_ports, None))


def free_port() -> int:
    return next(PORTS)


def listens(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def get(port: int, path: str) -> str:
    """What answers on this machine; empty when nothing does."""
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with direct.open(f"http://127.0.0.1:{port}{path}", timeout=5) as answer:
            text: str = answer.read().decode()
            return text
    except (urllib.error.URLError, ConnectionError, TimeoutError):
        return ""


class Process:
    """A program in the background that appends to a log, ended by its own id. `environment` replaces that of this process."""

    def __init__(self, command: Sequence[str | Path], log: Path, environment: dict[str, str] | None = None) -> None:
        self.log = log
        with log.open("a") as out:
            self._running = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=out, stderr=out, env=environment)

    def until[T](self, what: str, probe: Callable[[], T | None], seconds: float = DEADLINE_SECONDS) -> T:
        """Like `until`, but fails as soon as the program exits. A failure kills the program."""

        def while_running() -> T | None:
            if self._running.poll() is not None:
                raise AssertionError(f"the program exited before {what}:\n{self.log.read_text()}")
            return probe()

        try:
            return until(f"{what}; see {self.log}", while_running, seconds)
        except BaseException:
            self.kill()
            raise

    def printed(self, pattern: str) -> str:
        """Waits until the log matches, and returns the first group."""
        return self.until(f"it prints {pattern}", lambda: re.search(pattern, self.log.read_text()))[1]

    def stop(self) -> None:
        self._running.terminate()
        self._running.wait(DEADLINE_SECONDS)

    def kill(self) -> None:
        self._running.kill()
        self._running.wait(DEADLINE_SECONDS)


class DevNode:
    """A running `assentd --dev`. Its log and token files are in `folder`, and by default so is its data directory."""

    def __init__(self, folder: Path, programs: Path = PROGRAMS, data: Path | None = None) -> None:
        self.folder, self.programs, self.data = folder, programs, data or folder / "data"
        self.config, self.operator = self.data / "client.toml", self.data / "operator.token"
        self._port, _, self.http, http_api = free_ports()[:4]
        self.http_api = f"127.0.0.1:{http_api}"
        self.start()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    def start(self) -> None:
        """Starts the process, on the same ports each time."""
        command = (self.programs / "assentd", "--dev", "--data-dir", self.data, "--port", str(self._port))
        self._process = Process(command, self.folder / "node.log")
        # A large ledger takes minutes to open.
        self._process.until("the node responds", lambda: get(self.http, "/health/live"), 5 * DEADLINE_SECONDS)

    def stop(self) -> None:
        self._process.stop()

    def run(self, *words: str | Path, token: str | Path | None = None) -> list[Any]:
        """The lines that `assent --json` prints, by default for the operator. `token` is relative to the folder."""
        caller = ("--config", self.config, "--token-file", self.folder / token if token else self.operator)
        command = (self.programs / "assent", "--json", *caller, *words)
        done = subprocess.run(command, capture_output=True, text=True, timeout=DEADLINE_SECONDS)
        assert done.returncode == 0, (words, done.stdout, done.stderr)
        return [json.loads(line) for line in done.stdout.splitlines()]

    def issue(self, tenant: str, name: str, role: str, subject: str | None = None, file: str | Path = "") -> Path:
        """Issues a credential, and returns its token file, which is `file` or TENANT.NAME.token in the folder."""
        token = self.folder / (file or f"{tenant}.{name}.token")
        named = ("--subject", subject) if subject else ()
        self.run("credential", "issue", f"--tenant={tenant}", "--name", name, "--role", role, *named, "--out", token)
        return token


class Node:
    """One node of a cluster, its folder and its configuration."""

    def __init__(self, cluster: Cluster, name: str) -> None:
        self.name, self._cluster = name, cluster
        self.folder = cluster.folder / name
        self.data = self.folder / "data"
        self.client, self.peer, self.http, self.http_api = (free_port() for _ in range(4))
        self._process: Process | None = None
        self.folder.mkdir()
        self.set_clock(0)

    def configure(self, log_key: str = "log.key", reserve_bytes: int = 1 << 20) -> None:
        """Writes the configuration."""
        keys, queue = self._cluster.keys, self._cluster.queue_commands
        (self.folder / "assentd.toml").write_text(f"""
name = "{self.name}"
origin = "{ORIGIN}"
data_dir = "{self.data}"
listen.client = "127.0.0.1:{self.client}"
listen.peer = "127.0.0.1:{self.peer}"
listen.http = "127.0.0.1:{self.http}"
listen.http_api = "127.0.0.1:{self.http_api}"
tls = {{ ca = "{keys}/ca.pem", cert = "{keys}/node-{self.name}.pem", key = "{keys}/node-{self.name}.key" }}
keys = {{ log = "{keys}/{log_key}", storage = "{keys}/storage.key" }}
backup = {{ {self._cluster.backup} }}
limits = {{ queue_commands_max = {queue}, batch_commands_max = {queue}, disk_reserve_bytes = {reserve_bytes} }}
[anchor]
{self._cluster.anchor}
""")

    def identify(self) -> Path:
        """Makes the node's identity; gives its public file."""
        file = self._cluster.folder / f"{self.name}-{time.time_ns()}.json"
        program, config = self._cluster.programs / "assentd", self.folder / "assentd.toml"
        subprocess.run([program, "init", "--config", config, "--out", file], check=True, capture_output=True)
        return file

    def set_clock(self, ahead_seconds: int) -> None:
        """Shifts this node's clock, if the cluster preloads alerts/shifted_clock.c."""
        (self.folder / "clock").write_text(f"{ahead_seconds:+d}\n")

    def start(self, programs: Path | None = None) -> None:
        environment = {**os.environ, **self._cluster.environment, "CLOCK_SHIFT_FILE": str(self.folder / "clock")}
        command: list[str | Path] = [
            (programs or self._cluster.programs) / "assentd",
            "run",
            "--config",
            self.folder / "assentd.toml",
        ]
        self._process = Process(command, self.folder / "log", environment)
        until(f"{self.name} answers; see {self.folder}/log", lambda: bool(get(self.http, "/health/live")))

    def stop(self) -> None:
        if self._process:
            self._process.stop()
            self._process = None

    def kill(self) -> None:
        if self._process:
            self._process.kill()
            self._process = None

    def is_ready(self) -> bool:
        return '"ready":true' in get(self.http, "/health/ready")

    def certify(self, days: int) -> None:
        """Writes a certificate that holds for so long over the one that the node has; it looks every ten seconds."""
        keys, name, request = self._cluster.keys, self.name, self.folder / "request"
        extensions = self.folder / "extensions"
        names = f"subjectAltName = IP:127.0.0.1, URI:spiffe://assent/node/{name}"
        extensions.write_text(f"{names}\nextendedKeyUsage = serverAuth, clientAuth\n")
        ask: list[str | Path] = [
            "openssl",
            "req",
            "-new",
            "-key",
            keys / f"node-{name}.key",
            "-subj",
            f"/CN={name}",
            "-out",
            request,
        ]
        sign: list[str | Path] = [
            "openssl",
            "x509",
            "-req",
            "-in",
            request,
            "-CA",
            keys / "ca.pem",
            "-CAkey",
            keys / "ca.key",
        ]
        for command in (ask, [*sign, "-days", str(days), "-extfile", extensions, "-out", keys / f"node-{name}.pem"]):
            subprocess.run(command, check=True, capture_output=True)


class Cluster:
    """A ledger on three nodes, which seals every second."""

    def __init__(self, folder: Path, programs: Path) -> None:
        self.folder, self.programs = folder, programs
        self.keys, self.anchors, self.backups = folder / "keys", folder / "anchors", folder / "backups"
        self.anchor = f'directory = "{self.anchors}"'
        self.backup = f'directory = "{self.backups}"'
        self.environment: dict[str, str] = {}
        self.queue_commands = 1024
        self.seal_seconds, self.interval_seconds = 1, 4
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir(parents=True)
        names = ("n1", "n2", "n3")
        self.assent("keys", "dev", "--out", self.keys, "--origin", ORIGIN, "--nodes", ",".join(names))
        self.assent("keys", "log", "--out", self.keys / "other.key")
        self.nodes = [Node(self, name) for name in names]

    def assent(self, *words: str | Path, may_fail: bool = False) -> str:
        """Has the operator do something; gives what it prints."""
        environment = {**os.environ, "ASSENT_CONFIG": str(self.folder / "client.toml")}
        command = [self.programs / "assent", *words]
        done = subprocess.run(command, env=environment, capture_output=True, text=True, timeout=DEADLINE_SECONDS)
        if done.returncode and not may_fail:
            raise SystemExit(f"{' '.join(map(str, command))}: {done.stdout}{done.stderr}")
        return done.stdout

    def ask(self, path: str, token: Path, body: dict[str, Any] | None = None) -> Any:
        """The answer of HTTP/JSON."""
        tls = ssl.create_default_context(cafile=self.keys / "ca.pem")
        tls.load_cert_chain(self.keys / "client.pem", self.keys / "client.key")
        headers = {"authorization": f"Bearer {token.read_text().strip()}", "content-type": "application/json"}
        url, data = f"https://127.0.0.1:{self.nodes[0].http_api}{path}", json.dumps(body).encode() if body else None
        with urllib.request.urlopen(urllib.request.Request(url, data, headers), context=tls, timeout=30) as answer:
            return json.load(answer)

    def create(self, are_running: bool = False) -> None:
        """Starts the nodes and creates their ledger. Nodes that run already have made their own identities."""
        (self.folder / "client.toml").write_text(f"""
endpoints = {json.dumps([f"127.0.0.1:{node.client}" for node in self.nodes])}
ca = "keys/ca.pem"
cert = "keys/client.pem"
key = "keys/client.key"
token_file = "keys/operator.token"
root_key = "keys/root.pub"
origin = "{ORIGIN}"
""")
        if are_running:
            self.assent("cluster", "identities", "--out", self.folder / "identities")
            self.identities = sorted(self.folder.glob("identities/*"))
        else:
            for node in self.nodes:
                node.configure()
            self.identities = [node.identify() for node in self.nodes]
            self.start()
        self.endorse(self.identities, "0", "--log", self.keys / "log.pub")
        genesis = self.folder / "genesis.json"
        terms = ["--seal-entries", "1000", "--quorum", "2", "--seal-seconds", str(self.seal_seconds)]
        terms += ["--interval-max", str(self.interval_seconds)]
        self.assent("keys", "genesis", "--root", self.keys / "root.key", "--origin", ORIGIN, *terms, "--out", genesis)
        files: list[str | Path] = ["--endorsements", self.folder / "endorsed.json", "--genesis", genesis]
        self.assent("cluster", "bootstrap", "--identities", *self.identities, *files)
        self.settle()
        self.assent("tenant", "create", "acme")
        self.assent("principal", "register", "agent", "--tenant", "acme")
        issue = ["credential", "issue", "--tenant", "acme", "--name", "agent", "--role", "agent", "--subject", "agent"]
        self.assent(*issue, "--out", self.folder / "agent.token")

    def endorse(self, identities: list[Path], size: str, *more: str | Path) -> None:
        nodes: list[str | Path] = [word for file in identities for word in ("--node", file)]
        out = self.folder / "endorsed.json"
        out.unlink(missing_ok=True)
        # The former spellings, because the alert suite also runs an older release.
        root: list[str | Path] = ["--root", self.keys / "root.key", "--origin", ORIGIN]
        self.assent("keys", "endorse", *root, *more, "--from", size, *nodes, "--out", out)

    def info(self) -> dict[str, Any]:
        """What the first node that answers knows of itself."""
        answer: dict[str, Any] = json.loads(self.assent("--json", "cluster", "info"))["nodes"][0]
        return answer

    def settle(self) -> None:
        until("every node is ready", lambda: all(node.is_ready() for node in self.nodes))

    def start(self) -> None:
        for node in self.nodes:
            node.start()

    def stop(self) -> None:
        for node in self.nodes:
            node.stop()

    def restart(self) -> None:
        """Has the nodes take changed settings, one after the other."""
        for node in self.nodes:
            node.stop()
            node.configure()
            node.start()
            self.settle()
