"""Results and exceptions survive the way through their recorded JSON."""

import datetime as dt
import enum
import json
import subprocess
import uuid
from collections.abc import Sequence
from dataclasses import dataclass, field
from decimal import Decimal
from pathlib import Path
from typing import Any, Generic, Literal, NamedTuple, Optional, TypedDict, TypeVar

import httpx
import pytest
from pydantic import BaseModel, ConfigDict, Field, ValidationError

from assent_ledger import NotDone
from assent_ledger.exceptions import exception
from assent_ledger.outputs import failure, type_names
from assent_ledger.rebuild import restored
from assent_ledger.values import data

T = TypeVar("T")
DAY = dt.date(2026, 1, 2)


class Level(enum.IntEnum):
    LOW = 1


@dataclass
class Cat:
    name: str


@dataclass
class Dog:
    name: str


@dataclass
class Puppy(Dog):
    age: int = field(init=False, default=0)

    def __post_init__(self):
        self.name += "!"


@dataclass(frozen=True)
class Page(Generic[T]):
    items: list[T]


class Point(NamedTuple):
    x: float
    day: dt.date


class Row(TypedDict):
    day: dt.date


class Strict(BaseModel):
    model_config = ConfigDict(strict=True)
    due_on: dt.date = Field(alias="dueOn")
    price: Decimal


@pytest.mark.parametrize(
    ("value", "hint"),
    [
        (Dog("a"), Cat | Dog),
        (Puppy("a"), Dog),
        (None, Optional[Dog]),  # noqa: UP045
        (DAY, str | dt.date),
        ("2026-01-02", dt.date | str),
        (Page([DAY]), Page[dt.date]),
        ([Point(1.5, DAY)], Sequence[Point]),
        ((1, 2), Sequence[int]),
        (("a", Level.LOW), tuple[Literal["a"], Level]),
        ({1: {uuid.UUID(int=1)}}, dict[int, set[uuid.UUID]]),
        ({"day": DAY}, Row),
        (Strict(dueOn=DAY, price=Decimal("1.5")), Strict),
        ((-dt.timedelta(1, 5.5), b"\xff", Path("a"), Decimal("0.1")), tuple[dt.timedelta, bytes, Path, Decimal]),
        ({"not": "a cat"}, Cat),
    ],
)
def test_a_value_is_rebuilt(value, hint):
    assert repr(restored(data(value), hint, type_names(value))) == repr(value)


@pytest.mark.parametrize(("value", "hint"), [(Cat("a"), Any), ({"day": DAY}, dict[str, Any]), ((1, 2), list)])
def test_a_lost_class_is_an_error(value, hint):
    with pytest.raises(ValueError, match="does not restore"):
        restored(data(value), hint, type_names(value))


def invalid():
    with pytest.raises(ValidationError) as caught:
        Strict()
    return caught.value


@pytest.mark.parametrize(
    "error",
    [
        KeyError("a"),
        KeyError(DAY),
        NotDone("no"),
        FileNotFoundError(2, "No such file", "a.txt"),
        subprocess.CalledProcessError(3, ["git"]),
        json.JSONDecodeError("bad", "{", 1),
        UnicodeDecodeError("utf-8", b"\xff", 0, 1, "bad"),
        httpx.ConnectTimeout("slow"),
    ],
)
def test_an_exception_keeps_its_class_and_text(error):
    again = exception(data(failure(error)))
    assert isinstance(again, type(error)) and str(again) == str(error)
    assert all(getattr(again, name, 0) == getattr(error, name, 0) for name in ("errno", "returncode", "pos"))


def test_a_final_exception_class_is_kept():
    assert isinstance(exception(data(failure(invalid()))), ValidationError)
