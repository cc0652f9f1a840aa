"""A call's usage in tokens and cost, which budgets reserve before the call and settle after it."""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping
from typing import Any

from .interrupts import ordinary
from .wire import Usage

AMOUNT_MAX = 2**53 - 1
UNUSED: Usage = {"tokens": 0, "cost_micro_usd": 0}


def is_amount(value: object) -> bool:
    return type(value) is int and 0 <= value <= AMOUNT_MAX


def checked_usage(usage: Usage | None) -> Usage | None:
    """A copy. An empty or misspelt usage is refused, because the ledger would read it as free."""
    if usage is None:
        return None
    if not (isinstance(usage, Mapping) and usage and usage.keys() <= UNUSED.keys()):
        raise ValueError(f"{usage!r} is not a usage; give a dict with `tokens`, `cost_micro_usd` or both")
    if not all(map(is_amount, usage.values())):
        raise ValueError(f"{usage!r} is not a usage; give integers from 0 to {AMOUNT_MAX}")
    return {**usage}


def checked_meter(usage: Callable[[Any], Usage | None] | None) -> Callable[[Any], Usage | None] | None:
    if usage is not None and not callable(usage):
        raise TypeError('usage is a function of the result, such as `lambda result: {"tokens": result.tokens}`')
    return usage


def measured(meter: Callable[[Any], Usage | None] | None, result: object) -> Usage | None:
    """The usage of a result. A failing `meter` must not keep the outcome from being recorded."""
    try:
        return checked_usage(meter(result)) if meter else None
    except ordinary():
        logging.getLogger("assent_ledger").exception("a usage function failed, so the reservation counts as used")
        return None
