"""A node that prunes gives the same bytes as one that does not, and refuses what the archive has changed."""

import json
import shutil

from local_cluster import get, until

from case import BucketCase, Case
from relay import Answer
from servers import Minio

POLICY = """
name: pruning
version: "1"
tools: [{name: mail.send, class: mail, action: read, inputs: {text: {type: string}}}]
principals: [{subject: agent, capabilities: [{class: mail, actions: [read]}]}]
rules: [{id: all, match: {tool: [mail.send]}, decision: allow}]
memory: [{namespace: notes, readers: agent, writers: agent, labels: []}]
"""


class Pruning:
    """The first node prunes, and the second never does."""

    def fill(self):
        self.cluster.create()
        self.pruned, self.whole, _ = self.cluster.nodes
        (self.folder / "policy.yaml").write_text(POLICY)
        self.assent("policy", "activate", self.folder / "policy.yaml", "--tenant", "acme", "--environment", "prod")
        self.ask("credential issue --tenant - --name auditor --role auditor --out auditor.token", None)
        self.ask('memory write notes kept --value "remembered"', "agent")
        self.first = self.call("first")
        # These are denied, so no token keeps them on the node.
        (self.folder / "many").write_text(
            "".join(f'{{"tool":"other","inputs":{{"n":{n}}},"run_id":"r{n}"}}\n' for n in range(40))
        )
        self.ask("evaluate --many many", "agent", None)
        self.call("second")
        self.size = self.anchored()

    def call(self, text):
        evaluate = f'--json evaluate --tool mail.send --inputs {{"text":"{text}"}} --run r --redeem'
        decision = json.loads(self.ask(evaluate, "agent"))
        complete = f"complete {decision['decision_id']} --seq {decision['seq']} --status success --output 1"
        self.ask(complete, "agent")
        return int(decision["seq"])

    def ask(self, command, token="auditor", code=0):
        who = ["--token-file", f"{token}.token"] if token else []
        return self.program("assent", *who, *command.split(), code=code)

    def lead(self, node):
        """Clients read from the leader."""
        node_id = json.loads(self.cluster.identities[self.cluster.nodes.index(node)].read_text())["node"]

        def leads():
            self.assent("cluster", "transfer", node_id, may_fail=True)
            return "assent_raft_leader 1" in get(node.http, "/metrics").splitlines()

        until(f"{node.name} leads", leads)

    def restart(self, more=""):
        """Also empties the cache."""
        self.pruned.stop()
        with (self.pruned.folder / "assentd.toml").open("a") as config:
            config.write(more)
        self.pruned.start()
        self.cluster.settle()
        self.lead(self.pruned)

    def prune(self):
        def is_pruned():
            self.assent("seal", may_fail=True)
            return self.metric("history_floor")[0] >= self.size

        until(f"the node has pruned; see {self.folder}", is_pruned, 120)
        self.assertEqual(self.metric("history_floor")[1], 0)

    def blocked(self, cause):
        def is_blocked():
            self.assent("seal", may_fail=True)
            return cause in self.program("assent", "doctor", code=None, environment={})

        until(f"pruning is blocked: {cause}", is_blocked)

    def outputs(self, node):
        """Listings, payloads, proofs, evidence and replay, as one node gives them."""
        shutil.rmtree(out := self.folder / "out", ignore_errors=True)
        out.mkdir()
        self.lead(node)
        self.ask("export --payloads out/export")
        self.ask("evidence --tenant acme --run r --because test --sign-with keys/other.key out/case")
        self.assertIn("VALID", self.verify("evidence", "out/case"))
        commands = [
            f"--json entries --limit {self.size}",
            "--json entries --tenant acme --run r",
            "--json calls --tenant acme",
        ]
        commands += [f"prove {seq} --out out/{seq}" for seq in (self.first, self.first + 30)] + [f"show {self.first}"]
        said = {command: self.ask(command) for command in commands}
        said["replay"] = self.program("assent-verify", "replay", "out/export", code=None)
        files = {str(path.relative_to(out)): path.read_bytes() for path in out.rglob("*") if path.is_file()}
        # These two state when they were made. The verifier has rendered the page again from the other files.
        del files["case/index.html"], files["case/contents"]
        return said | files

    def assert_same_outputs(self):
        # Nodes record reads from time to time, and a new checkpoint changes every proof.
        for _ in range(5):
            size = self.cluster.info()["size"]
            whole, pruned = self.outputs(self.whole), self.outputs(self.pruned)
            if self.cluster.info()["size"] == size:
                break
        self.assertEqual([name for name in pruned | whole if pruned.get(name) != whole.get(name)], [])
        return pruned

    def assert_reads_and_erasure(self):
        self.assertIn(b'"first"'.hex().encode(), self.assert_same_outputs()["export/payloads"])
        self.assertGreater(self.metric("cold_reads_total")[0], 0)
        entry = json.loads(self.ask(f"--json entries --from {self.first} --limit 1").splitlines()[0])
        commitment = entry["leaf"]["payloads"][0]["commitment"]
        self.ask(f"payload erase --tenant acme --seq {self.first} --commitment {commitment} --yes --because x", None)
        self.anchored()
        self.assertNotIn(commitment.encode(), self.assert_same_outputs()["export/payloads"])

    def assert_refused(self, code):
        said = self.ask("--deadline 8 entries --tenant acme --run r", code=None)
        self.assertIn(code, said)
        self.assertNotIn("mail.send", said)

    def assert_decides_and_seals(self):
        self.assertIn("remembered", self.ask("memory read notes kept", "agent"))
        self.assertIn("activated", self.ask("policy history --tenant acme"))
        seq = self.call("third")
        until("the call is cosigned", lambda: min(self.metric("cosigned_size")) > seq)
        self.assertEqual(self.metric("fenced"), [0, 0, 0])
        self.assertEqual(self.metric("raft_leader"), [1, 0, 0])


class InDirectory(Pruning, Case):
    def test_only_what_reads_back_is_pruned_and_the_archive_cannot_be_abandoned(self):
        self.fill()
        [pack] = [
            path
            for path in self.cluster.anchors.rglob("pack-0")
            if f'"seq":"{self.first}"'.encode() in path.read_bytes()
        ]
        sound = pack.read_bytes()
        pack.write_bytes(sound[:-1] + bytes([sound[-1] ^ 1]))
        self.restart('[history]\nkeep = "1s"\nallow_short = true\nallow_unproven = true\n')
        self.blocked("the archive is damaged")
        self.assertLessEqual(self.metric("history_floor")[0], self.first)
        pack.write_bytes(sound)
        self.prune()
        pack.write_bytes(sound.replace(b"mail.send", b"mail.sent"))
        self.assert_refused("ARCHIVE_DAMAGED")
        self.troubled("the archive is damaged")
        self.assertGreater(self.metric("cold_read_failures_total")[0], 0)
        pack.unlink()
        self.assert_refused("is missing although its retention has not ended")
        pack.write_bytes(sound)
        self.assert_reads_and_erasure()

        self.restart()
        self.cluster.anchors.rename(self.folder / "unmounted")
        self.cluster.anchors.mkdir()
        self.assert_decides_and_seals()
        self.troubled("lacks span")
        self.assertIn("exist only in the archive", self.ask("cluster resume --because lost", None, None))


class OnMinio(Pruning, BucketCase):
    @classmethod
    def setUpClass(cls):
        cls.server = Minio()
        cls.addClassCleanup(cls.server.close)
        cls.server.start()

    def test_a_proven_bucket_serves_what_was_pruned(self):
        self.fill()
        self.restart('[history]\nkeep = "1s"\nallow_short = true\n')
        self.blocked("not proven to be write-once")
        self.assertEqual(self.metric("history_floor")[0], 0)
        self.doctor()
        self.prune()
        self.assert_reads_and_erasure()

        def changed(request):
            answer = self.forward(request)
            answer.body = answer.body.replace(b"mail.send", b"mail.sent")
            return answer

        self.restart()
        self.fault = changed
        self.assert_refused("ARCHIVE_DAMAGED")
        self.fault = lambda _: Answer(503)
        self.assert_refused("ARCHIVE_UNAVAILABLE")
        self.assert_decides_and_seals()
        self.fault = self.forward
        self.anchored()
        self.assertIn("mail.send", self.ask("entries --tenant acme --run r"))
