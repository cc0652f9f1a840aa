"""Credentials as MinIO's token service gives them: with few rights, and for a time."""

import json
import re
import ssl
import time

from case import ROOT, BucketCase
from relay import Answer
from servers import Minio

# The least that a token service gives.
LIFE_SECONDS = 900


def as_environment(given):
    names = {
        "AWS_ACCESS_KEY_ID": "AccessKeyId",
        "AWS_SECRET_ACCESS_KEY": "SecretAccessKey",
        "AWS_SESSION_TOKEN": "SessionToken",
    }
    return {variable: given[name] for variable, name in names.items()}


class Credentials(BucketCase):
    @classmethod
    def setUpClass(cls):
        cls.server = Minio()
        cls.addClassCleanup(cls.server.close)
        cls.server.start()

    def issue(self):
        """Credentials with the rights that the guide gives to nodes."""
        blocks = re.findall(r"(?s)```json\n(.*?)```", (ROOT / "docs/operating/storage.md").read_text())
        [policy] = [block for block in blocks if '"Statement"' in block]
        policy = json.dumps(json.loads(policy.replace("BUCKET", self.bucket)))
        role = {"RoleArn": "arn:aws:iam::000000000000:role/node", "RoleSessionName": "node"}
        return self.server.client("sts").assume_role(**role, Policy=policy, DurationSeconds=LIFE_SECONDS)["Credentials"]

    def test_the_nodes_rights_anchor_and_prove_nothing(self):
        # As a Kubernetes secret has them that was made from files.
        self.cluster.environment = {name: f"{value}\n" for name, value in as_environment(self.issue()).items()}
        self.cluster.create()
        self.assertIn("configured, not proven: these credentials", self.doctor(self.cluster.environment))
        self.assert_everything_arrived_once()

    def test_web_identity(self):
        """The service that takes a pod's token stands in for Amazon's; what it gives out is MinIO's."""
        given, keys = self.issue(), self.cluster.keys
        fields = "".join(f"<{name}>{str(value).replace(' ', 'T')}</{name}>" for name, value in given.items())
        xml = f"<R><AssumeRoleWithWebIdentityResult><Credentials>{fields}</Credentials></AssumeRoleWithWebIdentityResult></R>"
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(keys / "node-n1.pem", keys / "node-n1.key")
        service = self.relay(
            lambda asked: Answer(200, xml.encode()) if "of-the-pod" in str(asked) else Answer(403), tls
        )
        (keys / "pod.token").write_text("of-the-pod")
        self.cluster.environment = {
            "AWS_WEB_IDENTITY_TOKEN_FILE": str(keys / "pod.token"),
            "AWS_ROLE_ARN": "arn:aws:iam::000000000000:role/node",
            "AWS_ENDPOINT_URL_STS": service.url,
            "SSL_CERT_FILE": str(keys / "ca.pem"),
        }
        self.cluster.create()
        self.assert_everything_arrived_once()

    def test_credentials_expire_and_are_renewed_without_a_restart(self):
        profile = self.folder / "credentials"

        def renew():
            given = self.issue()
            profile.write_text(
                "[default]\n" + "".join(f"{name.lower()} = {value}\n" for name, value in as_environment(given).items())
            )
            return given

        first = renew()
        self.cluster.environment = {"AWS_SHARED_CREDENTIALS_FILE": str(profile)}
        print(f"\n    waiting until {first['Expiration']}", flush=True)
        time.sleep(LIFE_SECONDS - 90)
        self.cluster.create()
        before = self.anchored()
        time.sleep(first["Expiration"].timestamp() + 2 - time.time())
        self.decide(50)
        self.troubled("credentials have expired")
        print(self.assent("anchor", "status"), end="")
        self.assertEqual(int(self.status()["anchored_size"]), before)
        renew()
        self.assert_everything_arrived_once()
        logs = "".join((node.folder / "log").read_text() for node in self.cluster.nodes)
        self.assertFalse(first["SecretAccessKey"] in logs or first["SessionToken"] in logs)
