"""Signed approvals with Chromium's virtual authenticator, from enrolment to the offline verifiers."""

import base64
import copy
import json
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest
from local_cluster import PROGRAMS, until
from playwright.sync_api import Page, expect

from ledger import Ledger, Tenant, commitment
from test_approvals import button
from visits import Console, Visits, assert_accessible

POLICY = """
name: payments
version: "1"
tools: [{name: pay, class: payment, action: send, inputs: {amount: {type: integer, required: true}}}]
principals: [{subject: "spiffe://dunmore/agent/*", capabilities: [{class: payment, actions: [send]}]}]
rules: [{id: review, match: {tool: pay}, decision: escalate, approval: {required: 2, signed: true}}]
"""
SECOND_VERIFIER = Path(__file__).parents[2] / "examples/verifier/verify.py"


def plug_in_authenticator(page: Page) -> None:
    session = page.context.new_cdp_session(page)
    session.send("WebAuthn.enable")
    options = dict.fromkeys(("hasResidentKey", "hasUserVerification", "isUserVerified"), True)
    session.send(
        "WebAuthn.addVirtualAuthenticator", {"options": {"protocol": "ctap2", "transport": "internal", **options}}
    )


def confirm(page: Page, fingerprint: str, submit: str) -> None:
    page.goto("/approvals/keys")
    button(page, "Confirm").click()
    page.get_by_role("textbox", name="Fingerprint").fill("0" * 64)
    button(page, submit).click()
    expect(page.get_by_role("dialog")).to_contain_text("another fingerprint")
    page.get_by_role("textbox", name="Fingerprint").fill(fingerprint.upper())
    button(page, submit).click()
    expect(page.get_by_text("Key enrolled")).to_be_visible()


def verify(ledger: Ledger, *words: str | Path, program: tuple[str | Path, ...] = (PROGRAMS / "assent-verify",)) -> str:
    command = [*program, *words, "--root-key", ledger.data / "root.pub"]
    return subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True).stdout


def recorded_signature(tenant: Tenant) -> dict[str, Any]:
    """The last vote's signature and salt, as an operator can read them."""
    entry = tenant.entries("assent.approval.signed")[-1]
    path = f"payloads/{commitment(entry, 'vote_salt')}?tenant={tenant.name}"
    salt = base64.b64decode(json.loads(tenant.ledger.request(tenant.token("auditor"), path))["content_base64"])
    return {"salt": salt.hex(), "signature": json.dumps(entry["leaf"]["body"]["signature"], separators=(",", ":"))}


def test_a_passkey_approval_verifies_offline_and_cannot_be_forged(
    visits: Visits, console: Console, ledger: Ledger, tmp_path: Path
) -> None:
    strict, lax, key = tmp_path / "strict.yaml", tmp_path / "lax.yaml", tmp_path / "ben.key"
    strict.write_text(POLICY)
    lax.write_text(POLICY.replace(", signed: true", ""))
    tenant = Tenant(ledger, "bank", strict)
    admin = visits.open(console, tenant.token("admin"), "/approvals/keys")
    button(admin, "Add a passkey").click()
    expect(admin.get_by_text("Passkeys do not work at an IP address")).to_be_visible()

    # Ada's passkey is the first key, and confirms Ben's key file.
    named = copy.copy(console)
    named.url = console.url.replace("127.0.0.1", "localhost")
    page = visits.open(named, tenant.token("approver"), "/approvals")
    plug_in_authenticator(page)
    page.get_by_role("link", name="Signing keys").click()
    button(page, "Add a passkey").click()
    first = page.locator(".notice .copyable").inner_text().strip()
    assert_accessible(page)
    confirm(admin, first, "Enrol first key")
    confirm(page, tenant.cli("approver2", "signer", "request", key)[0]["fingerprint"], "Sign and confirm")

    approval, other = tenant.ask("pay", {"amount": 900}), tenant.ask("pay", {"amount": 901}, run="other")
    page.goto(f"/approvals/{approval}")
    button(page, "Approve").click()
    button(page, "Approve call").click()
    expect(page.get_by_text("The call waits for more votes")).to_be_visible()

    # An operator has Ada's token and her signature.
    signature = recorded_signature(tenant)
    for target, vote in ((other, {"action": "approve"}), (approval, {"action": "modify", "inputs": {"amount": 9}})):
        with pytest.raises(AssertionError, match=r"SIGNATURE_REFUSED"):
            tenant.post("approver", f"approvals/{target}/resolve-signed", **vote, **signature)
    assert (
        tenant.post("approver", f"approvals/{approval}/resolve-signed", action="approve", **signature)["verdict"]
        == "deny"
    )
    assert tenant.vote("approver2", approval, "approve")["codes"][0]["name"] == "SIGNATURE_MISSING"
    activation = ("policy", "activate", lax, "--tenant", "bank", "--environment", "prod")
    with pytest.raises(AssertionError, match="AUTHORIZATION_REQUIRED"):
        ledger.run(*activation)

    tenant.cli("approver2", "approval", "resolve", approval, "approve", "--sign-with", key, "--yes")
    assert tenant.call("pay", {"amount": 900})["verdict"] == "allow"
    repeated = tenant.ask("pay", {"amount": 900}, run="other")
    with pytest.raises(AssertionError, match="SIGNATURE_REFUSED"):
        tenant.post("approver", f"approvals/{repeated}/resolve-signed", action="approve", **signature)

    page.goto("/approvals/keys")
    button(page, "Authorize a change").click()
    page.get_by_label("The file that you reviewed").set_input_files(lax)
    expect(page.get_by_label("Hash", exact=True)).not_to_have_value("")
    assert_accessible(page)
    button(page, "Sign and authorize").click()
    expect(page.get_by_text("Change authorized")).to_be_visible()
    ledger.run(*activation)
    button(page.get_by_role("row").filter(has_text="ben@"), "Revoke").click()
    button(page, "Sign and revoke").click()
    expect(page.get_by_text("Key revoked")).to_be_visible()

    evidence, pin = tmp_path / "evidence", ("--approver-key", f"bank={first}")
    tenant.cli("auditor", "evidence", "--tenant=bank", "--run=claim-1", "--because=test", "--sign-with", key, evidence)
    report = verify(ledger, "evidence", evidence, *pin)
    assert report.startswith("VALID:") and "2 signed votes verified" in report, report
    assert verify(ledger, "evidence", evidence, "--approver-key", "bank=" + "0" * 64).startswith("UNTRUSTED")
    text = (evidence / "index.html").read_text()
    assert "<code>ben@dunmore.example</code> signed" in text and "passkey for localhost" in text
    assert "Key confirmed by</dt><dd><code>ada@dunmore.example" in text
    archive = ledger.data / "anchors"
    for flags, program in ((pin, (PROGRAMS / "assent-verify",)), ((), (sys.executable, SECOND_VERIFIER))):

        def is_verified(flags: Any = flags, program: Any = program) -> bool:
            report = verify(ledger, archive, *flags, program=program)
            assert not report.startswith(("INVALID", "Traceback")), report
            return report.startswith("VALID") and "bank: 2 signed votes" in report and first in report

        until("the archive", is_verified)


def test_bulk_approval_signs_each_call(visits: Visits, console: Console, ledger: Ledger, tmp_path: Path) -> None:
    (tmp_path / "policy.yaml").write_text(POLICY.replace("required: 2, ", ""))
    tenant, named = Tenant(ledger, "bulk", tmp_path / "policy.yaml"), copy.copy(console)
    named.url = console.url.replace("127.0.0.1", "localhost")
    page = visits.open(named, tenant.token("approver"), "/approvals/keys")
    plug_in_authenticator(page)
    button(page, "Add a passkey").click()
    fingerprint = page.locator(".notice .copyable").inner_text().strip()
    confirm(visits.open(console, tenant.token("admin"), "/approvals/keys"), fingerprint, "Enrol first key")
    for amount in range(3):
        tenant.ask("pay", {"amount": amount})
    page.goto("/approvals")
    page.get_by_label("Select all").check()
    button(page, "Approve 3…").click()
    expect(page.get_by_role("dialog")).to_contain_text("signs each of 3 calls")
    button(page, "Approve 3 calls").click()
    expect(page.get_by_text("You approved 3 calls")).to_be_visible()
    assert len(tenant.entries("assent.approval.signed")) == 3
    assert [tenant.call("pay", {"amount": amount})["verdict"] for amount in range(3)] == ["allow"] * 3
