"""People join, approve, change group and leave at Keycloak, and the policy never changes."""

import json
import os
import re
import subprocess
import unittest
from pathlib import Path
from typing import Any

from keycloak import Keycloak, shared_keycloak, sign_in
from local_cluster import DEADLINE_SECONDS, PROGRAMS, DevNode, Process, until

RUNS = Path(os.environ["ASSENT_RUNS"])
POLICY = """
name: payments
version: "1"
tools: [{name: pay, class: bank, action: send, inputs: {sum: {type: integer, required: true}}}]
principals: [{subject: bot, capabilities: [{class: bank, actions: [send]}]}, {subject: "staff:*", group_roles: [treasury]}]
rules:
  - {id: large, priority: 1, match: {parameters: {sum: {min: 100}}}, decision: escalate, approval: {role: treasury, required: 2}}
  - {id: small, priority: 2, match: {tool: pay}, decision: escalate, approval: {role: treasury}}
"""
# Credentials are short-lived, so that renewals are due within seconds.
TERMS = "--subject * --subject-prefix staff: --role approver:groups=/staff --policy-role treasury:groups=/treasury --lifetime 10s"


class Person:
    """An account at Keycloak, and a terminal with its own home directory."""

    def __init__(self, test: People, name: str, *groups: str) -> None:
        self.test, self.user = test, f"{name.split()[0].lower()}.{test.tenant}"
        self.id = test.keycloak.add_user(self.user, name, list(groups))
        self.subject = f"staff:{self.id}"
        home, config = str(RUNS / self.user), str(test.node.config)
        self.environment = {"PATH": os.environ["PATH"], "HOME": home, "BROWSER": "true", "ASSENT_CONFIG": config}

    def login(self, *flags: str) -> str:
        """Runs `assent login` with the default scopes, and returns its result."""
        log, tenant = RUNS / f"{self.user}.log", self.test.tenant
        log.write_text("")
        options = ("--issuer", self.test.keycloak.issuer, "--client-id", tenant, "--tenant", tenant, *flags)
        process = Process([PROGRAMS / "assent", "login", *options], log, self.environment)
        try:
            sign_in(process.printed(r"Sign in at: (\S+)\n"), self.user)
            return until(
                f"a result in {log}", lambda: re.search(r"(?m)^(signed in|error|assent:).*\n", log.read_text())
            )[0]
        finally:
            process.stop()

    def run(self, *words: str) -> str:
        command = [str(PROGRAMS / "assent"), *words]
        done = subprocess.run(command, env=self.environment, capture_output=True, text=True, timeout=DEADLINE_SECONDS)
        return done.stdout + done.stderr

    def approve(self, approval: str) -> str:
        return self.run("approval", "resolve", approval, "approve")

    def move(self, source: str, target: str) -> None:
        """Changes the person's group at Keycloak, and waits for a renewal that began afterwards."""
        for method, group in (("DELETE", source), ("PUT", target)):
            self.test.keycloak.admin(method, f"/corp/users/{self.id}/groups/{self.test.groups[group]}")
        before = self.credential()
        until("a renewal", lambda: self.credential() != before)

    def credential(self) -> str:
        return str(json.loads(self.run("--json", "whoami"))["name"])


class People(unittest.TestCase):
    keycloak: Keycloak
    groups: dict[str, str]
    node: DevNode
    tenant: str

    @classmethod
    def setUpClass(cls) -> None:
        cls.keycloak = shared_keycloak()
        names = ("staff", "treasury", "sales")
        cls.groups = {name: cls.keycloak.admin("POST", "/corp/groups", {"name": name}) for name in names}
        (RUNS / "data").mkdir(mode=0o700)
        (RUNS / "data/issuers.toml").write_text(f"[[issuer]]\nurl = '{cls.keycloak.issuer}'\n")
        (RUNS / "policy.yaml").write_text(POLICY)
        cls.node = DevNode(RUNS)
        cls.addClassCleanup(cls.node.stop)

    def admin(self, *words: str | Path) -> list[Any]:
        return self.node.run(*words, "--tenant", self.tenant)

    def set_up(self, tenant: str, *terms: str) -> None:
        self.tenant = tenant
        self.keycloak.add_client(tenant, has_groups_in_token="--userinfo" not in terms)
        self.node.run("tenant", "create", tenant)
        self.admin("principal", "register", "bot")
        self.admin("policy", "activate", RUNS / "policy.yaml", "--environment", "prod")
        self.admin(
            "issuer", "set", "staff", "--url", self.keycloak.issuer, "--audience", tenant, *TERMS.split(), *terms
        )
        self.agent = self.node.issue(tenant, "bot", "agent", "bot")

    def evaluate(self, amount: int) -> int:
        """The exit status of the agent's request: 0 if it is allowed, and 3 otherwise."""
        caller = ("--config", self.node.config, "--token-file", self.agent)
        call = ("evaluate", "--tool", "pay", "--inputs", json.dumps({"sum": amount}))
        return subprocess.run([PROGRAMS / "assent", *caller, *call], capture_output=True).returncode

    def request(self, amount: int) -> str:
        self.assertEqual(self.evaluate(amount), 3)
        return str(self.pending()["approval_id"])

    def pending(self) -> Any:
        [approval] = self.admin("approval", "list", "--status", "pending")
        return approval

    def join_move_and_leave(self, *login_flags: str) -> None:
        ada, joe = Person(self, "Ada Byron", "/staff", "/treasury"), Person(self, "Joe Okafor", "/staff", "/sales")
        for person in (ada, joe):
            self.assertIn(f"as {person.subject} (approver); the sign-in renews", person.login(*login_flags))
        self.assertIn("gets no role", Person(self, "Sam Lee", "/sales").login(*login_flags))
        # An operator cannot read another tenant's display names.
        admin = self.node.issue(self.tenant, "admin", "tenant-admin")
        self.assertIn("Ada Byron", json.dumps(self.node.run("principal", "list", token=admin)))

        approval = self.request(1)
        self.assertIn("APPROVER_NOT_PERMITTED", joe.approve(approval))
        ada.approve(approval)
        self.assertEqual(self.evaluate(1), 0)

        ada.move("treasury", "sales")
        joe.move("sales", "treasury")
        approval = self.request(2)
        self.assertIn("APPROVER_NOT_PERMITTED", ada.approve(approval))
        joe.approve(approval)
        self.assertEqual(self.evaluate(2), 0)

        # Disabling Joe by his address stops him immediately and voids his vote, although Keycloak still knows him.
        joe.approve(self.request(100))
        self.assertEqual(self.pending()["agreed"], [joe.subject])
        self.admin("principal", "register", f"{joe.user}@corp.example")
        self.admin("principal", "disable", f"{joe.user}@corp.example")
        self.assertEqual(self.pending()["agreed"], [])
        self.assertIn("disabled", joe.run("approval", "list"))
        self.assertIn("disabled", joe.login(*login_flags))

        # Deleting Ada's account ends her access with her credential.
        self.assertIn("pending", ada.run("approval", "list"))
        self.keycloak.admin("DELETE", f"/corp/users/{ada.id}")
        until("Ada's sign-in expires", lambda: "your sign-in expired" in ada.run("approval", "list"))
        self.assertEqual(len(self.admin("entries", "--type", "assent.bundle.activated")), 1)

    def test_with_groups_in_the_token_and_a_browser(self) -> None:
        self.set_up("token")
        self.join_move_and_leave()

    def test_with_groups_in_userinfo_and_the_device_flow(self) -> None:
        self.set_up("userinfo", "--userinfo")
        self.join_move_and_leave("--device")
