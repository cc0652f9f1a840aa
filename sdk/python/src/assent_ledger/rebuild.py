"""Recorded JSON as the objects that the agent saw. Nothing is imported because a record names it."""

from __future__ import annotations

import collections.abc as abc
import dataclasses
import datetime
import enum
import inspect
import itertools
import json
import re
import sys
import types
import typing
from base64 import b64decode
from collections import deque
from collections.abc import Callable, Collection, Iterator, Mapping
from decimal import Decimal
from typing import Any

from ._annotations import annotations_of
from .fidelity import UNRESTORABLE, count_of, losses, with_places
from .frameworks import is_among
from .interrupts import ordinary, tolerated
from .outputs import name_of, qualified, type_names
from .values import WRITTEN_AS_TEXT, data, is_numpy_scalar, typed

JSON_TYPES = (str, int, float, bool, list, dict, type(None))
STREAMS = (abc.Iterator, abc.Iterable, abc.Generator, abc.AsyncIterator, abc.AsyncIterable, abc.AsyncGenerator)
DURATION = re.compile(r"(-?)P(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:([\d.]+)S)?)?")


def return_hint(function: Callable[..., Any]) -> Any:
    """The annotated type of a function's result once it is awaited, or `Any`."""
    try:
        inner = inspect.unwrap(function)
        inner = inspect.unwrap(getattr(inner, "func", inner))
        inner = inner if inspect.isroutine(inner) else type(inner).__call__
        one = types.SimpleNamespace(__annotations__={"return": annotations_of(inner)["return"]})
        nonlocals = inspect.getclosurevars(inner).nonlocals
        hint = typing.get_type_hints(one, inner.__globals__, dict(nonlocals))["return"]
    except ordinary():
        return Any
    return typing.get_args(hint)[-1] if typing.get_origin(hint) in (abc.Awaitable, abc.Coroutine) else hint


def items_hint(hint: Any) -> Any:
    """The type of the list of a generator's items."""
    items = typing.get_args(hint) if typing.get_origin(hint) in STREAMS else ()
    return types.GenericAlias(list, items[0] if items else Any)


def restored(value: Any, hint: Any, names: Collection[str], places: str = "", objects: int = 0) -> Any:
    """The value as `hint` describes it. Raises `ValueError` unless that restores all the classes and losses in `names`."""
    if lost := [name for name in UNRESTORABLE if name in names]:
        raise ValueError(f"the record lacks its {', '.join(lost)}")
    problem = ""
    # Only the count shows that no plain object was taken for an instance.
    for searches, sequence in itertools.product((False, True) if objects else (False,), (list, tuple)):
        try:
            result = Builder(names, sequence, unannotated=loaded_records(names) if searches else ()).build(value, hint)
        except ordinary() as error:
            if not names:
                # The tool returned plain JSON, whatever its annotation claims.
                return value
            problem = f"it does not fit {hint}: {error}"
            continue
        if missing := set(names) - {*type_names(result), *losses(result)}:
            problem = f"the return annotation does not restore its {', '.join(sorted(missing))}"
        elif objects and objects != count_of(result):
            problem = f"the return annotation does not restore each of its {', '.join(names)} to its place"
        elif names and data(result) != value:
            problem = f"validating it as {hint} changes it"
        else:
            return with_places(result, places) if places else result
    raise ValueError(problem)


def loaded_records(names: Collection[str]) -> list[type]:
    """The loaded dataclasses and pydantic models that have one of these names."""
    named = (kind for kind in subclasses(object) if name_of(kind) in names)
    # `dataclass(slots=True)` replaces a class, and the original stays in memory.
    return [kind for kind in named if is_record(kind) and loaded_class(qualified(kind)) in (kind, Any)]


def is_exported(kind: type) -> bool:
    package = kind.__module__.partition(".")[0]
    return package != kind.__module__ and loaded_class(f"{package}:{kind.__name__}") is kind


def is_record(kind: type) -> bool:
    return dataclasses.is_dataclass(kind) or is_among(kind, {"pydantic.BaseModel"})


@dataclasses.dataclass
class Builder:
    """Builds values by their annotations. The recorded class names choose among subclasses and members of unions."""

    names: Collection[str]
    sequence: type
    """The class of an abstract sequence."""
    variables: Mapping[Any, Any] = dataclasses.field(default_factory=dict)
    unannotated: Collection[type] = ()
    """The classes to try where there is no annotation, as for the message that a framework's handler returns."""

    def build(self, value: Any, hint: Any) -> Any:
        origin, args = typing.get_origin(hint), typing.get_args(hint)
        if isinstance(hint, typing.TypeVar):
            return self.build(value, self.variables.get(hint, Any))
        if hint is Any or hint is object:
            return self._recognized(value) if self.unannotated else value
        if origin is typing.Annotated:
            return self.build(value, args[0])
        if origin in (typing.Union, types.UnionType):
            return self._first(value, args)
        if origin is typing.Literal:
            return only([each for each in args if data(each) == value], value, hint)
        kind = type(None) if hint is None else origin or hint
        if not isinstance(kind, type):
            # A `NewType` or a `type` alias.
            inner = getattr(kind, "__supertype__", None) or getattr(kind, "__value__", Any)
            return self._with(kind, args).build(value, inner)
        if is_record(kind):
            return self._record(value, kind, args)
        return self._instance(value, kind, args)

    def _recognized(self, value: Any) -> Any:
        """Each object as the only one of those classes that has exactly its JSON."""
        if isinstance(value, list):
            return list(map(self._recognized, value))
        if not isinstance(value, dict):
            return value
        built = []
        for kind in self.unannotated:
            with tolerated():
                if data(result := self._fields(value, kind, ())) == value:
                    built.append(result)
        # MCP's package has private namesakes of its public classes, for each protocol version.
        built = [each for each in built if is_exported(type(each))] or built
        if len(built) > 1:
            raise ValueError(f"several classes fit: {', '.join(qualified(type(each)) for each in built)}")
        return built[0] if built else {name: self._recognized(each) for name, each in value.items()}

    def _with(self, generic: Any, args: tuple[Any, ...]) -> Builder:
        given = [self.variables.get(each, Any) if isinstance(each, typing.TypeVar) else each for each in args]
        return dataclasses.replace(
            self, variables=dict(zip(getattr(generic, "__parameters__", ()), given, strict=False))
        )

    def _first(self, value: Any, hints: Collection[Any]) -> Any:
        """The alternative that has the same JSON and the most recorded classes, and no others."""
        built = []
        for hint in hints:
            with tolerated():
                built.append(self.build(value, hint))

        def rank(result: object) -> tuple[bool, int, int]:
            names = set(type_names(result))
            return data(result) != value, len(names - set(self.names)), -len(names)

        return only(sorted(built, key=rank) if len(built) > 1 else built, value, tuple(hints))

    def _record(self, value: Any, kind: type, args: tuple[Any, ...]) -> Any:
        kinds = [each for each in subclasses(kind) if name_of(each) in self.names] or [kind]
        built = []
        for index, each in enumerate(kinds, 1):
            try:
                built.append(self._fields(value, each, args))
            except ordinary():
                if index == len(kinds) and not built:
                    raise
        return built[0] if len(built) == 1 else min(built, key=lambda result: data(result) != value)

    def _fields(self, value: Any, kind: Any, args: tuple[Any, ...]) -> Any:
        if not dataclasses.is_dataclass(kind):
            return model(value, kind)
        fields = dataclasses.fields(kind)
        if checked(value, dict).keys() != {field.name for field in fields}:
            raise ValueError(f"the fields are not those of {name_of(typing.cast(type, kind))}")
        # `__post_init__` has already had its effect on the recorded fields.
        result: Any = object.__new__(typing.cast(type, kind))
        hints, builder = hints_of(kind), self._with(kind, args)
        for field in fields:
            object.__setattr__(result, field.name, builder.build(value[field.name], hints.get(field.name, Any)))
        return result

    def _instance(self, value: Any, kind: Any, args: tuple[Any, ...]) -> Any:
        if issubclass(kind, enum.Enum):
            members = [member for member in kind if data(member) == value]
            return members[0] if members else kind(value)
        if issubclass(kind, dict) and hasattr(kind, "__total__"):
            hints = hints_of(kind)
            return {name: self.build(each, hints.get(name, Any)) for name, each in checked(value, dict).items()}
        if issubclass(kind, Mapping):
            keys, values = (*args, Any, Any)[:2]
            members_by_key = {self._key(k, keys): self.build(v, values) for k, v in checked(value, dict).items()}
            is_plain = inspect.isabstract(kind) or kind.__name__ == "defaultdict"
            return members_by_key if is_plain else typing.cast(Any, kind)(members_by_key)
        if issubclass(kind, tuple):
            return self._tuple(checked(value, list), kind, args)
        if kind in (list, set, frozenset, deque) or kind.__module__ == "collections.abc":
            abstract = set if issubclass(kind, abc.Set) else self.sequence
            items = [self.build(each, args[0] if args else Any) for each in checked(value, list)]
            return (abstract if inspect.isabstract(kind) else kind)(items)
        return scalar(value, kind, self.names)

    def _tuple(self, items: list[Any], kind: Any, args: tuple[Any, ...]) -> Any:
        if fields := getattr(kind, "_fields", None):
            hints = hints_of(kind)
            return kind(*(self.build(each, hints.get(name, Any)) for name, each in zip(fields, items, strict=True)))
        if not args or args[-1] is Ellipsis:
            args = (args[0] if args else Any,) * len(items)
        return tuple(self.build(each, hint) for each, hint in zip(items, args, strict=True))

    def _key(self, key: str, hint: Any) -> Any:
        try:
            return self.build(key, hint)
        except ordinary():
            return self.build(json.loads(key), hint)


def scalar(value: Any, kind: Any, names: Collection[str]) -> Any:
    if kind in JSON_TYPES:
        return checked(value, (int, float) if kind is float else kind)
    if is_numpy_scalar(kind):
        return kind(checked(value, (int, float)))
    if kind is datetime.date and "datetime" in names and "T" in checked(value, str):
        kind = datetime.datetime
    if issubclass(kind, datetime.date | datetime.time):
        return kind.fromisoformat(checked(value, str))
    if issubclass(kind, datetime.timedelta) and (parts := DURATION.fullmatch(checked(value, str))):
        days, hours, minutes, seconds = (float(part or 0) for part in parts.groups()[1:])
        return datetime.timedelta(days, seconds, minutes=minutes, hours=hours) * (-1 if parts[1] else 1)
    if issubclass(kind, Decimal):
        return kind(str(checked(value, (str, int, float))))
    if issubclass(kind, bytes | bytearray):
        return kind(b64decode(value["base64"]) if isinstance(value, dict) else checked(value, str).encode())
    if issubclass(kind, WRITTEN_AS_TEXT):
        return typing.cast(Any, kind)(checked(value, str))
    return typed(value, kind)


def model(value: Any, kind: Any) -> Any:
    """A pydantic model, which is recorded by field name. Its JSON mode also suits strict models."""
    more = {"by_name": True} if "by_name" in inspect.signature(kind.model_validate_json).parameters else {}
    if isinstance(value, dict):
        value = {name: each for name, each in value.items() if name not in kind.model_computed_fields}
    return kind.model_validate_json(json.dumps(value), **more)


def checked(value: Any, kind: type | tuple[type, ...]) -> Any:
    if not isinstance(value, kind):
        raise TypeError(f"found a {type(value).__name__}")
    return value


def only(found: list[Any], value: object, hint: object) -> Any:
    if not found:
        raise ValueError(f"a {type(value).__name__} matches none of {hint}")
    return found[0]


def hints_of(kind: Any) -> dict[str, Any]:
    try:
        return typing.get_type_hints(kind, localns={kind.__name__: kind})
    except ordinary():
        # Some names are known to type checkers only. The other fields still have their types.
        hints: dict[str, Any] = {}
        for base in reversed(kind.__mro__):
            for name, annotation in annotations_of(base).items():
                with tolerated():
                    one = types.SimpleNamespace(__annotations__={name: annotation})
                    hints |= typing.get_type_hints(one, vars(sys.modules[base.__module__]))
        return hints


def subclasses(kind: type) -> Iterator[type]:
    """A class and its loaded descendants, each level's newest first."""
    # A metaclass can make its classes unhashable.
    seen, pending = {id(kind)}, deque([kind])
    while pending:
        yield (each := pending.popleft())
        children: list[type] = type.__subclasses__(each)
        fresh = [child for child in reversed(children) if id(child) not in seen]
        seen.update(map(id, fresh))
        pending.extend(fresh)


def loaded_class(name: str) -> Any:
    """The class that `qualified` named, if its module is loaded, or `Any`."""
    module, _, path = name.partition(":")
    found: Any = sys.modules.get(module)
    for part in path.split("."):
        found = getattr(found, part, None)
    return found if isinstance(found, type) else Any
