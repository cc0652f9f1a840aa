"""The reader's machine: a temporary home, a partial checkout, and a private network."""

import contextlib
import fcntl
import os
import shutil
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

from page import ROOT

TIMEOUT_SECONDS = 300
UNSHARE = ["unshare", "--net", "--map-root-user"]
SIOCSIFFLAGS, IFF_UP = 0x8914, 1


@contextlib.contextmanager
def home() -> Iterator[Path]:
    """An empty home directory. Fails a test that hangs, and stops the local node that the test started."""
    signal.signal(signal.SIGALRM, lambda *_: sys.exit(f"not done after {TIMEOUT_SECONDS} s"))
    signal.alarm(TIMEOUT_SECONDS)
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as directory:
        try:
            yield Path(directory)
        finally:
            stop_local_node(Path(directory))


def stop_local_node(home: Path) -> None:
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        pid = int((home / ".local/share/assent/node.pid").read_text())
        os.kill(pid, signal.SIGTERM)
        # The node writes to its directory until it has exited. A zombie has an empty command line.
        deadline = time.monotonic() + 10
        while Path(f"/proc/{pid}/cmdline").read_bytes() and time.monotonic() < deadline:
            time.sleep(0.05)


def environment(home: Path) -> dict[str, str]:
    """The variables of a user who has not set up Assent, but whose pip can reach its index."""
    ours = ("ASSENT_", "PYTHON", "XDG_", "VIRTUAL_ENV")
    env = {name: value for name, value in os.environ.items() if not name.startswith(ours)}
    # pip keeps the real home's configuration and cache.
    for name, default in (("XDG_CONFIG_HOME", ".config"), ("XDG_CACHE_HOME", ".cache")):
        env[name] = os.environ.get(name, str(Path.home() / default))
    return {**env, "HOME": str(home), "NO_COLOR": "1", "no_proxy": "127.0.0.1," + env.get("no_proxy", "")}


def checkout(home: Path, programs: Path, *directories: str) -> Path:
    """A copy of some of the repository's directories, with the programs where a build leaves them."""
    root = home / "assent"
    for directory in directories:
        shutil.copytree(ROOT / directory, root / directory, ignore=shutil.ignore_patterns(".*", "outbox"))
    (root / "target").mkdir()
    (root / "target/debug").symlink_to(programs)
    return root


def enter_private_network() -> None:
    """Restarts this script in a network namespace, where a page's fixed ports are free, if the system permits one."""
    if os.environ.get("MANUAL_PRIVATE_NETWORK"):
        with socket.socket() as handle:
            fcntl.ioctl(handle, SIOCSIFFLAGS, struct.pack("16sH22x", b"lo", IFF_UP))
    elif shutil.which("unshare") and subprocess.run([*UNSHARE, "true"]).returncode == 0:
        os.execvpe("unshare", [*UNSHARE, sys.executable, *sys.argv], {**os.environ, "MANUAL_PRIVATE_NETWORK": "1"})
    else:
        print("no network namespace is available: the page's ports must be free on this host")
