"""Validates the feed's events against OCSF's schema, and delivers them to a real collector over OTLP and HEC. See check.sh."""

import json
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from jsonschema import Draft202012Validator
from local_cluster import Cluster, Process, free_port, get, until
from ocsf_json_schema import OcsfJsonSchemaEmbedded, get_ocsf_schema

Event = dict[str, Any]

OCSF = get_ocsf_schema(version="1.8.0")
VALIDATOR = Draft202012Validator(OcsfJsonSchemaEmbedded(OCSF).get_class_schema("api_activity", ["security_control"]))
TRACE = "4bf92f3577b34da6a3ce929d0e0e4736"
CALLS = 600
POLICY = """
name: siem
version: "1"
tools:
  - {name: note.read, class: note, action: read, inputs: {text: {type: string, max_length: 100}}}
principals:
  - {subject: agent, capabilities: [{class: note, actions: [read]}]}
rules:
  - {id: read-notes, match: {toolClass: note}, decision: allow}
"""


def parse(text: str) -> list[Event]:
    return [json.loads(line) for line in text.split("\n")[:-1]]


def validate(events: list[Event], what: str) -> None:
    """Checks the schema, and the rules that it does not express: captions, and the formula of type_uid."""
    attributes = OCSF["classes"]["api_activity"]["attributes"]
    for event in events:
        VALIDATOR.validate(event)
        assert event["type_uid"] == event["class_uid"] * 100 + event["activity_id"], event
        for name in ("activity", "action", "disposition", "severity", "status"):
            number, caption = event[f"{name}_id"], event.get(name) or event[f"{name}_name"]
            assert number == 99 or attributes[f"{name}_id"]["enum"][str(number)]["caption"] == caption, event
    for damage in ({"src_endpoint": {}}, {"disposition_id": 77}, {"unknown": 1}):
        assert not VALIDATOR.is_valid(events[0] | damage), f"the validator accepts {damage}"
    types = {event["metadata"]["event_code"] for event in events}
    print(f"valid OCSF: {len(events)} events of {len(types)} types ({what})")


def call(cluster: Cluster, count: int) -> None:
    tools = ["note.read" if number % 10 else "note.delete" for number in range(count)]
    calls = [{"tool": tool, "trace_id": TRACE, "inputs": {"text": f'"ü"\n{n}'}} for n, tool in enumerate(tools)]
    file = cluster.folder / "calls.jsonl"
    file.write_text("".join(json.dumps(line) + "\n" for line in calls))
    cluster.assent("--token-file", cluster.folder / "agent.token", "evaluate", "--many", file, may_fail=True)


def plain(value: dict[str, Any]) -> Any:
    """The JSON value of an OTLP AnyValue."""
    [(kind, inner)] = value.items()
    if kind == "kvlistValue":
        return {pair["key"]: plain(pair["value"]) for pair in inner.get("values", [])}
    if kind == "arrayValue":
        return [plain(item) for item in inner.get("values", [])]
    return int(inner) if kind == "intValue" else inner


class Collector:
    """A collector with TLS, which writes the logs of each receiver to a file. Its OTLP receiver refuses large requests."""

    def __init__(self, program: Path, cluster: Cluster) -> None:
        self.program, self.directory = program, cluster.folder
        self.ports = {"otlp": free_port(), "hec": free_port()}
        tls = {"cert_file": f"{cluster.keys}/node-n1.pem", "key_file": f"{cluster.keys}/node-n1.key"}
        otlp, hec = ({"endpoint": f"127.0.0.1:{port}", "tls": tls} for port in self.ports.values())
        receivers = {"otlp": {"protocols": {"http": otlp | {"max_request_body_size": 200_000}}}, "splunk_hec": hec}
        files = {f"file/{name}": {"path": f"{self.directory}/{name}.jsonl", "append": True} for name in self.ports}
        pipelines = {
            f"logs/{name}": {"receivers": [name], "exporters": [file]}
            for name, file in zip(receivers, files, strict=True)
        }
        service = {"telemetry": {"metrics": {"level": "none"}}, "pipelines": pipelines}
        config = {"receivers": receivers, "exporters": files, "service": service}
        (self.directory / "collector.yaml").write_text(json.dumps(config))

    def start(self) -> Process:
        return Process([self.program, "--config", self.directory / "collector.yaml"], self.directory / "collector.log")

    def records(self, name: str) -> list[dict[str, Any]]:
        file = self.directory / f"{name}.jsonl"
        requests = parse(file.read_text()) if file.exists() else []
        scopes = [scope for request in requests for logs in request["resourceLogs"] for scope in logs["scopeLogs"]]
        return [record for scope in scopes for record in scope["logRecords"]]

    def events(self, name: str) -> dict[str, Event]:
        bodies = [plain(record["body"]) for record in self.records(name)]
        events = [json.loads(body) if isinstance(body, str) else body for body in bodies]
        return {event["metadata"]["uid"]: event for event in events}


def metric(port: int, name: str) -> float:
    lines = get(port, "/metrics").splitlines()
    return next((float(line.split()[1]) for line in lines if line.startswith(f"assent_feed_{name} ")), float("nan"))


def deliver(cluster: Cluster, collector: Collector, stack: ExitStack) -> None:
    """Starts both feeds before the collector, restarts the collector, and compares what arrives with standard output."""
    work = cluster.folder
    feed: list[str | Path] = ["--token-file", work / "auditor.token", "feed", "--tenant", "acme", "--payloads"]
    program: list[str | Path] = [cluster.programs / "assent", "--config", work / "client.toml"]
    metrics = {name: free_port() for name in collector.ports}
    for name, port in collector.ports.items():
        flags = [f"--{name}=https://127.0.0.1:{port}", f"--receiver-ca={cluster.keys}/ca.pem", f"--state={work}/{name}"]
        process = Process([*program, *feed, *flags, f"--metrics=127.0.0.1:{metrics[name]}"], work / f"{name}.log")
        stack.callback(process.stop)
    for count in (CALLS, 20):
        call(cluster, count)
        until("the lag grows", lambda: all(metric(port, "lag_seconds") > 3 for port in metrics.values()))
        expected = {event["metadata"]["uid"]: event for event in parse(cluster.assent(*feed, "--once"))}
        with ExitStack() as running:
            running.callback(collector.start().stop)
            for name, port in metrics.items():
                until(f"{name} arrives", lambda n=name, uids=set(expected): collector.events(n).keys() >= uids, 120)
                until("the lag falls", lambda port=port: metric(port, "lag_seconds") < 2)
                arrived = collector.events(name)
                assert all(arrived[uid] == event for uid, event in expected.items()), f"{name} changes events"
                print(f"{name}: all {len(expected)} events arrived unchanged")
            untrusted = [f"--otlp=https://127.0.0.1:{collector.ports['otlp']}", f"--state={work}/untrusted"]
            done = subprocess.run(
                [*program, *feed, *untrusted, "--once", "--deadline=2"], capture_output=True, text=True
            )
            assert done.returncode == 1 and "certificate" in done.stderr, done
    decisions = [record for record in collector.records("otlp") if record["eventName"] == "dare.policy.decision"]
    assert len(decisions) >= CALLS and all(record["traceId"] == TRACE for record in decisions)


def main(work: Path, programs: Path, samples: Path, collector: Path) -> None:
    validate(parse(samples.read_text()), "samples")
    cluster = Cluster(work / "run", programs)
    with ExitStack() as stack:
        stack.callback(cluster.stop)
        cluster.create()
        policy = cluster.folder / "policy.yaml"
        policy.write_text(POLICY)
        cluster.assent("policy", "activate", "--tenant=acme", "--environment=prod", policy)
        for tenant, file in (("acme", "auditor.token"), ("-", "ledger.token")):
            issue = ["credential", "issue", f"--tenant={tenant}", "--name=siem", "--role=auditor"]
            cluster.assent(*issue, "--out", cluster.folder / file)
        deliver(cluster, Collector(collector, cluster), stack)
        token = cluster.folder / "ledger.token"
        events = parse(cluster.assent("--token-file", token, "feed", "--all-tenants", "--payloads", "--once"))
        assert [event["metadata"]["sequence"] for event in events] == list(range(len(events)))
        validate(events, "a whole ledger")


if __name__ == "__main__":
    main(*map(Path, sys.argv[1:]))
