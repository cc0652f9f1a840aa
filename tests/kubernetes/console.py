"""The console's Deployment, used as a browser would use it."""

import json
from typing import Any

from cluster import until
from ledger import Ledger


class Console:
    def __init__(self, ledger: Ledger) -> None:
        self._ledger, self._name = ledger, f"{ledger.name}-console"
        self._session_key = "none"

    def prepare(self) -> None:
        """Creates its secrets, and enables it from the release's next upgrade on."""
        ledger, keys = self._ledger, self._ledger.folder / "keys"
        for role in ("monitor", "auditor"):
            ledger.assent("credential", "issue", "--tenant=-", "--name", role, "--role", role, "--out", keys / role)
        secrets = {
            "monitor": {"token": "monitor"},
            "client": {"ca.crt": "ca.pem", "tls.crt": "client.pem", "tls.key": "client.key"},
        }
        for name, files in secrets.items():
            options = (f"--from-file={key}={keys / file}" for key, file in files.items())
            ledger.kubectl("create", "secret", "generic", name, *options)
        ledger.values["console"] = {"enabled": True, "monitorSecret": "monitor", "certificateSecret": "client"}

    def check(self) -> None:
        """Signs in, and waits until the console lists a call that is not yet made. The fleet must be running."""
        ledger = self._ledger
        ledger.kubectl("rollout", "status", f"deployment/{self._name}", "--timeout=5m")
        size = max(int(node["size"]) for node in ledger.nodes())
        body = json.dumps({"token": (ledger.folder / "keys/auditor").read_text().strip()})
        self._session_key = until("console session", lambda: self._request("session", "--json", body))["key"]
        until(
            f"call after entry {size} in the console",
            lambda: any(int(call["seq"]) >= size for call in self._request("calls")["calls"]),
        )

    def _request(self, path: str, *options: str) -> Any:
        cookies = self._ledger.folder / "cookies"
        session = ("--cookie", cookies, "--cookie-jar", cookies, "--header", f"x-assent-console: {self._session_key}")
        # Without `console.url`, it accepts only the host name of a port-forward.
        service = ("--noproxy", "*", "--connect-to", f"::{self._name}.{self._ledger.name}.svc.cluster.local:")
        curl = ("curl", "--no-progress-meter", "--fail-with-body", "--max-time", "30", *service, *session)
        return json.loads(self._ledger.cluster.run(*curl, *options, f"http://localhost:7480/api/{path}"))
