"""Two replicas under a path of a reverse proxy, with sign-ins at a provider that rotates its refresh tokens."""

import http.client
import itertools
import json
import re
import threading
import time
from collections.abc import Iterator
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest
from local_cluster import free_ports, until
from playwright.sync_api import Page, expect

from company import Company
from ledger import Tenant
from visits import Console, Visits, settled

BASE = "/tools/assent"
LIFETIME_SECONDS = 6


class Proxy(ThreadingHTTPServer):
    """Alternates between two replicas. A sign-in always starts on the first and finishes on the second."""

    request_queue_size = 128

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Forward)
        self.ports = free_ports()[:2]
        self.turns = itertools.cycle(self.ports)


class Forward(BaseHTTPRequestHandler):
    server: Proxy

    def do_GET(self) -> None:
        fixed = dict(zip((f"{BASE}/api/login", f"{BASE}/api/login/finish"), self.server.ports, strict=True))
        replica = http.client.HTTPConnection("127.0.0.1", fixed.get(self.path.split("?")[0]) or next(self.server.turns))
        with suppress(OSError, http.client.HTTPException):
            body = self.rfile.read(int(self.headers.get("content-length", 0)))
            replica.request(self.command, self.path, body, dict(self.headers))
            response = replica.getresponse()
            self.send_response_only(response.status)
            for name, value in response.getheaders():
                if name not in ("transfer-encoding", "connection"):
                    self.send_header(name, value)
            self.end_headers()
            while chunk := response.read1():
                self.wfile.write(chunk)
        replica.close()

    do_POST = do_DELETE = do_GET


class Deployment:
    def __init__(self, company: Company, proxy: Proxy) -> None:
        self.company, self.proxy = company, proxy
        self.tenant: Tenant = company.tenant(lifetime=f"{LIFETIME_SECONDS}s")
        self.replicas: list[Console] = []
        self.start()

    def start(self) -> None:
        url, shared = f"http://127.0.0.1:{self.proxy.server_port}{BASE}/", self.company.directory / "shared"
        flags = (f"--public-url={url}", f"--shared-dir={shared}")
        self.replicas = [self.company.console(self.tenant, *flags, f"--listen=127.0.0.1:{p}") for p in self.proxy.ports]

    def sign_in(self, visits: Visits, path: str) -> Page:
        visits.allowed = (f"{self.company.issuer}/",)
        page = visits.open(self.replicas[0], None, BASE + path, ignore_https_errors=True)
        page.get_by_role("button", name="Single sign-on").click()
        page.get_by_label("Account").fill("00u-mira")
        page.keyboard.press("Enter")
        expect(page.locator(".person").first).to_contain_text("00u-mira")
        return page

    def token_hashes(self) -> list[str]:
        return [entry["leaf"]["body"]["token_hash"] for entry in self.tenant.entries("assent.credential.exchanged")]


@pytest.fixture
def deployment(tmp_path: Path, request: pytest.FixtureRequest) -> Iterator[Deployment]:
    company = Company(tmp_path)
    request.addfinalizer(company.stop)
    with Proxy() as proxy:
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        yield Deployment(company, proxy)
        proxy.shutdown()


def test_a_sign_in_works_on_both_replicas_and_outlasts_them(deployment: Deployment, visits: Visits) -> None:
    # `visits` fails on any request outside the console's path.
    page, url = deployment.sign_in(visits, "/usage?x=1"), deployment.replicas[0].url
    expect(page).to_have_url(f"{url}/usage?x=1")
    approval = deployment.tenant.ask("records.import", {"mode": "append"})
    page.get_by_role("link", name="Approvals").first.click()
    page.get_by_role("button", name="Show all requests").click()
    page.locator(f"a[href^='{BASE}/approvals/{approval}']").first.click()
    expect(page.get_by_text("an agent that you own")).to_be_visible()
    assert page.url.startswith(f"{url}/approvals/{approval}")
    page.go_back()
    settled(page)
    assert page.evaluate("[...document.querySelectorAll('a[href^=\"/\"]')].every(a => a.href.includes('/tools/'))")

    # The provider would end the sign-in if both replicas used one refresh token.
    until("two renewals", lambda: len(deployment.token_hashes()) >= 3)
    assert "grant revoked" not in deployment.company.provider.log.read_text()

    def restart_after_expiry(revokes: bool) -> None:
        for replica in deployment.replicas:
            replica.process.stop()
        if revokes:
            listed = json.dumps(
                deployment.tenant.cli("operator", "credential", "list", "--tenant", deployment.tenant.name)
            )
            [name] = re.findall(rf"exchanged/\w+-{deployment.token_hashes()[-1][:16]}-\d+", listed)
            deployment.company.ledger.run("credential", "revoke", "--name", name, "--tenant", deployment.tenant.name)
        time.sleep(LIFETIME_SECONDS)
        deployment.start()
        page.reload()

    restart_after_expiry(revokes=False)
    expect(page.locator(".person").first).to_contain_text("00u-mira")
    restart_after_expiry(revokes=True)
    expect(page.get_by_role("button", name="Single sign-on")).to_be_visible()

    page = deployment.sign_in(visits, "/")
    page.get_by_role("button", name="Sign out").click()
    expect(page.get_by_role("button", name="Single sign-on")).to_be_visible()
    assert not list(deployment.company.directory.glob("shared/sessions/*.session"))
