#!/usr/bin/env python3
"""Asks a ledger to decide the example fleet's recorded calls, again and again, until SIGTERM:

    load.py FOLDER HOST

FOLDER has certificates in keys/ and a token for each credential in tokens/. It gets two files: receipts.jsonl with the receipt of each
decision, and answers.jsonl with when it came and how long it took. A call without an answer is sent again under the same request id. The
exit code is 1 when one was refused, had no answer for two minutes, or was decided in another way than its author expects.
"""

import http.client
import json
import os
import signal
import ssl
import sys
import threading
import time
import uuid
from pathlib import Path
from typing import Any

FLEET = Path(__file__).resolve().parents[2] / "examples/fleet"
PORT = 7413
# As long as the project's own libraries wait for a node before they ask another one.
ATTEMPT_SECONDS = 3
PATIENCE_SECONDS = 120
# Enough to see a pause of a tenth of a second, and little for the nodes.
REST_SECONDS = 0.1

Call = dict[str, Any]


def request_id() -> str:
    """A UUID of version 7."""
    number = int.from_bytes((time.time_ns() // 1_000_000).to_bytes(6, "big") + os.urandom(10), "big")
    number = number & ~(0xF << 76) | 7 << 76
    return str(uuid.UUID(int=number & ~(0x3 << 62) | 0x2 << 62))


def request(call: Call, time_around: str) -> Call:
    """What is sent for a recorded call. Each time that the fleet begins anew it has runs of its own."""
    agent = call["agent"]
    return {
        **{key: call[key] for key in ("environment", "trace_id", "subject", "tool", "inputs")},
        "request_id": request_id(),
        "run_id": f"{call['run_id']}.{time_around}",
        "agent": {"instance_id": agent["agent_instance_id"], "name": agent["name"], "version": agent["version"]},
    }


class Load:
    """The workers, one for each credential, and what they share."""

    def __init__(self, folder: Path, host: str) -> None:
        self._host = host
        self._tls = ssl.create_default_context(cafile=str(folder / "keys/ca.pem"))
        self._tls.load_cert_chain(folder / "keys/client.pem", folder / "keys/client.key")
        self._tokens = folder / "tokens"
        self._receipts = (folder / "receipts.jsonl").open("a")
        self._answers = (folder / "answers.jsonl").open("a")
        self._lock = threading.Lock()
        self.stopping = threading.Event()
        self.failures: list[str] = []

    def work(self, credential: str, calls: list[Call]) -> None:
        """Sends the calls of a credential in their order, from the beginning again at their end."""
        token = (self._tokens / f"{credential.replace('/', '-')}.token").read_text().strip()
        connection = http.client.HTTPSConnection(self._host, PORT, timeout=ATTEMPT_SECONDS, context=self._tls)
        try:
            while True:
                time_around = request_id()
                for call in calls:
                    if self.stopping.is_set():
                        return
                    self._decide(connection, token, call, time_around)
                    self.stopping.wait(REST_SECONDS)
        except Exception as error:
            self.failures.append(f"{credential}: {error}")
            self.stopping.set()

    def _decide(self, connection: http.client.HTTPSConnection, token: str, call: Call, time_around: str) -> None:
        """Asks until there is an answer."""
        began = time.time()
        body = json.dumps(request(call, time_around), ensure_ascii=False).encode()
        headers = {"authorization": f"Bearer {token}", "content-type": "application/json"}
        while True:
            try:
                connection.request("POST", "/v1/evaluate", body, headers)
                reply = connection.getresponse()
                answer = json.loads(reply.read())
                if reply.status == 200:
                    break
                trouble = f"{answer['code']}: {answer['message']}"
                if answer["write"] == "refused":
                    raise RuntimeError(trouble)
            except (OSError, http.client.HTTPException, ValueError) as error:
                trouble = repr(error)
            # Another connection may lead to another node.
            connection.close()
            if time.time() - began > PATIENCE_SECONDS:
                raise RuntimeError(f"no answer for {PATIENCE_SECONDS} s; the last attempt: {trouble}")
            time.sleep(REST_SECONDS)
        now = time.time()
        with self._lock:
            self._receipts.write(answer["receipt"] + "\n")
            self._receipts.flush()
            self._answers.write(json.dumps([now, now - began]) + "\n")
            self._answers.flush()
        found, expected = (answer["verdict"], answer["codes"][0]["name"]), (call["expect"], call["expect_code"])
        if found != expected:
            raise RuntimeError(f"{call['scenario']}, {call['tool']}: {found}, expected {expected}")


def main() -> None:
    if len(sys.argv) != 3:
        raise SystemExit(__doc__)
    load = Load(Path(sys.argv[1]), sys.argv[2])
    signal.signal(signal.SIGTERM, lambda *_: load.stopping.set())
    calls: dict[str, list[Call]] = {}
    for line in (FLEET / "workload.jsonl").open():
        call = json.loads(line)
        calls.setdefault(call["token_name"], []).append(call)
    workers = [threading.Thread(target=load.work, args=each) for each in calls.items()]
    for worker in workers:
        worker.start()
    for worker in workers:
        worker.join()
    raise SystemExit("\n".join(load.failures) or 0)


if __name__ == "__main__":
    main()
