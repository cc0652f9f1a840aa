"""Ordinary Python works under the guard: argument types, generators, pickling, and clear errors for mistakes."""

from __future__ import annotations

import asyncio
import inspect
import pickle
import re
from collections.abc import AsyncIterator, Iterator
from dataclasses import dataclass
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal
from ipaddress import IPv4Address, IPv6Network
from typing import Annotated, Any

import pytest
from conftest import Node
from pydantic import HttpUrl, PlainSerializer, TypeAdapter, create_model

from assent_ledger import Assent, AssentError, Denied, Undecided, Unrecorded, WaitsForApproval
from assent_ledger.values import data

# The frameworks' own are used in frameworks/test_langgraph.py.
InjectedState = type("InjectedState", (), {"__module__": "langgraph.prebuilt.tool_node"})
RunContext = type("RunContext", (), {"__module__": "pydantic_ai.tools"})


@dataclass
class Box:
    value: object


@pytest.mark.parametrize(
    ("hint", "written"),
    [
        (Decimal, 19.99),
        (Decimal, "0.12345678901234567890123"),
        (HttpUrl, "https://example.com/"),
        (set[str], ["a", "b", "c"]),
        (frozenset[Decimal], [1.5]),
        (timedelta, "P1DT2H0.5S"),
        (timedelta, "-PT1M"),
        (bytes, "abc"),
        (re.Pattern, "a+"),
        (IPv4Address, "192.0.2.1"),
        (IPv6Network, "2001:db8::/32"),
        (datetime, datetime(2026, 1, 2, tzinfo=UTC).isoformat()),
        (dict[date, Decimal], {"2026-01-02": 1.5}),
    ],
)
def test_a_value_is_the_same_json_wherever_it_stands(hint: Any, written: object) -> None:
    value = TypeAdapter(hint).validate_python(written)
    model = create_model("Model", value=(hint, ...))(value=value)
    assert data(value) == written
    assert data([Box(value), model, {"value": value}]) == [{"value": written}] * 3


def test_a_field_that_only_pydantic_can_write_changes_no_other() -> None:
    model = create_model("Model", odd=(complex, ...), amount=(Decimal, ...))(odd="1+2j", amount="1.5")
    assert data(model) == {"odd": "1+2j", "amount": 1.5}


def test_a_model_keeps_what_its_json_serializer_makes_of_a_field() -> None:
    masked = Annotated[str, PlainSerializer(lambda _: "***", when_used="json")]
    model = create_model("Model", pin=(masked, "1234"), limit=(Any, float("inf")), amount=(Decimal, Decimal("1.5")))
    assert data(model()) == {"pin": "***", "limit": None, "amount": 1.5}


def test_policy_sees_a_decimal_as_a_number_on_every_path(assent: Assent) -> None:
    @assent.tool
    def pay_invoice(invoice_id: str, amount: Decimal) -> Decimal:
        return amount

    amount = Decimal("19.99")
    assert pay_invoice("I-1", amount) is amount
    assert assent.call("pay_invoice", {"invoice_id": "I-1", "amount": amount}, lambda given: given["amount"]) == 19.99
    assert assent.check("pay_invoice", {"invoice_id": "I-1", "amount": amount * 1000})["verdict"] == "deny"


def test_null_for_an_optional_argument_is_absent_on_every_path(assent: Assent) -> None:
    @assent.tool
    def pay_invoice(invoice_id: str, amount: float, note: str | None) -> str | None:
        return note

    arguments = {"invoice_id": "I-1", "amount": 5, "note": None}
    assert pay_invoice(**arguments) is None
    assert assent.call("pay_invoice", arguments, lambda given: given) == arguments


def test_polling_with_changing_results_is_no_loop(assent: Assent) -> None:
    progress = iter(range(60))
    assert [assent.call("look_up", {}, lambda _: {next(progress)}) for _ in range(60)][-1] == {59}


def test_injected_parameters_are_left_out_but_not_by_their_name(assent: Assent) -> None:
    @assent.tool
    def pay_invoice(ctx: Any, invoice_id: str, amount: float, state: Annotated[dict, InjectedState]) -> object:
        return state

    assert pay_invoice(RunContext(), "I-1", 5, {"messages": []}) == {"messages": []}
    with pytest.raises(Denied, match="`ctx`"):
        pay_invoice("written by the model", "I-1", 5, {})


def test_a_generator_is_decided_first_and_completed_when_it_ends(node: Node, assent: Assent, run_name: str) -> None:
    @assent.tool(raises=False)
    def pay_invoice(invoice_id: str, amount: float) -> Iterator[str]:
        yield "working"
        yield "paid"

    assert inspect.isgeneratorfunction(pay_invoice)
    [told] = pay_invoice("I-1", 20000)
    assert "nobody pays that much" in told
    items = pay_invoice("I-1", 5)
    assert (next(items), node.statuses(run_name)) == ("working", [])
    assert (list(items), node.statuses(run_name)) == (["paid"], ["success"])
    stopped = pay_invoice("I-1", 6)
    next(stopped)
    stopped.close()
    assert node.statuses(run_name, 2) == ["success", "unknown"]


def test_an_async_generator_keeps_its_run_and_taints_it_before_its_first_item(node: Node, run_name: str) -> None:
    assent = node.assent()

    @assent.tool(labels=["email:claimant"])
    async def look_up() -> AsyncIterator[str]:
        yield "mail"

    async def main() -> None:
        with assent.run(run_name) as run:
            items = look_up()
        assert await anext(items) == "mail"
        assert run.bind(assent.check)("forget", {})["verdict"] == "deny"
        assert [item async for item in items] == []

    assert inspect.isasyncgenfunction(look_up)
    asyncio.run(main())
    assert node.statuses(run_name) == ["success"]


def test_errors_survive_pickling(assent: Assent) -> None:
    errors: list[AssentError] = [Undecided("UNREACHABLE", "no route"), Unrecorded("no answer")]
    for amount in (20000, 1201):
        with pytest.raises((Denied, WaitsForApproval)) as raised:
            assent.start("pay_invoice", {"invoice_id": "pickled", "amount": amount})
        errors.append(raised.value)
    for error in errors:
        copy = pickle.loads(pickle.dumps(error))
        assert (type(copy), copy.for_model()) == (type(error), error.for_model())
        assert all(getattr(copy, name) == value for name, value in vars(error).items() if not name.startswith("_"))


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"labels": ["http:example.com"]}, "is not a valid label"),
        ({"labels": ["web:https://example.com/?page=1"]}, "is not a valid label"),
        ({"labels": "web:example.com"}, "labels are a list"),
        ({"labels": [f"web:{number}" for number in range(17)]}, "at most 16"),
        ({"name": "look up"}, "cannot name a tool"),
        ({"leave_out": "what"}, "leave_out is a list"),
        ({"idempotency_key": "once"}, "is a function"),
        ({"idempotency_key": lambda other: other}, "no parameter other"),
    ],
)
def test_a_mistake_is_found_at_decoration(assent: Assent, options: dict[str, Any], message: str) -> None:
    def look_up(what: str) -> None: ...

    with pytest.raises((TypeError, ValueError), match=message):
        assent.tool(**options)(look_up)


def test_an_effect_with_an_idempotency_key_happens_once(assent: Assent, run_name: str) -> None:
    @assent.tool(idempotency_key=lambda what: f"{run_name}-{what}")
    def forget(what: str, attempt: int) -> str:
        return "forgotten"

    assert forget("a", 1) == forget("b", 1) == "forgotten"
    with pytest.raises(Denied, match=r"EFFECT_REPEATED\. Do not repeat"):
        forget("a", 2)
    with pytest.raises(Denied, match="EFFECT_REPEATED"):
        assent.call("forget", {}, lambda _: None, idempotency_key=f"{run_name}-b")


def test_the_decorator_may_stand_above_staticmethod_and_classmethod(assent: Assent) -> None:
    class Desk:
        @assent.tool(name="pay_invoice")
        @staticmethod
        def static(invoice_id: str, amount: float) -> float:
            return amount

        @assent.tool(name="pay_invoice")
        @classmethod
        def of_class(cls, invoice_id: str, amount: float) -> type:
            return cls

    assert (Desk().static("I-1", 5), Desk.static("I-1", 6), Desk().of_class("I-1", 7)) == (5, 6, Desk)
    with pytest.raises(Denied):
        Desk.of_class("I-1", 20000)


def test_a_run_name_is_checked_immediately(assent: Assent) -> None:
    with pytest.raises(ValueError, match="cannot name a run"):
        assent.run("esc#job#2042")
