"""Signed messages between the agents of a tenant (docs/formats/agent-messages.md)."""

from __future__ import annotations

import hashlib
import os
import secrets
from base64 import b64decode, b64encode
from collections.abc import Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from .asking import Steps, ask
from .config import KEY, read_secret
from .errors import InvalidMessage, Undecided
from .memory import content_of
from .names import NAME, NAME_RULE, RunId, checked_run_id, label
from .operations import Operation, Operations, json_of, strings, whole, with_taint
from .recording import Json, labels_of, options
from .replay import GovernedCall
from .scope import Scope
from .trust import is_signed
from .values import compact

SIGNED_FIELDS = (
    "schema_version",
    "time",
    "run_id",
    "trace_id",
    "protocol",
    "capabilities",
    "nonce",
    "expires_at",
    "sender_instance",
    "sender",
    "recipient",
    "recipient_run_id",
    "content_type",
    "payload_hash",
)
TTL_SECONDS_MAX = 24 * 3600
BEHIND_MAX = 5
"""How many attempts, each at the next node, find that an entry does not exist before a read gives up."""


class SigningKey:
    """An agent's Ed25519 key. An admin registers its `public_key` under `key_id` with `assent message register-key`."""

    def __init__(self, key_id: str, secret: bytes) -> None:
        if not isinstance(key_id, str) or not NAME.fullmatch(key_id):
            raise ValueError(f"{key_id!r} cannot name a key; give a string of {NAME_RULE}")
        self.key_id = key_id
        self._key = Ed25519PrivateKey.from_private_bytes(secret)
        self.public_key = self._key.public_key().public_bytes_raw().hex()

    @classmethod
    def load(cls, key_id: str, path: str | os.PathLike[str]) -> SigningKey:
        """Reads the file that `assent message send --sign-with` takes: 64 hexadecimal digits, mode 0600."""
        secret = read_secret(Path(path)).removeprefix("\ufeff").strip().lower()
        if not KEY.fullmatch(secret):
            raise ValueError(f"{path} contains no signing key of 64 hexadecimal digits")
        return cls(key_id, bytes.fromhex(secret))

    @classmethod
    def create(cls, key_id: str, path: str | os.PathLike[str]) -> SigningKey:
        """Generates a key into a new file."""
        secret = secrets.token_bytes(32)
        key = cls(key_id, secret)
        with open(path, "x", encoding="ascii", opener=lambda name, flags: os.open(name, flags, 0o600)) as file:
            file.write(f"{secret.hex()}\n")
        return key


@dataclass(frozen=True)
class Message:
    """A message that the ledger accepted and whose signature this process has verified."""

    seq: int
    sender: str
    recipient: str
    payload: Any = field(repr=False)
    capabilities: list[str]
    labels: list[str]
    """The taint that the recipient has acquired from it."""
    recipient_run: str
    expires_at: str
    key_id: str


class Messages:
    """Sends and reads messages. The sender passes the number that `send` returns to the recipient, by any means."""

    def __init__(self, operations: Operations, key: SigningKey | None) -> None:
        if key is not None and not isinstance(key, SigningKey):
            raise TypeError("messages takes a SigningKey; use SigningKey.load(key_id, path)")
        self._operations = operations
        self._key = key

    def send(
        self,
        recipient: str,
        payload: object,
        *,
        capabilities: Sequence[str] = (),
        labels: Sequence[str] = (),
        recipient_run: RunId = "",
        ttl_seconds: int = 300,
    ) -> int:
        """Signs and records a message, and returns its position in the ledger. The recipient acquires this run's taint."""
        return self._operations.do(self._send(recipient, payload, capabilities, labels, recipient_run, ttl_seconds))

    async def send_async(
        self,
        recipient: str,
        payload: object,
        *,
        capabilities: Sequence[str] = (),
        labels: Sequence[str] = (),
        recipient_run: RunId = "",
        ttl_seconds: int = 300,
    ) -> int:
        """`send` for an event loop."""
        operation = self._send(recipient, payload, capabilities, labels, recipient_run, ttl_seconds)
        return await self._operations.do_async(operation)

    def read(self, seq: int, *, sender: str = "", public_key: str = "") -> Message:
        """Fetches and verifies a message for this agent. `sender` and `public_key` must match, if given. Raises `InvalidMessage`."""
        return self._operations.do(self._read("message read", seq, sender, public_key, {}))

    async def read_async(self, seq: int, *, sender: str = "", public_key: str = "") -> Message:
        """`read` for an event loop."""
        return await self._operations.do_async(self._read("message read", seq, sender, public_key, {}))

    def verify(self, seq: int, payload: object, *, sender: str = "", public_key: str = "") -> Message:
        """`read`, which also checks that a payload from your own transport is the signed one."""
        expected = {"payload": json_of("the payload", payload)}
        return self._operations.do(self._read("message verify", seq, sender, public_key, expected))

    async def verify_async(self, seq: int, payload: object, *, sender: str = "", public_key: str = "") -> Message:
        """`verify` for an event loop."""
        expected = {"payload": json_of("the payload", payload)}
        return await self._operations.do_async(self._read("message verify", seq, sender, public_key, expected))

    def _send(
        self, recipient: str, payload: object, capabilities: Sequence[str], labels: Sequence[str], run: RunId, ttl: int
    ) -> Operation[int]:
        if whole("ttl_seconds", ttl) > TTL_SECONDS_MAX:
            raise ValueError(f"ttl_seconds is {ttl}; a message is valid for at most {TTL_SECONDS_MAX} seconds")
        said, granted, taint = (
            json_of("the payload", payload),
            strings("capabilities", capabilities),
            with_taint(labels),
        )
        run = checked_run_id(run)
        given = options(capabilities=granted, labels=taint, recipient_run=run, ttl_seconds=ttl)
        call = GovernedCall("message send", {"recipient": recipient, "payload": said}, given)

        def steps(scope: Scope) -> Steps[int]:
            if self._key is None:
                raise ValueError("sending needs a key; use assent.messages(SigningKey.load(key_id, path))")
            identity = yield from self._operations.identity()
            content, now = compact(said).encode(), datetime.now(UTC)
            message = options(run_id=scope.run_id, capabilities=granted, recipient_run_id=run) | {
                "schema_version": "v1",
                "time": stamp(now),
                "protocol": "1.0",
                "nonce": secrets.token_hex(16),
                "expires_at": stamp(now + timedelta(seconds=ttl)),
                "sender": identity["subject"],
                "recipient": recipient,
                "content_type": "application/json",
                "payload_base64": b64encode(content).decode(),
                "payload_hash": hashlib.sha256(content).hexdigest(),
                "key_id": self._key.key_id,
                "taint": [label(each) for each in taint],
            }
            message["signature"] = self._key._key.sign(signed_text(identity, message).encode()).hex()
            answer = yield from self._operations.rule(call, scope, "/v1/messages", message, "dare.agent.message")
            return int(answer["seq"])

        return Operation(call, steps, int)

    def _read(self, name: str, seq: int, sender: str, public_key: str, expected: Json) -> Operation[Message]:
        pinned = options(sender=sender, public_key=public_key.lower())
        call = GovernedCall(name, {"seq": whole("seq", seq, 0), **expected}, pinned)

        def fetch() -> Steps[Json]:
            caller, identity = self._operations.caller, (yield from self._operations.identity())
            try:
                path = f"/v1/messages/{seq}?{urlencode(options(subject=caller.subject))}"
                answer = yield from ask(
                    path, None, caller.patience, exact=("message", "payload"), behind_max=BEHIND_MAX
                )
            except Undecided as error:
                if error.code == "BEHIND":
                    return {"invalid": f"the ledger has no entry {seq} on the nodes that answered"}
                if error.code not in ("NOT_FOUND", "FORBIDDEN", "CONFLICT"):
                    raise
                return {"invalid": error.message}
            return verified(answer, identity, pinned, expected)

        def build(found: Json) -> Message:
            if "invalid" in found:
                raise InvalidMessage(seq, found["invalid"])
            return Message(seq, **found)

        return Operation(call, lambda scope: self._operations.noted(call, scope, fetch()), build)


def verified(answer: Json, identity: Json, pinned: Json, expected: Json) -> Json:
    """The fields of a `Message`, or why it is `invalid`."""
    message, key = answer["message"], answer.get("public_key", "")
    payload = content_of(message, "payload")
    digest = hashlib.sha256(b64decode(message.get("payload_base64", ""))).hexdigest()
    signed = GovernedCall("", {"payload": payload} if expected and not isinstance(payload, bytes) else {})
    checks = {
        "its payload is not the signed one": digest == message.get("payload_hash"),
        "its signature does not verify": is_signed(signed_text(identity, message), key, message.get("signature", "")),
        "it is for another recipient": message.get("recipient") == identity["subject"],
        f"its sender is {message.get('sender')}": pinned.get("sender") in (None, message.get("sender")),
        "it was signed with another key": pinned.get("public_key") in (None, key),
        "the given payload is not the signed one": not signed.differences(GovernedCall("", expected)),
    }
    if problem := next((problem for problem, holds in checks.items() if not holds), None):
        return {"invalid": problem}
    return {
        **{name: message[name] for name in ("sender", "recipient", "expires_at", "key_id")},
        "payload": json_of("the payload", payload),
        "capabilities": message.get("capabilities", []),
        "labels": labels_of(answer.get("taint", [])),
        "recipient_run": message.get("recipient_run_id", ""),
    }


def signed_text(identity: Json, message: Json) -> str:
    fields = {**message, "capabilities": ",".join(message.get("capabilities", []))}
    lines = ["assent/agent-message/1", identity["origin"], identity["tenant"]]
    return "".join(f"{line}\n" for line in (*lines, *(fields.get(name, "") for name in SIGNED_FIELDS)))


def stamp(time: datetime) -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%S.%fZ")
