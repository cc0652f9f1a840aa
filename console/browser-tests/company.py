"""A real OpenID provider with a private CA, a ledger that lists it, and a person's terminal."""

import json
import os
import subprocess
import uuid
from collections.abc import Callable
from pathlib import Path
from typing import Any

from local_cluster import DEADLINE_SECONDS, PROGRAMS, Process

from ledger import Ledger, Tenant
from visits import NODE_MODULES, Console

ACCOUNTS = {
    "auth0|ada": {"email": "ada+work@dunmore.example", "email_verified": True, "groups": ["leads", "audit"]},
    "00u-mira": {"email": "Mira@Dunmore.Example", "email_verified": True, "groups": ["leads"]},
    "00u-sam": {"email": "sam@dunmore.example", "email_verified": True, "groups": ["sales"]},
}


def write_certificates(directory: Path) -> None:
    new = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2"
    leaf = "-CA ca.pem -CAkey ca.key -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE"
    for name, more in (("ca", ""), ("provider", leaf)):
        command = f"{new} -subj /CN={name} -keyout {name}.key -out {name}.pem {more}"
        subprocess.run(command.split(), cwd=directory, check=True, capture_output=True)


class Company:
    def __init__(self, directory: Path) -> None:
        self.directory, self.ca = directory, directory / "ca.pem"
        write_certificates(directory)
        self.set_accounts(ACCOUNTS)
        script = Path(__file__).with_name("provider.mjs")
        self.provider = Process(["node", script, NODE_MODULES, directory], directory / "provider.log")
        self.issuer = self.provider.printed(r"Issuer: (\S+)\n")
        (directory / "data").mkdir(mode=0o700)
        (directory / "data/issuers.toml").write_text(f"[[issuer]]\nurl = '{self.issuer}'\nca = '{self.ca}'\n")
        try:
            self.ledger = Ledger(directory)
        except AssertionError:
            self.provider.kill()
            raise
        self._consoles: list[Console] = []

    def stop(self) -> None:
        for console in self._consoles:
            console.stop()
        self.ledger.stop()
        self.provider.kill()

    def set_accounts(self, accounts: dict[str, Any]) -> None:
        (self.directory / "accounts.new").write_text(json.dumps(accounts))
        (self.directory / "accounts.new").replace(self.directory / "accounts.json")

    def tenant(self, lifetime: str = "15m", clients: tuple[str, ...] = ("cli", "console")) -> Tenant:
        """A new tenant that trusts these clients."""
        tenant = Tenant(self.ledger, f"t-{uuid.uuid4().hex[:8]}")
        terms = "--subject * --subject-prefix staff: --role approver:groups=leads --role auditor:groups=audit"
        for client in clients:
            place = f"--tenant {tenant.name} --url {self.issuer} --audience {client} --lifetime {lifetime}"
            self.ledger.run("issuer", "set", client, *place.split(), *terms.split())
        return tenant

    def console(self, tenant: Tenant, *more: str | Path) -> Console:
        secret = self.directory / "client-secret"
        secret.touch(mode=0o600)
        secret.write_bytes("\ufeffs3cret +/:%~\r\n".encode())
        flags = f"--oidc-issuer {self.issuer} --oidc-client-id console --oidc-tenant {tenant.name}".split()
        files = (f"--oidc-ca={self.ca}", f"--oidc-client-secret-file={secret}")
        self._consoles.append(Console(self.ledger, *flags, *files, "--oidc-parameter=prompt=consent", *more))
        return self._consoles[-1]


class Terminal:
    """The command line with its own home directory. Its configuration has the operator's token."""

    def __init__(self, company: Company, tenant: Tenant) -> None:
        self.home = company.directory / f"home-{uuid.uuid4()}"
        self.options = [f"--issuer={company.issuer}", "--client-id=cli", f"--tenant={tenant.name}"]
        self.options.append(f"--issuer-ca={company.ca}")
        self._environment = {"PATH": os.environ["PATH"], "HOME": str(self.home), "BROWSER": "true"}
        self._environment["ASSENT_CONFIG"] = str(company.ledger.config)

    def start(self, *words: str) -> subprocess.Popen[str]:
        command, pipe = [str(PROGRAMS / "assent"), *words], subprocess.PIPE
        return subprocess.Popen(
            command, env=self._environment, stdin=pipe, stdout=pipe, stderr=subprocess.STDOUT, text=True
        )

    def run(self, *words: str) -> str:
        return self.start(*words).communicate(timeout=DEADLINE_SECONDS)[0]

    def login(self, browse: Callable[[str], str | None], *flags: str) -> str:
        """Gives the printed address to `browse`, and pastes what that returns."""
        process = self.start("login", *flags)
        try:
            assert process.stdout
            first = process.stdout.readline()
            assert first.startswith("Sign in at: "), first
            pasted = browse(first.split()[-1])
            output = process.communicate(pasted, timeout=DEADLINE_SECONDS)[0]
        finally:
            process.kill()
        assert (process.returncode == 0) == ("signed in to" in output), output
        return output
