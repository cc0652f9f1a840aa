"""A tool's output as it is recorded, with the media type parameters that a replay needs (docs/guides/replay.md)."""

from __future__ import annotations

import dataclasses
import enum
import hashlib
import json
import re
from collections import deque
from collections.abc import Iterable, Mapping, Set, ValuesView
from contextlib import suppress
from typing import Any

from .arguments import fields_of, is_model
from .values import PAYLOAD_BYTES_MAX, compact, digest, shown, written

MEDIA_TYPE_BYTES_MAX = 128
ATTRIBUTE_CHARACTERS_MAX = 4096
ERRNO_FIELDS = ("errno", "strerror", "filename", "filename2")
KEYS = "non_string_keys"
"""The type name that marks a mapping whose keys JSON has turned into strings."""


@dataclasses.dataclass
class Marks:
    """The facts about an outcome that its JSON does not show."""

    form: str = ""
    """`items` or `async-items` for a generator, `awaited` for a plain function that returned an awaitable."""
    lost: str = ""
    """`size` or `json` if a stand-in was recorded, `no` if the result only looks like one."""
    again: bool = False
    """Whether the tool did not finish, and the same call is about to be decided again."""
    types: list[str] | None = None
    """The classes in the result that are not JSON's own."""
    inner: Iterable[int] = ()
    """The positions of the governed calls that the tool made."""

    def media_type(self, seq: int) -> str:
        named = [("form", self.form), ("lost", self.lost), ("again", "1" if self.again else "")]
        text = "application/json" + "".join(f"; {name}={value}" for name, value in named if value)
        if inner := ".".join(str(each - seq) for each in sorted(set(self.inner)) if each > seq):
            text += f"; inner={inner if len(inner) <= 40 else 'all'}"
        for index, name in enumerate(self.types or ()):
            part = f".{name}" if index else f"; types={name}"
            if len(text) + len(part) > MEDIA_TYPE_BYTES_MAX:
                break
            text += part
        return text


class Items:
    """The output of a generator: the list of its items, or the digest of that list once it is too long to be kept."""

    def __init__(self) -> None:
        self._kept: list[str] = []
        self._hash = hashlib.sha256(b"[")
        self._bytes = len("[]")
        self._types: dict[str, None] = {}
        self._is_json = True

    def add(self, item: object) -> None:
        self._types.update(dict.fromkeys(type_names(item)))
        try:
            compact(item).encode()
        except Exception:
            self._is_json = False
        said = ("," if self._bytes > len("[]") else "") + written(item)
        content = said.encode()
        self._hash.update(content)
        self._bytes += len(content)
        if self._bytes <= PAYLOAD_BYTES_MAX:
            self._kept.append(said)

    def marks(self) -> Marks:
        lost = "size" if self._bytes > PAYLOAD_BYTES_MAX else "" if self._is_json else "json"
        return Marks(lost=lost, types=list(self._types))

    def output(self) -> object:
        if self._bytes <= PAYLOAD_BYTES_MAX:
            return json.loads(f"[{''.join(self._kept)}]")
        whole = self._hash.copy()
        whole.update(b"]")
        return {"bytes": self._bytes, "sha256": whole.hexdigest()}


def parameters(media_type: str) -> dict[str, str]:
    pairs = (part.strip().partition("=") for part in media_type.split(";")[1:])
    return {name: value for name, _, value in pairs}


def recorded(output: object, marks: Marks) -> tuple[str, Marks]:
    """The text to record for any output, and the marks completed from it."""
    try:
        said = compact(output)
        size = len(said.encode())
    except Exception:
        said = json.dumps({"python": shown(output)}, separators=(",", ":"))
        return said if len(said) <= PAYLOAD_BYTES_MAX else digest(said), dataclasses.replace(marks, lost="json")
    if size > PAYLOAD_BYTES_MAX:
        return digest(said), dataclasses.replace(marks, lost="size")
    lost = marks.lost or ("no" if stand_in(output) else "")
    return said, dataclasses.replace(marks, lost=lost, types=type_names(output) if marks.types is None else marks.types)


def stand_in(output: object) -> str:
    """Why an output of this shape would have been recorded in place of the result, if at all."""
    if not isinstance(output, dict) or len(output) > 2:
        return ""
    return "size" if output.keys() == {"sha256", "bytes"} else "json" if output.keys() == {"python"} else ""


def type_names(value: object) -> list[str]:
    """The classes in a value that parsing its JSON would not restore, outermost first."""
    names: dict[str, None] = {}
    seen: set[int] = set()
    pending: deque[Any] = deque([value])
    with suppress(Exception):
        while pending:
            each = pending.popleft()
            is_enum = isinstance(each, enum.Enum)
            if (not is_enum and (each is None or isinstance(each, str | int | float))) or id(each) in seen:
                continue
            seen.add(id(each))
            if not isinstance(each, dict | list):
                names[name_of(type(each))] = None
            if is_enum:
                continue
            if isinstance(each, Mapping):
                if not all(isinstance(key, str) for key in each):
                    names[KEYS] = None
                pending.extend([*each, *each.values()])
            elif isinstance(each, list | tuple | deque | Set | ValuesView):
                pending.extend(each)
            elif is_model(each) or dataclasses.is_dataclass(each):
                pending.extend(member for _, member, is_excluded in fields_of(each) if not is_excluded)
    return list(names)


def name_of(kind: type) -> str:
    return re.sub(r"\W", "_", kind.__name__, flags=re.ASCII)[:32]


def qualified(kind: type) -> str:
    return f"{kind.__module__}:{kind.__qualname__}"


def failure(error: BaseException) -> dict[str, Any]:
    """The output of a tool that raised: the text, and enough to raise the same exception in a replay."""
    try:
        message = str(error)
    except Exception:
        message = shown(error)
    output: dict[str, Any] = {"error": f"{type(error).__name__}: {message}".encode(errors="replace").decode()}
    with suppress(Exception):
        attributes = {name: getattr(error, name) for name in ERRNO_FIELDS} if isinstance(error, OSError) else {}
        attributes = {name: value for name, value in attributes.items() if value is not None} | vars(error)
        described: dict[str, Any] = {
            "classes": [qualified(kind) for kind in type(error).__mro__ if issubclass(kind, BaseException)],
            "attributes": {name: value for name, value in attributes.items() if name[:1] != "_" and is_small(value)},
        }
        if is_small(list(error.args)):
            described["args"] = list(error.args)
        if "builtins:BaseExceptionGroup" in described["classes"]:
            described["args"] = [error.args[0]]
            described["exceptions"] = [failure(each) for each in error.args[1]]
        output["exception"] = described
    return output


def is_small(value: object) -> bool:
    """Whether a value is short JSON data. Objects, such as a request with its credentials, are not recorded."""
    try:
        return not type_names(value) and len(compact(value).encode()) <= ATTRIBUTE_CHARACTERS_MAX
    except Exception:
        return False
