"""Azure and Google. No emulator has their retention policies, so a relay tells one, in the words of their references."""

import base64
import hmac
import json
from email.utils import formatdate

from backup_case import SHORT_DEADLINE, BackupCase
from relay import Answer, Request
from servers import Azurite, Moto


class Containers(BackupCase):
    def started(self, server):
        self.addCleanup(server.close)
        server.start()
        return server

    def goes_on_after_a_restart(self):
        self.decide(20)
        self.anchored()
        self.cluster.stop()
        self.cluster.start()
        self.cluster.settle()
        size = self.anchored()
        self.program("assent", "anchor", "fetch", "copy", environment=self.cluster.environment)
        self.assertIn(f"VALID up to size {size},", self.verify("copy"))

    def backs_up_without(self, url: str, settings: dict, features: list[str]) -> None:
        """Each setting is refused by its feature's name, and the backup works once all are removed."""
        self.back_up_to(url)
        self.cluster.anchor += SHORT_DEADLINE
        self.cluster.create()
        for setting, feature in zip(list(settings), features, strict=True):
            self.warned(f"the bucket has {feature}")
            del settings[setting]
        self.erase_and_restore()

    def azure(self, told: dict[str, str]) -> str:
        """The URL of a new container, whose responses have the headers in `told`."""
        server = self.started(Azurite())
        headers, path = {"x-ms-date": formatdate(usegmt=True), "x-ms-version": "2023-11-03"}, f"/{server.ACCOUNT}/books"
        lines = [
            "PUT",
            *[""] * 11,
            *(f"{name}:{value}" for name, value in headers.items()),
            f"/{server.ACCOUNT}{path}",
            "restype:container",
        ]
        signature = hmac.digest(base64.b64decode(server.ACCOUNT_KEY), "\n".join(lines).encode(), "sha256")
        headers["authorization"] = f"SharedKey {server.ACCOUNT}:{base64.b64encode(signature).decode()}"
        self.assertEqual(Request("PUT", f"{path}?restype=container", headers=headers).send(server.port).status, 201)

        def with_policy(request):
            answer = request.send(server.port)
            answer.headers |= told
            return answer

        endpoint = f"{self.relay(with_policy).url}/{server.ACCOUNT}"
        self.cluster.environment = {"AZURE_STORAGE_ACCOUNT_KEY": server.ACCOUNT_KEY}
        return f"az://books/fleet?account={server.ACCOUNT}&endpoint={endpoint}"

    def test_backup_to_azure(self) -> None:
        told = {"x-ms-has-immutability-policy": "true", "x-ms-version-id": "1", "x-ms-delete-type-permanent": "false"}
        self.backs_up_without(self.azure(told), told, ["an immutability policy", "versioning", "soft delete"])

    def test_azure(self):
        told = {}
        self.cluster.anchor = f'url = "{self.azure(told)}"'
        self.cluster.create()
        self.troubled("no immutability policy")
        told["x-ms-has-immutability-policy"] = "true"
        self.goes_on_after_a_restart()

    def google(self, settings: dict[str, object]) -> str:
        """Objects go by Google's XML API, which is S3's but for its conditions: moto serves it."""
        server = self.started(Moto())
        bucket = server.bucket(locked=False)

        def as_google(request):
            if request.path.startswith(f"/storage/v1/b/{bucket}?"):
                return Answer(200, json.dumps(settings).encode())
            request.path = request.path.replace("%2F", "/").replace("%2D", "-")
            request.headers["authorization"] = "AWS4-HMAC-SHA256 Credential=tester/20260101/us-east-1/s3/aws4_request"
            if request.headers.get("x-goog-if-generation-match") == "0":
                request.headers["if-none-match"] = "*"
            return request.send(server.port)

        account = {"private_key": "", "private_key_id": "", "client_email": "", "disable_oauth": True}
        self.cluster.environment = {"GOOGLE_SERVICE_ACCOUNT_KEY": json.dumps(account)}
        return f"gs://{bucket}/fleet?endpoint={self.relay(as_google).url}"

    def test_backup_to_google(self) -> None:
        settings = {
            "retentionPolicy": {"retentionPeriod": "86400"},
            "versioning": {"enabled": True},
            "softDeletePolicy": {"retentionDurationSeconds": "604800"},
        }
        self.backs_up_without(self.google(settings), settings, ["a retention policy", "versioning", "soft delete"])

    def test_google(self):
        policy = {"retentionPeriod": "86400"}
        self.cluster.anchor = f'url = "{self.google({"retentionPolicy": policy})}"'
        self.cluster.create()
        self.troubled("can be removed")
        policy["isLocked"] = True
        self.goes_on_after_a_restart()
