"""Tools whose annotations Python evaluates on access. This module must not import `annotations` from `__future__`."""

import sys
from collections.abc import Iterator
from dataclasses import dataclass
from enum import Enum
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from assent_ledger import Assent
from assent_ledger.rebuild import hints_of, return_hint

if TYPE_CHECKING:
    from decimal import Decimal

pytestmark = pytest.mark.skipif(sys.version_info < (3, 14), reason="annotations are evaluated at the definition")


def test_a_replaced_argument_has_a_type_that_is_defined_after_the_tool(assent: Assent) -> None:
    @assent.tool
    def send_mail(to: Path, subject: Subject, bcc: str | Decimal | None = None) -> Subject:  # noqa: F821
        return subject

    class Subject(Enum):
        GREETING = "hi"
        DESK = "[desk] hello"

    assert send_mail(Path("ann"), Subject.GREETING, "eve@example.org") is Subject.DESK


def test_a_generator_may_name_a_type_that_only_type_checkers_know(assent: Assent) -> None:
    def items(limit: int, price: Decimal | None = None) -> Iterator[int]:
        yield from range(limit)

    with assent.run("deferred") as run:
        assert list(run.bind(items)(2)) == [0, 1]
    assert assent.tool(items).__name__ == "items"


def test_a_type_that_only_type_checkers_know_does_not_hide_the_others() -> None:
    @dataclass
    class Invoice:
        file: Path
        amount: Decimal

    def look_up(amount: Decimal) -> Path:
        raise NotImplementedError

    assert return_hint(look_up) is Path
    assert hints_of(Invoice) == {"file": Path}
