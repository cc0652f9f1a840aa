"""Timestamps by OpenSSL and cosignatures by `assent witness`, from the nodes' requests to an auditor's verdict."""

import re
import shutil
import subprocess

from local_cluster import Cluster, Process, free_port, until

from case import LEDGER, PROGRAMS, ROOT, Case
from relay import Answer, Request


class Outsiders(Case):
    def setUp(self):
        super().setUp()
        subprocess.run([ROOT / "testdata/timestamps/make.sh", self.folder / "tsa"], check=True, capture_output=True)
        authority = self.relay(
            lambda request: Answer(
                200, self.openssl("-reply", "-config", "tsa.cnf", "-queryfile", "/dev/stdin", given=request.body)
            )
        )
        self.cluster.create()
        self.port = free_port()
        settings = self.start_witness()
        self.cluster.anchor += f"""
attest_seconds = 1
time_authority = [{{ url = "{authority.url}", certificate = "../tsa/root.pem" }}]
{settings}"""
        self.cluster.restart()
        self.trusting = ("--witness", settings.split('"')[3], "--time-authority", "tsa/root.pem")

    def openssl(self, *words, given=b""):
        return subprocess.run(
            ["openssl", "ts", *words], cwd=self.folder / "tsa", input=given, capture_output=True, check=True
        ).stdout

    def start_witness(self):
        log, key = self.folder / "witness.log", self.assent("witness", "log-key", self.cluster.keys / "log.pub").strip()
        log.unlink(missing_ok=True)
        where = ["--listen", f"127.0.0.1:{self.port}", self.folder / "witness"]
        self.witness = Process(
            [PROGRAMS / "assent", "witness", "run", "--name", "witness.example", "--log", key, *where], log
        )
        self.addCleanup(self.witness.kill)
        until("the witness listens", lambda: log.read_text().count('"') >= 4)
        return log.read_text()

    def attested(self):
        size, folder = self.anchored(), self.cluster.anchors / LEDGER / "witness"
        until(
            "both have attested",
            lambda: {file.suffix for file in folder.glob(f"{size:020}-*")} == {".cosigned", ".tsr"},
        )
        return size

    def test_an_auditor_checks_both_offline(self):
        self.decide(3)
        self.attested()
        self.witness.kill()
        self.anchored()
        self.troubled("witness witness.example has not attested")
        self.start_witness()
        self.assent("cluster", "transfer")
        size = self.attested()
        self.program("assent", "anchor", "fetch", "--storage", self.cluster.anchors.as_uri(), "copy")
        report = self.verify("copy", *self.trusting)
        self.assertEqual(len(re.findall(f"attested .* up to size {size} at", report)), 2, report)
        self.assertNotIn("notice", report)
        self.assertIn("whose keys were not given", self.verify("copy"))
        stranger = ("--time-authority", ROOT / "testdata/timestamps/root.pem")
        self.assertIn("not-attested", self.verify("copy", *stranger, code=14))

        self.assent("keys", "log", "--out", self.folder / "clerk.key")
        self.program(
            "assent", "evidence", "--tenant", "acme", "--because", "a test", "--sign-with", "clerk.key", "case"
        )
        self.assertEqual(
            len(set(re.findall(r"attested +(\S+): at", self.verify("evidence", "case", *self.trusting)))), 2
        )
        self.verify("evidence", "case", *stranger, code=14)
        [digest] = set(re.findall(r"-digest (\w+)", (self.folder / "case/index.html").read_text()))
        self.openssl(
            "-verify", "-in", min(self.folder.glob("case/witness/*.tsr")), "-CAfile", "root.pem", "-digest", digest
        )

        shutil.rmtree(max(self.folder.glob("copy/*/spans.2/*")))
        self.verify("copy")
        self.assertIn("tail-cut", self.verify("copy", *self.trusting, code=12))

    def test_a_witness_cosigns_no_second_history_even_after_a_crash(self):
        self.attested()
        self.cluster.stop()
        self.witness.kill()
        self.start_witness()
        for body, status in ((b"old 0\n\nnothing", 400), (b"x" * 70_000, 413)):
            self.assertEqual(Request("POST", "/add-checkpoint", body).send(self.port).status, status)

        # The same operator begins the ledger anew, with the same keys.
        first, self.cluster = self.cluster, Cluster(self.folder / "fork", PROGRAMS)
        self.addCleanup(self.cluster.stop)
        for name in ("keys", "tsa"):
            shutil.copytree(first.folder / name, self.cluster.folder / name, dirs_exist_ok=True)
        self.cluster.anchor = first.anchor.replace(str(first.anchors), str(self.cluster.anchors))
        self.folder, self.assent, self.cluster.interval_seconds = self.cluster.folder, self.cluster.assent, 600
        self.cluster.create()
        self.decide(100)
        self.anchored()
        self.troubled("a different history")
        self.assertIn("not-attested", self.verify("anchors", *self.trusting, code=14))
        shutil.copytree(
            first.anchors / LEDGER / "witness", self.cluster.anchors / LEDGER / "witness", dirs_exist_ok=True
        )
        self.assertIn("DIVERGED", self.verify("anchors", *self.trusting, code=11))
