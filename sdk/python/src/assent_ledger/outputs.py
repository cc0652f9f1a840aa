"""A tool's output as it is recorded, with the media type parameters that a replay needs (docs/guides/replay.md)."""

from __future__ import annotations

import dataclasses
import enum
import hashlib
import itertools
import json
import re
from collections import deque
from collections.abc import Iterable, Iterator, Mapping, Set, ValuesView
from typing import Any

from .arguments import fields_of, is_model
from .fidelity import count_of, losses, pattern_of, places_of
from .interrupts import ordinary, tolerated
from .values import PAYLOAD_BYTES_MAX, compact, digest, is_numpy_scalar, shown, written

MEDIA_TYPE_BYTES_MAX = 128
ATTRIBUTE_CHARACTERS_MAX = 4096
NESTED_ERRORS_MAX = 16
ERRNO_FIELDS = ("errno", "strerror", "filename", "filename2")
KEYS = "non_string_keys"
"""The type name that marks a mapping whose keys JSON has turned into strings."""


@dataclasses.dataclass
class Marks:
    """The facts about an outcome that its JSON does not show."""

    form: str = ""
    """`items` or `async-items` for a generator, `awaited` for a plain function that returned an awaitable."""
    lost: str = ""
    """`size` or `json` if a stand-in was recorded, `no` if the result only looks like one or is plain JSON despite its annotation."""
    again: bool = False
    """Whether the tool did not finish, and the same call is about to be decided again."""
    types: list[str] | None = None
    """The result's `fidelity.losses`, and its classes that are not JSON's own."""
    places: str = ""
    """The `fidelity.pattern_of` its decimals."""
    objects: int = 0
    """Its `fidelity.count_of`."""
    is_annotated: bool = False
    """Whether a replay would otherwise convert plain JSON by the tool's return annotation."""
    inner: Iterable[int] = ()
    """The positions of the governed calls that the tool made."""
    mutated: bool = False
    """Whether the tool's context or arguments were modified while it ran."""

    def media_type(self, seq: int) -> str:
        named = {
            "form": self.form,
            "lost": self.lost,
            "again": int(self.again),
            "mutated": int(self.mutated),
            "places": self.places,
            "objects": self.objects,
        }
        text = "application/json" + "".join(f"; {name}={value}" for name, value in named.items() if value)
        if inner := ".".join(str(each - seq) for each in sorted(set(self.inner)) if each > seq):
            first = f"; types={self.types[0]}" if self.types else ""
            fits = len(inner) <= 40 and len(f"{text}; inner={inner}{first}") <= MEDIA_TYPE_BYTES_MAX
            text += f"; inner={inner if fits else 'all'}"
        for index, name in enumerate(self.types or ()):
            part = f".{name}" if index else f"; types={name}"
            if len(text) + len(part) > MEDIA_TYPE_BYTES_MAX:
                break
            text += part
        return text

    def of(self, lost: list[str], classes: list[str], places: list[int], objects: int) -> Marks:
        """With the marks of a result. Losses come first, because a long list is cut."""
        pattern = pattern_of(places)
        names = [*(["decimal_places"] if pattern is None else []), *lost, *classes]
        return dataclasses.replace(self, types=list(dict.fromkeys(names)), places=pattern or "", objects=objects)


class Items:
    """The output of a generator: the list of its items, or the digest of that list once it is too long to be kept."""

    def __init__(self) -> None:
        self._kept: list[str] = []
        self._hash = hashlib.sha256(b"[")
        self._bytes = len("[]")
        self._types: dict[str, None] = {}
        self._losses: dict[str, None] = {}
        self._places: list[int] = []
        self._objects = 0
        self._is_json = True

    def add(self, item: object) -> None:
        self._types.update(dict.fromkeys(type_names(item)))
        try:
            compact(item).encode()
        except ordinary():
            self._is_json = False
        said = ("," if self._bytes > len("[]") else "") + written(item)
        content = said.encode()
        self._hash.update(content)
        self._bytes += len(content)
        if self._bytes <= PAYLOAD_BYTES_MAX:
            self._kept.append(said)
            self._losses.update(dict.fromkeys(losses(item)))
            self._places += places_of(item)
            with tolerated():
                self._objects += count_of(item)

    def marks(self) -> Marks:
        lost = "size" if self._bytes > PAYLOAD_BYTES_MAX else "" if self._is_json else "json"
        return Marks(lost=lost).of(list(self._losses), list(self._types), self._places, self._objects)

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
        size, is_stand_in = len(said.encode()), stand_in(output)
    except ordinary():
        said = json.dumps({"python": shown(output)}, separators=(",", ":"))
        marks = dataclasses.replace(marks, lost="json", types=type_names(output))
        return said if len(said) <= PAYLOAD_BYTES_MAX else digest(said), marks
    if size > PAYLOAD_BYTES_MAX:
        return digest(said), dataclasses.replace(marks, lost="size")
    if marks.types is None:
        marks = marked(output, marks)
    is_ambiguous = is_stand_in or (marks.is_annotated and not marks.types)
    return said, dataclasses.replace(marks, lost=marks.lost or ("no" if is_ambiguous else ""))


def marked(result: object, marks: Marks) -> Marks:
    """The marks with which a replay restores a result."""
    if not (classes := type_names(result)):
        return marks.of([], [], [], 0)
    objects = 0
    with tolerated():
        objects = count_of(result)
    return marks.of(losses(result), classes, places_of(result), objects)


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
    with tolerated():
        while pending:
            each = pending.popleft()
            is_enum = isinstance(each, enum.Enum)
            if (not is_enum and (each is None or isinstance(each, str | int | float))) or id(each) in seen:
                continue
            seen.add(id(each))
            if type(each) not in (dict, list) and not is_numpy_scalar(type(each)):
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


def failure(error: BaseException, count: Iterator[int] | None = None) -> dict[str, Any]:
    """The output of a tool that raised: the text, and enough to raise the same exception in a replay."""
    try:
        message = str(error)
    except ordinary():
        message = shown(error)
    output: dict[str, Any] = {"error": f"{type(error).__name__}: {message}".encode(errors="replace").decode()}
    with tolerated():
        attributes = {name: getattr(error, name) for name in ERRNO_FIELDS} if isinstance(error, OSError) else {}
        attributes = {name: value for name, value in attributes.items() if value is not None} | vars(error)
        public = {name: value for name, value in attributes.items() if name[:1] != "_"}
        described: dict[str, Any] = {
            "classes": [qualified(kind) for kind in type(error).__mro__ if issubclass(kind, BaseException)],
            "attributes": {name: value for name, value in public.items() if is_small(value)},
        }
        # The count also ends a cycle of causes.
        count, nested = count or itertools.count(), {}
        for name, value in {**public, "__cause__": error.__cause__}.items():
            if isinstance(value, BaseException) and next(count) < NESTED_ERRORS_MAX:
                nested[name] = failure(value, count)
        omitted = [name for name in public if name not in described["attributes"] and name not in nested]
        described |= {name: each for name, each in (("nested", nested), ("omitted", omitted)) if each}
        if is_small(list(error.args)):
            described["args"] = list(error.args)
        if isinstance(error, BaseExceptionGroup):
            described["args"] = [error.args[0]]
            described["exceptions"] = [failure(each, count) for each in error.args[1]]
        output["exception"] = described
    return output


def is_small(value: object) -> bool:
    """Whether a value is short JSON data. Objects, such as a request with its credentials, are not recorded."""
    try:
        return not type_names(value) and len(compact(value).encode()) <= ATTRIBUTE_CHARACTERS_MAX
    except ordinary():
        return False
