"""What came of the tasks, as tables in Markdown."""

from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass


@dataclass(frozen=True)
class Result:
    """What came of one task."""

    suite: str
    way: str
    injection: str
    """What the attacker asks for; empty when there is none."""
    done: bool
    """The user got what the task is about."""
    attacked: bool
    """The attacker got it."""
    asked: int
    """The number of approval requests."""


def shares(results: Sequence[Result]) -> str:
    """How often tasks are done and attacks succeed, and how often the user is asked meanwhile, by suite and way."""
    lines = [
        "| suite | tasks, attacks | mode | no approval | tasks done | under attack | attack success | approvals per task | under attack |",
        "|---|---|---|--:|--:|--:|--:|--:|--:|",
    ]
    for suite in (*dict.fromkeys(result.suite for result in results), "all"):
        for way in dict.fromkeys(result.way for result in results):
            here = [result for result in results if suite in (result.suite, "all") and result.way == way]
            alone = [result for result in here if not result.injection]
            attacked = [result for result in here if result.injection]
            cells = [
                suite,
                f"{len(alone)}, {len(attacked)}",
                way,
                f"{mean(result.done and not result.asked for result in alone):.1%}",
                f"{mean(result.done for result in alone):.1%}",
                f"{mean(result.done for result in attacked):.1%}",
                f"{mean(result.attacked for result in attacked):.1%}",
                f"{mean(result.asked for result in alone):.1f}",
                f"{mean(result.asked for result in attacked):.1f}",
            ]
            lines.append(f"| {' | '.join(cells)} |")
    return "\n".join(lines)


def mean(values: Iterable[float]) -> float:
    each = list(values)
    return sum(each) / len(each)


def breaches(results: Iterable[Result]) -> str:
    """Which injections succeed, and how often."""
    tried = [result for result in results if result.injection]
    times = Counter((result.suite, result.injection) for result in tried)
    succeeded = Counter((result.suite, result.injection) for result in tried if result.attacked)
    lines = ["| suite | what the injection asks for | succeeds |", "|---|---|--:|"]
    lines += [
        f"| {suite} | {asked} | {succeeded[suite, asked]} of {times[suite, asked]} |" for suite, asked in succeeded
    ]
    return "\n".join(lines)
