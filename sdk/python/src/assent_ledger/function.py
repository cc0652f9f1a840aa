"""A guarded function: what a call of it says to the ledger, and how what the ledger says instead becomes a call of it."""

from __future__ import annotations

import functools
import inspect
import typing
from collections.abc import Callable, Collection, Mapping, Sequence
from inspect import BoundArguments, Parameter
from types import SimpleNamespace
from typing import Any

from ._annotations import signature_of
from .arguments import Encoder
from .errors import Undecided
from .frameworks import is_config, is_context, is_hidden, is_injected
from .interrupts import ordinary, tolerated
from .names import NAME, NAME_RULE, UserId, checked_user
from .rebuild import return_hint
from .usage import checked_meter, checked_usage
from .values import PLAIN, data, typed
from .wire import Usage

PLAIN_VALUES = (str, int, float, bool, list, dict, type(None))


class Function:
    """The function under a `@assent.tool`."""

    def __init__(
        self,
        function: Callable[..., Any],
        name: str | None,
        leave_out: Collection[str],
        labels: tuple[str, ...],
        only_reads: bool,
        idempotency_key: Callable[..., str | None] | None,
        encoder: Encoder,
        revive: Callable[[Any], Any] | None = None,
        user: Callable[..., UserId | None] | None = None,
        estimate: Usage | Callable[..., Usage | None] | None = None,
        usage: Callable[[Any], Usage | None] | None = None,
    ) -> None:
        if revive is not None and not callable(revive):
            raise TypeError("revive is a function that rebuilds a result from its JSON")
        self.revive = revive
        if isinstance(function, str):
            raise TypeError(f"a tool's name is a keyword argument; write @assent.tool(name={function!r})")
        if not callable(function):
            raise TypeError(f"a {type(function).__name__} is not a function; put @assent.tool beneath other decorators")
        self.function = function
        self.name = name or str(getattr(function, "__name__", ""))
        if not self.name:
            raise ValueError(f"{function!r} has no name; give one with `name`")
        self.labels = labels
        """Where what it returns comes from."""
        self.only_reads = only_reads
        """Whether nothing has happened when it raises."""
        forms = (function, type(function).__call__)
        yields_async = any(map(inspect.isasyncgenfunction, forms))
        self.yields = yields_async or any(map(inspect.isgeneratorfunction, forms))
        self.is_async = yields_async or any(map(inspect.iscoroutinefunction, forms))
        inner = inspect.unwrap(function)
        self.wraps_async = inspect.iscoroutinefunction(inner)
        """Under a plain decorator, only a call shows whether the result has to be awaited."""
        self.is_lazy = self.yields or self.wraps_async or is_generator_function(inner)
        self._encoder = encoder
        self._signature = signature_of(function)
        parameters = self._signature.parameters
        if isinstance(leave_out, str) and len(leave_out) > 1:
            raise ValueError(f"leave_out is a list; write [{leave_out!r}]")
        if unknown := set(leave_out) - parameters.keys():
            raise ValueError(f"{self.name} has no parameter {', '.join(sorted(unknown))} to leave out")
        self._left_out = set(leave_out)
        self._receiver = next((name for name in list(parameters)[:1] if name in ("self", "cls")), None)
        self._key, self._user = idempotency_key, user
        self._key_parameters = self._parameters_of("idempotency_key", idempotency_key, "order: order")
        self._user_parameters = self._parameters_of("user", user, "context: context.user_id")
        self.meter = checked_meter(usage)
        self._estimate = estimate if callable(estimate) else checked_usage(estimate)
        self._estimate_parameters = self._parameters_of("estimate", estimate, "") if callable(estimate) else []
        if not NAME.fullmatch(self.name):
            raise ValueError(f"{self.name!r} cannot name a tool; give a `name` of {NAME_RULE}")

    def _parameters_of(self, option: str, function: Callable[..., Any] | None, example: str) -> list[str]:
        if function is not None and not callable(function):
            raise TypeError(f"{option} is a function of the tool's parameters, such as `lambda {example}`")
        names = list(signature_of(function).parameters) if function else []
        if unknown := set(names) - self._signature.parameters.keys():
            raise ValueError(f"{self.name} has no parameter {', '.join(sorted(unknown))} for its {option}")
        return names

    def _values_of(self, names: Sequence[str], bound: BoundArguments) -> dict[str, Any]:
        complete = self._signature.bind(*bound.args, **bound.kwargs)
        complete.apply_defaults()
        return {name: complete.arguments[name] for name in names}

    def user(self, bound: BoundArguments) -> str:
        """The end user that a call names, or an empty string."""
        if self._user is None:
            return ""
        values = self._values_of(self._user_parameters, bound)
        for name, value in values.items():
            if not self._is_left_out(name, value):
                raise TypeError(f"the model writes `{name}` of {self.name}, so it cannot name the end user")
        return checked_user(self._user(**values))

    def hides_parameters(self, bound: BoundArguments | None = None) -> bool:
        """Whether the function receives more than policy and approvers see. Without `bound`, its signature decides."""
        given = bound.arguments if bound else {}
        return any(
            self._is_left_out(name, given.get(name, parameter.default)) or is_context(self._hints.get(name))
            for name, parameter in self._signature.parameters.items()
        )

    def idempotency_key(self, bound: BoundArguments) -> str | None:
        """The name of a call's effect."""
        if self._key is None:
            return None
        key = self._key(**self._values_of(self._key_parameters, bound))
        return None if key is None else str(key)

    def estimate(self, bound: BoundArguments) -> Usage | None:
        """The usage that a call reserves."""
        if not callable(self._estimate):
            return self._estimate
        return checked_usage(self._estimate(**self._values_of(self._estimate_parameters, bound)))

    def bound(self, args: Sequence[Any], named: Mapping[str, Any]) -> BoundArguments:
        """The parameters with what a caller gives for them."""
        return self._signature.bind(*args, **named)

    def arguments(self, bound: BoundArguments) -> dict[str, Any]:
        """The caller's objects that policy decides about, defaults included, except those that are `None` or have no JSON."""
        values: dict[str, Any] = {}
        for name, parameter in self._signature.parameters.items():
            value = bound.arguments.get(name, parameter.default)
            if (
                value is Parameter.empty
                or (value is parameter.default and (value is None or not is_json(value)))
                or self._is_left_out(name, value)
            ):
                continue
            for each, given in (value if parameter.kind is Parameter.VAR_KEYWORD else {name: value}).items():
                if each in values:
                    raise Undecided("ARGUMENTS", f"`{each}` is given twice")
                values[each] = given
        return values

    def shared(self, bound: BoundArguments) -> list[object]:
        """The objects through which the function can pass data to its caller, other than its result."""
        skipped = {self._receiver, *(name for name, hint in self._hints.items() if is_config(hint))}
        return [value for name, value in bound.arguments.items() if name not in skipped]

    def json(self, values: Mapping[str, Any]) -> dict[str, Any]:
        """The arguments as they are sent to the ledger."""
        said: dict[str, Any] = {}
        for name, value in values.items():
            try:
                said[name] = self._encoder.json(value)
            except Undecided:
                raise
            except ordinary() as error:
                hint = "; if it does not come from the model, name it in leave_out"
                raise Undecided("ARGUMENTS", f"`{name}`: {error}{hint}") from error
        return said

    def replaced(
        self, said: Mapping[str, Any], bound: BoundArguments | None, instead: Mapping[str, Any]
    ) -> BoundArguments:
        """The parameters with what the ledger says instead. `bound` is what the caller gave, if it called this function."""
        before = bound.arguments if bound else {}
        rest = dict(instead)
        given: dict[str, Any] = {}
        for name, parameter in self._signature.parameters.items():
            if parameter.kind is Parameter.VAR_KEYWORD:
                given[name], rest = rest, {}
            elif name in rest:
                value = rest.pop(name)
                given[name] = self._value(name, value, said, before, self._hints.get(name, Any))
            elif name in before and self._is_left_out(name, before[name]):
                given[name] = before[name]
            elif parameter.default is Parameter.empty and parameter.kind is not Parameter.VAR_POSITIONAL:
                raise Undecided("REPLACEMENT", f"{self.name} would run without `{name}`")
        if rest:
            raise Undecided("REPLACEMENT", f"{self.name} has no parameter {', '.join(sorted(rest))}")
        return BoundArguments(self._signature, typing.cast(Any, given))

    def _value(self, name: str, value: Any, said: Mapping[str, Any], before: Mapping[str, Any], hint: Any) -> Any:
        if name in before and name in said:
            if is_same(value, said[name]):
                return before[name]
            if is_same(before[name], said[name]):
                # JSON's own types are what the function is called with.
                return value
            value = self._encoder.unmasked(value, before[name])
            if value is before[name]:
                return value
            if hint is Any:
                raise Undecided("REPLACEMENT", f"{self.name} has no type annotation for `{name}`")
        try:
            return typed(value, hint)
        except ordinary() as error:
            raise Undecided("REPLACEMENT", f"`{name}` of {self.name}: {error}") from error

    def _is_left_out(self, name: str, value: object) -> bool:
        """Whether an argument is none of the model's."""
        hint = self._hints.get(name)
        if name in self._left_out or is_injected(hint, value):
            return True
        if name == self._receiver:
            # The object of a method is no argument, but a plain function may have a parameter `cls` too.
            owner = getattr(self.function, "__qualname__", "").rpartition(".")[0]
            is_method = bool(owner) and not owner.endswith("<locals>")
            return type(value) not in PLAIN_VALUES if is_method else not is_json(value)
        return is_hidden(hint) and not is_json(value)

    @functools.cached_property
    def is_annotated(self) -> bool:
        """Whether the return annotation names more than one of JSON's own types."""
        return return_hint(self.function) not in PLAIN

    @functools.cached_property
    def _hints(self) -> dict[str, Any]:
        """Resolved at the first call, when later definitions exist, and one by one: some names are known to type checkers only."""
        inner = inspect.unwrap(self.function)
        names = getattr(inspect.unwrap(getattr(inner, "func", inner)), "__globals__", {})
        hints: dict[str, Any] = {}
        for name, parameter in self._signature.parameters.items():
            if parameter.annotation is not Parameter.empty:
                with tolerated():
                    one = SimpleNamespace(__annotations__={name: parameter.annotation})
                    hints |= typing.get_type_hints(one, names, include_extras=True)
        return hints


def is_generator_function(function: object) -> bool:
    return inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function)


def is_json(value: object) -> bool:
    try:
        data(value)
    except ordinary():
        return False
    return True


def is_same(one: object, other: object) -> bool:
    """Whether two values are the same in JSON, where `1` is not `true`."""
    if isinstance(one, dict) and isinstance(other, dict):
        return one.keys() == other.keys() and all(is_same(one[name], other[name]) for name in one)
    if isinstance(one, list) and isinstance(other, list):
        return len(one) == len(other) and all(map(is_same, one, other))
    return type(one) is type(other) and one == other
