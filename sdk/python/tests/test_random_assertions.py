"""Random assertions about memory and application events, checked against what the agents and applications did.

test_call_histories.py does the same for tool calls.
"""

import random
from contextlib import suppress
from datetime import UTC, datetime

import pytest
from conftest import Node

from assent_ledger import Denied

POLICY = """
name: memories
version: "1"
principals: [{subject: agent-*}]
memory:
  - {namespace: notes, readers: agent-*, writers: agent-*, labels: []}
  - {namespace: payroll, readers: agent-*, writers: agent-1, labels: [], salted_keys: true}
  - {namespace: closed, readers: nobody, writers: nobody, labels: []}
"""
AGENTS = ("agent-1", "agent-2")
NAMESPACES = ("notes", "payroll", "closed")
OPERATIONS = ("read", "write", "forget")
USERS = ("customer-ann", "customer-ben")
EVENT_FIELDS = {
    "type": ("deploy.started", "deploy.finished", "export"),
    "actor": ("ci", "ada", None),
    "target": ("shop", "bank", None),
    "outcome": ("success", "failure", None),
    "end_user": (*USERS, None),
}


class Tenant:
    """Two agents and an application, with their own record of what they did."""

    def __init__(self, node, name):
        self.node, self.name, self.accesses, self.events = node, name, [], []
        node.run("tenant", "create", name)
        (node.folder / "memories.yaml").write_text(POLICY)
        self.run("policy", "activate", str(node.folder / "memories.yaml"), "--environment", "prod")
        for agent in AGENTS:
            self.run("principal", "register", agent)
        self.agents = {agent: node.assent(token_file=self.issue(agent, "agent", agent)) for agent in AGENTS}
        self.application = node.assent(token_file=self.issue("application", "recorder"))

    def run(self, *words, **options):
        return self.node.run(*words, "--tenant", self.name, **options)

    def issue(self, name, role, subject=None):
        return self.node.issue(self.name, name, role, subject, f"{self.name}-{name}.token")

    def act(self, dice):
        value = {"amount": dice.randint(1, 9), "about": dice.choice(USERS)}
        if dice.random() < 0.4:
            fields = {name: choice for name, values in EVENT_FIELDS.items() if (choice := dice.choice(values))}
            self.application.record_all([{**fields, "data": value}])
            self.events.append(fields | value)
            return
        agent, namespace, operation = map(dice.choice, (AGENTS, NAMESPACES, OPERATIONS))
        memory, key, is_allowed = self.agents[agent].memory(namespace), dice.choice(USERS), False
        # A run for each access, because denials restrict their run. An access to a missing key is denied too.
        with self.agents[agent].run(f"run-{len(self.accesses)}"), suppress(Denied):
            is_allowed = bool(memory.write(key, value) if operation == "write" else getattr(memory, operation)(key))
        access = {"agent": agent, "namespace": namespace, "operation": operation, "is_allowed": is_allowed}
        self.accesses.append(access | value)


def equals(field, name):
    return lambda each: each.get(field) == name


def differs(field, name):
    return lambda each: each.get(field) != name


def conditions(dice):
    bound = dice.randint(0, 10)
    return {
        f"where amount > {bound}": lambda each: each["amount"] > bound,
        f"where not amount >= {bound}": lambda each: each["amount"] < bound,
        f"where amount == {bound}": equals("amount", bound),
    }


def memory_clauses(dice):
    agent, namespace, operation = map(dice.choice, (AGENTS, NAMESPACES, (*OPERATIONS, "access", None)))
    start = {
        "never requested": lambda _: True,
        "never allowed": equals("is_allowed", True),
        "never ran": equals("is_allowed", True),
    }
    agents = {f"by agent {agent}": equals("agent", agent), f"except by agent {agent}": differs("agent", agent)}
    # An assertion without clauses about tools covers memory too.
    if operation is None:
        return [start], [agents]
    subject = {f"memory {operation}": lambda each: operation in ("access", each["operation"])}
    optional = [agents, {f"in namespace {namespace}": equals("namespace", namespace)}]
    return [start, subject], optional + [conditions(dice)] * (operation == "write")


def event_clauses(dice):
    kind, actor, target, outcome, user = (dice.choice(values[:2]) for values in EVENT_FIELDS.values())
    start = {
        f"never recorded event {kind}": equals("type", kind),
        "never recorded event deploy.*": differs("type", "export"),
        "never recorded event *": lambda _: True,
    }
    return [start], [
        {f"by actor {actor}": equals("actor", actor), f"except by actor {actor}": differs("actor", actor)},
        {f"on target {target}": equals("target", target)},
        {f"with outcome {outcome}": equals("outcome", outcome)},
        {f"for end user {user}": equals("end_user", user), f"except for end user {user}": differs("end_user", user)},
        conditions(dice),
    ]


def random_assertion(dice, tenant):
    """An assertion, and whether the tenant's own record contradicts it."""
    clauses_of, record = dice.choice([(memory_clauses, tenant.accesses), (event_clauses, tenant.events)])
    required, optional = clauses_of(dice)
    groups = required + [group for group in optional if dice.random() < 0.6]
    clauses = dict(dice.choice(list(group.items())) for group in groups)
    return " ".join(clauses), any(all(test(each) for test in clauses.values()) for each in record)


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    """Not the node of the other tests, because it restarts."""
    with Node(tmp_path_factory.mktemp("assertions")) as node:
        yield node


@pytest.mark.parametrize("seed", range(3))
def test_an_assertion_holds_only_if_nothing_contradicts_it(node, seed):
    dice = random.Random(seed)
    tenant, neighbour = Tenant(node, f"audited-{seed}"), Tenant(node, f"neighbour-{seed}")
    for step in range(90):
        if step == 45:
            node.stop()
            node.start()
        dice.choice([tenant, tenant, neighbour]).act(dice)
    end = datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
    # This entry also completes the period.
    admin = str(tenant.issue("admin", "tenant-admin"))
    node.run("seal")
    seen = set()
    for number in range(10):
        if number == 6:
            receipt = str(node.folder / f"receipt-{seed}")
            tenant.run("payload", "erase", "--matching", USERS[0], "--receipt", receipt, "--yes", token=admin)
        assertions = [random_assertion(dice, tenant) for _ in range(20)]
        options = [word for text, _ in assertions for word in ("--assert", text)]
        folder = str(node.folder / f"report-{seed}-{number}")
        [report] = tenant.run("report", "--until", end, *options, folder, token=admin)
        for (text, is_contradicted), answer in zip(assertions, report["assertions"], strict=True):
            may_be_erased = number >= 6 and ("where" in text or "end user" in text)
            expected = {"violated" if is_contradicted else "holds", *["undecidable"] * may_be_erased}
            assert answer["result"] in expected, (text, answer)
            seen.add(answer["result"])
    assert seen == {"holds", "violated", "undecidable"}
