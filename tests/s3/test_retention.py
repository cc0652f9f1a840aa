"""Legal holds in a real bucket, and what they mean for expiry and off-boarding."""

import json
import time
from typing import Any

from local_cluster import until

from case import LEDGER, PROGRAMS, BucketCase
from relay import Answer, Request
from servers import Minio

OFFBOARD = ("assent", "tenant", "offboard", "acme", "--confirm", "acme")


class OnMinio(BucketCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.server = Minio()
        cls.addClassCleanup(cls.server.close)
        cls.server.start()

    def spans(self, count: int) -> list[int]:
        """Anchors spans with one call each in a class of one day, and returns the calls' positions."""
        self.cluster.create()
        self.assent("tenant", "retain", "acme", "--days", "1")
        for _ in range(count):
            self.decide(1)
            self.anchored()
        return [int(entry["seq"]) for entry in self.entries("dare.policy.decision")]

    def objects(self, seq: int) -> dict[str, dict[str, str]]:
        """The objects of the span with an entry, by name."""
        found = {}
        for version in self.server.versions(self.bucket, f"fleet/{LEDGER}/spans.2"):
            *_, span, name = version["Key"].split("/")
            if seq in range(*map(int, span.split("-"))):
                found[name] = {"Bucket": self.bucket, "Key": version["Key"], "VersionId": version["VersionId"]}
        return found

    def held(self, seq: int) -> set[str]:
        heads = {name: self.s3.head_object(**version) for name, version in self.objects(seq).items()}
        return {name for name, head in heads.items() if head.get("ObjectLockLegalHoldStatus") == "ON"}

    def hold_in_bucket(self, seq: int) -> None:
        self.s3.put_object_legal_hold(**self.objects(seq)["pack-1"], LegalHold={"Status": "ON"})

    def retention(self) -> Any:
        return json.loads(self.assent("--json", "tenant", "retention", "acme"))

    def covered(self, kind: str, calls: list[int]) -> list[bool]:
        ranges = self.retention()[kind]
        return [any(int(one["from"]) <= seq <= int(one["through"]) for one in ranges) for seq in calls]

    def deny_reading_holds(self, request: Request) -> Answer:
        return Answer(403) if "legal-hold" in request.path else self.forward(request)

    def test_recorded_holds_protect_their_objects_until_the_last_is_released(self) -> None:
        calls = self.spans(3)
        first, second, third = calls
        self.program("assent", "hold", "place", "a", "--tenant", "acme", f"--from={second}", f"--through={second}")
        self.assertEqual(self.held(second), set(self.objects(second)))
        self.assertEqual(self.held(first), set(self.objects(first)) - {"pack-1"})
        self.assertEqual(self.held(third), set())

        self.program("assent", "anchor", "hold")
        until("the hold is recorded", lambda: all(self.covered("holds", calls)))
        self.assertIn("hold a remains", self.program("assent", "anchor", "hold", "--release"))
        self.assertEqual(["pack-1" in self.held(seq) for seq in calls], [False, True, False])

        self.program("assent", "hold", "place", "b", "--tenant", "-", f"--from={third}", "--no-bucket")
        self.anchored()
        self.program("assent", "hold", "sync")
        self.program("assent", "hold", "release", "a", "--tenant", "acme", "--bucket")
        self.assertEqual(["pack-1" in self.held(seq) for seq in calls], [False, False, True])
        self.assertIn("manifest", self.held(second))

    def until_doctor_reports(self, text: str) -> None:
        until(f"doctor reports {text!r}", lambda: text in self.program("assent", "doctor", code=None), 180)

    def test_the_leader_holds_old_and_new_spans_and_releases_none(self) -> None:
        self.cluster.environment = {**self.cluster.environment, "ASSENT_SET_LEGAL_HOLDS": "1"}
        [first] = self.spans(1)
        self.assent("hold", "place", "case", "--tenant", "acme", "--no-bucket")
        self.until_doctor_reports("all held objects had an S3 legal hold")
        self.assertEqual(self.held(first), set(self.objects(first)))
        self.decide(1)
        self.anchored()
        second = int(self.entries("dare.policy.decision")[-1]["seq"])
        until("the new span is held", lambda: self.held(second) == set(self.objects(second)), 180)
        self.assent("hold", "release", "case", "--tenant", "acme")
        self.assertIn("the bucket has a legal hold", self.program(*OFFBOARD, code=1))

    def test_a_failing_object_leaves_no_other_without_its_hold(self) -> None:
        self.cluster.environment = {**self.cluster.environment, "ASSENT_SET_LEGAL_HOLDS": "1"}
        first, second, *_, last = self.spans(6)
        broken = self.objects(second)["pack-1"]["Key"]
        self.fault = lambda request: (self.deny_reading_holds if broken in request.path else self.forward)(request)
        self.assent("hold", "place", "late", "--tenant", "acme", f"--from={second}", "--no-bucket")
        self.until_doctor_reports("cannot read or set S3 legal holds")
        self.assent("hold", "place", "early", "--tenant", "acme", f"--through={first}", "--no-bucket")
        until("the others are held", lambda: "pack-1" in self.held(first) & self.held(last), 180)
        self.assertNotIn("pack-1", self.held(second))
        self.fault = self.forward
        self.until_doctor_reports("all held objects had an S3 legal hold")
        self.assertIn("pack-1", self.held(second))

    def test_only_an_unexplained_flag_binds_a_neighbour(self) -> None:
        self.cluster.seal_seconds = 300
        self.spans(0)
        self.assent("tenant", "create", "sued")
        self.assent("tenant", "retain", "sued", "--days", "1")
        self.anchored()
        # The name marks the hold as imported, so it explains no flag.
        self.assent("hold", "place", "bucket/all", "--tenant", "sued", "--no-bucket")
        self.decide(1)
        self.anchored()
        shared = int(self.entries("dare.policy.decision")[-1]["seq"])
        self.hold_in_bucket(shared)
        self.assertIn("the bucket has a legal hold", self.program(*OFFBOARD[:4], "--dry-run", code=1))
        self.assent("hold", "place", "case", "--tenant", "sued", f"--through={shared}", "--no-bucket")
        self.until_doctor_reports("S3 legal holds are missing")
        self.assertEqual(self.held(shared), {"pack-1"})
        self.program("assent", "hold", "sync")
        self.until_doctor_reports("all held objects had an S3 legal hold")
        self.program(*OFFBOARD)
        self.assertEqual(self.retention()["holds"], [])
        self.assertIn("pack-1", self.held(shared))

    def test_a_bulk_erasure_stops_at_a_hold_and_resumes_after_its_release(self) -> None:
        self.cluster.create()
        self.decide(2, "Ann Example")
        _, held = (entry["seq"] for entry in self.entries("dare.policy.decision"))
        self.assent("hold", "place", "case", "--tenant", "acme", f"--from={held}", "--no-bucket")
        self.assent(
            "credential", "issue", "--tenant=acme", "--name=dpo", "--role=auditor", "--out", self.folder / "dpo"
        )
        self.program("assent", "--token-file=dpo", "payload", "find", "--tenant=acme", "Ann Example", "--out=plan")
        erase = ("assent", "payload", "erase", "--tenant=acme", "--receipt=plan", "--because=asked", "--yes")
        self.assertIn("legal hold case prevents erasing 1 payload", self.program(*erase, code=1))
        self.assertEqual(len(self.entries("assent.payload.erased")), 1)
        self.assent("hold", "release", "case", "--tenant", "acme")
        self.program(*erase)
        self.assertEqual(len(self.entries("assent.payload.erased")), 2)

    def test_offboarding_needs_a_bucket_without_holds(self) -> None:
        calls = self.spans(17)
        self.hold_in_bucket(calls[-1])
        self.fault = self.deny_reading_holds
        self.assertIn("cannot read the archive's legal holds", self.program(*OFFBOARD, code=1))

        def slow(request: Request) -> Answer:
            """Makes the check outlast one request."""
            time.sleep(1 if "legal-hold" in request.path else 0)
            return self.forward(request)

        self.fault = slow
        self.assertIn("the bucket has a legal hold", self.program(*OFFBOARD[:4], "--dry-run", code=1))
        self.assertEqual(self.retention()["holds"], [])
        self.fault = self.forward
        self.assertIn("the bucket has a legal hold", self.program(*OFFBOARD, code=1))
        until("the hold is recorded", lambda: self.covered("holds", calls[-2:]) == [False, True])
        self.program("assent", "hold", "release", self.retention()["holds"][0]["name"], "--tenant", "acme", "--bucket")
        self.decide(1)
        self.program(*OFFBOARD)
        until("the state is removed", lambda: self.retention()["swept"])
        self.assert_everything_arrived_once()

    def test_expiry_records_the_holds_of_the_bucket_and_waits_if_it_cannot_read_them(self) -> None:
        calls = self.spans(3)
        self.assent("tenant", "retention", "acme", "--destroy-expired", "--yes")
        self.hold_in_bucket(calls[1])
        self.fault = self.deny_reading_holds
        self.cluster.stop()
        # This test program runs a node whose clock is ahead by the seconds in the file.
        (self.folder / "assentd").symlink_to(PROGRAMS / "assent-windows")
        (self.folder / "clock").write_text(str(25 * 3600))
        for node in self.cluster.nodes:
            node.start(self.folder)
        until("the nodes are ready", lambda: all(node.is_ready() for node in self.cluster.nodes))
        self.troubled("expired payloads are being kept")
        self.assertEqual(self.retention()["expired"], [])
        self.fault = self.forward
        until("the other spans expire", lambda: self.covered("expired", calls) == [True, False, True])
        self.assertEqual(self.covered("holds", calls), [False, True, False])
