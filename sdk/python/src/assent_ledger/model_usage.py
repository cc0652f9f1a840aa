"""The formats of the OpenAI and Anthropic APIs: the most that a request can use, and what its response has used."""

from __future__ import annotations

import hmac
import json
import math
import re
import secrets
from collections.abc import Mapping
from dataclasses import dataclass
from fractions import Fraction
from typing import Any, TypedDict

from .errors import Undecided
from .usage import is_amount
from .wire import Usage

Json = dict[str, Any]

OUTPUT_LIMITS = {
    "chat/completions": ("max_completion_tokens", "max_tokens"),
    "responses": ("max_output_tokens",),
    "messages": ("max_tokens",),
    "embeddings": (),
}
"""The metered APIs, with the members that limit their output."""
FREE = re.compile(r"/(files|count_tokens|input_tokens|cancel|oauth/token|conversations(/[^/]+(/items)?)?)$")
"""The paths to which a POST runs no model. Any other could, including one that a later release adds."""
LAST_EVENTS = ("message_stop", "response.completed", "response.incomplete", "response.failed")
EVENT_END = re.compile(rb"(?<=\n\n)|(?<=\n\r\n)")
DIGEST_KEY = secrets.token_bytes(32)
"""Keeps a reader of the ledger from confirming a guessed prompt."""


class BasePrice(TypedDict):
    input: float
    output: float


class Price(BasePrice, total=False):
    """A model's prices in US dollars per million tokens. Those of the cache default to `input`."""

    cached_input: float
    cache_write: float


@dataclass(frozen=True)
class ModelOptions:
    """See `Assent.guard_model`."""

    tool: str
    prices: Mapping[str, Price] | None
    max_output_tokens: int | None
    extra_input_tokens: int
    record: bool

    def __post_init__(self) -> None:
        if not all(map(is_amount, (self.max_output_tokens or 0, self.extra_input_tokens))):
            raise ValueError("max_output_tokens and extra_input_tokens are integers of at least 0")
        for model, price in (self.prices or {}).items():
            is_complete = isinstance(price, Mapping) and {"input", "output"} <= set(price) <= set(Price.__annotations__)
            if not is_complete or not all(Fraction(str(each)) >= 0 for each in price.values()):
                raise ValueError(
                    f"the price of {model} needs input and output, and may have cached_input and cache_write"
                )


def unmetered(what: str) -> Undecided:
    return Undecided("UNMETERED", f"the guard cannot meter {what}; use a separate client inside a guarded tool")


def api_of(method: str, path: str) -> str | None:
    """The API of a request, or `None` if it runs no model."""
    if method != "POST":
        return None
    api = next((api for api in OUTPUT_LIMITS if path.endswith(f"/{api}")), None)
    if api or FREE.search(path):
        return api
    raise unmetered(f"POST {path}")


class Exchange:
    """One request to a model, and its response so far."""

    def __init__(self, api: str, content: bytes, options: ModelOptions) -> None:
        body = parsed(content)
        if not isinstance(model := body.get("model"), str):
            raise unmetered("a request that names no model")
        self._api, self._record = api, options.record
        self._price = price_of(model, options.prices, api == "messages" and b'"cache_control":' in content)
        added: Json = {}
        names = OUTPUT_LIMITS[api]
        limit = max((body[name] for name in names if is_amount(body.get(name))), default=0)
        if names and not limit:
            if not options.max_output_tokens:
                remedy = f"set {names[0]} in the request, or max_output_tokens in guard_model"
                raise Undecided("NO_OUTPUT_LIMIT", f"the request's output has no limit; {remedy}")
            limit = added[names[0]] = options.max_output_tokens
        streaming = body.get("stream_options") or {}
        if api == "chat/completions" and body.get("stream") and "include_usage" not in streaming:
            added["stream_options"] = {**streaming, "include_usage": True}
        self._hides_usage = "stream_options" in added
        self.content = json.dumps(body | added).encode() if added else None
        """The request's new body, if it changes."""
        # A token of text has at least one byte.
        most_input, most_output = len(content) + options.extra_input_tokens, limit * max(body.get("n") or 1, 1)
        dearest = max(("input", "cached_input", "cache_write"), key=self._rate)
        self.estimate = self._priced({dearest: most_input, "output": most_output})
        # The digest keeps different prompts from counting as a loop, or sharing an approval.
        prompt = {"request": body} if self._record else {"digest": hmac.digest(DIGEST_KEY, content, "sha256").hex()}
        self.arguments = {"api": api, "model": model, "max_output_tokens": most_output, **prompt}
        self.is_complete = False
        self._reported: Json = {}
        self._response: Json = {}
        self._partial = b""

    def read(self, content: bytes) -> None:
        """Reads a response that is not streamed."""
        self._response = parsed(content)
        self._reported = self._response.get("usage") or {}
        # A background response is still running.
        self.is_complete = self._response.get("status") not in ("queued", "in_progress")

    def feed(self, chunk: bytes | None) -> bytes:
        """Reads a part of a stream, or its end. Returns the complete events that the caller has asked for."""
        *events, self._partial = EVENT_END.split(self._partial + chunk) if chunk is not None else (self._partial, b"")
        return b"".join(event for event in events if self._event(event))

    def _event(self, text: bytes) -> bool:
        data = b"\n".join(line[5:].strip() for line in text.splitlines() if line.startswith(b"data:"))
        event = parsed(data)
        holder = next((event[name] for name in ("response", "message") if isinstance(event.get(name), dict)), event)
        usage = holder.get("usage") or {}
        # Counts are cumulative, and Anthropic's later ones omit what has not changed.
        self._reported |= {name: count for name, count in usage.items() if count is not None}
        self.is_complete |= data == b"[DONE]" or event.get("type") in LAST_EVENTS
        if self._record and holder is not event:
            self._response = holder
        elif self._record and self._api != "responses":
            block = event.get("content_block") or event.get("delta") or {}
            part = {"content": [{**block, "index": event["index"]}]} if "index" in event else block
            self._response = joined(self._response, {"choices": event["choices"]} if "choices" in event else part)
        # Code that did not ask for this event may read `choices[0]` of each one.
        return not (self._hides_usage and usage and not event.get("choices"))

    def outcome(self) -> tuple[Json, Usage | None]:
        """The output to record, and the usage if it is known."""
        counts = counts_of(self._reported) if self.is_complete else None
        output = {"tokens": counts, **({"response": self._response} if self._record else {})}
        return output, self._priced(counts) if counts else None

    def _rate(self, kind: str) -> Fraction:
        """Dollars per million tokens are millionths of a dollar per token."""
        return Fraction(str(self._price.get(kind, self._price.get("input", 0))))

    def _priced(self, counts: Mapping[str, int]) -> Usage:
        cost = sum(count * self._rate(kind) for kind, count in counts.items())
        return {"tokens": sum(counts.values()), "cost_micro_usd": math.ceil(cost)}


def price_of(model: str, prices: Mapping[str, Price] | None, writes_cache: bool) -> Mapping[str, object]:
    if prices is None:
        return {}
    if model not in prices:
        raise Undecided("NO_PRICE", f"the model {model} has no price; add it to the prices of guard_model")
    # Anthropic charges more for these tokens than for input.
    if writes_cache and "cache_write" not in prices[model]:
        raise Undecided("NO_PRICE", f"the request has cache_control; add cache_write to the price of {model}")
    return prices[model]


def counts_of(usage: Json) -> dict[str, int] | None:
    """A provider's usage by kind of price, if it is valid."""
    details = usage.get("prompt_tokens_details") or usage.get("input_tokens_details") or {}
    # OpenAI counts the cache's tokens as input too; Anthropic does not.
    cached, written = details.get("cached_tokens") or 0, details.get("cache_write_tokens") or 0
    whole: Any = usage.get("prompt_tokens", usage.get("input_tokens"))
    if not all(map(is_amount, (whole, cached, written))):
        return None
    # Embeddings have only a total.
    no_output = 0 if usage.get("total_tokens") == whole else None
    counts: Json = {
        "input": whole - cached - written,
        "cached_input": cached or usage.get("cache_read_input_tokens") or 0,
        "cache_write": written or usage.get("cache_creation_input_tokens") or 0,
        "output": usage.get("completion_tokens", usage.get("output_tokens", no_output)),
    }
    if not all(map(is_amount, counts.values())):
        return None
    # Some compatible providers count reasoning only in the total.
    total: Any = usage.get("total_tokens")
    if is_amount(total):
        counts["output"] += max(0, total - sum(counts.values()))
    # Anthropic's totals omit compactions.
    for each in usage.get("iterations") or []:
        if each.get("type") == "compaction" and (more := counts_of(each)):
            counts = {kind: count + more[kind] for kind, count in counts.items()}
    return counts


def joined(whole: Any, part: Any) -> Any:
    """Adds a stream's delta to the earlier ones, so that a search of the ledger finds whole words."""
    if isinstance(whole, str) and isinstance(part, str):
        return whole + part
    if isinstance(whole, dict) and isinstance(part, dict):
        new = (name for name in part if name not in ("type", "role") or name not in whole)
        return whole | {name: joined(whole.get(name), part[name]) for name in new}
    if isinstance(whole, list) and isinstance(part, list):
        items: dict[object, Any] = {}
        for each in whole + part:
            key = each["index"] if isinstance(each, dict) and "index" in each else object()
            items[key] = joined(items.get(key), each)
        return list(items.values())
    return whole if part is None else part


def parsed(content: bytes) -> Json:
    try:
        value = json.loads(content)
    except ValueError:
        return {}
    return value if isinstance(value, dict) else {}
