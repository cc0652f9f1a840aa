#!/usr/bin/env python3
"""A second verifier of sealed archives, written from docs/formats alone: read it, or write your own, instead of trusting ours.

    verify.py ARCHIVE --root-key KEY [--origin ORIGIN] [--known-checkpoint FILE]...

Prints one verdict and ends with its exit code, both as `assent-verify` has them. It needs Python 3.14 and the package `cryptography`, opens no
connection, and reads a whole span into memory. What it leaves out: receipts, contents of payloads, one tenant's view alone, and consistency proofs,
which say nothing to somebody who reads every entry. Where ARCHIVE/<ledger> has a folder from-<n>, give it ARCHIVE/<ledger> instead.
"""

import argparse
import base64
import hashlib
import json
import re
import sys
from collections import Counter
from datetime import datetime
from pathlib import Path
from typing import Any

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey
from expiry import MARKER, NEVER, Base, base_path, class_end, describe, lacks_shared, now, read_tail, retained_until, split_bundle
from signers import CHANGE, VOTE, Signers

CODES = {"VALID": 0, "INVALID": 10, "DIVERGED": 11, "INCOMPLETE": 12, "UNANCHORED": 13, "UNTRUSTED": 14}
ED25519, COSIGNATURE, SYSTEM = 1, 4, "-"
# What file managers and interrupted uploads leave.
DEBRIS = re.compile(r"(^|/)(\.DS_Store|Thumbs\.db|desktop\.ini|\._[^/]*|(@eaDir|\.snapshot)/.*)$|#\d+$|:Zone\.Identifier$")


class Wrong(Exception):
    """Why an archive is not valid."""


class SeveralArchives(Exception):
    """The arguments do not select one archive."""


def sha256(*parts: bytes) -> bytes:
    return hashlib.sha256(b"".join(parts)).digest()


def split_hashes(data: bytes) -> list[bytes]:
    return [data[at : at + 32] for at in range(0, len(data), 32)]


class Tree:
    """RFC 6962's tree, of which only the roots of its whole subtrees are kept."""

    def __init__(self) -> None:
        self.size = 0
        self.peaks: list[bytes] = []

    def append(self, leaf: bytes) -> None:
        self.size += 1
        self.peaks.append(leaf)
        for _ in range((self.size & -self.size).bit_length() - 1):
            right = self.peaks.pop()
            self.peaks.append(sha256(b"\1", self.peaks.pop(), right))

    def root(self) -> bytes:
        root = self.peaks[-1] if self.peaks else sha256()
        for left in reversed(self.peaks[:-1]):
            root = sha256(b"\1", left, root)
        return root


def signed_by(key: bytes, signature: bytes, text: bytes) -> bool:
    try:
        Ed25519PublicKey.from_public_bytes(key).verify(signature, text)
        return True
    except InvalidSignature, ValueError:
        return False


def read_note(data: bytes) -> tuple[str, list[tuple[str, bytes]]]:
    """The text of a signed note, and its lines: the signer's name, then key id and signature together."""
    text, _, lines = data.decode().rpartition("\n\n")
    found = re.findall(r"^— (\S+) ([A-Za-z0-9+/]+=*)$", lines, re.MULTILINE)
    if len(found) != lines.count("\n") or not lines.endswith("\n"):
        raise ValueError("a signed note was altered")
    return text + "\n", [(name, base64.b64decode(line)) for name, line in found]


def read_entry(leaf: bytes) -> dict[str, Any]:
    """An entry is canonical: written again it gives the same bytes."""
    entry = json.loads(leaf)
    again = json.dumps(entry, sort_keys=True, separators=(",", ":"), ensure_ascii=False)
    if again.encode() != leaf or entry["@v"] != "assent/entry/1":
        raise ValueError("something is no entry")
    return dict(entry)


class Keys:
    """The keys that the root key has endorsed, as the system's entries tell them."""

    def __init__(self, origin: str, root_key: bytes) -> None:
        self.origin, self.root_key, self.quorum = origin, root_key, 0
        self.list: list[dict[str, Any]] = []
        self.events: list[tuple[str, Any]] = []

    def learn(self, seq: int, kind: str, body: dict[str, Any]) -> None:
        if seq == 0:
            names = ["kernel_version", "quorum", "seal_entries", "seal_seconds", "interval_max_seconds"]
            self.check(seq, body, ["assent/genesis/1", self.origin, self.root_key.hex(), *(body[name] for name in names)])
            self.quorum = body["quorum"]
            self.events.append((kind, body))
        elif kind in ("assent.key.endorsed", "assent.key.retired"):
            self.events.append((kind, body))
            what = [self.origin, body["role"], body["key_name"], body["public_key"]]
            same = [key for key in self.list if (key["role"], key["key_name"]) == (body["role"], body["key_name"])]
            if kind == "assent.key.retired":
                self.check(seq, body, ["assent/retirement/1", *what, body["to_size"]])
                end = int(body["to_size"])
                [key] = [key for key in same if key["public_key"] == body["public_key"] and key["from"] <= end <= key["to"]]
                key["to"] = end
                return
            self.check(seq, body, ["assent/endorsement/1", *what, body.get("node", "-"), body["from_size"], body.get("to_size", "-")])
            new = {**body, "from": int(body["from_size"]), "to": int(body.get("to_size", 2**64))}
            if any(key["from"] <= new["to"] and new["from"] <= key["to"] for key in same):
                raise Wrong("UNTRUSTED", seq, "two keys of one name overlap")
            self.list.append(new)

    def check(self, seq: int, body: dict[str, Any], lines: list[Any]) -> None:
        if not signed_by(self.root_key, bytes.fromhex(body["signature"]), "".join(f"{line}\n" for line in lines).encode()):
            raise Wrong("UNTRUSTED", seq, "not signed by the root key")

    def signers(self, data: bytes, role: str, name: str, size: int, algorithm: int) -> set[str]:
        """Who has signed a note with a key that is valid at this size."""
        text, lines = read_note(data)
        found = set()
        for line_name, line in lines:
            for key in (key for key in self.list if key["role"] == role and key["from"] <= size <= key["to"]):
                public, key_name = bytes.fromhex(key["public_key"]), name or key["key_name"]
                signature, signed = line[4:], text
                if algorithm == COSIGNATURE:
                    signature, signed = line[12:], f"cosignature/v1\ntime {int.from_bytes(line[4:12], 'big')}\n{text}"
                is_named = (line_name, line[:4]) == (key_name, sha256(key_name.encode(), b"\n", bytes([algorithm]), public)[:4])
                if is_named != signed_by(public, signature, signed.encode()):
                    raise ValueError(f"the signature of {line_name} was altered")
                found |= {key_name} if is_named else set()
        return found


class Archive:
    """What was verified so far."""

    def __init__(self, origin: str, root_key: bytes, wanted: set[int]) -> None:
        self.origin, self.wanted = origin, wanted
        self.keys, self.tree = Keys(origin, root_key), Tree()
        self.last, self.time = sha256(b"assent genesis/1\n", origin.encode()), ""
        # By opaque id: the tenant's name (empty while all its entries have expired), its number of entries, the hash of the last one.
        self.tenants: dict[str, tuple[str, int, bytes]] = {}
        self.signers: dict[str, Signers] = {}
        self.spans: dict[int, tuple[str, str]] = {}
        self.roots: dict[int, bytes] = {0: sha256()}
        self.checkpoint = "-"
        self.system = sha256(b"assent tenant id/1\n", origin.encode(), b"\n", bytes(32), b"-").hex()
        # The earlier of the last seal's time and the clock.
        self.horizon = ""
        # Each tenant's latest class; the number of missing packs by class; the tenants with expired entries.
        self.classes: dict[str, int] = {}
        self.missing: Counter[int] = Counter()
        self.interrupted: set[str] = set()
        # By a span's start, when its tenants' entries expire.
        self.expiries: dict[int, str] = {}
        # By the end of a span whose manifest no entry has confirmed: its start, and its missing packs' expiry under the previous classes.
        self.unconfirmed: dict[int, tuple[int, str]] = {}
        # The start and end of skipped spans, and the time of the next seal.
        self.gaps: list[tuple[int, int, str]] = []
        self.notes: list[str] = []

    def grow(self, leaf: bytes) -> None:
        self.tree.append(leaf)
        self.last = leaf
        if self.tree.size in self.wanted:
            self.roots[self.tree.size] = self.tree.root()

    def heads(self) -> dict[str, tuple[int, bytes]]:
        return {id: tenant[1:] for id, tenant in self.tenants.items()}

    def skip(self, id: str, head: tuple[int, bytes]) -> int:
        """Moves a tenant's chain past expired entries, and returns their number."""
        name, count, last = self.tenants.get(id, ("", 0, b""))
        if head != (count, last):
            if head[0] <= count:
                raise Wrong("DIVERGED", self.tree.size, "a tenant's chain does not continue the verified one")
            self.tenants[id] = (name, *head)
            self.interrupted.add(id)
        return head[0] - count

    def expire(self, files: dict[str, bytes], end: int, sealed: str) -> int:
        """Records a packed span's classes, and returns the number of entries in its missing packs, which must have expired."""
        start, skipped, missing = self.tree.size, 0, set()
        self.expiries[start] = ""
        for id, count, last, days, *_ in (line.split(" ") for line in files["map"].decode().split("\n")[2:-1]):
            if days == "-" or id == self.system:
                continue
            until, before = class_end(sealed, int(days)), class_end(sealed, self.classes.get(id, int(days)))
            self.classes[id], self.expiries[start] = int(days), max(until, self.expiries[start])
            if f"pack-{days}" not in files:
                if until > self.horizon:
                    raise Wrong("INCOMPLETE", start, f"pack-{days} is missing, and {describe(until)}")
                skipped += self.skip(id, (int(count), bytes.fromhex(last)))
                self.unconfirmed[end] = max((start, before), self.unconfirmed.get(end, (start, "")))
                missing.add(int(days))
        self.missing.update(missing)
        return skipped

    def resume(self, spans: list[tuple[int, int, Path]]) -> int:
        """Moves to the next usable base, and returns the number of skipped spans. Verifying the base's span then authenticates it."""
        due, first = self.tree.size, spans[0][2] / "map"
        if spans[0][0] == due and first.is_file() and re.search(rb"^\w+ \d+ \S+ 0 ", first.read_bytes(), re.MULTILINE):
            return 0
        for number, (start, _, place) in enumerate(spans):
            if start <= due or not base_path(place).is_file() or lacks_shared(place, self.system):
                continue
            sealed, marker = read_tail(place, self.system)
            if marker is None:
                continue
            if (until := retained_until(marker, due)) > self.horizon:
                raise Wrong("INCOMPLETE", due, f"objects are missing, and the entries before {start} {describe(until)}")
            self.adopt(Base(base_path(place)), start, spans[:number])
            self.unconfirmed = {end: it for end, it in self.unconfirmed.items() if retained_until(marker, it[0]) > self.horizon}
            self.gaps.append((due, start, sealed))
            self.notes.append(f"notice: entries {due} to {start} exclusive have expired and were not checked")
            return number
        return 0

    def adopt(self, base: Base, start: int, skipped: list[tuple[int, int, Path]]) -> None:
        due, known = self.tree.size, len(self.keys.events)
        if base.start != start or base.events[:known] != self.keys.events or base.heads[self.system][1] != base.last:
            raise ValueError("the base does not match its span or the known keys")
        for kind, body in base.events[known:]:
            self.keys.learn(start if self.keys.events else 0, kind, body)
        shared = f"{due >> (due ^ start).bit_length():b}".count("1")
        if base.peaks[:shared] != self.tree.peaks[:shared] or set(self.tenants) - set(base.heads):
            raise Wrong("DIVERGED", due, "the base does not continue the verified entries")
        for id, head in base.heads.items():
            self.skip(id, head)
        lists = [(first, end, place / "leaves") for first, end, place in skipped if (place / "leaves").is_file()]
        if [due, *(end for _, end, _ in lists)] == [*(first for first, _, _ in lists), start]:
            for leaf in (leaf for _, _, path in lists for leaf in split_hashes(path.read_bytes())):
                self.grow(leaf)
            if self.tree.peaks != base.peaks:
                raise ValueError("the leaf hashes of the expired spans do not lead to the base")
        elif due:
            self.notes.append(f"not checked: whether the entries from {start} on continue those before {due}")
        self.tree.size, self.tree.peaks, self.last = start, base.peaks, base.last
        self.roots[start], self.checkpoint = self.tree.root(), sha256(self.checkpoint_text().encode()).hex()

    def checkpoint_text(self) -> str:
        return f"{self.origin}\n{self.tree.size}\n{base64.b64encode(self.tree.root()).decode()}\n"

    def check_marker(self, marker: dict[str, Any], place: Path, end: int) -> None:
        """Compares a marker and its base with the history before their span."""
        if int(marker["seq"]) != end - 2 or any(retained_until(marker, seq) < until for seq, until in self.expiries.items()):
            raise ValueError("the marker is misplaced, or lets a span expire before its class ends")
        if base_path(place).is_file():
            base, own = Base(base_path(place)), (self.tree.size, self.tree.peaks, self.last, self.heads(), self.keys.events)
            if (base.start, base.peaks, base.last, base.heads, base.events) != own:
                raise ValueError("the base does not match the entries before its span")

    def bundles(self, files: dict[str, bytes], is_packed: bool, rest: set[str]) -> dict[str, bytes]:
        """The tenants' entries by opaque id. Beside what the manifest lists there is nothing but the packs that the map describes."""
        if is_packed and "map" not in files:
            raise Wrong("INCOMPLETE", self.tree.size, "map is missing")
        if not is_packed:
            if rest:
                raise ValueError(f"{min(rest)} is not listed")
            return {path[8:72]: data for path, data in files.items() if path.endswith("/bundle")}
        bundles: dict[str, bytes] = {}
        ends = dict.fromkeys(rest, 0)
        for line in files["map"].decode().split("\n")[2:-1]:
            id, _, _, days, *places = line.split(" ")
            for place in (places[:3], places[3:]):
                if days != "-" and len(place) == 3:
                    offset, length, pack = int(place[0]), int(place[1]), f"pack-{days}"
                    if pack not in files and id == self.system:
                        raise Wrong("INCOMPLETE", self.tree.size, f"{pack} is missing")
                    if pack not in files:
                        continue
                    part = files[pack][offset : offset + length]
                    if sha256(part).hex() != place[2]:
                        raise ValueError(f"{pack} was altered")
                    bundles.setdefault(id, part)
                    ends[pack] = max(ends[pack], offset + length)
        if any(len(files[pack]) != end for pack, end in ends.items()):
            raise ValueError("something else lies beside the span's objects")
        return bundles

    def take(self, id: str, entry: dict[str, Any], leaf: bytes) -> None:
        """One entry continues the ledger's chain and its tenant's."""
        if id not in self.tenants:
            tenant, ledger = entry["tenant"].encode(), self.origin.encode() + b"\n"
            blind = bytes(32) if entry["tenant"] == SYSTEM else bytes.fromhex(entry["body"]["blind"])
            if sha256(b"assent tenant id/1\n", ledger, blind, tenant).hex() != id:
                raise ValueError("an entry lies under another tenant")
            self.tenants[id] = (entry["tenant"], 0, sha256(b"assent tenant genesis/1\n", ledger, tenant))
        name, count, last = self.tenants[id]
        name = name or entry["tenant"]
        due = (self.origin, str(self.tree.size), self.last.hex(), name, str(count), last.hex())
        if due != tuple(entry[field] for field in ("origin", "seq", "prev", "tenant", "tseq", "tprev")) or entry["time"] < self.time:
            raise ValueError("an entry does not continue the one before it")
        if entry["type"] in ("assent.span.cosigned", "assent.span.anchored"):
            size, recorded = int(entry["body"]["size"]), (entry["body"]["checkpoint"], entry["body"]["manifest"])
            if not any(start < size <= end for start, end, _ in self.gaps) and self.spans[size] != recorded:
                raise ValueError("the archive has another checkpoint or manifest than the ledger recorded")
            self.unconfirmed.pop(size, None)
        if entry["type"] in (CHANGE, VOTE):
            self.signers.setdefault(name, Signers(self.keys.root_key)).learn(entry, id in self.interrupted)
        self.tenants[id], self.time = (name, count + 1, leaf), entry["time"]
        self.grow(leaf)

    def map_root(self) -> str:
        """The root of the tenant map."""
        tree = Tree()
        for id, (_, count, last) in sorted(self.tenants.items()):
            tree.append(sha256(b"\0assent tenant map leaf/1\n", bytes.fromhex(id), count.to_bytes(8, "big"), last))
        return sha256(b"assent tenant map/1\n", tree.size.to_bytes(8, "big"), tree.root()).hex()

    def span(self, place: Path, start: int, end: int, is_last: bool) -> None:
        paths = [path for path in place.rglob("*") if path.is_file() and not DEBRIS.search(str(path))]
        files = {path.relative_to(place).as_posix(): path.read_bytes() for path in paths}
        if not {"manifest", "checkpoint"} <= set(files):
            is_unfinished = is_last and all(size <= start for size in self.wanted)
            raise Wrong("UNANCHORED" if is_unfinished else "INCOMPLETE", start, "manifest or checkpoint is missing")
        text, is_packed = read_note(files["manifest"])[0].split("\n"), place.parent.name == "spans.2"
        objects = 9 + int(text[7].split(" ")[1]) + 1
        if text[:4] != [f"{self.origin}/span", f"assent/manifest/{1 + is_packed}", f"start {start}", f"end {end}"]:
            raise ValueError("the manifest is another span's")
        listed = {path: (digest, int(length)) for path, digest, length in (line.split(" ") for line in text[objects:-1])}
        if any((sha256(files[path]).hex(), len(files[path])) != listed[path] for path in listed if path in files):
            raise ValueError("an object was altered")
        entries = []
        for id, bundle in self.bundles(files, is_packed, set(files) - set(listed) - {"manifest", "checkpoint"}).items():
            entries += [(id, read_entry(leaf), sha256(b"\0", leaf)) for leaf in split_bundle(bundle)]
        entries.sort(key=lambda entry: int(entry[1]["seq"]))
        for marker in (entry for id, entry, _ in entries if id == self.system and entry["type"] == MARKER):
            self.check_marker(marker, place, end)
        for _, entry, _ in entries:
            if entry["tenant"] == SYSTEM:
                self.keys.learn(int(entry["seq"]), entry["type"], entry["body"])
        of_manifest, missing = self.keys.signers(files["manifest"], "log", f"{self.origin}/span", end, ED25519), set(listed) - set(files)
        if missing:
            raise Wrong("INCOMPLETE", start, f"{min(missing)} is missing")
        self.expiries[start] = NEVER
        expired = self.expire(files, end, entries[-1][1]["time"]) if is_packed else 0
        own, leaves, present = Tree(), split_hashes(files["leaves"]), {entry[2]: entry for entry in entries}
        if len(entries) + expired != len(leaves) or [leaf for leaf in leaves if leaf in present] != [leaf for _, _, leaf in entries]:
            raise ValueError("the entries are not those of the list of leaf hashes")
        for leaf in leaves[:-1]:
            if leaf in present:
                self.take(*present[leaf])
            else:
                self.grow(leaf)
        seal, due = entries[-1][1], (str(end - 1), str(start), self.tree.root().hex(), self.map_root())
        if due != tuple(seal["body"][name] for name in ("size", "span_start", "root", "tenant_map_root")):
            raise ValueError("the seal is about something else")
        self.take(*entries[-1])
        for leaf in leaves:
            own.append(leaf)
        checkpoint = read_note(files["checkpoint"])[0]
        digest = sha256(checkpoint.encode()).hex()
        stated = [f"span_root {own.root().hex()}", f"checkpoint {digest}", f"prev_checkpoint {self.checkpoint}"]
        if self.tree.size != end or checkpoint != self.checkpoint_text():
            raise ValueError("the entries make another root than the signed one")
        if text[4:7] != stated:
            raise Wrong("DIVERGED" if text[4:6] == stated[:2] else "INVALID", start, "the manifest is about another checkpoint")
        of_checkpoint = self.keys.signers(files["checkpoint"], "log", self.origin, end, ED25519)
        nodes = self.keys.signers(files["checkpoint"], "cosigner", "", end, COSIGNATURE)
        if not of_manifest or not of_checkpoint or len(nodes) < self.keys.quorum:
            raise Wrong("UNTRUSTED", start, "the ledger's keys did not sign")
        self.spans[end], self.checkpoint = (digest, sha256(files["manifest"]).hex()), digest


def find_spans(folder: Path, origin: str | None) -> list[Path]:
    """The span directories of one ledger."""
    prefix = re.sub(r"[^A-Za-z0-9_.-]", "_", origin or "")
    for level in (f"{prefix if prefix.strip('.') else '*'}/", "from-*/", ""):
        places = [path for path in folder.glob(f"{level}spans*/*-*") if re.fullmatch(r"\d{20}-\d{20}", path.name)]
        if archives := {path.parent.parent for path in places} | {path.parent for path in folder.glob(f"{level}shared")}:
            break
    if len(names := sorted(archive.name for archive in archives)) > 1:
        raise SeveralArchives(f"{folder} has several archives ({', '.join(names)}); give --origin, or one of these directories")
    return shared_spans(archives.pop()) + places if archives else []


def shared_spans(archive: Path) -> list[Path]:
    """The span directories of earlier archives that a lineage's archive refers to."""
    places, start, ledger = [], 0, archive.resolve().parent
    for line in (archive / "shared").read_text().splitlines()[1:] if (archive / "shared").is_file() else []:
        end, lineage = map(int, line.split())
        found = (ledger / f"from-{lineage}" if lineage else ledger).glob("spans*/*-*")
        places += [path for path in found if re.fullmatch(r"\d{20}-\d{20}", path.name) and start < int(path.name[21:]) <= end]
        start = end
    return places


def verify(folder: Path, root_key: bytes, known: list[Path], origin: str | None = None) -> str:
    """Gives the headline of a valid archive."""
    notes = [(path, read_note(path.read_bytes())[0].split("\n")) for path in known]
    spans = sorted((int(path.name[:20]), int(path.name[21:]), path) for path in find_spans(folder, origin))
    if not spans:
        raise Wrong("INCOMPLETE" if known else "UNANCHORED", 0, "there is no span")
    first = next((path.read_text() for _, _, place in spans for path in place.iterdir() if path.name in ("checkpoint", "manifest")), "")
    archive = Archive(origin or first.split("\n")[0].removesuffix("/span"), root_key, {int(text[1]) for _, text in notes})
    archive.horizon = min(now(), next(filter(None, (read_tail(place, archive.system)[0] for _, _, place in reversed(spans))), ""))
    while spans:
        start, end, place = spans[0]
        try:
            if start > archive.tree.size or (start == archive.tree.size and lacks_shared(place, archive.system)):
                del spans[: archive.resume(spans)]
            (start, end, place), due = spans.pop(0), archive.tree.size
            if start != due:
                raise Wrong("INCOMPLETE" if start > due else "INVALID", min(start, due), f"no span begins at {due}")
            archive.span(place, start, end, not spans)
        except (ValueError, KeyError, IndexError, TypeError) as error:
            raise Wrong("INVALID", start, f"{place}: {error}") from error
    for start, until in archive.unconfirmed.values():
        if until > archive.horizon:
            raise Wrong("INCOMPLETE", start, f"no entry confirms the shortened class of a missing pack, which {describe(until)}")
        archive.notes.append(f"not checked: the classes of the missing packs at entry {start}, for which only the log key vouches")
    for path, text in notes:
        if not archive.keys.signers(path.read_bytes(), "log", archive.origin, int(text[1]), ED25519):
            raise Wrong("UNTRUSTED", archive.tree.size, f"{path} is signed by nobody whom the ledger knows")
        if int(text[1]) > archive.tree.size:
            raise Wrong("INCOMPLETE", archive.tree.size, f"{path} proves {text[1]} entries")
        if int(text[1]) not in archive.roots:
            sealed = next(sealed for _, end, sealed in archive.gaps if int(text[1]) < end)
            nodes = archive.keys.signers(path.read_bytes(), "cosigner", "", int(text[1]), COSIGNATURE)
            times = [int.from_bytes(line[4:12], "big") for name, line in read_note(path.read_bytes())[1] if name in nodes]
            if min(times, default=0) > datetime.fromisoformat(sealed[:-1] + "+00:00").timestamp() + 86_400:
                raise Wrong("DIVERGED", 0, f"{path} was cosigned after {sealed}, when the archive claims to have been larger")
            archive.notes.append(f"not checked: {path}, whose span has expired")
        elif base64.b64decode(text[2]) != archive.roots[int(text[1])]:
            raise Wrong("DIVERGED", 0, f"{path} and the archive give size {text[1]} two roots")
    packs = [f"notice: pack-{days} has expired and is missing from {count} spans" for days, count in sorted(archive.missing.items())]
    signed = [f"{name}: {each.votes} signed votes; {'; '.join(each.notes)}" for name, each in archive.signers.items()]
    return "\n".join([f"VALID up to size {archive.tree.size}, time {archive.time}", *signed, *packs, *archive.notes])


def main() -> int:
    parser = argparse.ArgumentParser(description="Verify an archive of sealed spans.")
    parser.add_argument("archive", type=Path)
    parser.add_argument("--root-key", required=True, help="64 hexadecimal digits, or the file that has them")
    parser.add_argument("--known-checkpoint", type=Path, action="append", default=[])
    parser.add_argument("--origin", help="the name of the ledger; needed if several share the root key")
    args = parser.parse_args()
    key = args.root_key if re.fullmatch(r"[0-9a-f]{64}", args.root_key) else Path(args.root_key).read_text()
    try:
        print(verify(args.archive, bytes.fromhex(key), args.known_checkpoint, args.origin))
        return 0
    except SeveralArchives as error:
        parser.error(str(error))
    except Wrong as found:
        print("{} at entry {} or later: {}".format(*found.args))
        return CODES[found.args[0]]


if __name__ == "__main__":
    sys.exit(main())
