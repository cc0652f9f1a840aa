"""The signatures of approvers, for verify.py, written from docs/formats/signed-approvals.md.

It checks every change of a tenant's keys and every signed vote. It does not check that calls and policy changes had the signatures they needed.
"""

import base64
import hashlib
import json
from typing import Any
from urllib.parse import urlsplit

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey
from cryptography.hazmat.primitives.hashes import SHA256

CHANGE, VOTE = "assent.signers.changed", "assent.approval.signed"
VOTE_FIELDS = "approval approver subject environment tool request_commitment bundle expires action arguments conditions"


def text_of(lines: list[str]) -> bytes:
    return "".join(f"{line}\n" for line in lines).encode()


def fingerprint(key: dict[str, str]) -> str:
    fields = [key[name] for name in ("subject", "algorithm", "public_key", "site", "credential") if name in key]
    return hashlib.sha256(text_of(["assent/approver-key/1", *fields])).hexdigest()


def check(key: dict[str, str], signature: dict[str, str], message: bytes) -> None:
    if "site" in key:
        data, client_data = bytes.fromhex(signature["authenticator_data"]), bytes.fromhex(signature["client_data"])
        client, challenge = json.loads(client_data), base64.urlsafe_b64encode(hashlib.sha256(message).digest()).decode().rstrip("=")
        found = (client["type"], client["challenge"], urlsplit(client["origin"]).hostname, data[:32], data[32] & 5)
        if found != ("webauthn.get", challenge, key["site"], hashlib.sha256(key["site"].encode()).digest(), 5) or client.get("crossOrigin"):
            raise ValueError("a passkey's assertion is for another statement or site, or lacks user verification")
        message = data + hashlib.sha256(client_data).digest()
    public, signed = bytes.fromhex(key["public_key"]), bytes.fromhex(signature["bytes"])
    try:
        if key["algorithm"] == "es256":
            ec.EllipticCurvePublicKey.from_encoded_point(ec.SECP256R1(), public).verify(signed, message, ec.ECDSA(SHA256()))
        else:
            Ed25519PublicKey.from_public_bytes(public).verify(signed, message)
    except InvalidSignature as error:
        raise ValueError("an approver's signature does not match its statement") from error


class Signers:
    """One tenant's keys."""

    def __init__(self, root_key: bytes) -> None:
        self.root = {"algorithm": "ed25519", "public_key": root_key.hex()}
        self.head, self.votes = "0" * 64, 0
        self.keys: dict[str, dict[str, str]] = {}
        # The keys that no approver confirmed.
        self.notes: list[str] = []
        self.has_ended = False

    def learn(self, entry: dict[str, Any], after_expiry: bool) -> None:
        body, scope = entry["body"], [entry["origin"], f"tenant {entry['tenant']}"]
        if self.has_ended:
            return
        if after_expiry and body["previous" if entry["type"] == CHANGE else "signers"] != self.head:
            self.has_ended = True
            self.notes.append(f"not checked from entry {entry['seq']} on: a change of keys has expired")
            return
        if entry["type"] == CHANGE:
            self.change(body, scope)
            return
        key = self.keys[body["signature"]["key"]]
        if key["subject"] != body["approver"]:
            raise ValueError("a vote is signed with another person's key")
        check(key, body["signature"], text_of(["assent/vote/1", *scope, *(f"{name} {body[name]}" for name in VOTE_FIELDS.split())]))
        self.votes += 1

    def change(self, body: dict[str, Any], scope: list[str]) -> None:
        action = body["action"]
        new = {fingerprint(body["key"]): body["key"]} if action in ("enrol", "recover") else {}
        if new:
            what = f"{min(new)} {body['key']['subject']}"
        else:
            what = body["fingerprint"] if action == "revoke" else f"{body['policy']}\nexpires {body['expires']}"
        statement = text_of(["assent/signers/1", *scope, f"previous {self.head}", f"{action} {what}"])
        if action == "recover":
            check(self.root, {"bytes": body["root_signature"]}, statement)
            self.keys.clear()
            self.notes.append(f"RECOVERY: the root key replaced all keys with {what}")
        elif action == "enrol" and not self.notes:
            self.notes.append(f"first key {what}")
        else:
            check(self.keys[body["signature"]["key"]], body["signature"], statement)
        if action == "revoke":
            del self.keys[what]
        self.keys.update(new)
        self.head = hashlib.sha256(statement).hexdigest()
