"""The reader's terminals, in which a page's commands run unchanged."""

import contextlib
import fcntl
import os
import pty
import re
import signal
import socket
import subprocess
import termios
import time
from pathlib import Path

BASH = ["bash", "-e", "-o", "pipefail", "-c"]


class Terminal:
    """A command on a pseudo-terminal, with a user who confirms every question."""

    def __init__(self, command: str, directory: Path, env: dict[str, str], prelude: str = "") -> None:
        print(f"$ {command.strip()}", flush=True)
        self.fd, other = pty.openpty()
        self.process = subprocess.Popen(
            [*BASH, prelude + command],
            cwd=directory,
            env=env,
            stdin=other,
            stdout=other,
            stderr=other,
            start_new_session=True,
            preexec_fn=lambda: fcntl.ioctl(0, termios.TIOCSCTTY, 0),
        )
        os.close(other)

    def read(self, until: re.Pattern[str] | None = None, status: int = 0) -> str:
        """The output up to a line that matches, or up to the command's exit with this status."""
        output = b""
        # Linux reports the end of the output as an error.
        with contextlib.suppress(OSError):
            while chunk := os.read(self.fd, 4096):
                output += chunk
                if output.endswith(b"[y/N] "):
                    os.write(self.fd, b"y\n")
                if until and output.endswith(b"\n") and until.search(output.decode()):
                    break
        text = output.decode().replace("\r\n", "\n")
        print(text, end="", flush=True)
        if not until and self.process.wait() != status:
            raise SystemExit(f"the command exited with {self.process.returncode}, not {status}")
        return text


class Shell:
    """A shell that keeps its exported variables from one block to the next. A block stops at its first failure."""

    def __init__(self, directory: Path, env: dict[str, str]) -> None:
        self.directory, self.env = directory, env
        (Path(env["HOME"]) / "exports").touch()

    def run(self, block: str, status: int = 0) -> str:
        prelude = ". ~/exports; trap 'export -p > ~/exports' EXIT\n"
        return Terminal(block, self.directory, self.env, prelude).read(status=status)


class Server:
    """A command that keeps running in a separate terminal. It has started once its port accepts connections."""

    def __init__(self, command: str, port: int, directory: Path, env: dict[str, str]) -> None:
        print(f"$ {command.strip()}", flush=True)
        if is_listening(port):
            raise SystemExit(f"port {port} is in use")
        self.port = port
        self.process = subprocess.Popen([*BASH, f"exec {command}"], cwd=directory, env=env, stdin=subprocess.DEVNULL)

    def __enter__(self) -> Server:
        try:
            while not is_listening(self.port):
                if self.process.poll() is not None:
                    raise SystemExit(f"the server exited with {self.process.returncode}")
                time.sleep(0.05)
        except BaseException:
            self.stop(signal.SIGKILL)
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.stop(signal.SIGKILL)

    def stop(self, how: signal.Signals) -> int:
        self.process.send_signal(how)
        return self.process.wait()


def is_listening(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0
