"""The lifecycle nemesis's cluster: three nodes that prune and back up, a calendar that can skip days, and the operator's runbooks."""

import json
import os
import re
import shutil
import subprocess
import time
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from unittest import mock

from local_cluster import until

from backup_case import SHORT_DEADLINE, BackupCase
from case import LEDGER, ROOT
from relay import Request

DAY = 86_400
PRUNING = '\n[history]\nkeep = "1s"\nallow_short = true\nallow_unproven = true'


class LifecycleCluster(BackupCase):
    def create(self):
        library, self.calendar = self.folder / "shifted_clock.so", self.folder / "calendar"
        subprocess.run(
            ["cc", "-std=gnu23", "-shared", "-fPIC", "-o", library, ROOT / "tests/alerts/shifted_clock.c"], check=True
        )
        # Clients read the true time from the calendar. Each node has a clock of its own.
        self.enterContext(mock.patch.dict(os.environ, LD_PRELOAD=str(library), CLOCK_SHIFT_FILE=str(self.calendar)))
        self.day = self.lineage = 0
        self.cluster.anchor += PRUNING + SHORT_DEADLINE
        self.cluster.create()

    def now(self):
        return datetime.now(UTC) + timedelta(days=self.day)

    def set_clocks(self, error_seconds=0):
        for node in self.cluster.nodes:
            node.set_clock(self.day * DAY + error_seconds)

    def kill(self):
        for node in self.cluster.nodes:
            node.kill()

    @contextmanager
    def powered_off(self):
        self.kill()
        yield
        self.cluster.start()
        self.cluster.settle()

    def skip_days(self, days):
        with self.powered_off():
            self.day += days
            self.calendar.write_text(str(self.day * DAY))
            self.set_clocks()
            self.confirm_clocks()

    def confirm_clocks(self):
        for node in self.cluster.nodes:
            (node.data / "node/confirmed-time").unlink(missing_ok=True)

    @contextmanager
    def archive_outage(self):
        unmounted = self.cluster.anchors.rename(self.folder / "unmounted")
        self.cluster.anchors.touch()
        yield
        self.cluster.anchors.unlink()
        unmounted.rename(self.cluster.anchors)

    def archive(self):
        """A directory with the archive's current content."""
        return self.cluster.anchors

    def all_warn(self, text):
        def warns(node):
            # A node with a full disk is not ready, and `get` drops the body of an error.
            return text.encode() in Request("GET", "/health/ready").send(node.http).body

        until(f"all nodes warn of {text!r}", lambda: all(map(warns, self.cluster.nodes)), 180)

    def recover(self, backup):
        """Follows docs/operating/recovery.md, with one use of the root key. Returns the positions that the lineage declares lost."""
        self.kill()
        for node in self.cluster.nodes:
            shutil.rmtree(node.data)
        shutil.rmtree(self.folder / "restored", ignore_errors=True)
        self.restore("--from", str(backup))
        first, *others = self.cluster.nodes
        identities = [node.identify() for node in others]
        sign = "keys lineage restored/lineage --root-secret keys/root.key --out restored/signed"
        self.program("assent", *sign.split(), "--keys=restored/keys.json", "--identities", *map(str, identities))
        self.restore("--lineage", "restored/signed")
        first.start()
        until("the restored node is ready", first.is_ready)
        self.program("assent", "keys", "submit", "restored/signed.keys")
        self.add_nodes(identities)
        shutil.rmtree(self.cluster.backups / LEDGER / str(self.lineage))
        self.lineage += 1
        self.anchored()
        lineage = (self.archive() / LEDGER / f"lineage/{self.lineage}").read_text()
        without = re.search(r"(?m)^without (\d+)", lineage)
        return range(int(lineage.splitlines()[3]), int(without[1]) if without else 0)

    def add_nodes(self, identities):
        for node, identity in zip(self.cluster.nodes[1:], identities, strict=True):
            node.start()
            self.assent("cluster", "add-learner", identity)
        files = (self.folder / "restored/identity.json", *identities)
        voters = [json.loads(file.read_text())["node"] for file in files]
        until("the new nodes vote", lambda: self.assent("cluster", "voters", *voters, may_fail=True))
        self.cluster.settle()

    def end_of_period(self):
        """A time after all entries so far and before all later ones."""
        time.sleep(1)
        end = self.now().strftime("%Y-%m-%dT%H:%M:%SZ")
        time.sleep(1)
        return end
