#!/usr/bin/env python3
"""Runs the chart on a real Kubernetes on this machine, under load, and takes away what a cluster takes away now and then:

    test.py FOLDER IMAGE PROGRAMS FIRST_IMAGE FIRST_PROGRAMS PREVIOUS

FOLDER is for everything that is kept, until the next run. IMAGE is an archive that `make image` wrote of the programs in PROGRAMS;
FIRST_IMAGE and FIRST_PROGRAMS are what `first.sh` makes, to upgrade from. PREVIOUS is a checkout of the last release, with its programs
in target/debug and their image in target/assent.tar. After each step, the test verifies every receipt against the archive, and prints the
longest time without a response. Needs root.
"""

import json
import re
import shutil
import signal
import subprocess
import sys
import tarfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from itertools import pairwise
from pathlib import Path

from cluster import HERE, Cluster, Failure, until
from console import Console
from ledger import CHART, NODES_MAX, ROOT, Ledger

PREVIOUS_IMAGE = "target/assent.tar"


def name_of(image: Path) -> str:
    """The name that an archive gives its image."""
    with tarfile.open(image) as archive:
        manifest = archive.extractfile("manifest.json")
        assert manifest
        return str(json.load(manifest)[0]["RepoTags"][0])


class Load:
    """`load.py` in the background, and what it has seen."""

    def __init__(self, ledger: Ledger) -> None:
        self._answers = ledger.folder / "answers.jsonl"
        command = ledger.cluster.inside(sys.executable, HERE / "load.py", ledger.folder, ledger.service)
        # It must not outlive this process, however that ends.
        bound = ["setpriv", "--pdeathsig", "KILL", *command]
        self._process = subprocess.Popen(bound, stderr=subprocess.PIPE, text=True)

    def stop(self) -> None:
        self._process.send_signal(signal.SIGTERM)
        _, errors = self._process.communicate()
        if self._process.returncode:
            raise Failure(f"the load failed: {errors}")

    def check(self) -> None:
        if self._process.poll() is not None:
            self.stop()

    def since(self, began: float) -> tuple[int, float]:
        """How many answers came since a moment, and the longest time without any."""
        times = [
            json.loads(line)[0] for line in self._answers.read_text().splitlines(keepends=True) if line.endswith("\n")
        ]
        times = [began, *(moment for moment in times if moment > began), time.time()]
        return len(times) - 2, max(later - earlier for earlier, later in pairwise(times))


class Scenario:
    """What happens to a ledger, each step as an operator does it."""

    def __init__(self, ledger: Ledger, image: str) -> None:
        self.ledger, self.image, self.console = ledger, image, Console(ledger)
        self._load: Load | None = None

    @contextmanager
    def step(self, what: str) -> Iterator[None]:
        """Says what a step took from the clients, and holds their receipts against the archive."""
        print(f"{self.ledger.name}: {what}", flush=True)
        began = time.time()
        yield
        took = f"    {time.time() - began:.0f} s"
        if self._load:
            self._load.check()
            answers, pause = self._load.since(began)
            took += (
                f", {answers} decisions, longest pause {pause:.1f} s, {self.ledger.verify()} receipts in the archive"
            )
        print(took, flush=True)

    def begin(self) -> None:
        """Has the example fleet ask from now on."""
        with self.step("tenants, agents and policies of the example fleet"):
            self.ledger.settle()
        self.go_on()

    def go_on(self) -> None:
        self._load = Load(self.ledger)
        with self.step("the fleet asks"):
            time.sleep(20)

    def rest(self) -> None:
        """Ends the load. The nodes then have to agree, bit for bit."""
        if self._load:
            self._load.stop()
            self._load = None

        def alike() -> str | None:
            states = {(node["size"], node["root"], node["state_digest"]) for node in self.ledger.nodes()}
            return str(next(iter(states))[0]) if len(states) == 1 else None

        entries = until("agreement of the nodes", alike)
        print(
            f"    all nodes have the same {entries} entries; {self.ledger.verify()} receipts in the archive", flush=True
        )

    def install(self) -> None:
        with self.step("install"):
            self.ledger.prepare()
            self.ledger.keep_backups()
            self.ledger.helm("install", self.image)
            self.ledger.found(self.ledger.identities())
            self.ledger.rolled_out()
            self.ledger.cluster.run("helm", "test", self.ledger.name, "--namespace", self.ledger.name)

    def install_first(self, first: str) -> None:
        """Installs the first image that there was, as its operator would have had to."""
        with self.step(f"install {first}"):
            self.ledger.prepare()
            post = ("--post-renderer", HERE / "first/render.sh", "--post-renderer-args", first)
            self.ledger.helm("install", first, *post)
            files = [self.ledger.volume(f"data-{pod}") / "identity.json" for pod in self.ledger.pods]
            until("identity of each node", lambda: all(file.exists() for file in files))
            until("answer", lambda: self.ledger.assent("cluster", "info"))
            self.ledger.found(files)
            self.ledger.rolled_out()

    def upgrade(self) -> None:
        with self.step(f"upgrade to {self.image}"):
            self.ledger.helm("upgrade", self.image)
            self.ledger.rolled_out()

    def roll_back(self) -> None:
        with self.step("roll back"):
            self.ledger.cluster.run("helm", "rollback", self.ledger.name, "--namespace", self.ledger.name)
            self.ledger.rolled_out()

    def activate_kernel(self) -> None:
        newest = max(self.ledger.nodes()[0]["kernel_versions"])
        with self.step(f"activate kernel version {newest}"):
            self.ledger.assent("kernel", "activate", str(newest))
            until("activation", lambda: all(node["kernel_version"] == newest for node in self.ledger.nodes()))
            time.sleep(10)

    def enable_console(self) -> None:
        with self.step("enable the console, the rehearsal and the audit"):
            self.console.prepare()
            # The test starts the jobs itself.
            self.ledger.values["rehearsal"] = {"schedule": "0 0 29 2 *"}
            self.ledger.create_claim("audit")
            self.ledger.values["audit"] = {"schedule": "0 0 29 2 *", "claim": "audit"}
            self.ledger.helm("upgrade", self.image)
            self.ledger.rolled_out()

    def open_console(self) -> None:
        with self.step("find a new call in the console"):
            self.console.check()

    def rehearse(self) -> None:
        with self.step("rehearse a restore"):
            anchored = self.ledger.anchored()
            log = self.ledger.run_job("rehearsal")
            restored = re.search(r"(\d+) entries, root", log)
            if not restored or int(restored[1]) < anchored:
                raise Failure(f"the rehearsal did not restore the {anchored} anchored entries: {log}")

    def audit(self, resumes: bool) -> None:
        with self.step("verify the archive in the audit job"):
            log = self.ledger.run_job("audit")
            if "VALID" not in log.replace(":", " ").split() or ("not reread" in log) != resumes:
                raise Failure(f"the audit should be valid and {'resume' if resumes else 'read everything'}: {log}")

    def crash(self) -> None:
        with self.step("kill the leader's process"):
            self.ledger.kill(self.ledger.leader())
            self.ledger.rolled_out()

    def lose_the_leader(self) -> None:
        with self.step("delete the leader's pod"):
            self.ledger.kubectl("delete", "pod", self.ledger.leader())
            self.ledger.rolled_out()

    def lose_a_volume(self) -> None:
        """A node without its data is another node: it joins by itself, and leads when the root key has endorsed it."""
        with self.step("delete a pod with its volume"):
            leader = self.ledger.leader()
            pod = next(pod for pod in self.ledger.pods if pod != leader)
            self.ledger.kubectl("delete", f"persistentvolumeclaim/data-{pod}", f"pod/{pod}")
            self.ledger.rolled_out()
            self.ledger.endorse()

    def drain(self) -> None:
        with self.step("drain the leader's host"):
            host = self.ledger.get("pod", self.ledger.leader())["spec"]["nodeName"]
            self.ledger.cluster.kubectl("drain", host, "--ignore-daemonsets", "--delete-emptydir-data")
            self.ledger.rolled_out()
            self.ledger.cluster.kubectl("uncordon", host)

    def scale(self) -> None:
        with self.step("scale to five nodes"):
            self.ledger.helm("upgrade", self.image, replicas=NODES_MAX)
            self.ledger.endorse(NODES_MAX)
            self.ledger.rolled_out()
        with self.step("scale back to three"):
            staying = [node["node"] for node in self.ledger.nodes() if node["name"] in self.ledger.pods]
            self.ledger.assent("cluster", "voters", *staying)
            self.ledger.helm("upgrade", self.image)
            self.ledger.rolled_out()

    def reinstall(self) -> None:
        with self.step("uninstall"):
            self.ledger.uninstall()
        with self.step("install again, on the same volumes"):
            self.ledger.helm("install", self.image)
            self.ledger.rolled_out()

    def restore(self) -> None:
        """Call it at rest: what was acknowledged in the last second before such a loss may be missing from the backup."""
        with self.step("lose all three volumes, and restore as the guide says"):
            ledger = self.ledger
            before = ledger.nodes()
            volumes = [ledger.volume(f"data-{pod}") for pod in ledger.pods]
            for volume in volumes:
                shutil.rmtree((volume / "ledger").rename(volume / "lost"), ignore_errors=True)
            ledger.kubectl("delete", "pod", *ledger.pods, "--grace-period=1")
            ledger.follow_guide("Restore")
            after = ledger.nodes()
            if {node["node"] for node in before} & {node["node"] for node in after}:
                raise Failure("a node has survived the loss of its volume")
            if sum(node["role"] != "learner" for node in after) != len(ledger.pods):
                raise Failure(f"not all three nodes vote: {after}")
            if max(int(node["size"]) for node in after) <= int(before[0]["size"]):
                raise Failure(f"the restored ledger is shorter than the lost one: {after}")


def upgrade_from_release(cluster: Cluster, image: Path, programs: Path, previous: Path) -> None:
    """Starts from the last release's own chart, image and programs."""
    scenario = Scenario(Ledger(cluster, previous / "target/debug", "released"), name_of(previous / PREVIOUS_IMAGE))
    scenario.ledger.chart = previous / CHART.relative_to(ROOT)
    scenario.install()
    scenario.begin()
    scenario.image, scenario.ledger.chart, scenario.ledger.programs = name_of(image), CHART, programs
    scenario.upgrade()
    scenario.roll_back()
    scenario.upgrade()
    scenario.activate_kernel()
    scenario.rest()
    scenario.ledger.uninstall()


def run(cluster: Cluster, image: Path, programs: Path, first: Path, first_programs: Path, previous: Path) -> None:
    cluster.up(image, first, previous / PREVIOUS_IMAGE)
    upgrade_from_release(cluster, image, programs, previous)

    upgraded = Scenario(Ledger(cluster, first_programs, "upgraded"), name_of(image))
    upgraded.install_first(name_of(first))
    upgraded.begin()
    upgraded.ledger.programs = programs
    upgraded.upgrade()
    upgraded.rest()
    upgraded.ledger.uninstall()

    fleet = Scenario(Ledger(cluster, programs, "fleet"), name_of(image))
    fleet.install()
    fleet.begin()
    fleet.enable_console()
    fleet.open_console()
    fleet.rehearse()
    fleet.audit(resumes=False)
    fleet.crash()
    fleet.lose_the_leader()
    fleet.lose_a_volume()
    fleet.drain()
    fleet.scale()
    fleet.audit(resumes=True)
    fleet.rest()
    fleet.reinstall()
    fleet.go_on()
    fleet.rest()
    fleet.restore()
    fleet.go_on()
    fleet.open_console()
    fleet.rehearse()
    fleet.lose_the_leader()
    fleet.rest()


def main() -> None:
    if len(sys.argv) != 7:
        raise SystemExit(__doc__)
    folder, *rest = (Path(word).absolute() for word in sys.argv[1:])
    cluster = Cluster(folder)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    try:
        cluster.remove()
        run(cluster, *rest)
    except Failure as failure:
        raise SystemExit(f"FAILED: {failure}\nlogs are in {folder}") from None
    finally:
        cluster.down()


if __name__ == "__main__":
    main()
