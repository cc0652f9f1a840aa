"""Names and labels as the ledger accepts them, checked before a call can have an effect."""

from __future__ import annotations

import hashlib
import re
from collections.abc import Iterable
from typing import cast
from uuid import UUID

from .wire import TaintLabel

NAME = re.compile(r"[A-Za-z0-9._:/@#-]{1,128}")
NAME_RULE = "1 to 128 letters, digits or . _ : / @ # -"
SOURCES = ("web", "rag", "email", "retrieved-doc", "model-generated", "user-provided", "tool-output")
LABELS_MAX = 16
NAME_CHARACTERS_MAX = 128
USER_BYTES_MAX = 256
ESCAPED = "esc#"
"""The prefix of a run whose id is not in the ledger's alphabet."""

RunId = str | UUID | int
UserId = str | UUID | int


def checked_run_id(run_id: RunId) -> str:
    """A run's name in the ledger, from its id or from that name. An empty one is the implicit run."""
    text = id_text(run_id)
    if text is None:
        if run_id:
            raise ValueError(f"{run_id!r} cannot name a run; give a UUID, an integer or a string")
        return cast(str, run_id)
    if not text or NAME.fullmatch(text):
        return text
    escaped = ESCAPED + re.sub(rb"[^A-Za-z0-9._:/@-]", lambda byte: b"#%02X" % ord(byte[0]), text.encode()).decode()
    if len(escaped) <= NAME_CHARACTERS_MAX:
        return escaped
    # After the prefix, no escape produces `##`.
    return f"{escaped[:62]}##{hashlib.sha256(text.encode()).hexdigest()}"


def own_run_id(run_id: RunId) -> str:
    """`checked_run_id` for a run in which calls are made: two ids never share one."""
    if isinstance(run_id, str) and run_id.startswith(ESCAPED):
        raise ValueError(f"{run_id!r} cannot name a run, because {ESCAPED} marks an escaped id; give the original id")
    return checked_run_id(run_id)


def checked_user(user: UserId | None) -> str:
    """An end user, or an empty string for none. An empty id is refused, because it would merge all users who lack one."""
    text = "" if user is None else id_text(user)
    if text is None or (user is not None and not 0 < len(text.encode()) <= USER_BYTES_MAX):
        raise ValueError(f"an end user is a UUID, an integer or a string of 1 to {USER_BYTES_MAX} bytes")
    return text


def id_text(value: object) -> str | None:
    if isinstance(value, UUID | int) and not isinstance(value, bool):
        return str(value if isinstance(value, UUID) else int(value))
    is_unicode = isinstance(value, str) and not re.search("[\ud800-\udfff]", value)
    return cast(str, value) if is_unicode else None


def check_identity(instance_id: str, prompt_hash: str) -> None:
    """Checks the agent's description of itself."""
    if instance_id and not (isinstance(instance_id, str) and NAME.fullmatch(instance_id)):
        raise ValueError(f"{instance_id!r} cannot name an instance; give {NAME_RULE}")
    if prompt_hash and not (isinstance(prompt_hash, str) and re.fullmatch("[0-9a-f]{64}", prompt_hash)):
        raise ValueError("prompt_hash is a SHA-256 digest in 64 lower-case hexadecimal digits")


def label(text: str) -> TaintLabel:
    """A label from `SOURCE:ORIGIN`."""
    source, _, origin = str(text).partition(":")
    if source not in SOURCES or not NAME.fullmatch(origin):
        raise ValueError(
            f"{text!r} is not a valid label; give SOURCE:ORIGIN, such as web:example.com, with a source among {', '.join(SOURCES)} and an "
            f"origin of {NAME_RULE}"
        )
    return {"source": source, "origin": origin}


def checked_labels(labels: Iterable[str]) -> tuple[str, ...]:
    """Labels that the ledger accepts in one request."""
    if isinstance(labels, str) and labels:
        raise ValueError(f"labels are a list; write [{labels!r}]")
    distinct = tuple(dict.fromkeys(labels))
    if len(distinct) > LABELS_MAX:
        raise ValueError(f"{len(distinct)} labels are too many; give at most {LABELS_MAX}")
    for text in distinct:
        label(text)
    return distinct
