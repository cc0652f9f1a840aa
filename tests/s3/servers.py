"""Servers of S3 on this machine, and boto3 as a second opinion on what they hold."""

import os
import subprocess
import uuid
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import boto3
from botocore.config import Config
from local_cluster import Process, free_port, get, listens, until

RUNS = Path(os.environ["ASSENT_RUNS"])
KEY, SECRET = "tester", "tester-secret"
CREDENTIALS = {"AWS_ACCESS_KEY_ID": KEY, "AWS_SECRET_ACCESS_KEY": SECRET}


class Server:
    """Whatever it starts ends with `close`."""

    def __init__(self) -> None:
        self.port = free_port()
        self.folder = RUNS / f"{type(self).__name__}-{self.port}"
        self.folder.mkdir(parents=True)
        self._started = ExitStack()
        self.close = self._started.close
        self.s3 = self.client("s3")

    def client(self, service: str) -> Any:
        keys = {"aws_access_key_id": KEY, "aws_secret_access_key": SECRET}
        config = Config(request_checksum_calculation="when_required")
        return boto3.client(service, "us-east-1", endpoint_url=f"http://127.0.0.1:{self.port}", config=config, **keys)

    def start(self) -> None:
        raise NotImplementedError

    def spawn(self, *command: str | Path, **environment: str) -> Process:
        process = Process(command, self.folder / "log", {**os.environ, **environment})
        self._started.callback(process.kill)
        return process

    def serve(self, *command: str | Path, **environment: str) -> None:
        self.process = self.spawn(*command, **environment)
        until(f"the server listens; see {self.folder}/log", lambda: listens(self.port), 180)

    def bucket(self, locked: bool = True) -> str:
        name = f"books-{uuid.uuid4().hex[:8]}"
        self.s3.create_bucket(Bucket=name, **({"ObjectLockEnabledForBucket": True} if locked else {}))
        return name

    def versions(self, bucket: str, prefix: str) -> list[dict[str, Any]]:
        pages = self.s3.get_paginator("list_object_versions").paginate(Bucket=bucket, Prefix=prefix)
        return [version for page in pages for version in page.get("Versions", [])]


class Moto(Server):
    def start(self) -> None:
        self.serve("moto_server", "--host", "127.0.0.1", "--port", str(self.port))


class Minio(Server):
    def start(self) -> None:
        settings = {
            "MINIO_ROOT_USER": KEY,
            "MINIO_ROOT_PASSWORD": SECRET,
            "MINIO_BROWSER": "off",
            "MINIO_UPDATE": "off",
        }
        where = ("--address", f"127.0.0.1:{self.port}", "--certs-dir", self.folder / "certs")
        self.serve("minio", "server", "--quiet", *where, self.folder / "data", **settings)
        self.s3.list_buckets()


class Azurite(Server):
    ACCOUNT, ACCOUNT_KEY = "tester", "dGVzdGVyLXNlY3JldA=="

    def start(self) -> None:
        where = ("--blobHost", "127.0.0.1", "--blobPort", str(self.port), "--location", self.folder)
        self.serve(
            "azurite-blob",
            "--disableTelemetry",
            "--silent",
            *where,
            AZURITE_ACCOUNTS=f"{self.ACCOUNT}:{self.ACCOUNT_KEY}",
        )


class Ceph(Server):
    """A monitor, a store in memory, and the gateway, which is what a test kills."""

    def start(self) -> None:
        config = self.folder / "ceph.conf"
        if not config.exists():
            self._begin(config)
        self.serve("radosgw", "-c", config, "-f", "-n", "client.admin")
        until("the gateway answers", lambda: bool(get(self.port, "/")))

    def _begin(self, config: Path) -> None:
        cluster, disk, monitor = str(uuid.uuid4()), str(uuid.uuid4()), f"[v2:127.0.0.1:{free_port()}]"
        config.write_text(f"""[global]
fsid = {cluster}
mon host = {monitor}
auth cluster required = none
auth service required = none
auth client required = none
ms mon client mode = crc
run dir = {self.folder}
crash dir = {self.folder}
admin socket =
log file = {self.folder}/$name.log
mon cluster log file = {self.folder}/cluster.log
mon data = {self.folder}/mon
mon data avail crit = 0
osd data = {self.folder}/osd
osd objectstore = memstore
memstore device bytes = {4 << 30}
osd pool default size = 1
osd pool default pg num = 1
osd pool default pg autoscale mode = off
osd crush chooseleaf type = 0
rgw frontends = beast endpoint=127.0.0.1:{self.port}
rgw thread pool size = 32
[osd]
public addr = 127.0.0.1
cluster addr = 127.0.0.1
""")

        def run(program: str, *words: str | Path) -> None:
            with (self.folder / "log").open("a") as log:
                subprocess.run([program, "-c", config, *words], check=True, stdout=log, stderr=log, timeout=180)

        (self.folder / "osd").mkdir()
        run("monmaptool", "--create", "--fsid", cluster, "--addv", "a", monitor, self.folder / "monmap")
        run("ceph-mon", "-i", "a", "--mkfs", "--monmap", self.folder / "monmap")
        self.spawn("ceph-mon", "-c", config, "-i", "a", "-f")
        run("ceph", "osd", "new", disk)
        run("ceph-osd", "-i", "0", "--mkfs", "--osd-uuid", disk)
        self.spawn("ceph-osd", "-c", config, "-i", "0", "-f")
        run(
            "radosgw-admin",
            "user",
            "create",
            "--uid",
            KEY,
            "--display-name",
            KEY,
            "--access-key",
            KEY,
            "--secret",
            SECRET,
        )
