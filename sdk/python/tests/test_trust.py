"""Receipts, against the vectors that every implementation is tested with, and what is done without one."""

from __future__ import annotations

import json
import os
from collections.abc import Callable
from pathlib import Path
from typing import Any

import httpx
import pytest
from conftest import Node
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from test_answers import ALLOWED, CALL, drive

from assent_ledger import Assent, Undecided
from assent_ledger.asking import Steps
from assent_ledger.steps import Caller, permit
from assent_ledger.trust import Pinned, Trust

VECTORS = Path(os.environ.get("ASSENT_VECTORS", Path(__file__).parents[3] / "testdata/vectors"))
ENDORSEMENTS = json.loads((VECTORS / "endorsement/endorsement.json").read_text())
RECEIPTS = json.loads((VECTORS / "receipt/receipt.json").read_text())
PINNED = Pinned(ENDORSEMENTS["origin"], json.loads(ENDORSEMENTS["created"])["root_key"])
KEYS = [{"endorsement": each["body"]} for each in ENDORSEMENTS["endorsed"]]
STATED = {"type": "assent.run.started"}


def prove(
    receipt: str | None, entry: dict[str, str], body: dict[str, str], pinned: Pinned = PINNED, keys: Any = KEYS
) -> None:
    """Verifies a receipt. The ledger has these keys, and has retired none."""
    drive(Trust(lambda: pinned, 1).prove(receipt, entry, body), {"changes": keys})


def test_receipts_are_proven_from_the_root_key_alone() -> None:
    for receipt in RECEIPTS["receipts"]:
        prove(receipt, STATED, {})


@pytest.mark.parametrize("refused", RECEIPTS["refused"], ids=lambda refused: refused["why"])
def test_no_other_receipt_is(refused: dict[str, str]) -> None:
    with pytest.raises(Undecided, match="NOT_PROVEN"):
        prove(refused["text"], STATED, {})


@pytest.mark.parametrize(
    ("because", "attempt"),
    [
        ("no receipt", lambda one: prove(None, STATED, {})),
        ("seq is 41 in the response, but 40 in the recorded entry", lambda one: prove(one, {"seq": "41"}, {})),
        ("verdict is allow in the response", lambda one: prove(one, {}, {"verdict": "allow"})),
        (
            "root key's signature does not verify",
            lambda one: prove(one, STATED, {}, Pinned("another", PINNED.root_key)),
        ),
        (
            "root key's signature does not verify",
            lambda one: prove(one, STATED, {}, Pinned(PINNED.origin, RECEIPTS["public_key"])),
        ),
        ("has not endorsed", lambda one: prove(one, STATED, {}, keys=[])),
    ],
)
def test_what_is_not_signed_is_not_believed(because: str, attempt: Callable[[str], None]) -> None:
    with pytest.raises(Undecided, match=because):
        attempt(RECEIPTS["receipts"][0])


def retirement() -> str:
    """Retires the key of the receipts before their size."""
    name, public = json.loads(RECEIPTS["receipts"][0])["key_name"], RECEIPTS["public_key"]
    root = Ed25519PrivateKey.from_private_bytes(bytes.fromhex(ENDORSEMENTS["root_seed"]))
    signature = root.sign(f"assent/retirement/1\n{PINNED.origin}\nreceipt\n{name}\n{public}\n44\n".encode()).hex()
    body = {"key_name": name, "public_key": public, "role": "receipt", "signature": signature, "to_size": "44"}
    return json.dumps(body, separators=(",", ":"))


def proving() -> Steps[None]:
    return Trust(lambda: PINNED, 30).prove(RECEIPTS["receipts"][0], STATED, {})


def test_a_cut_or_lagging_keyring_is_requested_again() -> None:
    cut, behind = httpx.RemoteProtocolError("cut"), {"code": "BEHIND", "write": "not-accepted"}
    _, attempts = drive(proving(), cut, b'{"changes":[', {"changes": []}, behind, {"changes": KEYS})
    assert [attempt.path for attempt in attempts] == [f"/v1/keyring?min_size={size}" for size in (0, 0, 0, 45, 45)]


def test_a_lagging_keyring_does_not_undo_a_retirement() -> None:
    with pytest.raises(Undecided, match="has not endorsed"):
        drive(proving(), {"changes": [*KEYS, {"retirement": retirement()}]}, {"changes": KEYS})


def test_an_older_node_is_asked_for_its_entries_and_may_cut_them() -> None:
    def page(*bodies: str) -> dict[str, Any]:
        return {"entries": [{"leaf": '{"body":' + body + "}"} for body in bodies]}

    older, endorsed = {"code": "NO_SUCH_PATH", "write": "refused"}, page(*(key["endorsement"] for key in KEYS))
    drive(proving(), older, endorsed, page())
    with pytest.raises(Undecided, match="upgrade the cluster"):
        drive(proving(), older, older)
    with pytest.raises(Undecided, match="has not endorsed"):
        drive(proving(), older, endorsed, page(), page(retirement()), older, endorsed, page())


def test_an_answer_without_a_receipt_is_no_leave_to_run() -> None:
    caller = Caller("prod", "", 0.5, Trust(lambda: PINNED, 0.5))
    redeemed = {**ALLOWED, "redemption": {"verdict": "allow"}}
    with pytest.raises(Undecided, match="no receipt"):
        drive(permit(caller, CALL, lambda call: call), redeemed, {"verdict": "allow"})


def test_the_record_of_another_ledger_is_not_believed(node: Node, tmp_path: Path) -> None:
    ran: list[int] = []
    for root_key, may_run in [("", True), (RECEIPTS["public_key"], False)]:
        config = node.folder / "data" / f"client-{may_run}.toml"
        lines = (node.folder / "data/client.toml").read_text().splitlines()
        said = [f'root_key = "{root_key}"' if root_key and line.startswith("root_key") else line for line in lines]
        config.write_text("\n".join(said))
        assent: Assent = node.assent(config=config)

        @assent.tool
        def look_up(n: int) -> None:
            ran.append(n)

        with assent.run(f"trust-{may_run}"):
            if may_run:
                look_up(1)
            else:
                with pytest.raises(Undecided, match="root key's signature does not verify"):
                    look_up(2)
    assert ran == [1]
