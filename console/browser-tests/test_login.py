"""Whole sign-ins against a real OpenID provider, in the console and from the command line."""

import json
import re
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from urllib.parse import urljoin

import pytest
from local_cluster import until
from playwright.sync_api import Browser, Page, expect

from company import ACCOUNTS, Company, Terminal
from visits import Console, Visits, assert_accessible

ADA = "staff:auth0#7Cada"
# The provider gives a refresh token only with this parameter.
CONSENT = "--parameter=prompt=consent"


@pytest.fixture(scope="module")
def company(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Company]:
    company = Company(tmp_path_factory.mktemp("company"))
    yield company
    company.stop()


def authenticate(page: Page, account: str) -> None:
    page.get_by_label("Account").fill(account)
    page.keyboard.press("Enter")


def sign_in(visits: Visits, company: Company, console: Console, account: str, path: str = "/") -> Page:
    visits.allowed = (f"{company.issuer}/",)
    page = visits.open(console, None, path, ignore_https_errors=True)
    page.get_by_role("button", name="Single sign-on").click()
    authenticate(page, account)
    return page


def elsewhere(browser: Browser, account: str) -> Callable[[str], str]:
    """A browser on another machine: it returns the redirect to the client instead of following it."""

    def browse(url: str) -> str:
        with browser.new_context(ignore_https_errors=True) as context:
            for _ in range(3):
                if "/interaction/" in url:
                    response = context.request.post(url, form={"account": account}, max_redirects=0)
                else:
                    response = context.request.get(url, max_redirects=0)
                url = urljoin(url, response.headers["location"])
        return url

    return browse


def test_a_lead_signs_in_to_the_console_and_approves_but_the_owner_cannot(visits: Visits, company: Company) -> None:
    tenant = company.tenant()
    console, path = company.console(tenant), f"/approvals/{tenant.ask('records.import', {'mode': 'append'})}"
    expect(sign_in(visits, company, console, "00u-sam").get_by_role("alert")).to_contain_text("gets no role")
    expect(sign_in(visits, company, console, "00u-mira", path).get_by_text("an agent that you own")).to_be_visible()

    page = sign_in(visits, company, console, "auth0|ada", path)
    expect(page.get_by_role("button", name="Continue as auditor")).to_be_visible()
    assert "code=" not in page.url
    assert_accessible(page)
    page.get_by_role("button", name="Continue as approver").click()
    page.get_by_role("button", name="Approve", exact=True).click()
    page.get_by_role("dialog").get_by_role("textbox").first.press_sequentially("checked\n")
    [vote] = until("the vote", lambda: tenant.entries("dare.hitl.decision"))
    assert (vote["leaf"]["body"]["approver"], vote["leaf"]["body"]["verdict"]) == (ADA, "allow")
    assert "dunmore.example" not in json.dumps(tenant.entries("assent.credential.exchanged")).lower()

    page.get_by_role("button", name="Sign out").click()
    page.get_by_role("button", name="Single sign-on").click()
    with page.expect_request(lambda sent: "/login/finish" in sent.url and "auditor" in str(sent.post_data)) as finish:
        page.get_by_role("button", name="Continue as auditor").click()
    expect(page.locator(".person").first).to_contain_text("auditor")
    body, headers = finish.value.post_data_json or {}, {"x-assent-console": "1"}
    for replayed, cause in ((body, "invalid_grant"), ({**body, "handle": "of another tab"}, "(state)")):
        response = page.request.post("/api/login/finish", data=replayed, headers=headers)
        assert response.status == 403 and cause in response.text()


def test_the_command_line_signs_in_votes_and_signs_out(browser: Browser, company: Company) -> None:
    tenant = company.tenant()
    terminal, approval = Terminal(company, tenant), tenant.ask("records.import", {"mode": "append"})

    def in_chromium(url: str) -> None:
        with browser.new_context(ignore_https_errors=True) as context:
            page = context.new_page()
            page.goto(url)
            authenticate(page, "00u-mira")
            expect(page.get_by_text("Close this tab")).to_be_visible()

    assert "--issuer is required" in terminal.run("login")
    assert "invalid peer certificate" in terminal.run("login", *terminal.options[:-1])
    assert "as staff:00u-mira (approver)" in terminal.login(in_chromium, *terminal.options, CONSENT)
    assert "SEPARATION_OF_DUTIES" in terminal.run("approval", "resolve", approval, "approve")
    stored = [file for file in terminal.home.rglob("*") if file.is_file() and file.stat().st_size]
    assert [file.stat().st_mode & 0o777 for file in stored] == [0o600, 0o600]

    ada = elsewhere(browser, "auth0|ada")
    assert "does not get the role" in terminal.login(ada, "--no-open", "--role=tenant-admin")
    assert "(auditor)" in terminal.login(ada, "--no-open", "--role=auditor")
    assert "your roles: approver, auditor" in terminal.login(ada, "--no-open")
    me = json.loads(terminal.run("whoami", "--json"))
    assert (me["subject"], me["role"], me["issuer"]) == (ADA, "approver", "cli")
    terminal.run("approval", "resolve", approval, "approve")
    assert tenant.entries("dare.hitl.decision")[-1]["leaf"]["body"]["verdict"] == "allow"
    assert "operator" in terminal.run("whoami", f"--token-file={company.ledger.operator}")

    company.ledger.run("issuer", "remove", "cli", "--tenant", tenant.name)
    assert "no longer gives this role; run `assent login`" in terminal.run("whoami")
    revoked = company.provider.log.read_text().count("grant revoked")
    assert terminal.run("logout") == "signed out\n"
    assert company.provider.log.read_text().count("grant revoked") == revoked + 1
    assert "operator" in terminal.run("whoami")


def test_a_default_scope_that_the_client_lacks_is_dropped(browser: Browser, visits: Visits, company: Company) -> None:
    tenant = company.tenant(clients=("narrow-cli", "narrow-console"))
    page = sign_in(visits, company, company.console(tenant, "--oidc-client-id=narrow-console"), "00u-mira")
    expect(page.locator(".person").first).to_contain_text("00u-mira")

    terminal = Terminal(company, tenant)
    options = [each.replace("=cli", "=narrow-cli") for each in terminal.options]
    with (
        terminal.start("login", *options, CONSENT, "--wait=60") as process,
        browser.new_context(ignore_https_errors=True) as context,
    ):
        assert process.stdout
        addresses, page = (line.split()[-1] for line in process.stdout if "Sign in at" in line), context.new_page()
        page.goto(next(addresses))
        page.goto(next(addresses))
        authenticate(page, "00u-mira")
        assert "(approver); the sign-in renews automatically" in process.stdout.read()
    refused = terminal.run("login", "--device", "--scope=groups")
    assert "invalid_scope" in refused and "with --scope" in refused


def test_the_device_flow_signs_in_unless_the_person_aborts(browser: Browser, company: Company) -> None:
    tenant = company.tenant()
    confirming, aborting = Terminal(company, tenant), Terminal(company, tenant)
    processes = [each.start("login", "--device", "--wait=60", *each.options) for each in (confirming, aborting)]
    # The first poll, after five seconds, finds the code unconfirmed.
    time.sleep(6)
    for process, button in zip(processes, ("Confirm", "Abort"), strict=True):
        assert process.stdout
        url, code = (process.stdout.readline().split()[-1] for _ in range(2))
        assert url.endswith(f"user_code={code}")
        with browser.new_context(ignore_https_errors=True) as context:
            page = context.new_page()
            page.goto(url)
            with page.expect_navigation():
                page.get_by_role("button", name=button).click()
            if button == "Confirm":
                authenticate(page, "auth0|ada")
                expect(page.get_by_text("Confirmed")).to_be_visible()
    confirmed, aborted = (process.communicate()[0] for process in processes)
    assert f"as {ADA} (approver); the sign-in renews automatically" in confirmed and "access_denied" in aborted
    assert ADA in confirming.run("whoami") and "operator" in aborting.run("whoami")


def test_each_bad_response_is_refused_with_its_cause(browser: Browser, company: Company) -> None:
    tenant = company.tenant()
    terminal, ada, codes = Terminal(company, tenant), elsewhere(browser, "auth0|ada"), []

    def put(url: str, name: str, value: str) -> str:
        return re.sub(f"(?<=[?&]){name}=[^&]*", f"{name}={value}", url)

    def wrong_state_first(url: str) -> str:
        good = ada(url)
        codes.extend(re.findall("code=([^&]+)", good))
        return f"{put(good, 'state', 'other')}\n{good}"

    output = terminal.login(wrong_state_first, *terminal.options, "--no-open")
    assert "(state)" in output and "the sign-in expires at" in output
    cases: list[tuple[str, Callable[[str], str], str]] = [
        ("replayed code", lambda url: put(ada(url), "code", codes[0]), "invalid_grant"),
        ("another PKCE challenge", lambda url: ada(put(url, "code_challenge", "A" * 43)), "invalid_grant"),
        ("another nonce", lambda url: ada(put(url, "nonce", "other")), "(nonce)"),
        ("another issuer", lambda url: put(ada(url), "iss", "other"), "from another issuer (iss)"),
        ("no issuer", lambda url: ada(url).replace("&iss=", "&x="), "does not name its issuer"),
        ("two codes", lambda url: ada(url) + "&code=other", "repeats code"),
        ("cancelled", elsewhere(browser, ""), "access_denied"),
    ]
    for name, browse, cause in cases:
        error = terminal.login(browse, "--no-open").splitlines()[-1]
        print(f"{name:24} {error}")
        assert cause in error
    assert len(tenant.entries("assent.credential.exchanged")) == 1
    assert ADA in terminal.run("whoami")


def test_renewal_follows_the_account_and_an_outage_stops_no_holder(
    browser: Browser, visits: Visits, tmp_path: Path, request: pytest.FixtureRequest
) -> None:
    company = Company(tmp_path)
    request.addfinalizer(company.stop)
    brief, lasting = company.tenant(lifetime="5s"), company.tenant()
    brief_page, page = (sign_in(visits, company, company.console(each), "00u-mira") for each in (brief, lasting))
    expect(page.locator(".person").first).to_contain_text("00u-mira")
    renewing, once, holder = (Terminal(company, each) for each in (brief, brief, lasting))
    for terminal, flags in ((renewing, [CONSENT]), (once, []), (holder, [CONSENT])):
        terminal.login(elsewhere(browser, "auth0|ada"), *terminal.options, "--no-open", *flags)

    until("the first credentials to expire", lambda: "your sign-in expired at" in once.run("whoami"))
    # The provider rotates this refresh token, and would end the sign-in if two commands used it.
    for process in [renewing.start("whoami") for _ in range(4)]:
        assert ADA in process.communicate()[0]
    brief_page.reload()
    expect(brief_page.locator(".person").first).to_contain_text("00u-mira")

    company.set_accounts({sub: {**claims, "groups": []} for sub, claims in ACCOUNTS.items()})
    until("the end", lambda: re.search("expired at.*not get the role.*assent login", renewing.run("whoami")))
    expect(brief_page.get_by_text("Your session has ended")).to_be_visible()

    company.provider.kill()
    assert "provider is unavailable" in holder.run("login")
    assert ADA in holder.run("whoami")
    page.reload()
    expect(page.get_by_text("Nothing is waiting")).to_be_visible()
