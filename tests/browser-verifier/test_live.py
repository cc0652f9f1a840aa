"""Evidence and a report in this release's formats, with a receipt and a checkpoint from a running node."""

import shutil
from pathlib import Path

from local_cluster import DevNode, until

from conftest import File, Verifiers
from samples import pack

POLICY = b"""
name: claims
version: "1"
tools: [{name: claims.get, class: claims, action: read, category: read}]
principals: [{subject: bot, owner: owner@dunmore.example, capabilities: [{class: claims, actions: [read]}]}]
rules: [{id: read, priority: 1, match: {toolClass: claims}, decision: allow}]
"""


def packed(directory: Path) -> File:
    return pack({str(it.relative_to(directory)): it.read_bytes() for it in directory.rglob("*") if it.is_file()})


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
        archive = packed(directory)
        assert "no external record" in verifiers.agree(archive, **keys).text
        for records in ({"receipt": receipt}, {"known_checkpoint": checkpoint}):
            result = verifiers.agree(archive, **keys, **records)
            assert result.code == 0 and "no external record" not in result.text


def test_a_rollback_is_diverged(verifiers: Verifiers) -> None:
    work = verifiers.directory
    with DevNode(work) as node:
        node.run("tenant", "create", "dunmore")
        auditor = node.issue("dunmore", "audit", "auditor")
        node.stop()
        shutil.copytree(node.data, work / "backup")
        node.start()
        node.run("tenant", "create", "forgotten")
        node.run("seal")
        node.run("checkpoint", "-o", work / "checkpoint", token=auditor)
        node.stop()
        shutil.rmtree(node.data)
        (work / "backup").rename(node.data)
        node.start()
        # The new history must be at least as long as the forgotten one.
        for index in range(5):
            node.run("principal", "register", f"bot{index}", "--tenant=dunmore", "--owner=owner@dunmore.example")
        node.run("seal")
        node.run("checkpoint", "-o", work / "latest", token=auditor)
        size = int((work / "latest").read_text().split()[1])
        until("the seal is archived", lambda: any(node.data.rglob(f"*-{size:020}/manifest")))
        node.run("report", "--tenant=dunmore", work / "report", token=auditor)

    report, key = packed(work / "report"), (node.data / "root.pub").read_text()
    copy, kept = [("copy.tar.gz", packed(node.data / "anchors")[1])], [("kept", (work / "checkpoint").read_bytes())]
    assert verifiers.agree(report, root_key=key, archive=copy).code == 0
    assert verifiers.agree(report, root_key=key, archive=copy, known_checkpoint=kept).code == 11
    assert verifiers.page.locator(".verdict.rejected h2").text_content() == "DIVERGED"
