"""Backups to a bucket of real MinIO. The archive is in a second, locked bucket, so the nodes share no directory."""

import time
from collections import Counter

from local_cluster import until

from backup_case import SHORT_DEADLINE, BackupCase
from case import LEDGER
from relay import Answer, Request
from servers import CREDENTIALS, Minio

PREFIX = f"fleet/{LEDGER}"
BUSY = Answer(503, b"<Error><Code>SlowDown</Code></Error>")


class Backups(BackupCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.server = Minio()
        cls.addClassCleanup(cls.server.close)
        cls.server.start()

    def setUp(self) -> None:
        super().setUp()
        self.s3, self.fault, self.cluster.environment = self.server.s3, self.forward, CREDENTIALS
        archive = f"s3://{self.server.bucket()}?endpoint=http://127.0.0.1:{self.server.port}"
        self.cluster.anchor = f'url = "{archive}"\nlock = {{ mode = "compliance", days = 2 }}'

    def create(self, settings: str = "", tables: str = "", locked: bool = False) -> None:
        self.bucket, relay = self.server.bucket(locked), self.relay(lambda request: self.fault(request))
        self.back_up_to(f"s3://{self.bucket}/fleet?endpoint={relay.url}", settings)
        self.cluster.anchor += tables
        self.cluster.create()

    def forward(self, request: Request) -> Answer:
        return request.send(self.server.port)

    def keys(self, directory: str) -> list[str]:
        """The key of every version, current or not."""
        return [version["Key"] for version in self.server.versions(self.bucket, f"{PREFIX}/{directory}")]

    def enable_versioning(self) -> None:
        self.s3.put_bucket_versioning(Bucket=self.bucket, VersioningConfiguration={"Status": "Enabled"})

    def test_all_nodes_are_lost_and_restored_with_the_same_root(self) -> None:
        self.create(", copy_log_bytes = 200000")
        self.decide(3, "early")
        self.backed_up()
        [first] = self.keys("0/copies")
        for count in (1, 2):
            self.assent("cluster", "transfer")
            self.decide(100, "x" * 2000)
            until("a copy by size", lambda count=count: self.copy_reasons().count("Size") >= count)
        until("the first copy is deleted", lambda: first not in self.keys("0/copies"))
        self.decide(2, "late")
        lost, report = self.lose_all_nodes(), self.restore()
        print(f"\n    {report.splitlines()[0]}", flush=True)
        self.assertIn(lost, report)
        self.assertIn("the archive matches the ledger", report)
        self.assertFalse(self.cluster.backups.exists() or self.cluster.anchors.exists())

        for key in self.keys(""):
            file = self.folder / key
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_bytes(self.s3.get_object(Bucket=self.bucket, Key=key)["Body"].read())
            self.assertNotIn(b"mail.send", file.read_bytes())
        self.assertIn(lost, self.restore("--from", "fleet"), "a downloaded bucket is a backup directory")

        self.continue_ledger()
        self.assertEqual((self.payloads("early"), self.payloads("late")), (3, 2))
        self.erase("early")
        self.warned(f"s3://{self.bucket}/{PREFIX}/0, a backup from before a restore")
        self.assertTrue(self.keys("1/copies"))

    def test_a_pruned_ledger_is_restored_and_reads_its_history_from_the_archive(self) -> None:
        self.create(", copy_log_bytes = 65536", '\n[history]\nkeep = "2s"\nallow_short = true')
        self.decide(40, "early")
        size = self.anchored()
        listing = ("--json", "entries", "--limit", str(size))
        entries = self.assent(*listing)
        self.assertIn("not proven", self.cluster.info()["pruning_trouble"])
        self.assertRegex(self.assent("doctor", may_fail=True), "!! .* history .* not proven")
        self.assertIn("proven: in compliance mode", self.doctor())
        until("every node has pruned", lambda: bool(self.anchored()) and min(self.metric("history_floor")) >= size)
        self.backed_up()
        copies = len(self.copy_reasons())
        self.decide(50, "x" * 2000)
        until("a copy of the pruned store", lambda: len(self.copy_reasons()) > copies)
        self.decide(2)
        lost, report = self.lose_all_nodes(), self.restore()
        self.assertIn(lost, report)
        self.assertIn("the archive matches the ledger", report)
        # Without this table, the floor can only have come from the backup.
        self.cluster.anchor = self.cluster.anchor.split("[history]")[0]
        self.cluster.nodes[0].configure()
        self.continue_ledger()
        self.assertGreaterEqual(int(self.cluster.info()["history_floor"]), size)
        self.assertEqual((self.assent(*listing), self.payloads("early")), (entries, 40))
        self.assertGreater(max(self.metric("cold_reads_total")), 0)
        self.assertRegex(self.assent("doctor", may_fail=True), "ok .* history .* are pruned")

    def test_a_bucket_with_object_lock_is_refused(self) -> None:
        self.create(locked=True)
        self.warned("the bucket has Object Lock")
        self.decide(5)
        self.anchored()
        self.assertIn(1, self.metric("backup_broken"))
        self.assertEqual(self.server.versions(self.bucket, ""), [])

    def test_an_erasure_is_complete_only_when_old_versions_are_gone(self) -> None:
        self.create(tables=SHORT_DEADLINE)
        self.decide(1, "forgotten")
        self.backed_up()
        self.enable_versioning()
        self.decide(1, "forgotten")
        self.decide(1, "kept")
        self.backed_up()
        denied = Answer(200, b"<DeleteResult><Error><Code>AccessDenied</Code></Error></DeleteResult>")
        self.fault = lambda request: denied if b"<VersionId>" in request.body else self.forward(request)
        # A deleted object whose versions fill more than a page.
        hidden = {"Bucket": self.bucket, "Key": f"{PREFIX}/0/log/hidden"}
        for _ in range(1010):
            self.s3.put_object(**hidden, Body=b"")
        self.s3.delete_object(**hidden)
        before = set(self.keys("0/log") + self.keys("0/copies"))
        self.erase("forgotten")
        self.warned("s3:DeleteObjectVersion")
        self.assertIn(1, self.metric("erasure_pending"))
        self.fault = self.forward
        until("the erasure is complete", lambda: not any(self.metric("erasure_pending")), 120)
        self.assertFalse(before & set(self.keys("")))
        listing = self.s3.list_object_versions(Bucket=self.bucket)
        self.assertTrue(all(version["IsLatest"] for version in listing["Versions"]) and "DeleteMarkers" not in listing)
        self.assertIn(self.lose_all_nodes(), self.restore())
        self.continue_ledger()
        self.assertEqual((self.payloads("forgotten"), self.payloads("kept")), (0, 1))

    def test_an_outage_is_not_taken_for_damage_and_damage_is_repaired(self) -> None:
        def log_unreadable(request: Request) -> Answer:
            return BUSY if request.method == "GET" and "/log/" in request.path.split("?")[0] else self.forward(request)

        self.create(tables=SHORT_DEADLINE)
        self.backed_up()
        self.decide(1)
        self.backed_up()
        self.fault = lambda _: BUSY
        self.decide(5)
        self.assertGreater(max(self.metric("backup_behind_seconds")), 0, "the lag shows at once")
        self.warned("the backup cannot be written")
        self.assent("cluster", "transfer")
        self.anchored()
        # The new leader reads the last piece before it ships or checks.
        self.fault = log_unreadable
        self.warned(f"the backup cannot be written: s3://{self.bucket}/{PREFIX}/0/log/0")
        self.assertNotIn("another ledger", self.warnings())
        self.fault = self.forward
        self.backed_up()
        self.fault = log_unreadable
        self.warned("the backup cannot be checked")
        self.fault = self.forward
        self.backed_up()
        self.assertEqual(len(self.copy_reasons()), 1)

        for key in self.keys("0/parts"):
            self.s3.put_object(Bucket=self.bucket, Key=key, Body=b"damaged")
        until("a repair", lambda: len(self.copy_reasons()) > 1)
        self.decide(5)
        lost, self.fault = self.lose_all_nodes(), log_unreadable
        self.assertIn("SlowDown", self.restore("--from", self.backup_url, "--accept-loss", code=1))
        self.fault = self.forward
        self.assertIn("lacks a copy", self.restore("--from", self.backup_url.replace("/fleet", "/other"), code=1))
        self.assertIn(lost, self.restore())

    def test_a_key_rotation_leaves_no_version_under_the_old_key(self) -> None:
        self.create()
        self.enable_versioning()
        self.decide(5)
        self.backed_up()
        key, before = self.cluster.keys / "storage.key", set(self.keys(""))
        for step in ("add", "activate"):
            self.assent("keys", "rotate", step, key)
            self.cluster.restart()

        def is_rotated() -> bool:
            self.decide(1)
            time.sleep(2)
            return self.warnings().count("no longer needs the previous key") == 3

        until("the rotation is complete", is_rotated, 240)
        self.assertFalse(before & set(self.keys("")))
        self.assent("keys", "rotate", "finish", key, "--save", self.folder / "saved.key")
        self.assertIn(self.lose_all_nodes(), self.restore())

    def test_a_long_listing_is_paged_and_not_repeated_by_an_idle_cluster(self) -> None:
        self.create()
        self.backed_up()
        # These sort before the log, which is then on the second page.
        for number in range(1000):
            self.s3.put_object(Bucket=self.bucket, Key=f"{PREFIX}/0/log/-{number}", Body=b"")
        self.decide(5)
        self.anchored()
        time.sleep(25)
        requests: list[Request] = []
        self.fault = lambda request: requests.append(request) or self.forward(request)
        time.sleep(60)
        kinds = Counter("LIST" if "list-type" in request.path else request.method for request in requests)
        print(f"\n    requests in an idle minute: {dict(kinds)}", flush=True)
        self.assertLessEqual(kinds["LIST"], 12)
        self.assertIn(self.lose_all_nodes(), self.restore())
