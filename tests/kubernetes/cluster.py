"""A Kubernetes on this machine, which `up.sh` starts and `down.sh` ends."""

import json
import shutil
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent


class Failure(Exception):
    """Something is not as it has to be."""


def run(*command: str | Path, text: str | None = None, folder: Path | None = None) -> str:
    """What a command prints."""
    done = subprocess.run(command, input=text, cwd=folder, capture_output=True, text=True)
    if done.returncode:
        raise Failure(f"{' '.join(map(str, command))}\n{done.stdout}{done.stderr}".rstrip())
    return done.stdout


def until(what: str, holds: Callable[[], Any], seconds: float = 180) -> Any:
    """Waits for something, and gives it."""
    end = time.monotonic() + seconds
    last: Exception | None = None
    while True:
        try:
            last = None
            if found := holds():
                return found
        except Failure as failure:
            last = failure
        if time.monotonic() > end:
            raise Failure(
                f"after {seconds:.0f} s there was no {what}" + (f"; the last attempt: {last}" if last else "")
            )
        # Each look is a process, and the processor is what the nodes need.
        time.sleep(0.5)


class Cluster:
    """The cluster that lies in a folder."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder

    def up(self, *images: Path) -> None:
        """Starts it, if it does not run, and gives it images. The first time takes long, and says so."""
        if subprocess.run([HERE / "up.sh", self.folder, *images]).returncode:
            raise Failure("the cluster did not start")

    def down(self) -> None:
        """Ends it, if it runs."""
        if (self.folder / "pid").exists():
            run(HERE / "down.sh", self.folder)

    def remove(self) -> None:
        """Deletes all that an earlier run left."""
        self.down()
        if (self.folder / "kubeconfig").exists():
            shutil.rmtree(self.folder)
        elif self.folder.exists():
            raise Failure(f"{self.folder} is no cluster's; name a folder that is not there")

    def inside(self, *command: str | Path) -> list[str | Path]:
        """A command that runs where the cluster's names and addresses hold."""
        return [self.folder / "run", *command]

    def run(self, *command: str | Path, text: str | None = None) -> str:
        return run(*self.inside(*command), text=text)

    def kubectl(self, *arguments: str | Path, text: str | None = None) -> str:
        return self.run("kubectl", *arguments, text=text)

    def get(self, *what: str) -> Any:
        return json.loads(self.kubectl("get", *what, "--output", "json"))

    def apply(self, *manifests: dict[str, Any]) -> None:
        everything = {"apiVersion": "v1", "kind": "List", "items": manifests}
        self.kubectl("apply", "--filename", "-", text=json.dumps(everything))
