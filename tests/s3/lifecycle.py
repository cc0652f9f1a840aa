"""The lifecycle nemesis: each seed takes a ledger through the same rare events in another order. See docs/internals/testing.md."""

import itertools
import json
import os
import random
import re
import shutil
import unittest
from contextlib import contextmanager
from email.utils import format_datetime

from botocore.auth import S3SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from local_cluster import until

from case import BucketCase
from lifecycle_cluster import DAY, LifecycleCluster
from lifecycle_model import CLASS_DAYS, Call, Model, Observation
from relay import Answer
from servers import CREDENTIALS, KEY, SECRET, Minio
from test_pruning import POLICY

SEED = os.environ.get("ASSENT_SEED")
SEEDS = [int(SEED)] if SEED else range(int(os.environ.get("ASSENT_SEEDS", 2)))


class Nemesis(LifecycleCluster):
    def run_seed(self, seed):
        self.random, self.model, self.numbers = random.Random(seed), Model(), itertools.count()
        self.rotation = iter(("add", "activate", "finish"))
        self.create()
        self.create_tenants()
        events = [self.step_clocks, self.fill_disks, self.lose_archive, self.expire, self.roll_back, self.lose_entries]
        events += [self.rotate_key] * 3
        self.random.shuffle(events)
        for event in events:
            print(f"\n    seed {seed}, day {self.day}: {event.__name__}", end=" ", flush=True)
            self.work()
            self.anchored()
            event()
            self.check()
        self.check_each_node()
        self.check_reports()

    def command(self, line, token=None, code=0):
        who = ["--token-file", f"{token}.token"] if token else []
        return self.program("assent", "--deadline=60", *who, *line.split(), code=code)

    def issue(self, tenant, name, role="agent --subject agent"):
        self.command(f"credential issue --tenant {tenant} --name {name} --role {role} --out {name}.token")
        return name

    def create_tenants(self):
        (self.folder / "policy.yaml").write_text(POLICY)
        self.command("tenant create borealis")
        self.command("principal register agent --tenant borealis")
        self.issue("-", "auditor", "auditor")
        for tenant, days in CLASS_DAYS.items():
            self.issue(tenant, tenant)
            self.command(f"policy activate policy.yaml --tenant {tenant} --environment prod")
            self.command(f"tenant retain {tenant} --days {days}")
            self.command(f"tenant retention {tenant} --destroy-expired --yes")

    # --- Users -----------------------------------------------------------------------------------------------------------

    def call(self, tenant):
        text = f"customer{next(self.numbers)}"
        evaluate = (
            f'--json evaluate --tool mail.send --inputs {{"text":"{text}"}} --redeem --receipt-out {text}.receipt'
        )
        decision = json.loads(self.command(evaluate, tenant))
        self.command(f"complete {decision['decision_id']} --seq {decision['seq']} --status success", tenant)
        self.model.calls.append(Call(tenant, text, int(decision["seq"]), self.day))
        return self.model.calls[-1]

    def work(self):
        """Makes two calls per tenant, and holds one of those that expire first."""
        for tenant in CLASS_DAYS:
            self.call(tenant)
        self.call("borealis")
        # Spans expire as a whole, so the held call gets its own.
        self.command("seal")
        self.hold(self.call("acme"))
        self.command("seal")

    def hold(self, call):
        self.command(
            f"hold place {call.text} --tenant {call.tenant} --from {call.seq} --through {call.seq} --no-bucket"
        )
        call.is_held = True

    def plan_incident(self):
        """Returns a function that erases an earlier call and revokes a credential. It needs neither the archive nor disk space."""
        live = [c for c in self.model.kept() if not (c.is_held or c.is_erased or c.has_expired(self.day))]
        call = self.random.choice(live)
        name = self.issue(call.tenant, f"leaked{next(self.numbers)}")
        self.command(f"payload find {call.text} --tenant {call.tenant} --out {call.text}.plan", "auditor")

        def respond():
            self.command(f"payload erase --tenant {call.tenant} --receipt {call.text}.plan --yes")
            self.command(f"credential revoke --tenant {call.tenant} --name {name}")
            call.is_erased = True
            self.model.revoked.add(name)

        return respond

    def refusal(self):
        evaluate = ("evaluate", "--tool=mail.send", "--receipt-out=unexpected")
        output = self.program("assent", "--deadline=3", "--token-file=acme.token", *evaluate, code=None)
        self.assertFalse((self.folder / "unexpected").exists(), output)
        return output

    # --- Events ----------------------------------------------------------------------------------------------------------

    @contextmanager
    def wrong_clocks(self):
        """Both tenants' classes would end. Nodes must ignore a step of this size for ten minutes."""
        self.set_clocks(self.random.choice((90, 300)) * DAY)
        self.all_warn("clock stepped forward")
        yield
        self.set_clocks()

    def step_clocks(self):
        respond = self.plan_incident()
        with self.wrong_clocks():
            respond()
            self.work()

    def fill_disks(self):
        respond = self.plan_incident()
        self.kill()
        for node in self.cluster.nodes:
            node.configure(reserve_bytes=shutil.disk_usage(self.folder).free * 5 // 4)
        self.cluster.start()
        until("calls are refused", lambda: "DISK_FULL" in self.refusal())
        with self.wrong_clocks():
            respond()
        with self.powered_off():
            for node in self.cluster.nodes:
                node.configure()

    def lose_archive(self):
        respond = self.plan_incident()
        with self.archive_outage():
            self.work()
            until("anchoring fails", lambda: self.status()["troubles"])
            with self.wrong_clocks():
                respond()

    def expire(self):
        self.skip_days(3)
        expired = {call.text for call in self.model.kept() if call.has_expired(self.day)}
        self.assertTrue(expired)
        self.work()
        until("the payloads expire", lambda: not expired & self.observe().readable)

    def rotate_key(self):
        """One of the three steps, so that other events fall between them."""
        step = next(self.rotation)
        if step == "finish":
            self.all_warn("no longer needs the previous key")
        self.command(f"keys rotate {step} keys/storage.key" + (" --save old.key" if step == "finish" else ""))
        self.cluster.restart()

    def roll_back(self):
        """Nodes on old disk snapshots must not decide, and must leave the backup intact for a restore without loss."""
        with self.powered_off():
            for node in self.cluster.nodes:
                shutil.copytree(node.data, node.folder / "snapshot")
        self.work()
        self.plan_incident()()
        self.lose_all_nodes()
        for node in self.cluster.nodes:
            (node.folder / "snapshot").rename(node.data)
        self.cluster.start()
        until("the ledger is held", lambda: "older copy of their data" in self.refusal())
        self.assertFalse(self.recover(self.cluster.backups))

    def lose_entries(self):
        """The restore must repeat a hold, an erasure and a revocation."""
        respond = self.plan_incident()
        self.command("seal")
        unheld = self.call("acme")
        self.anchored()
        self.backed_up()
        with self.powered_off():
            older = shutil.copytree(self.cluster.backups, self.folder / "older")
        later = [self.call(tenant) for tenant in CLASS_DAYS]
        self.hold(unheld)
        respond()
        self.anchored()
        declared = self.recover(older)
        self.assertEqual([call for call in self.model.calls if call.seq in declared], later)
        for call in later:
            call.is_lost = True
        self.assertIn(unheld.text, self.command("hold list --tenant acme").split())

    # --- Checks ----------------------------------------------------------------------------------------------------------

    def observe(self):
        readable = re.findall(r"customer\d+", self.command("--json calls --limit 0", "auditor"))
        accepted = {name for name in self.model.revoked if "UNAUTHENTICATED" not in self.command("whoami", name, None)}
        return Observation(self.day, set(readable), accepted)

    def check(self):
        self.anchored()
        self.assertEqual(self.model.violations(self.observe()), [])
        receipts = [word for call in self.model.kept() for word in ("--receipt", f"{call.text}.receipt")]
        coverage = json.loads(self.verify(self.archive(), *receipts, "--json"))["coverage"]
        self.assertEqual(int(coverage["receipts"]["confirmed"]), len(self.model.kept()))

    def check_each_node(self):
        """Clients read from the leader, so each node leads in turn."""
        first = self.model.calls[0].seq
        until("every node has pruned a call", lambda: self.anchored() and min(self.metric("history_floor")) > first)
        nodes = json.loads(self.assent("--json", "cluster", "info", "--all"))["nodes"]
        for node in sorted(nodes, key=lambda node: node["role"] == "leader"):
            self.command(f"cluster transfer {node['node']}")
            self.assertEqual(self.model.violations(self.observe()), [], node["name"])
            self.assertEqual(json.loads(self.assent("--json", "cluster", "info"))["leader"], node["node"])

    def check_reports(self):
        """The report of the whole history names the loss. That of a later period is complete."""
        since = self.end_of_period()
        self.work()
        end = self.end_of_period()
        self.work()
        self.anchored()
        for name, period in {"whole": "", "later": f"--since {since}"}.items():
            self.command(f"report --tenant borealis {period} --until {end} {name}", "auditor")
            self.assertIn("complete for the period" if period else "NOT COMPLETE", self.verify("report", name))


class InDirectory(Nemesis):
    """Has one test per seed."""


for number in SEEDS:
    setattr(InDirectory, f"test_seed_{number:03}", lambda self, seed=number: self.run_seed(seed))


class OnMinio(Nemesis, BucketCase):
    @classmethod
    def setUpClass(cls):
        cls.server = Minio()
        cls.addClassCleanup(cls.server.close)
        cls.server.start()

    def test_one_seed(self):
        self.cluster.environment = {**CREDENTIALS, "ASSENT_SET_LEGAL_HOLDS": "1"}
        self.run_seed(SEEDS[-1])

    def forward(self, request):
        """Puts the bucket on the calendar. MinIO's own clock cannot be shifted, so requests are signed again for it."""
        headers = {name: value for name, value in request.headers.items() if name.lower() != "authorization"}
        signed = AWSRequest(request.method, self.endpoint + request.path, headers, request.body)
        S3SigV4Auth(Credentials(KEY, SECRET), "s3", "us-east-1").add_auth(signed)
        request.headers = dict(signed.headers)
        answer = super().forward(request)
        answer.headers["date"] = format_datetime(self.now(), usegmt=True)
        return answer

    def confirm_clocks(self):
        """The bucket's clock confirms them."""

    @contextmanager
    def archive_outage(self):
        self.fault = lambda _: Answer(503)
        yield
        self.fault = self.forward

    def archive(self):
        self.command("anchor fetch copy")
        return self.folder / "copy"


class Checker(unittest.TestCase):
    def test_each_broken_promise_is_reported(self):
        kept = [Call("acme", "held", 1, 0, is_held=True), Call("acme", "new", 2, 3), Call("borealis", "long", 3, 0)]
        gone = [Call("acme", "expired", 4, 0), Call("borealis", "erased", 5, 0, is_erased=True)]
        model, readable = Model(kept + gone, {"leaked"}), {call.text for call in kept}
        self.assertEqual(model.violations(Observation(3, readable, set())), [])
        self.assertEqual(len(model.violations(Observation(3, readable, {"leaked"}))), 1)
        for call in model.calls:
            [violation] = model.violations(Observation(3, readable ^ {call.text}, set()))
            self.assertIn(repr(call), violation)
