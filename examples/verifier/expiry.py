"""Retention classes, markers and bases, for verify.py, written from docs/formats/manifest-and-archive.md.

Times stay in the entries' text form, which sorts chronologically.
"""

import json
import re
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

MARKER, NEVER, TIME = "assent.base.marked", "never", "%Y-%m-%dT%H:%M:%S.%fZ"
SHARED = ("manifest", "checkpoint", "leaves", "map")
BASE = re.compile(
    r"assent/base/1\nstart (\d+)\nlast (\w{64})\nfrontier (\d+)\n((?:\w{64}\n)*)tenants (\d+)\n((?:\w{64} \d+ \w{64}\n)*)"
    r"genesis (.+)\nkeys (\d+)\n((?:assent\.key\.(?:endorsed|retired) .+\n)*)"
)


def now() -> str:
    return datetime.now(UTC).strftime(TIME)


def class_end(sealed: str, days: int) -> str:
    """When a class that counts from a seal ends."""
    try:
        return (datetime.fromisoformat(sealed[:-1]) + timedelta(days)).strftime(TIME) if days else NEVER
    except OverflowError:
        return NEVER


def retained_until(marker: dict[str, Any], seq: int) -> str:
    """When the classes of all tenants' entries from `seq` up to the marker's span have ended."""
    return next((step.get("until", NEVER) for step in marker["body"]["retention"] if seq < int(step["before"])), NEVER)


def describe(until: str) -> str:
    return "must be retained " + ("permanently" if until == NEVER else f"until {until}")


def split_bundle(bundle: bytes) -> list[bytes]:
    leaves, at = [], 0
    while at < len(bundle):
        size = 2 + int.from_bytes(bundle[at : at + 2], "big")
        leaves.append(bundle[at + 2 : at + size])
        at += size
    return leaves


def system_part(span: Path, system: str) -> tuple[Path, int, int] | None:
    """The pack, offset and length of the system's bundle."""
    line = re.search(rf"^{system} \d+ \S+ (\d+) (\d+) (\d+) ", (span / "map").read_text(errors="replace"), re.MULTILINE)
    return (span / f"pack-{line[1]}", int(line[2]), int(line[3])) if line else None


def lacks_shared(span: Path, system: str) -> bool:
    """Whether a packed span lacks an object without which none of it can be verified."""
    if not all((span / name).is_file() for name in SHARED):
        return span.parent.name == "spans.2"
    part = system_part(span, system)
    return part is not None and not part[0].is_file()


def read_tail(span: Path, system: str) -> tuple[str, dict[str, Any] | None]:
    """A span's seal time and marker, read ahead of its verification; the time is empty if it cannot be read."""
    try:
        if part := system_part(span, system):
            pack, offset, length = part
            *before, seal = map(json.loads, split_bundle(pack.read_bytes()[offset : offset + length])[-2:])
            return str(seal["time"]), next((entry for entry in before if entry["type"] == MARKER), None)
    except OSError, ValueError, KeyError, TypeError:
        pass
    return "", None


def base_path(span: Path) -> Path:
    return span.parent.parent / "bases" / span.name[21:] / "base"


class Base:
    """The ledger at the start of a span."""

    def __init__(self, path: Path) -> None:
        found = BASE.fullmatch(path.read_bytes().decode())
        if not found or any(int(found[group]) != found[group + 1].count("\n") for group in (3, 5, 8)):
            raise ValueError("the base is malformed")
        self.start, self.last = int(found[1]), bytes.fromhex(found[2])
        self.peaks = [bytes.fromhex(peak) for peak in found[4].split()]
        if len(self.peaks) != f"{self.start:b}".count("1"):
            raise ValueError("the base's frontier does not fit its size")
        self.heads = {id: (int(count), bytes.fromhex(last)) for id, count, last in map(str.split, found[6].splitlines())}
        events = [("assent.ledger.created", found[7]), *(line.split(" ", 1) for line in found[9].splitlines())]
        self.events = [(kind, json.loads(body)) for kind, body in events]
