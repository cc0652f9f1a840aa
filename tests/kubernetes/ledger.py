"""A ledger that the chart installs, and what its operator keeps outside of the cluster: keys, tokens and receipts."""

import json
import re
import shutil
from pathlib import Path
from typing import Any

from cluster import HERE, Cluster, Failure, run, until

ROOT = HERE.parents[1]
CHART = ROOT / "deploy/helm/assent"
FLEET = ROOT / "examples/fleet"
GUIDE = ROOT / "docs/operating/kubernetes.md"
NODES, NODES_MAX = 3, 5


class Ledger:
    """The release of a name, in a namespace of the same name."""

    def __init__(self, cluster: Cluster, programs: Path, name: str) -> None:
        self.cluster, self.programs, self.name = cluster, programs, name
        self.chart = CHART
        self.origin = f"ledger.example/{name}"
        self.folder = cluster.folder / name
        self.pods = [f"{name}-{number}" for number in range(NODES)]
        self.service = f"{name}.{name}.svc.cluster.local"
        self._peers = f"{name}-peers.{name}.svc.cluster.local"
        self.values: dict[str, Any] = {}

    # --- Keys and certificates ----------------------------------------------------------------------------------------------------------

    def prepare(self) -> None:
        """Makes the keys, and gives the cluster those that it may have."""
        keys = self.folder / "keys"
        self.folder.mkdir()
        run(self.programs / "assent", "keys", "dev", "--out", keys, "--origin", self.origin, "--nodes", self.name)
        self._certify(keys)
        endpoints = [f"{pod}.{self._peers}:7410" for pod in self.pods]
        paths = {
            "ca": "ca.pem",
            "cert": "client.pem",
            "key": "client.key",
            "token_file": "operator.token",
            "root_key": "root.pub",
        }
        settings = {
            "endpoints": endpoints,
            "origin": self.origin,
            **{key: f"keys/{file}" for key, file in paths.items()},
        }
        (self.folder / "client.toml").write_text(
            "".join(f"{key} = {json.dumps(value)}\n" for key, value in settings.items())
        )
        self.cluster.kubectl("create", "namespace", self.name)
        for secret, files in (("keys", ("log.key", "storage.key")), ("tls", ("ca.crt", "tls.crt", "tls.key"))):
            self.kubectl(
                "create",
                "secret",
                "generic",
                f"{self.name}-{secret}",
                *(f"--from-file={keys / file}" for file in files),
            )

    def _certify(self, keys: Path) -> None:
        """One certificate for all nodes, with the names that the chart asks cert-manager for."""
        short = f"{self.name}.{self.name}"
        hosts = [f"*.{self._peers}", self._peers, self.service, f"{short}.svc", short, self.name, "localhost"]
        names = [f"URI:spiffe://assent/node/{self.name}-{number}" for number in range(NODES_MAX)]
        names += [f"DNS:{host}" for host in hosts]
        # Without a subject, the names must be critical (RFC 5280), which Python verifies.
        (keys / "tls.ext").write_text(
            f"subjectAltName = critical, {', '.join(names)}\nextendedKeyUsage = serverAuth, clientAuth\n"
        )
        new = "openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj / -keyout tls.key -out tls.csr"
        sign = "openssl x509 -req -in tls.csr -CA ca.pem -CAkey ca.key -days 90 -extfile tls.ext -out tls.crt"
        for command in (new, sign):
            run(*command.split(), folder=keys)
        shutil.copy(keys / "ca.pem", keys / "ca.crt")

    # --- The release --------------------------------------------------------------------------------------------------------------------

    def helm(self, command: str, image: str, *options: str | Path, **more: Any) -> None:
        """Installs or upgrades the release; returns before its nodes are ready."""
        repository, _, tag = image.rpartition(":")
        values = {
            "origin": self.origin,
            "rootKey": (self.folder / "keys/root.pub").read_text().strip(),
            "image": {"repository": repository, "tag": tag, "pullPolicy": "Never"},
            "keys": {"secret": f"{self.name}-keys"},
            "certificates": {"secret": f"{self.name}-tls"},
            "anchor": {"storageClass": "shared"},
            # The machine is shared by all hosts of the cluster.
            "resources": {"requests": {"cpu": "100m", "memory": "256Mi"}, "limits": {"memory": "2Gi"}},
            **self.values,
            **more,
        }
        file = self.folder / "values.yaml"
        file.write_text(json.dumps(values))
        self.cluster.run("helm", command, self.name, self.chart, "--namespace", self.name, "--values", file, *options)

    def create_claim(self, name: str) -> None:
        room = {"requests": {"storage": "1Gi"}}
        spec = {"storageClassName": "shared", "accessModes": ["ReadWriteMany"], "resources": room}
        metadata = {"name": name, "namespace": self.name}
        self.cluster.apply({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata, "spec": spec})

    def keep_backups(self) -> None:
        """Makes a claim for backups, which the release uses from its next installation or upgrade on."""
        self.create_claim("backups")
        self.values = {"backup": {"claim": "backups"}, "settings": {"backup": {"copy_hours": 6}}}

    def follow_guide(self, heading: str) -> None:
        """Runs the commands of a section of the guide, unchanged, in a directory with the files that they name."""
        section = GUIDE.read_text().partition(f"\n## {heading}\n")[2].partition("\n##")[0]
        commands = "".join(re.findall(r"(?ms)^```sh\n(.*?)^```", section))
        if not commands:
            raise Failure(f"{GUIDE} has no commands under {heading}")
        desk = self.folder / heading.lower()
        desk.mkdir()
        (desk / "deploy").symlink_to(ROOT / "deploy")
        for file in (self.folder / "values.yaml", self.folder / "keys/root.key", self.cluster.folder / "kubeconfig"):
            shutil.copy(file, desk)
        before = 'cd "$1"; export KUBECONFIG=$1/kubeconfig PATH=$2:$PATH ASSENT_CONFIG=$3; exec >commands.log\n'
        before += f"kubectl config set-context --current --namespace {self.name}\n"
        shell = ("timeout", "15m", "bash", "-euxo", "pipefail", "-c", before + commands, "guide")
        self.cluster.run(*shell, desk, self.programs, self.folder / "client.toml")

    def run_job(self, name: str) -> str:
        """Runs one of the release's CronJobs now, and returns its log."""
        self.kubectl("create", "job", name, f"--from=cronjob/{self.name}-{name}")
        result = until(f"end of the {name}", lambda: {"succeeded", "failed"} & set(self.get("job", name)["status"]))
        log = self.kubectl("logs", f"job/{name}")
        if "failed" in result:
            raise Failure(f"the {name} failed: {log}")
        self.kubectl("delete", "job", name)
        return log

    def uninstall(self) -> None:
        self.cluster.run("helm", "uninstall", self.name, "--namespace", self.name, "--wait")
        # The pod of `helm test` stays, for its log.
        nodes = ("pods", "--selector", "app.kubernetes.io/component=node")
        until("end of the pods", lambda: not self.get(*nodes)["items"])

    def kubectl(self, *arguments: str | Path) -> str:
        return self.cluster.kubectl("--namespace", self.name, *arguments)

    def get(self, *what: str) -> Any:
        return self.cluster.get("--namespace", self.name, *what)

    def rolled_out(self) -> None:
        """Waits until every pod is of the newest revision and ready."""
        self.kubectl("rollout", "status", f"statefulset/{self.name}", "--timeout=10m")

    def kill(self, pod: str) -> None:
        """Ends a node's process as a crash does. The kubelet starts it again."""
        found = self.get("pod", pod)
        container = found["status"]["containerStatuses"][0]["containerID"].removeprefix("containerd://")
        socket = self.cluster.folder / found["spec"]["nodeName"] / "containerd.sock"
        run("ctr", "--address", socket, "--namespace", "k8s.io", "tasks", "kill", "--signal", "SIGKILL", container)
        until("end of the process", lambda: not self._is_ready(pod), 30)

    def _is_ready(self, pod: str) -> bool:
        return bool(self.get("pod", pod)["status"]["containerStatuses"][0]["ready"])

    # --- As its operator ----------------------------------------------------------------------------------------------------------------

    def assent(self, *arguments: str | Path) -> str:
        return self.cluster.run(self.programs / "assent", "--config", self.folder / "client.toml", *arguments)

    def found(self, identities: list[Path]) -> None:
        """Creates the ledger of the nodes with these identities."""
        folder = self.folder
        # The former spellings, because the upgrade test runs these commands with an older release.
        root = ("--root", folder / "keys/root.key", "--origin", self.origin)
        nodes = [word for file in identities for word in ("--node", file)]
        endorse = ("keys", "endorse", *root, "--log", folder / "keys/log.pub", "--from", "0")
        self.assent(*endorse, *nodes, "--out", folder / "endorsements.json")
        terms = ("--seal-entries", "1000", "--seal-seconds", "5", "--quorum", "2")
        self.assent("keys", "genesis", *root, *terms, "--out", folder / "genesis.json")
        signed = ("--endorsements", folder / "endorsements.json", "--genesis", folder / "genesis.json")
        self.assent("cluster", "bootstrap", "--identities", *identities, *signed)

    def identities(self) -> list[Path]:
        """What the nodes say of themselves, when they have found each other."""
        folder = self.folder / "identities"

        def told() -> list[Path]:
            shutil.rmtree(folder, ignore_errors=True)
            self.assent("cluster", "identities", "--out", folder)
            files = sorted(folder.iterdir())
            return files if len(files) == NODES else []

        return list(until("cluster of all nodes", told))

    def volume(self, claim: str) -> Path:
        """Where the files of a claim lie."""
        name = until(f"volume of {claim}", lambda: self.get("persistentvolumeclaim", claim)["spec"].get("volumeName"))
        return self.cluster.folder / "volumes" / str(name)

    def settle(self) -> None:
        """Puts the example fleet's tenants, agents, credentials and policies on the ledger."""
        (self.folder / "tokens").mkdir()
        for tenant in json.loads((FLEET / "fleet.json").read_text()):
            of = ("--tenant", tenant["name"])
            self.assent("tenant", "create", tenant["name"])
            for subject in tenant["principals"]:
                self.assent("principal", "register", subject, *of)
            for name in tenant["credentials"]:
                token = self.folder / "tokens" / f"{name.replace('/', '-')}.token"
                self.assent("credential", "issue", *of, "--name", name, "--role", "agent", "--out", token)
            self.assent("bundle", "activate", FLEET / tenant["bundle"], *of, "--environment", tenant["environment"])

    def endorse(self, nodes: int = NODES) -> None:
        """Has the root key endorse nodes that came later, until all of them vote."""

        def all_vote() -> bool:
            voters = [node for node in self.nodes() if node["role"] != "learner"]
            self.assent("cluster", "endorse", "--root", self.folder / "keys/root.key")
            return len(voters) == nodes

        until(f"{nodes} voters", all_vote)

    def nodes(self) -> list[dict[str, Any]]:
        """What each node says of itself, when all of them answer."""

        def told() -> list[dict[str, Any]]:
            answer = json.loads(self.assent("--json", "cluster", "info", "--all"))
            if answer["unreachable"]:
                raise Failure(f"nodes do not answer: {answer['unreachable']}")
            return list(answer["nodes"])

        return list(until("answer of all nodes", told))

    def leader(self) -> str:
        """The leader's pod."""
        return str(until("leader", lambda: [node["name"] for node in self.nodes() if node["role"] == "leader"])[0])

    # --- What was acknowledged ----------------------------------------------------------------------------------------------------------

    def verify(self) -> int:
        """Holds every receipt so far against the archive, offline. Gives how many there are."""
        receipts = self.folder / "receipts-so-far.jsonl"
        text = (self.folder / "receipts.jsonl").read_text()
        # A line that is being written is the next check's.
        receipts.write_text(text[: text.rfind("\n") + 1])
        size = max(int(node["size"]) for node in self.nodes())
        until("seal", lambda: self.anchored() >= size)
        archive = self.volume(f"{self.name}-anchors")
        trusted = ("--root-key", self.folder / "keys/root.pub")
        told = run(self.programs / "assent-verify", archive, *trusted, "--receipt", receipts, "--json")
        held = json.loads(told)["coverage"]["receipts"]
        if held["given"] != held["confirmed"]:
            raise Failure(f"of {held['given']} receipts the archive has {held['confirmed']}")
        return int(held["given"])

    def anchored(self) -> int:
        return max(int(node["last_anchored_size"]) for node in self.nodes())
