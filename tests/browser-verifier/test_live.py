"""Evidence and a report in this release's formats, with a receipt and a checkpoint from a running node."""

from __future__ import annotations

from local_cluster import DevNode

from conftest import Verifiers
from samples import pack

POLICY = b"""
name: claims
version: "1"
tools: [{name: claims.get, class: claims, action: read, category: read}]
principals: [{subject: bot, owner: owner@dunmore.example, capabilities: [{class: claims, actions: [read]}]}]
rules: [{id: read, priority: 1, match: {toolClass: claims}, decision: allow}]
"""


def test_kept_records_confirm_new_directories(verifiers: Verifiers) -> None:
    work, tenant = verifiers.directory, "--tenant=dunmore"
    with DevNode(work) as node:
        node.run("tenant", "create", "dunmore")
        node.run("policy", "activate", verifiers.save(("policy.yaml", POLICY)), tenant, "--environment=prod")
        node.run("principal", "register", "bot", tenant, "--owner=owner@dunmore.example")
        agent, auditor = node.issue("dunmore", "bot", "agent", "bot"), node.issue("dunmore", "audit", "auditor")
        call = ("--environment=prod", "--run=first", "--tool=claims.get", "--inputs={}")
        node.run("evaluate", *call, "--receipt-out", work / "receipt", token=agent)
        node.run("keys", "log", "--out", work / "clerk.key")
        node.run("seal")
        signed = (tenant, "--because=a test", "--sign-with", work / "clerk.key")
        node.run("evidence", "--run=first", *signed, work / "evidence", token=auditor)
        node.run("report", *signed, work / "report", token=auditor)
        node.run("checkpoint", "-o", work / "checkpoint", token=auditor)

    keys = {"root_key": (node.data / "root.pub").read_text(), "signer": (work / "clerk.pub").read_text()}
    receipt, checkpoint = ([(name, (work / name).read_bytes())] for name in ("receipt", "checkpoint"))
    for directory in (work / "evidence", work / "report"):
        archive = pack({str(it.relative_to(directory)): it.read_bytes() for it in directory.rglob("*") if it.is_file()})
        assert "no external record" in verifiers.agree(archive, **keys).text
        for records in ({"receipt": receipt}, {"known_checkpoint": checkpoint}):
            result = verifiers.agree(archive, **keys, **records)
            assert result.code == 0 and "no external record" not in result.text
