"""What the tests share: a ledger on three nodes, and what its operator, its agents and its auditors do."""

import json
import os
import subprocess
import unittest
from pathlib import Path

from local_cluster import ORIGIN, Cluster, get, until

from relay import Relay
from servers import CREDENTIALS, RUNS

ROOT = Path(__file__).resolve().parents[2]
PROGRAMS = Path(os.environ["ASSENT_PROGRAMS"])
LEDGER = ORIGIN.replace("/", "_")


class Case(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.cluster = Cluster(RUNS / self.id(), PROGRAMS)
        self.cluster.interval_seconds = 600
        self.folder, self.assent = self.cluster.folder, self.cluster.assent
        self.addCleanup(self.cluster.stop)

    def relay(self, answer, tls=None):
        relay = Relay(answer, tls)
        self.addCleanup(relay.close)
        return relay

    def program(self, name, *words, code=0, environment=CREDENTIALS):
        """Runs a program as somebody who has credentials for the storage; gives all that it says."""
        environment = {**os.environ, "ASSENT_CONFIG": "client.toml", **environment}
        done = subprocess.run(
            [PROGRAMS / name, *words], cwd=self.folder, env=environment, capture_output=True, text=True, timeout=180
        )
        if code is not None:
            self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def verify(self, *words, code=0):
        return self.program("assent-verify", *words, "--root-key", "keys/root.pub", code=code)

    def decide(self, calls, text="x"):
        """Has so many calls recorded and sealed."""
        before, file = int(self.cluster.info()["size"]), self.folder / "calls.jsonl"
        file.write_text((json.dumps({"tool": "mail.send", "inputs": {"text": text}}) + "\n") * calls)
        said = self.program(
            "assent", "--token-file", "agent.token", "--deadline", "60", "evaluate", "--many", file, code=None
        )
        until(f"the calls are recorded: {said[-300:]}", lambda: int(self.cluster.info()["size"]) >= before + calls)

    def status(self):
        return json.loads(self.assent("--json", "anchor", "status"))

    def troubled(self, words):
        until(f"the status says {words!r}", lambda: words in " ".join(self.status()["troubles"]))

    def anchored(self):
        """Waits until all entries so far are anchored. Nothing is sealed after that, until there are new ones."""
        size = int(self.cluster.info()["size"])
        until("a seal", lambda: bool(self.assent("seal", may_fail=True)))

        def is_done():
            return min(self.metric("anchored_size")) == max(self.metric("sealed_size")) > size

        until(f"size {size} is anchored; see {self.folder}", is_done, 180)
        return int(self.status()["anchored_size"])

    def metric(self, name):
        lines = [line for node in self.cluster.nodes for line in get(node.http, "/metrics").splitlines()]
        return [float(line.split()[1]) for line in lines if line.startswith(f"assent_{name} ")]

    def entries(self, kind):
        listed = self.assent("--json", "entries", "--type", kind, "--limit", "100000")
        return [json.loads(line)["leaf"] for line in listed.splitlines()]

    def doctor(self, environment=CREDENTIALS):
        """What `assent doctor` finds of the locks. A slow disk may be among its other findings."""
        said = self.program("assent", "doctor", code=None, environment=environment)
        [line] = [line for line in said.splitlines() if line.split()[1:3] == ["-", "write-once"]] or [said]
        print(f"\n    {line}", flush=True)
        return line


class BucketCase(Case):
    """The nodes reach a new bucket of `server` through a relay, which does what `fault` says."""

    def setUp(self):
        super().setUp()
        self.bucket, self.s3, self.fault = self.server.bucket(), self.server.s3, self.forward
        self.endpoint = self.relay(lambda request: self.fault(request)).url
        self.cluster.environment = CREDENTIALS
        self.configure()

    def configure(self, more=""):
        self.url = f"s3://{self.bucket}/fleet?endpoint={self.endpoint}"
        lock = 'lock = { mode = "compliance", days = 2, governance_classes = [7] }'
        self.cluster.anchor = f'url = "{self.url}"\n{lock}\n{more}'

    def forward(self, request):
        return request.send(self.server.port)

    def assert_everything_arrived_once(self):
        """Each span has one record, in order, which names the one version of each of its objects; the copy verifies."""
        size = self.anchored()
        records = [entry["body"] for entry in self.entries("assent.span.anchored")]
        sizes = [int(record["size"]) for record in records]
        self.assertEqual(sizes, [int(entry["seq"]) + 1 for entry in self.entries("assent.span.sealed")])
        spans = f"fleet/{LEDGER}/spans.2"
        recorded = [
            f"{spans}/{start:020}-{end:020}/{version}"
            for start, end, record in zip([0, *sizes], sizes, records, strict=False)
            for version in record["version_ids"]
        ]
        versions = self.server.versions(self.bucket, spans)
        self.assertCountEqual(recorded, [f"{version['Key']}={version['VersionId']}" for version in versions])
        self.program("assent", "anchor", "fetch", "copy")
        self.assertIn(f"VALID up to size {size},", self.verify("copy"))
        print(f"\n    {size} entries in {len(sizes)} spans, {len(versions)} objects, each once", flush=True)
        return [
            {"Bucket": self.bucket, "Key": version["Key"], "VersionId": version["VersionId"]} for version in versions
        ]
