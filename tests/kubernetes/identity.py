#!/usr/bin/env python3
"""Follows the guides on a real Kubernetes, from an empty directory to pods that call a tool with only their projected token. Needs root."""

import argparse
import json
import os
import re
import signal
import subprocess
import sys
import time
from base64 import urlsafe_b64decode, urlsafe_b64encode
from pathlib import Path
from typing import Any

import images
from cluster import HERE, Cluster, Failure, until
from ledger import ROOT

IMAGE, AGENT_IMAGE = "localhost/assent:test", "localhost/agent:test"
# The placeholders of the guides and samples.
REPLACEMENTS = {
    "PATH/TO": str(ROOT),
    "--archive shared": "--archive shared --tenant dunmore",
    "registry.example/assent": IMAGE,
    r"registry.example/\w+-agent": AGENT_IMAGE,
    "https://tickets.example": "http://tickets.default.svc/cgi-bin",
    r"( +)\[tools": r'\1private_networks = ["10.96.0.0/16"]\n\g<0>',
}
POLICY = """
name: tickets
version: "1"
tools: [{name: create_ticket, class: tickets, action: create, inputs: {title: {type: string}}}]
principals: [{subject: "*", capabilities: [{class: tickets, actions: [create]}]}]
rules: [{id: agents, match: {issuer: k8s}, condition: "'agents' in identity.claims.namespace", decision: allow}]
"""


def adapted(path: str) -> str:
    text = (ROOT / path).read_text()
    for placeholder, value in REPLACEMENTS.items():
        text = re.sub(placeholder, value, text)
    return text


def blocks(page: str, heading: str) -> list[str]:
    """The code blocks of a section, without its subsections."""
    section = adapted(f"docs/operating/{page}").partition(f"\n## {heading}\n")[2].partition("\n##")[0]
    return re.findall(r"(?ms)^```\w+\n(.*?)^```", section)


def expect(what: str, holds: bool, found: object) -> None:
    if not holds:
        raise Failure(f"expected that {what}, but found: {found}")
    print(f"ok: {what}: {found}", flush=True)


def claims_of(token: str) -> Any:
    return json.loads(urlsafe_b64decode(token.split(".")[1] + "=="))


class Terminal:
    """An operator's shell in an empty directory, which prints a transcript."""

    def __init__(self, cluster: Cluster, programs: Path) -> None:
        self.directory = cluster.folder / "operator"
        self._shell = cluster.inside("env", f"--chdir={self.directory}", f"HOME={cluster.folder}", "bash", "-c")
        self._programs = programs
        self._jobs: list[subprocess.Popen[bytes]] = []

    def _command(self, line: str) -> list[str | Path]:
        return [*self._shell, f'unset ASSENT_CONFIG; PATH="$0:$PATH"; {line}', self._programs]

    def follow(self, commands: str) -> None:
        for line in commands.replace("\\\n", "").splitlines():
            print(f"$ {line}", flush=True)
            if line.endswith("&"):
                with (self.directory / "background.log").open("a") as log:
                    job = subprocess.Popen(self._command(line[:-1]), stdout=log, stderr=log, start_new_session=True)
                self._jobs.append(job)
            elif subprocess.run(self._command(line), stdin=subprocess.DEVNULL, timeout=600, check=False).returncode:
                raise Failure(f"this command failed: {line}")

    def output(self, line: str) -> str:
        """A command's output, followed by its errors if it failed."""
        done = subprocess.run(self._command(line), capture_output=True, text=True, timeout=60, check=False)
        return (done.stdout + (done.stderr if done.returncode else "")).strip()

    def close(self) -> None:
        for job in self._jobs:
            os.killpg(job.pid, signal.SIGKILL)
            job.wait()


class Scenario:
    def __init__(self, cluster: Cluster, terminal: Terminal) -> None:
        self.cluster, self.terminal = cluster, terminal
        self.values, self.commands, self.curl = blocks("kubernetes-gateway.md", "Service")

    def install(self) -> None:
        self.terminal.directory.mkdir()
        self.terminal.follow(blocks("kubernetes.md", "Install")[0])

    def deploy(self) -> None:
        files = {"gateway.yaml": self.values, "tickets.header": "Bearer ticket-secret\n", "tickets.yaml": POLICY}
        for name, text in files.items():
            (self.terminal.directory / name).write_text(text)
        self.cluster.kubectl("apply", "--filename", HERE / "tickets.yaml")
        for namespace in ("agents", "others"):
            self.cluster.kubectl("create", "namespace", namespace)
        self.terminal.follow(self.commands)
        # The other namespace's agent is registered too, so that only the issuer's terms can refuse it.
        self.terminal.follow(
            "assent policy activate tickets.yaml --tenant dunmore --environment prod\n"
            "assent principal register system:serviceaccount:others:triage --tenant dunmore\n"
            "kubectl --namespace others create configmap assent --from-file ca.crt=keys/ca.pem"
        )
        agent = adapted("deploy/helm/samples/agent.yaml")
        misdirected = agent.replace("audience: assent", "audience: vault")
        misdirected = misdirected.replace("Pod\nmetadata:\n  name: triage", "Pod\nmetadata:\n  name: misdirected")
        for manifest in (agent, misdirected, agent.replace("namespace: agents", "namespace: others")):
            self.cluster.kubectl("apply", "--filename", "-", text=manifest)
        self.cluster.kubectl("wait", "pods", "--all", "--all-namespaces", "--for=condition=Ready", "--timeout=3m")

    def in_pod(self, command: str, pod: str = "triage", namespace: str = "agents") -> str:
        return self.cluster.kubectl("--namespace", namespace, "exec", pod, "--", "sh", "-c", command)

    def call_with(self, token: str) -> str:
        return self.in_pod(self.curl.replace("$(cat /assent/token)", token))

    def allowed(self, what: str, response: str, account: str = "triage", pod: str = "triage") -> None:
        expect(what, json.loads(response)["status"] == "done", response)
        entries = self.terminal.output("assent --json entries --tenant dunmore").splitlines()
        bodies = [json.loads(line)["leaf"]["body"] for line in entries]
        decision = [body for body in bodies if "identity" in body.get("effects", {})][-1]
        identity = decision["effects"]["identity"]
        found = (decision["subject"], identity["issuer"], {one["name"]: one["value"] for one in identity["claims"]})
        expected = (f"system:serviceaccount:agents:{account}", "k8s", {"namespace": "agents", "pod": pod})
        expect("the decision has the verified identity", found == expected, found)

    def refused(self, what: str, response: str, cause: str) -> None:
        expect(f"{what} is refused", json.loads(response)["status"] == "refused" and cause in response, response)

    def service(self) -> None:
        self.allowed("a pod with only its token calls the tool", self.in_pod(self.curl))
        self.refused("another namespace", self.in_pod(self.curl, namespace="others"), "serviceaccount:others:triage")
        self.refused("another audience", self.in_pod(self.curl, pod="misdirected"), "audience does not include")

    def backdated(self, token: str, seconds: int) -> str:
        """The token as this test's API server would have signed it earlier."""
        claims = claims_of(token)
        claims |= {name: claims[name] - seconds for name in ("iat", "nbf", "exp")}
        signed = token.split(".")[0].encode() + b"." + urlsafe_b64encode(json.dumps(claims).encode()).rstrip(b"=")
        sign = ["openssl", "dgst", "-sha256", "-sign", str(self.cluster.folder / "tls.key")]
        return (signed + b"." + urlsafe_b64encode(subprocess.check_output(sign, input=signed)).rstrip(b"=")).decode()

    def expiry(self, waits: bool) -> None:
        token = self.in_pod("cat /assent/token")
        if waits:
            until("expiry of the token", lambda: time.time() > claims_of(token)["exp"], 660)
            self.allowed("the kubelet's next token works", self.in_pod(self.curl))
        else:
            self.allowed("a token backdated by a second works", self.call_with(self.backdated(token, 1)))
            token = self.backdated(token, 601)
        self.refused("an expired token", self.call_with(token), "has expired")
        (self.terminal.directory / "expired.jwt").write_text(token)
        error = self.terminal.output("assent credential exchange expired.jwt --tenant dunmore --out expired.token")
        expect("the ledger refuses it too", "the token expired at" in error, error)

    def sidecar(self) -> None:
        self.terminal.follow(blocks("kubernetes-gateway.md", "Sidecar")[0])
        self.cluster.kubectl("apply", "--filename", "-", text=adapted("deploy/helm/samples/gateway-sidecar.yaml"))
        self.cluster.kubectl("--namespace", "agents", "rollout", "status", "deployment/claims", "--timeout=3m")
        pod = self.cluster.get("--namespace", "agents", "pods", "--selector=app=claims")["items"][0]["metadata"]["name"]
        curl = "curl -sS http://127.0.0.1:8787/v1/call" + self.curl.partition("\n")[2]
        self.allowed("an agent calls the tool through its sidecar", self.in_pod(curl, pod), "claims", pod)

    def count_tickets(self) -> None:
        count = len(self.in_pod("cat /www/created", "tickets", "default").split())
        expect("only the three allowed calls created a ticket", count == 3, count)


def start(cluster: Cluster, programs: Path) -> None:
    os.environ.setdefault("HOSTS", "2")
    cluster.remove()
    cluster.up()
    own, agent = cluster.folder / "assent.tar", cluster.folder / "agent.tar"
    images.assent(own, IMAGE, programs)
    images.busybox(agent, AGENT_IMAGE, "curl")
    cluster.up(own, agent)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path, help="for the cluster's state and logs, until the next run")
    parser.add_argument("programs", type=Path, help="the directory with the built binaries")
    parser.add_argument("--wait", action="store_true", help="wait ten minutes for a real token to expire")
    arguments = parser.parse_args()
    cluster, programs = Cluster(arguments.directory.absolute()), arguments.programs.absolute()
    scenario = Scenario(cluster, Terminal(cluster, programs))
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    try:
        start(cluster, programs)
        scenario.install()
        scenario.deploy()
        scenario.service()
        scenario.sidecar()
        scenario.expiry(arguments.wait)
        scenario.count_tickets()
    except Failure as failure:
        raise SystemExit(f"FAILED: {failure}\nlogs are in {cluster.folder}") from None
    finally:
        scenario.terminal.close()
        cluster.down()


if __name__ == "__main__":
    main()
