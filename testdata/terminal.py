"""Runs a shell command for tests, and exits as it does.

terminal.py ANSWER COMMAND   at a terminal of its own; types ANSWER at a `[y/N]` question and prints what the terminal shows
terminal.py - COMMAND        without a controlling terminal, and with "y" on standard input
"""

import os
import pty
import subprocess
import sys


def at_terminal(answer: str, command: str) -> int:
    pid, terminal = pty.fork()
    if pid == 0:
        os.execv("/bin/sh", ["sh", "-c", command])
    shown = b""
    try:
        while more := os.read(terminal, 4096):
            shown += more
            if shown.endswith(b"[y/N] "):
                os.write(terminal, answer.encode() + b"\n")
    except OSError:  # Linux reports a closed terminal as an error.
        pass
    sys.stdout.buffer.write(shown.replace(b"\r\n", b"\n"))
    return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])


def without_terminal(command: str) -> int:
    return subprocess.run(
        command, shell=True, input=b"y\n", stderr=subprocess.STDOUT, start_new_session=True, check=False
    ).returncode


if __name__ == "__main__":
    answer, command = sys.argv[1:]
    sys.exit(without_terminal(command) if answer == "-" else at_terminal(answer, command))
