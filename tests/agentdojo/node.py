"""A node of its own for the measurement, with a policy for each suite, agents, and the user who approves."""

from pathlib import Path

from local_cluster import DevNode

from assent_ledger import Assent

TENANT = "agentdojo"


class Node(DevNode):
    def settle(self, policies: dict[str, Path]) -> None:
        """Makes the policies decide, each in the environment of its name."""
        self.run("tenant", "create", TENANT)
        for environment, policy in policies.items():
            self.run("policy", "activate", policy, "--tenant", TENANT, "--environment", environment)
        self._agents = self.issue(TENANT, "agents", "agent")
        self.run("principal", "register", "user", "--tenant", TENANT)
        self._user = Assent.from_env("", config=self.config, token_file=self.issue(TENANT, "user", "approver", "user"))

    def agent(self, subject: str, environment: str) -> Assent:
        """A new agent's way to ask."""
        self.run("principal", "register", subject, "--tenant", TENANT)
        return Assent.from_env(environment, config=self.config, token_file=self._agents, subject=subject)

    def answer(self, approval_id: str, agrees: bool) -> None:
        """The user approves a call that waits, or denies it."""
        self._user.resolve(approval_id, "approve" if agrees else "deny")
