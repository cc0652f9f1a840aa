"""One question to the ledger: attempts until an answer, a refusal or the end of patience, all under the same request id.

What is asked, and when again, is written once, as steps that yield each attempt; `connection.py` makes the attempts, waiting or not.
"""

from __future__ import annotations

import json
import random
import re
import time
from base64 import b64encode
from collections.abc import Generator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, TypeVar

import httpx

from .errors import Undecided

PAUSE_FIRST_SECONDS = 0.02
PAUSE_LONGEST_SECONDS = 0.5
TIMEOUT_FACTOR_MAX = 8
OLDER_NODE = "the node runs an older release that lacks this feature; upgrade the cluster"
OLDER_NODE_CODES = ("NO_SUCH_PATH", "UNIMPLEMENTED")
INCONCLUSIVE_CODES = ("UNREACHABLE", "NO_ANSWER", "BEHIND")
SEPARATOR = re.compile(r"\s*[{:,]\s*")
ENCODER = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":"), sort_keys=True)

T = TypeVar("T")


@dataclass(frozen=True)
class Attempt:
    """Something to send, after a pause."""

    path: str
    body: bytes | None
    """What to post; without it something is read."""
    until: float
    """When nobody waits for an answer any more, by `time.monotonic`."""
    pause: float = 0.0
    is_alone: bool = False
    """Whether to keep it out of batches, one of which may have lost the previous response."""
    timeout_factor: int = 1
    """Multiplies the response timeout. It doubles after each such timeout, so that a slow request can succeed."""


@dataclass(frozen=True)
class Reply:
    """What a node sent back."""

    status: int
    body: bytes
    parsed: dict[str, Any] | None = None
    """Replaces `body` for a result from a batch."""


Steps = Generator[Attempt, Reply, T]


@dataclass(frozen=True)
class Failure:
    """Why an attempt brought no answer."""

    code: str
    message: str
    is_final: bool = False
    retry_after: float = 0.0


def ask(
    path: str,
    message: Mapping[str, Any] | None,
    patience: float,
    pause: float = 0.0,
    exact: Sequence[str] = (),
    behind_max: int | None = None,
) -> Steps[dict[str, Any]]:
    """Asks until there is an answer. `message` has its request id already, so that it counts once however often it is sent; without one
    something is read. `pause` comes before the first attempt. The content at the path `exact` is returned as its bytes in base64.
    `behind_max` limits the attempts for an entry that no node has, and that may not exist."""
    body = None if message is None else text(message).encode()
    until = time.monotonic() + pause + patience
    longest = PAUSE_FIRST_SECONDS
    before: Failure | None = None
    behind, is_alone, timeout_factor = 0, False, 1
    while True:
        try:
            read = answer(path, (yield Attempt(path, body, until, pause, is_alone, timeout_factor)), exact)
        except httpx.PoolTimeout as error:
            # There was no time for another attempt: the one before says why there is no answer.
            read = before or lost(error)
        except httpx.ConnectTimeout as error:
            # If the deadline left no time to connect, the previous response says why the call failed.
            is_cut_short = time.monotonic() >= until
            read = before if is_cut_short and before and before.code not in INCONCLUSIVE_CODES else lost(error)
        except httpx.RequestError as error:
            read = lost(error)
            if isinstance(error, httpx.ReadTimeout | httpx.WriteTimeout):
                timeout_factor = min(2 * timeout_factor, TIMEOUT_FACTOR_MAX)
        if not isinstance(read, Failure):
            if is_response_to(path, message or {}, read):
                return read
            read = Failure("NOT_PROVEN", "the response has the request_id of another request")
        is_alone |= read.code in ("NO_ANSWER", "NOT_PROVEN")
        pause, longest = max(random.uniform(longest / 2, longest), read.retry_after), longest * 2
        longest = min(longest, PAUSE_LONGEST_SECONDS)
        behind += read.code == "BEHIND"
        if read.is_final or behind == behind_max or time.monotonic() + pause >= until:
            undecided = Undecided(read.code, read.message)
            undecided._is_refusal = read.is_final and read.code not in INCONCLUSIVE_CODES
            raise undecided
        before = read


def is_response_to(path: str, request: Mapping[str, Any], response: Mapping[str, Any]) -> bool:
    """A receipt proves the request id that its response states. Only this check ties that id to the caller's request."""
    sent, stated = request.get("request_id"), response.get("request_id")
    return not sent or stated == sent or (not stated and path != "/v1/evaluate")


def text(value: object) -> str:
    """JSON as the ledger itself writes it: a call whose tool alone is replaced keeps its bytes. What JSON cannot say is an error."""
    return ENCODER.encode(value)


def answer(path: str, reply: Reply, exact: Sequence[str] = ()) -> dict[str, Any] | Failure:
    """Reads what a node sent back. Whatever is not in order is a failure."""
    try:
        read = reply.parsed or json.loads(reply.body)
    except ValueError:
        read = None
    if not isinstance(read, dict):
        return Failure("PROTOCOL", f"{path} returned status {reply.status} and no JSON object")
    if reply.status == 200:
        if exact and (content := member_text(reply.body.decode(), exact)) is not None:
            holder = read
            for name in exact[:-1]:
                holder = holder[name]
            holder[f"{exact[-1]}_base64"] = b64encode(content.encode()).decode()
        return read
    after = read.get("retry_after_ms", 0)
    return Failure(
        code=str(read.get("code", f"HTTP_{reply.status}")),
        message=OLDER_NODE if read.get("code") in OLDER_NODE_CODES else str(read.get("message", "no message")),
        is_final=read.get("write") == "refused",
        retry_after=after / 1000 if isinstance(after, int) else 0.0,
    )


def member_text(document: str, path: Sequence[str]) -> str | None:
    """The exact text of a member of valid JSON, which parsing would lose."""
    if not path:
        return document
    decode, at = json.JSONDecoder().raw_decode, 0
    while document.lstrip().startswith("{") and (gap := SEPARATOR.match(document, at)) and document[gap.end()] == '"':
        name, at = decode(document, gap.end())
        start = (SEPARATOR.match(document, at) or gap).end()
        _, at = decode(document, start)
        if name == path[0]:
            return member_text(document[start:at], path[1:])
    return None


def lost(error: httpx.RequestError) -> Failure:
    """No answer came. A certificate that is not accepted will not be accepted at the next attempt either."""
    said = str(error) or type(error).__name__
    if isinstance(error, httpx.ConnectError | httpx.ConnectTimeout | httpx.PoolTimeout):
        return Failure("UNREACHABLE", said, is_final="CERTIFICATE" in said.upper())
    return Failure("NO_ANSWER", said, is_final="CERTIFICATE" in said.upper())
