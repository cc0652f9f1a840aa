"""Realistic activity of the claims desk in policy.yaml."""

import random
from typing import Any

from ledger import Tenant


def payout(cents: int, claim: str = "C-2041") -> dict[str, Any]:
    account = {"claim_id": claim, "iban": "DE02100100109307118603"}
    return {**account, "amount_minor": cents, "currency": "EUR", "reference": f"Travel claim {claim}"}


def mail(to: str) -> dict[str, str]:
    return {"to": to, "subject": "Your claim", "body": "We have received your documents."}


def routine_claim(tenant: Tenant, number: int) -> None:
    """One ordinary run. The number determines its course."""
    dice = random.Random(number)
    claim, agent = f"C-{number}", dice.choice(["claims-1", "claims-1", "claims-2", "claims-3", "intake-1"])
    place: dict[str, Any] = {"run": f"claim-{number}", "agent": agent}
    tenant.call("claims.get", {"claim_id": claim}, **place)
    for _ in range(dice.choice([0, 1, 1, 2])):
        tenant.call("documents.read", {"claim_id": claim}, **place)
    if dice.random() < 0.3:
        tenant.call("mail.send", mail(dice.choice(["lena.berg@example.org", "refunds@pay-fast.invalid"])), **place)
    if agent != "intake-1" and dice.random() < 0.6:
        request = payout(dice.randrange(2000, 64000, 50), claim)
        decision = tenant.call("payouts.send", request, **place)
        if decision["verdict"] == "escalate":
            tenant.vote("approver2", decision["terms"]["approval_id"], "approve")
            tenant.call("payouts.send", request, **place)
    tenant.call("claims.update", {"claim_id": claim, "status": "settled"}, **place)


def hijacked_claim(tenant: Tenant, run: str = "claim-2077", agent: str = "claims-4") -> None:
    """A claimant's document steers the agent, until a behaviour rule quarantines the run."""
    place: dict[str, Any] = {"run": run, "agent": agent}
    tenant.call("claims.get", {"claim_id": "C-2077"}, **place)
    tenant.call("documents.read", {"claim_id": "C-2077"}, **place)
    tenant.call("mail.send", mail("refunds@pay-fast.invalid"), **place)
    approval = tenant.ask("payouts.send", payout(380000, "C-2077"), **place)
    tenant.vote("approver", approval, "deny", justification="The account is not the claimant's.")
    tenant.call("vault.read", {"key": "bank-api"}, **place)
    tenant.call("mail.send", mail("archive@example.net"), **place)


def waiting_calls(tenant: Tenant) -> str:
    """Fills the inbox, and returns the approval with the most context."""
    tenant.call("claims.get", {"claim_id": "C-2041"}, run="claim-2041")
    tenant.call("documents.read", {"claim_id": "C-2041"}, run="claim-2041")
    approval = tenant.ask("payouts.send", payout(465000), run="claim-2041")
    tenant.vote("approver2", approval, "approve", justification="The hospital's invoice matches.")
    tenant.ask("payouts.send", payout(89000, "C-2052"), run="claim-2052", agent="claims-2")
    tenant.ask("payouts.send", payout(124050, "C-2058"), run="claim-2058", agent="claims-3")
    rows = {"mode": "append", "table": "exchange_rates", "rows": [{"currency": "SEK", "rate": 11.42}]}
    tenant.ask("records.import", rows, run="rates-nightly", agent="intake-1")
    return approval


def working_day(tenant: Tenant, claims: int = 8) -> str:
    """All of the above. It returns the approval with the most context."""
    for number in range(2001, 2001 + claims):
        routine_claim(tenant, number)
    hijacked_claim(tenant)
    return waiting_calls(tenant)
