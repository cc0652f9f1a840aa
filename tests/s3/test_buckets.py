"""Anchoring to S3: on two servers that keep their locks, and on one that pretends to."""

import itertools
import json
import re
import threading
import time
from datetime import datetime, timedelta
from email.utils import formatdate

from botocore.exceptions import ClientError
from local_cluster import until

from case import LEDGER, BucketCase
from relay import Answer, Request
from servers import Ceph, Minio, Moto


class AnyServer:
    @classmethod
    def setUpClass(cls):
        cls.server = cls.kind()
        cls.addClassCleanup(cls.server.close)
        cls.server.start()

    def two_tenants(self):
        self.cluster.create()
        self.assent("tenant", "create", "zeta")
        self.assent(
            "credential",
            "issue",
            "--tenant",
            "acme",
            "--name",
            "a",
            "--role",
            "auditor",
            "--out",
            self.folder / "auditor.token",
        )

    def test_each_class_has_its_lock_under_load(self):
        self.two_tenants()
        self.assent("tenant", "retain", "acme", "--days", "30")
        self.assent("tenant", "retain", "zeta", "--days", "7")
        for _ in range(self.rounds):
            self.decide(250)
        objects = self.assert_everything_arrived_once()
        sealed = {int(entry["seq"]) + 1: entry["time"] for entry in self.entries("assent.span.sealed")}
        seen = set()
        for span, group in itertools.groupby(objects, lambda version: version["Key"].split("/")[-2]):
            locks = {version["Key"].split("/")[-1]: self.s3.head_object(**version) for version in group}
            classes = {name: int(name[5:]) for name in locks if name.startswith("pack-")}
            # The system's pack and the shared objects outlast the ledger's longest class by two days.
            system = max(classes.values())
            self.assertIn(system, (4, 32))
            seen |= set(classes)
            for name, lock in locks.items():
                days = classes.get(name, system)
                due = datetime.fromisoformat(sealed[int(span[21:])]) + timedelta(days)
                self.assertTrue(due <= lock["ObjectLockRetainUntilDate"] <= due + timedelta(seconds=1), (name, lock))
                self.assertEqual(lock["ObjectLockMode"], "GOVERNANCE" if name == "pack-7" else "COMPLIANCE")
        self.assertEqual(seen - {"pack-2", "pack-4"}, {"pack-7", "pack-30", "pack-32"})

        # When one tenant's term is over and its packs are deleted, the others' evidence holds.
        ids = {
            tenant["name"]: tenant["id"] for tenant in json.loads(self.verify("copy", "--json"))["coverage"]["tenants"]
        }
        for pack in self.folder.glob("copy/*/*/*/pack-7"):
            pack.unlink()
        self.verify("copy", "--tenant", ids["acme"])
        self.verify("copy", code=12)

    def test_a_tenants_auditor_gets_the_tenants_part_only(self):
        self.two_tenants()
        self.anchored()
        # A change of the longest class marks a base.
        self.assent("tenant", "retain", "zeta", "--days", "7")
        self.decide(20)
        size = self.anchored()
        fetch = ("assent", "--json", "--token-file", "auditor.token", "anchor", "fetch")
        fetched = json.loads(self.program(*fetch, "--tenant", "acme", "own", environment={}))
        report = self.verify("own", "--tenant", fetched["tenant_id"])
        self.assertRegex(report, rf"(?s)VALID up to size {size},.*acme: \d+ entries")
        self.assertTrue(list(self.folder.glob("own/*/bases/*/base")) and "base-missing" not in report)
        packs = b"".join(pack.read_bytes() for pack in self.folder.glob("own/*/spans.2/*/pack-*"))
        self.assertTrue(b'"tenant":"acme"' in packs and b'"tenant":"zeta"' not in packs)
        self.assertEqual(json.loads(self.program(*fetch, "--tenant", "acme", "own"))["objects"], 0)
        self.assertIn("only callers of tenant", self.program(*fetch, "--tenant", "zeta", "other", code=1))

    def test_throttling_lost_answers_and_a_wrong_clock_only_delay(self):
        self.cluster.create()
        self.fault = lambda _: Answer(503, b"<Error><Code>SlowDown</Code></Error>")
        self.decide(5)
        self.troubled("SlowDown")

        def an_hour_ahead(request):
            answer = self.forward(request)
            answer.headers["date"] = formatdate(time.time() + 3600, usegmt=True)
            return answer

        self.fault = an_hour_ahead
        self.decide(5)
        self.troubled("ahead of this machine's")
        lost = threading.Event()

        def lose_one_answer(request):
            answer = self.forward(request)
            if request.method == "PUT" and not lost.is_set():
                lost.set()
                raise ConnectionResetError
            return answer

        self.fault = lose_one_answer
        self.assert_everything_arrived_once()
        self.assertTrue(lost.is_set())

    def test_nothing_is_anchored_in_a_bucket_without_object_lock(self):
        self.bucket = self.server.bucket(locked=False)
        self.configure()
        self.cluster.create()
        self.troubled("no Object Lock")
        self.assertIn("NOT WRITE-ONCE", self.doctor())
        self.assertEqual((self.status()["anchored_size"], self.server.versions(self.bucket, "")), ("0", []))


class RealServer(AnyServer):
    rounds = 12

    def refused(self, call, **arguments):
        with self.assertRaises(ClientError) as caught:
            call(**arguments)
        self.assertRegex(str(caught.exception), "AccessDenied|WORM protected")

    def test_the_proof_passes_and_stands_on_the_ledger(self):
        self.cluster.create()
        self.assertIn("configured, not proven", self.doctor(environment={}))
        self.assertRegex(self.doctor(), "^ok .* proven: in compliance mode")
        until("the metric", lambda: self.metric("storage_proven") == [1, 1, 1])
        [entry] = self.entries("assent.storage.checked")
        self.assertEqual(
            entry["body"], {"storage": f"s3://{self.bucket}/fleet", "write_once": "proven", "reason": "compliance"}
        )

    def test_anchors_are_neither_deleted_nor_shortened_nor_hidden(self):
        self.cluster.create()
        objects = self.assert_everything_arrived_once()
        sooner = {"Mode": "COMPLIANCE", "RetainUntilDate": int(time.time()) + 3600}
        for version in objects:
            self.refused(self.s3.delete_object, **version, BypassGovernanceRetention=True)
            self.refused(self.s3.put_object_retention, **version, Retention=sooner, BypassGovernanceRetention=True)
            self.s3.put_object(Bucket=self.bucket, Key=version["Key"], Body=b"forged")
            self.s3.delete_object(Bucket=self.bucket, Key=version["Key"])
        # So many that the first version is on another page of the listing.
        for _ in range(1010):
            self.s3.put_object(Bucket=self.bucket, Key=objects[1]["Key"], Body=b"forged")
        self.cluster.stop()
        self.cluster.start()
        self.cluster.settle()
        size = self.anchored()
        self.cluster.stop()
        said = self.program("assent", "anchor", "fetch", "--storage", self.url, "again")
        self.assertEqual(said.count("overwritten or deleted"), len(objects))
        self.assertIn(f"VALID up to size {size},", self.verify("again"))

    def test_a_link_reads_its_range_and_no_other(self):
        self.two_tenants()
        self.anchored()
        links = self.cluster.ask("/v1/archive/links", self.folder / "auditor.token")["links"]
        packs = [link for link in links if "/pack-" in link["object"]]
        self.assertTrue(packs)
        for link in packs:
            path, host = link["url"].removeprefix(self.endpoint), {"host": self.endpoint.removeprefix("http://")}
            for headers, statuses in (
                ({"range": link["range"]}, [206]),
                ({"range": link["range"], "if-range": '"another"'}, [206]),
                ({"range": "bytes=0-"}, [403]),
                ({}, [400, 403]),
            ):
                self.assertIn(self.forward(Request("GET", path, headers=host | headers)).status, statuses)

    def test_a_legal_hold_is_set_and_released(self):
        self.cluster.anchor = self.cluster.anchor.replace("days = 2", "days = 2, legal_hold = true")
        self.cluster.create()
        objects = self.assert_everything_arrived_once()

        def held():
            return [self.s3.get_object_legal_hold(**version)["LegalHold"]["Status"] == "ON" for version in objects]

        self.assertTrue(all(held()))
        self.program("assent", "anchor", "hold", "--release")
        self.assertFalse(any(held()))
        self.program("assent", "anchor", "hold", "--through", "0")
        self.assertEqual(held(), [f"/{0:020}-" in version["Key"] for version in objects])

    def test_a_server_is_killed_in_the_middle_of_a_span(self):
        self.cluster.create()
        before, killed = self.anchored(), threading.Event()

        def kill_within_a_pack(request):
            if request.method == "PUT" and "/pack-" in request.path and not killed.is_set():
                half = request.begin(self.server.port, len(request.body) // 2)
                self.server.process.kill()
                half.close()
                killed.set()
            return self.forward(request)

        self.fault = kill_within_a_pack
        self.decide(100)
        self.assertTrue(killed.wait(60))
        try:
            self.troubled("write-once storage")
            for _ in range(10):
                self.decide(50)
                self.assent("--deadline", "2", "seal", may_fail=True)
            print("\n" + self.assent("anchor", "status"), end="")
            self.assertEqual(int(self.status()["anchored_size"]), before)
            self.assertGreater(max(self.metric("anchor_backlog")), 500)
            self.assertIn(1, self.metric("archive_trouble"))
            self.assent("cluster", "transfer")
        finally:
            self.server.start()
        self.assert_everything_arrived_once()

    def test_a_large_pack_goes_in_parts_and_is_locked(self):
        self.cluster.seal_seconds = 300
        self.cluster.create()
        # The last request crosses the size at which the leader seals, and its calls in flight go before that seal.
        for calls in [10] * 13 + [30]:
            self.decide(calls, "x" * 240_000)
        heads = [self.s3.head_object(**version) for version in self.assert_everything_arrived_once()]
        [large] = [head for head in heads if head["ContentLength"] > 32 << 20]
        self.assertEqual((large["ObjectLockMode"], large["ETag"][-3:]), ("COMPLIANCE", '-2"'))

    def let_the_nodes_find_each_other(self):
        self.configure(f"[cluster]\nfounders = {[f'127.0.0.1:{node.peer}' for node in self.cluster.nodes]}")
        for node in self.cluster.nodes:
            node.configure()
            node.start()

    def logged(self, words):
        until(words, lambda: all(words in (node.folder / "log").read_text() for node in self.cluster.nodes))


class OnMinio(RealServer, BucketCase):
    kind = Minio

    def test_a_span_takes_the_requests_that_the_guide_prices(self):
        self.cluster.create()
        size, asked = self.anchored(), []
        self.fault = lambda request: asked.append(request) or self.forward(request)
        self.anchored()
        own = [request for request in asked if f"{size:020}-" in request.path]
        kinds = ["LIST" if "versions=" in request.path else request.method for request in own]
        # Before these come the policy, the lineages, and the manifest of the span before.
        self.assertEqual(kinds[:17], ["LIST", *["PUT", "GET", "HEAD"] * 5, "LIST"])

    def test_nodes_begin_one_cluster_by_themselves(self):
        self.let_the_nodes_find_each_other()
        self.logged("this node is a voter")
        self.assertEqual(len(self.server.versions(self.bucket, f"fleet/{LEDGER}/lineage/")), 1)


class OnCeph(RealServer, BucketCase):
    kind = Ceph

    def test_a_person_begins_the_cluster_where_put_if_absent_is_ignored(self):
        try:
            for _ in range(2):
                self.s3.put_object(Bucket=self.bucket, Key="twice", Body=b"x", IfNoneMatch="*")
        except ClientError:
            self.skipTest("this version of Ceph keeps the condition")
        self.let_the_nodes_find_each_other()
        self.logged("ignores put-if-absent")
        self.cluster.create(are_running=True)
        self.assert_everything_arrived_once()


class OnMoto(AnyServer, BucketCase):
    kind, rounds = Moto, 1

    def forward(self, request):
        # Unlike S3, moto skips the first version after a key marker that is not a key. This one precedes every base.
        request.path = re.sub(r"key-marker=[^&]*bases(/|%2F)0{19}[01]&", "", request.path)
        return super().forward(request)

    def test_the_proof_fails_loudly(self):
        self.cluster.create()
        self.assertRegex(self.doctor(), "^!! .* NOT WRITE-ONCE: .* shortened")
        self.troubled("failed the write-once check (shortened)")
        until("the metric", lambda: self.metric("storage_failed") == [1, 1, 1])
        self.program("assent", "doctor", code=1, environment={})

    def test_the_first_version_is_recorded_when_two_write_at_once(self):
        def twice(request):
            if request.headers.pop("if-none-match", None):
                self.forward(request)
            return self.forward(request)

        self.fault = twice
        self.cluster.create()
        self.anchored()
        first = {version["Key"]: version["VersionId"] for version in self.server.versions(self.bucket, "")}
        recorded = [name for entry in self.entries("assent.span.anchored") for name in entry["body"]["version_ids"]]
        self.assertCountEqual([name.split("=")[1] for name in recorded], first.values())

    def test_a_lock_that_does_not_read_back_is_not_recorded(self):
        def without_locks(request):
            answer = self.forward(request)
            answer.headers.pop("x-amz-object-lock-mode", None)
            return answer

        self.fault = without_locks
        self.cluster.create()
        self.troubled("reads back without its lock")
        self.assertEqual(self.status()["anchored_size"], "0")
