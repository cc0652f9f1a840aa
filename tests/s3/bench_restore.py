"""Times a restore that loses entries, with one and ten times the archive and the same hot window. See docs/performance.md."""

import os
import shutil
import statistics
import time

from local_cluster import until

from lifecycle_cluster import LifecycleCluster

SPANS = int(os.environ.get("ASSENT_SPANS", 30))
CALLS_PER_SPAN = 20
ROUNDS = 5


class LossyRestore(LifecycleCluster):
    @classmethod
    def setUpClass(cls):
        cls.seconds = {}

    @classmethod
    def tearDownClass(cls):
        if len(cls.seconds) == 2:
            print(f"\nten times the archive takes {cls.seconds[10 * SPANS] / cls.seconds[SPANS]:.2f} times as long")

    def test_small_archive(self):
        self.measure(SPANS)

    def test_ten_times_the_archive(self):
        self.measure(10 * SPANS)

    def measure(self, spans):
        # Frequent copies keep the replayed log as short as the hot window.
        self.cluster.backup += ", copy_log_bytes = 65536"
        self.create()
        for _ in range(spans):
            self.decide(CALLS_PER_SPAN)
            size = self.anchored()
        until("the history is pruned", lambda: self.anchored() and min(self.metric("history_floor")) >= size, 600)
        self.backed_up()
        with self.powered_off():
            shutil.copytree(self.cluster.backups, self.folder / "older")
        self.decide(CALLS_PER_SPAN)
        self.anchored()
        self.kill()
        shutil.copytree(self.cluster.anchors, self.folder / "archive")
        times = [self.restore_once() for _ in range(ROUNDS)]
        self.seconds[spans] = statistics.median(times)
        print(f"\n    {spans} spans, {size} entries: {' '.join(f'{one:.2f}' for one in times)} s", flush=True)

    def restore_once(self):
        """The seconds until the restored node has recorded a call."""
        for directory in (self.cluster.nodes[0].data, self.cluster.anchors, self.cluster.backups):
            shutil.rmtree(directory, ignore_errors=True)
        (self.folder / "signed").unlink(missing_ok=True)
        shutil.copytree(self.folder / "archive", self.cluster.anchors)
        os.sync()
        started = time.monotonic()
        self.assertIn("are lost", self.restore("--from", "older"))
        node = self.continue_ledger()
        self.decide(1)
        seconds = time.monotonic() - started
        node.kill()
        return seconds
