"""Tests against stand-ins: moto for AWS KMS, and a scripted transit engine that returns what a real one would not."""

import base64
import json
import os
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

import boto3
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from local_cluster import free_port, get, until

from case import GENESIS, Case


class OnMoto(Case):
    def test_the_storage_key_rotates_under_load_and_every_backup_restores(self):
        port = free_port()
        # After the three calls that create a user, moto checks every signature.
        os.environ["INITIAL_NO_AUTH_ACTION_COUNT"] = "3"
        self.spawn("moto_server", "--host", "127.0.0.1", "--port", str(port))
        until("moto answers", lambda: bool(get(port, "/moto-api/")), 180)
        url = f"http://127.0.0.1:{port}"
        os.environ["AWS_ENDPOINT_URL_KMS"] = url
        iam = boto3.client("iam", "us-east-1", endpoint_url=url, aws_access_key_id="a", aws_secret_access_key="b")
        iam.create_user(UserName="node")
        policy = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "kms:*", "Resource": "*"}]}
        iam.put_user_policy(UserName="node", PolicyName="kms", PolicyDocument=json.dumps(policy))
        user = iam.create_access_key(UserName="node")["AccessKey"]
        os.environ.update(AWS_ACCESS_KEY_ID=user["AccessKeyId"], AWS_SECRET_ACCESS_KEY=user["SecretAccessKey"])
        kms = boto3.client("kms", "eu-west-1", endpoint_url=url)
        arn = kms.create_key()["KeyMetadata"]["Arn"]
        new = ("assent", "keys", "storage", "--out", "new.key", "--kms")
        self.fails("NotFoundException", *new, arn.split("/")[0] + "/unknown")
        self.fails("403 Forbidden", *new, arn, AWS_SECRET_ACCESS_KEY="wrong")
        self.fails("no credentials", *new, arn, AWS_ACCESS_KEY_ID="", AWS_SECRET_ACCESS_KEY="")

        plain = self.secret("plain.key", "\ufeff" + "5a" * 32 + "\r\n")
        self.succeeds("assent", "keys", "wrap", "storage", plain, "--kms", arn, "--out", "wrapped.key")
        blob = base64.b64decode((self.directory / "wrapped.key").read_text().split()[-1])
        opened = kms.decrypt(CiphertextBlob=blob, EncryptionContext={"assent:purpose": "assent/storage-key/1"})
        self.assertEqual(opened["Plaintext"], b"\x5a" * 32)

        self.rotate_under_load_and_restore(self.start_cluster(arn))


class Files(Case):
    def test_steps_out_of_order_change_nothing(self):
        self.succeeds("assent", "keys", "root", "--out", "root.key")
        self.fails("not a storage key", "assent", "keys", "rotate", "add", "root.key")
        self.succeeds("assent", "keys", "storage", "--out", "real.key")
        link, real = self.directory / "storage.key", self.directory / "real.key"
        link.symlink_to(real)
        real.chmod(0o640)
        first = real.read_text().strip()
        steps = {"add": (), "activate": (), "finish": ("--save", "saved.key")}
        for step, flags in steps.items():
            before = real.read_text()
            for other in steps.keys() - {step}:
                self.fails(f"the next step is `{step}`", "assent", "keys", "rotate", other, link, *steps[other])
            if step == "finish":
                self.fails("already exists", "assent", "keys", "rotate", step, link, "--save", real)
            self.assertEqual(real.read_text(), before)
            self.assertNotIn(first, self.succeeds("assent", "keys", "rotate", step, link, *flags))
        self.assertRegex(real.read_text(), r"\A[0-9a-f]{64}\n\Z")
        self.assertEqual((self.directory / "saved.key").read_text(), f"{real.read_text()}previous {first}\n")
        self.assertTrue(link.is_symlink())
        self.assertEqual(real.stat().st_mode & 0o777, 0o640)


class Transit(BaseHTTPRequestHandler):
    """Publishes the key `published`, and signs with `signer` under the label `version`."""

    def do_GET(self):
        public = base64.b64encode(self.server.published.public_key().public_bytes_raw()).decode()
        self.answer({"type": "ed25519", "latest_version": 3, "keys": {"3": {"public_key": public}}})

    def do_POST(self):
        request = json.loads(self.rfile.read(int(self.headers["content-length"])))
        self.server.versions.add(request["key_version"])
        signature = base64.b64encode(self.server.signer.sign(base64.b64decode(request["input"]))).decode()
        self.answer({"signature": f"vault:v{self.server.version}:{signature}"})

    def answer(self, data):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps({"data": data}).encode())

    def log_message(self, *_):
        pass


class Signatures(Case):
    def test_a_remote_signature_is_used_only_if_it_is_from_the_pinned_key(self):
        server = HTTPServer(("127.0.0.1", 0), Transit)
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        threading.Thread(target=server.serve_forever).start()
        server.published = server.signer = Ed25519PrivateKey.generate()
        server.version, server.versions = 3, set()
        create = ("assent", "keys", "root", "--kms", "vault:transit/root", "--out", "root.key")
        self.fails("set VAULT_ADDR", *create)
        os.environ["VAULT_ADDR"] = f"http://127.0.0.1:{server.server_port}"
        self.succeeds(*create)

        # Ed25519 is deterministic, so the same key in a file gives the same bytes.
        self.secret("local.key", server.signer.private_bytes_raw().hex())
        self.succeeds("assent", "keys", "log", "--out", "log.key")
        endorse = ("keys", "endorse", "--origin", "a/b", "--log", "log.pub", "--from", "0")
        retire = ("keys", "retire", "--origin", "a/b", "--role", "log", "--public-key", "log.pub", "--to", "9")
        for command in (GENESIS, endorse, retire):
            for name in ("root", "local"):
                self.succeeds("assent", *command, "--root-secret", f"{name}.key", "--out", f"{name}.{command[1]}")
            remote, local = ((self.directory / f"{name}.{command[1]}").read_bytes() for name in ("root", "local"))
            self.assertEqual(remote, local)
        self.assertEqual(server.versions, {3})

        operator = ("keys", "operator", "--origin", "a/b", "--name", "new", "--token-out", "new.token")
        server.version = 4
        self.fails("pinned version 3", "assent", *GENESIS, "--root-secret", "root.key", "--out", "out")
        server.version, server.signer = 3, Ed25519PrivateKey.generate()
        for command in (GENESIS, endorse, retire, operator):
            self.fails("does not verify", "assent", *command, "--root-secret", "root.key", "--out", "out")
        self.fails("does not verify", *create[:-1], "second.key")
