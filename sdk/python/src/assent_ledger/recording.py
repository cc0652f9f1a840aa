"""The governed calls of a run with their outcomes, read from the ledger or from a file. Both SDKs use the same file format."""

from __future__ import annotations

import json
import os
from base64 import b64decode
from bisect import bisect_left, bisect_right
from collections import defaultdict
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

from .asking import Steps, ask
from .errors import ReplayError, Undecided
from .names import RunId, checked_run_id
from .outputs import parameters, stand_in
from .reasons import REASONS
from .steps import Caller

FORMAT = "assent/recording/1"
MODEL_TYPE = "application/vnd.assent.model+json"
OPERATION_TYPE = "application/vnd.assent.operation+json"
APPROVAL_STATUSES = {"used": "approved", "denied": "denied", "expired": "expired", "void": "void"}
FILE_MEMBERS: dict[str, type] = {"run_id": str, "calls": list, "approvals": dict, "model": dict, "steps": list}
CALL_MEMBERS: dict[str, type] = {"seq": int, "end": int, "name": str, "options": dict, "outcome": dict}

Json = dict[str, Any]


@dataclass
class Recording:
    """A recorded run. It contains the run's arguments and results in plain text."""

    run_id: str
    calls: list[Json] = field(default_factory=list, repr=False)
    """Each has `seq`, `end`, `name`, `arguments`, `options` and `outcome`."""
    approvals: dict[str, str] = field(default_factory=dict, repr=False)
    model: Json = field(default_factory=dict)
    """The last values of `Run.model`: `model_id`, `model_version`, `seed`, `temperature`, `decoding`."""
    steps: list[Json] = field(default_factory=list, repr=False)
    """The values of `Run.step`: `kind`, `source`, `content`."""

    def save(self, path: str | os.PathLike[str]) -> None:
        """Writes a file that can be replayed without a ledger."""
        with open(path, "w", encoding="utf-8", opener=lambda name, flags: os.open(name, flags, 0o600)) as file:
            file.write(json.dumps({"format": FORMAT, **vars(self)}, indent=1) + "\n")

    @classmethod
    def load(cls, path: str | os.PathLike[str]) -> Recording:
        try:
            said = json.loads(Path(path).read_bytes())
            if not isinstance(said, dict) or said.get("format") != FORMAT:
                raise ValueError(f"its format is not {FORMAT}")
            check_members("it", said, FILE_MEMBERS)
            for number, call in enumerate(said["calls"], 1):
                check_members(f"call {number}", call, CALL_MEMBERS)
                check_members(f"the outcome of call {number}", call["outcome"], {"type": str})
        except (OSError, ValueError, RecursionError) as error:
            raise ReplayError(f"cannot read the recording {path}: {error}") from error
        return cls(**{name: said[name] for name in FILE_MEMBERS})


def check_members(what: str, value: object, kinds: dict[str, type]) -> None:
    for name, kind in kinds.items():
        if not isinstance(value, dict) or not isinstance(value.get(name), kind):
            raise ValueError(f"{what} has no valid {name}")


class Unavailable(Exception):
    """A payload that the ledger does not return. Its argument is the `why` of the outcome."""

    @property
    def outcome(self) -> Json:
        return {"type": "unavailable", "why": self.args[0]}


def fetch(caller: Caller, run_id: RunId) -> Steps[Recording]:
    """Reads a run. Nothing is recorded."""
    if not (run_id := checked_run_id(run_id)):
        raise ValueError("a recording needs the id of a run")
    leaves: list[Json] = []
    start: int | None = 0
    try:
        while start is not None:
            query = urlencode({"run_id": run_id, "from_seq": start, "limit": 1000})
            page = yield from ask(f"/v1/entries?{query}", None, caller.patience)
            if page.get("omits_expired"):
                raise ReplayError(f"entries of the run {run_id} have expired, so its recording would be incomplete")
            leaves += [json.loads(entry["leaf"]) for entry in page["entries"] if entry.get("leaf")]
            start = page.get("next_from_seq")
        if not leaves:
            raise ReplayError(f"the ledger has no run {run_id} in this credential's tenant")
        if len({leaf["tenant"] for leaf in leaves}) > 1:
            raise ReplayError(f"several tenants have a run {run_id}; use a credential of one tenant")
        return (yield from Reader(caller, run_id, leaves).read())
    except Undecided as error:
        raise ReplayError(f"cannot read the run {run_id}: {error.message} ({error.code})") from error


class Reader:
    """Assembles a recording from a run's entries and their payloads."""

    def __init__(self, caller: Caller, run_id: str, leaves: list[Json]) -> None:
        self._caller = caller
        self._leaves = leaves
        self._recording = Recording(run_id)
        self._inner: set[int] = set()
        self._optional: set[int] = set()
        """The entries during a tool with too many inner calls to list: each is an inner or a parallel call."""
        self._responses: dict[int, Json] = {}
        self._refused: dict[int, Json] = {}
        self._searches: dict[int, Json] = {}
        self._resumptions: dict[int, int] = {}
        """The decision that resumed each suspended one."""
        self._approvals: defaultdict[str, list[str]] = defaultdict(list)
        """By call id. The agent's wait follows a void approval to its successor."""
        self._granted: set[str] = set()
        self._questions: dict[str, Json] = {}
        """The vote with each approval's unanswered question, at the entry that is being read."""

    def read(self) -> Steps[Recording]:
        notes = yield from self._index()
        requests: set[str] = set()
        calls = []
        for leaf in self._leaves:
            seq, body, call = int(leaf["seq"]), leaf["body"], None
            if leaf["type"] == "dare.policy.decision":
                # A vote can have the waiting request decided again. The agent saw that decision only if it ran the call.
                is_unseen = body["request_id"] in requests and seq not in self._responses
                requests.add(body["request_id"])
                is_skipped = is_unseen or seq in self._inner or "resumes" in body.get("effects", {})
                call = None if is_skipped else (yield from self._tool_call(leaf))
            elif leaf["type"] == "dare.hitl.decision" and reference(leaf, "question"):
                self._questions[body["approval"]] = leaf
            elif leaf["type"] == "assent.approval.answered":
                self._questions.pop(body["approval"], None)
            elif seq in self._inner:
                continue
            elif leaf["type"] == "dare.memory.access" and body["op"] in ("write", "read", "forget", "query"):
                call = yield from self._memory_access(leaf)
            elif leaf["type"] == "dare.agent.message":
                call = yield from self._message(leaf)
            else:
                call = notes.get(seq)
            if call:
                calls.append({"seq": seq, "end": seq, "options": {}, **call, **options(optional=seq in self._optional)})
        last = {call["name"]: call["seq"] for call in calls}
        self._recording.calls = [
            call for call in calls if not (call.pop("again", 0) and last[call["name"]] > call["seq"])
        ]
        return self._recording

    def _index(self) -> Steps[dict[int, Json]]:
        """Finds the outcomes, approvals and inner calls, and returns the operations that steps describe."""
        notes: dict[int, Json] = {}
        positions = [int(leaf["seq"]) for leaf in self._leaves]
        for seq, leaf in zip(positions, self._leaves, strict=True):
            kind, body = leaf["type"], leaf["body"]
            if kind == "dare.tool.response" and body["verdict"] == "allow":
                decision = int(body["decision"])
                # A later one is an admin's settlement.
                self._responses.setdefault(decision, leaf)
                inner = parameters((reference(leaf, "output") or {}).get("content_type", "")).get("inner", "")
                if inner == "all":
                    self._optional.update(positions[bisect_right(positions, decision) : bisect_left(positions, seq)])
                else:
                    self._inner.update(decision + int(each) for each in inner.split(".") if each.isdigit())
            elif kind == "dare.tool.request" and body["verdict"] != "allow":
                self._refused.setdefault(int(body["decision"]), leaf)
            elif kind == "dare.policy.decision" and "resumes" in body.get("effects", {}):
                self._resumptions[int(body["effects"]["resumes"])] = seq
            elif kind == "dare.hitl.decision" and body["status"] in APPROVAL_STATUSES:
                self._note_status(body, APPROVAL_STATUSES[body["status"]])
            elif kind in ("assent.approval.expired", "assent.approval.void"):
                self._note_status(body, kind.rpartition(".")[2])
            elif kind == "assent.run.step" and (note := (yield from self._step(leaf))):
                notes[seq] = note
        return notes

    def _note_status(self, body: Json, status: str) -> None:
        approval, statuses = body["approval"], self._recording.approvals
        # A grant becomes void only when the agent repeats the call, which is after its wait.
        if status == "void" and approval in self._granted:
            return
        if "expires" in body:
            self._granted.add(approval)
        earlier = self._approvals[body["decision"]]
        statuses.update({each: status for each in earlier if statuses[each] == "void"} | {approval: status})
        earlier.append(approval)

    def _step(self, leaf: Json) -> Steps[Json | None]:
        body, media_type = leaf["body"], (reference(leaf, "step") or {}).get("content_type", "")
        is_operation = media_type.partition(";")[0] == OPERATION_TYPE
        try:
            content = yield from self._payload(leaf, "step", exact=body["kind"] == "user-input")
            content = content.decode(errors="replace") if isinstance(content, bytes) else content
        except Unavailable as error:
            content = {"arguments": None, "outcome": error.outcome} if is_operation else None
        if media_type == MODEL_TYPE:
            self._recording.model = content if isinstance(content, dict) else {}
        elif not is_operation:
            self._recording.steps.append({"kind": body["kind"], "source": body.get("source", ""), "content": content})
        elif query := parameters(media_type).get("query"):
            self._inner.update(content.get("inner", []))
            self._searches[int(query)] = {"end": int(leaf["seq"]), "outcome": content["outcome"]}
        else:
            return {"name": body.get("source", "").replace(".", " "), **content}
        return None

    def _tool_call(self, leaf: Json) -> Steps[Json]:
        seq, body = int(leaf["seq"]), leaf["body"]
        effects = body.get("effects", {})
        call: Json = {"name": body["tool"], "options": options(on_behalf_of=effects.get("chain"))}
        call["decision"] = decision = yield from self._decision(leaf)
        try:
            call["arguments"] = yield from self._payload(leaf, "input")
            if body["effective"] == "deny":
                return {**call, "outcome": {"type": "denied", "answer": decision}}
            if body["effective"] == "escalate":
                approval = effects.get("approval", "")
                question = options(question=(yield from self._question(approval)))
                return {**call, "outcome": {"type": "waits", "approval_id": approval, **question}}
            # A resumed call is one call. A replay does not pause, so it ends where the agent first got control back.
            last = seq
            while last in self._resumptions:
                last = self._resumptions[last]
            if first := self._responses.get(seq):
                call["end"] = int(first["seq"])
            if response := self._responses.get(last):
                return {**call, **(yield from self._outcome(response, seq))}
            if refused := self._refused.get(last):
                return {**call, "outcome": {**denial(refused), "stage": "redemption"}}
            raise Unavailable("missing")
        except Unavailable as error:
            return {"arguments": None, **call, "outcome": error.outcome}

    def _question(self, approval: str) -> Steps[str]:
        with suppress(Unavailable):
            if vote := self._questions.get(approval):
                return str((yield from self._payload(vote, "question", exact=True)).decode(errors="replace"))
        return ""

    def _decision(self, leaf: Json) -> Steps[Json]:
        """The response that the agent received, without the values that redeem it."""
        body = leaf["body"]
        effects = body.get("effects", {})
        terms = {"effective": body["effective"], "observe": body["observe"], "constraints": [], "obligations": []}
        terms |= options(approval_id=effects.get("approval"), replacement_tool=effects.get("replacement_tool"))
        decision = {**denial(leaf)["answer"], "verdict": body["verdict"], "terms": terms, "replayed": True}
        decision |= {"decision_id": leaf["event_id"], "run_id": leaf["run_id"], "request_id": body["request_id"]}
        if "pass_ratio_milli" in body:
            decision["pass_ratio_milli"] = body["pass_ratio_milli"]
        try:
            if body["effective"] == "compute":
                terms["replacement_inputs"] = yield from self._payload(leaf, "replacement")
            elif body["effective"] == "deny":
                decision |= options(detail=(yield from self._detail(leaf)))
        except Unavailable:
            pass
        return decision

    def _detail(self, leaf: Json) -> Steps[str]:
        """The explanation of a denial is in no entry: the node derives it on request."""
        query = urlencode(options(subject=self._caller.subject))
        try:
            status = yield from ask(f"/v1/requests/{leaf['body']['request_id']}?{query}", None, self._caller.patience)
        except Undecided as error:
            if not error._is_refusal:
                raise
            return ""
        return str(status.get("decision", {}).get("detail", ""))

    def _outcome(self, response: Json, seq: int) -> Steps[Json]:
        role = "output_redacted" if reference(response, "output_redacted") else "output"
        marks = parameters((reference(response, "output") or {}).get("content_type", ""))
        status = response["body"]["status"]
        outcome: Json = options(form=marks.get("form"), types=marks["types"].split(".") if "types" in marks else None)
        outcome |= options(places=marks.get("places"), plain=marks.get("lost") == "no" and "types" not in marks)
        outcome |= options(mutated="mutated" in marks)
        if marks.get("objects", "").isdigit():
            outcome["objects"] = int(marks["objects"])
        outcome["duration_ms"] = int(response["body"].get("duration_ms", 0))
        # The consumer of a generator makes other calls before the generator ends.
        found: Json = {"end": seq} if marks.get("form", "").endswith("items") else {}
        if status == "suspended":
            return {**found, "again": True, "outcome": Unavailable("paused").outcome}
        if not reference(response, role):
            if status != "success":
                raise Unavailable("missing")
            return {"outcome": {"type": "result", **outcome}}
        value = yield from self._payload(response, role)
        members = value.keys() if isinstance(value, dict) and status != "success" else set()
        if (lost := marks.get("lost") or stand_in(value)) in ("size", "json"):
            outcome = {"type": "unavailable", "why": lost, **options(types=outcome.get("types"))}
        elif members == {"paused"}:
            outcome, found["again"] = {"type": "unavailable", "why": "paused"}, True
        elif "error" in members and members <= {"error", "exception", "items"}:
            outcome |= {"type": "error", **value}
            found["again"] = "again" in marks
        else:
            outcome |= {"type": "result", "value": value}
        return {**found, "outcome": outcome}

    def _memory_access(self, leaf: Json) -> Steps[Json]:
        body = leaf["body"]
        operation, asked = body["op"], body.get("asked", {})
        call: Json = {"name": f"memory {'search' if operation == 'query' else operation}", "arguments": None}
        call["options"] = options(
            clearance=asked.get("clearance"),
            classification=operation == "write"
            and body.get("classification", "none") != "none"
            and body["classification"],
            external=operation == "write" and body.get("external"),
            labels=labels_of(asked.get("labels", [])),
            ttl_seconds=int(asked["ttl_seconds"]) if "ttl_seconds" in asked else None,
        )
        try:
            arguments = {"namespace": body["namespace"]}
            if operation == "query":
                arguments["query"] = yield from self._payload(leaf, "query")
            else:
                key = (yield from self._payload(leaf, "key", exact=True)) if reference(leaf, "key") else None
                arguments["key"] = key.decode() if key else body["key"]
            if operation == "write":
                arguments["value"] = yield from self._payload(leaf, "value")
            call["arguments"] = arguments
            if body["effective"] != "allow":
                return {**call, "outcome": denial(leaf)}
            if operation == "query":
                return {**call, "outcome": Unavailable("missing").outcome, **self._searches.get(int(leaf["seq"]), {})}
            value = None
            if operation == "read":
                value = yield from self._content(leaf, body["value"]["commitment"], body["value"]["entry"])
            elif operation == "write":
                value = {"seq": int(leaf["seq"]), "version": body["value"]["version"], "expires": body["expires"]}
                value["quarantined"] = "quarantined" in body
            return {**call, "outcome": {"type": "result", "value": value}}
        except Unavailable as error:
            return {**call, "outcome": error.outcome}

    def _message(self, leaf: Json) -> Steps[Json]:
        body = leaf["body"]
        try:
            payload = yield from self._payload(leaf, "message")
            envelope = yield from self._payload(leaf, "envelope", exact=True)
        except Unavailable as error:
            return {"name": "message send", "arguments": None, "outcome": error.outcome}
        # The envelope starts with its version, the length-prefixed `schema_version` and the sender's time.
        at = 5 + int.from_bytes(envelope[1:5], "big")
        sent = datetime(1970, 1, 1) + timedelta(microseconds=int.from_bytes(envelope[at : at + 8], "big"))
        given = options(
            capabilities=body.get("capabilities"),
            labels=labels_of([each for each in body.get("given", []) if "from" not in each]),
            recipient_run=body.get("recipient_run"),
            ttl_seconds=round((datetime.fromisoformat(body["expires_at"][:-1]) - sent).total_seconds()),
        )
        outcome = {"type": "result", "value": int(leaf["seq"])} if body["verdict"] == "allow" else denial(leaf)
        arguments = {"recipient": body["recipient"], "payload": payload}
        return {"name": "message send", "arguments": arguments, "options": given, "outcome": outcome}

    def _payload(self, leaf: Json, role: str, exact: bool = False) -> Steps[Any]:
        found = reference(leaf, role)
        if found is None:
            return None
        if not exact and not found["content_type"].partition(";")[0].strip().endswith("json"):
            raise Unavailable("json")
        return (yield from self._content(leaf, found["commitment"], leaf["seq"], exact))

    def _content(self, leaf: Json, commitment: str, seq: str, exact: bool = False) -> Steps[Any]:
        query = urlencode(options(seq=seq, tenant=leaf["tenant"], subject=self._caller.subject))
        try:
            answer = yield from ask(
                f"/v1/payloads/{commitment}?{query}", None, self._caller.patience, exact=["content"]
            )
        except Undecided as error:
            if error.code not in ("NOT_FOUND", "FORBIDDEN"):
                raise
            raise Unavailable("erased" if error.code == "NOT_FOUND" else "forbidden") from error
        content = b64decode(answer.get("content_base64", ""))
        try:
            return content if exact else json.loads(content)
        except ValueError as error:
            raise Unavailable("json") from error


def reference(leaf: Json, role: str) -> Json | None:
    return next((each for each in leaf.get("payloads", []) if each["role"] == role), None)


def denial(leaf: Json) -> Json:
    codes = [{"number": number, "name": REASONS.get(number, "")} for number in leaf["body"]["codes"]]
    return {"type": "denied", "answer": {"codes": codes, "seq": int(leaf["seq"])}}


def labels_of(labels: list[Json]) -> list[str]:
    return sorted({f"{each['source']}:{each['origin']}" for each in labels})


def options(**given: object) -> Json:
    """The options that are set. Zero is a value."""
    return {name: value for name, value in given.items() if value or (value == 0 and value is not False)}
