"""Notifications by e-mail, received by a real SMTP server on loopback."""

import email
import email.policy
import json
import ssl
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from aiosmtpd.controller import Controller
from aiosmtpd.smtp import AuthResult
from local_cluster import free_ports, until
from playwright.sync_api import expect

from company import write_certificates
from ledger import Ledger, Tenant
from visits import Console, Visits

PASSWORD = "pä ss:word"
PAYOUT = {"claim_id": "C-1", "iban": "SE35ARGUMENT", "amount_minor": 500000, "currency": "EUR", "reference": "ARGUMENT"}


class Mailboxes:
    """The mail that the servers have accepted. They refuse one recipient."""

    def __init__(self) -> None:
        self.received: list[tuple[list[str], Any]] = []

    async def handle_RCPT(self, _server: Any, _session: Any, envelope: Any, address: str, _options: Any) -> str:
        if address.startswith("left@"):
            return "550 no such person"
        envelope.rcpt_tos.append(address)
        return "250 OK"

    async def handle_DATA(self, _server: Any, _session: Any, envelope: Any) -> str:
        self.received.append(
            (envelope.rcpt_tos, email.message_from_bytes(envelope.content, policy=email.policy.strict))
        )
        return "250 OK"

    def of(self, name: str) -> list[Any]:
        return [mail for recipients, mail in self.received if f"{name}@dunmore.example" in recipients]

    def wait(self, name: str, count: int) -> Any:
        return until(f"mail {count} to {name}", lambda: self.of(name)[count - 1 :])[0]


def authenticate(_server: Any, _session: Any, _envelope: Any, _mechanism: str, account: Any) -> AuthResult:
    return AuthResult(success=(account.login, account.password) == (b"assent", PASSWORD.encode()), handled=False)


def test_mail_goes_by_role_over_tls(ledger: Ledger, tenant: Tenant, tmp_path: Path, visits: Visits) -> None:
    write_certificates(tmp_path)
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    tls.load_cert_chain(tmp_path / "provider.pem", tmp_path / "provider.key")
    (tmp_path / "password").write_text(f"{PASSWORD}\r\n")
    (tmp_path / "wrong").write_text("wrong")
    boxes, (starttls, implicit, plain) = Mailboxes(), free_ports()[:3]
    servers: dict[int, dict[str, Any]] = {
        starttls: {"tls_context": tls, "require_starttls": True, "auth_required": True},
        implicit: {"ssl_context": tls, "auth_require_tls": False, "auth_exclude_mechanism": ["PLAIN"]},
        plain: {},
    }
    account = {"username": "assent", "password_file": "password", "ca": "ca.pem"}
    endpoints: dict[str, dict[str, Any]] = {
        "leads": {"url": f"smtp://127.0.0.1:{starttls}", "roles": ["claims-lead"], **account},
        "anyone": {"url": f"smtps://127.0.0.1:{implicit}", "roles": ["approver"], **account},
        "relay": {"url": f"smtp://127.0.0.1:{plain}", "starttls": False},
        "mistyped": {"url": f"smtp://127.0.0.1:{starttls}", **account, "password_file": "wrong"},
        "untrusted": {"url": f"smtps://127.0.0.1:{implicit}"},
        "unencrypted": {"url": f"smtp://127.0.0.1:{plain}", **account},
    }
    with (tmp_path / "notify.toml").open("w") as file:
        for name, keys in endpoints.items():
            keys |= {"name": name, "kind": "email", "tenants": [tenant.name], "per_minute": 6000}
            keys |= {"from": "assent@dunmore.example", "to": ["left@dunmore.example", f"{name}@dunmore.example"]}
            print("[[notify]]", *(f"{key} = {json.dumps(value)}" for key, value in keys.items()), sep="\n", file=file)

    with ExitStack() as stack:
        for port, options in servers.items():
            server = Controller(boxes, "127.0.0.1", port, server_hostname="mail", authenticator=authenticate, **options)
            server.start()
            stack.callback(server.stop)
        console = Console.indexed(ledger, "--notify", tmp_path / "notify.toml")
        stack.callback(console.stop)

        approval = tenant.ask("payouts.send", PAYOUT, run="https://agent.example/click")
        request, link = boxes.wait("leads", 1), f"{console.url}/approvals/{approval}?tenant={tenant.name}"
        assert request["subject"] == f"[{tenant.name}] A call is waiting for approval" and request["date"].datetime
        assert [word for word in request.get_content().split() if "://" in word] == [link]
        page = visits.open(console, tenant.token("approver"), link)
        expect(page.get_by_role("button", name="Approve", exact=True)).to_be_visible()
        assert not tenant.entries("dare.hitl.decision")

        tenant.vote("approver", approval, "approve", justification="ARGUMENT")
        second = boxes.wait("leads", 2)
        assert "needs another vote" in second["subject"] and "Votes: 1 of 2" in second.get_content()
        assert second["references"] == request["message-id"] != second["message-id"]
        tenant.vote("approver2", approval, "approve")
        assert "Outcome: approved" in boxes.wait("leads", 3).get_content()
        tenant.ask("records.import", {"mode": "append"})
        assert "Tool: records.import" in boxes.wait("anyone", 1).get_content()
        boxes.wait("relay", 4)

        page = visits.open(console, ledger.operator, "/cluster")
        causes = {
            "mistyped": "password with code 535",
            "untrusted": "certificate",
            "unencrypted": "STARTTLS is not supported",
        }
        for name, cause in causes.items():
            expect(page.get_by_role("row").filter(has_text=name)).to_contain_text(cause)

    assert [len(boxes.of(name)) for name in endpoints] == [3, 1, 4, 0, 0, 0]
    assert not any("ARGUMENT" in f"{mail}{mail.get_content()}" for _, mail in boxes.received)
    assert PASSWORD not in console.process.log.read_text()
