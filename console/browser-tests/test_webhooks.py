"""Real deliveries, verified by the reference implementation of Standard Webhooks."""

import base64
import os
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest
from local_cluster import until
from playwright.sync_api import expect
from standardwebhooks import Webhook, WebhookVerificationError

from ledger import Ledger, Tenant, subject
from visits import Console, Visits, assert_accessible


class Receiver(ThreadingHTTPServer):
    """Records each request's body and headers, and fails the first one."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.requests: list[tuple[bytes, dict[str, str]]] = []


class Handler(BaseHTTPRequestHandler):
    server: Receiver

    def do_POST(self) -> None:
        self.server.requests.append((self.rfile.read(int(self.headers["content-length"])), dict(self.headers)))
        self.send_response(204 if len(self.server.requests) > 1 else 500)
        self.end_headers()


@pytest.fixture
def receiver() -> Iterator[Receiver]:
    with Receiver() as receiver:
        threading.Thread(target=receiver.serve_forever, daemon=True).start()
        yield receiver
        receiver.shutdown()


def secret() -> str:
    return f"whsec_{base64.b64encode(os.urandom(32)).decode()}"


def notifying_console(ledger: Ledger, tenant: Tenant, receiver: Receiver, directory: Path, *secrets: str) -> Console:
    (directory / "secret").write_text("\n".join(secrets))
    (directory / "notify.toml").write_text(f"""
        [[notify]]
        name = "receiver"
        kind = "webhook"
        url = "http://127.0.0.1:{receiver.server_port}/hook"
        secret_file = "secret"
        tenants = ["{tenant.name}"]
    """)
    return Console.indexed(ledger, "--notify", directory / "notify.toml")


def test_the_reference_library_verifies_deliveries(
    ledger: Ledger, tenant: Tenant, receiver: Receiver, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    old, new = secret(), secret()
    # The console must ignore this proxy. If it did not, the receiver would see the proxy's password.
    monkeypatch.setenv("HTTP_PROXY", f"http://user:password@127.0.0.1:{receiver.server_port}")
    monkeypatch.setenv("NO_PROXY", "")
    console = notifying_console(ledger, tenant, receiver, tmp_path, old, new)
    try:
        approval = tenant.ask("records.import", {"mode": "replace"})
        until("the retry", lambda: len(receiver.requests) >= 2)
        tenant.post("admin", f"tenants/{tenant.name}/runs/claim-1/mode", mode="quarantined")
        tenant.post("admin", f"tenants/{tenant.name}/kill-switch", target="tool", name="mail.send", engaged=True)
        until("the other notifications", lambda: len(receiver.requests) >= 4)
    finally:
        console.stop()

    for body, headers in receiver.requests:
        assert Webhook(old).verify(body, headers) == Webhook(new).verify(body, headers)
        assert b"replace" not in body and "proxy-authorization" not in headers
        with pytest.raises(WebhookVerificationError):
            Webhook(secret()).verify(body, headers)
        with pytest.raises(WebhookVerificationError):
            Webhook(new).verify(body + b" ", headers)
    ids = [headers["webhook-id"] for _, headers in receiver.requests]
    assert ids[0] == ids[1] and len(set(ids)) == 3
    messages = [Webhook(new).verify(*request) for request in receiver.requests]
    data = {message["type"]: message["data"] for message in messages}
    assert data["approval.requested"]["url"] == f"{console.url}/approvals/{approval}?tenant={tenant.name}"
    assert data["approval.requested"]["rules"] == ["imports-wait"]
    assert data["run.quarantined"]["agent"] == subject("claims-1")
    assert data["kill_switch.engaged"]["tool"] == "mail.send"


def test_the_cluster_page_shows_a_failed_test_message(
    ledger: Ledger, tenant: Tenant, receiver: Receiver, tmp_path: Path, visits: Visits
) -> None:
    console = notifying_console(ledger, tenant, receiver, tmp_path, secret())
    try:
        page = visits.open(console, ledger.operator, "/cluster")
        row = page.get_by_role("row").filter(has_text="receiver")
        expect(row).to_contain_text(tenant.name)
        assert_accessible(page)
        row.get_by_role("button", name="Send test").click()
        expect(row).to_contain_text("500 Internal Server Error")
        tenant.post("admin", f"tenants/{tenant.name}/kill-switch", target="tenant", engaged=True)
        expect(row).to_contain_text("Delivering")
    finally:
        console.stop()
