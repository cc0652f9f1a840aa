"""Tests against a real Vault, over TLS, and SoftHSM."""

import base64
import json
import os
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
from local_cluster import ORIGIN, DevNode, free_port, free_ports, get, until

from case import GENESIS, PROGRAMS, Case

KMS = "vault:transit/assent"
NODE_POLICY = 'path "transit/decrypt/assent" { capabilities = ["update"] }'


def tool(*words, text=None):
    done = subprocess.run(words, input=text, capture_output=True, text=True, timeout=120)
    assert done.returncode == 0, f"{words[:3]}: {done.stdout}{done.stderr}"
    return done.stdout


def vault(*words, text=None):
    return json.loads(tool("vault", *words, text=text).partition("Success!")[0] or "{}")


class RealCase(Case):
    def start_vault(self):
        """A server with file storage, and an administrator's token in the environment."""
        self.succeeds("assent", "keys", "dev", "--out", "tls", "--origin", ORIGIN, "--nodes", "vault")
        tls, port = self.directory / "tls", free_port()
        listener = {"address": f"127.0.0.1:{port}", "cluster_address": f"127.0.0.1:{free_port()}"}
        listener |= {"tls_cert_file": f"{tls}/node-vault.pem", "tls_key_file": f"{tls}/node-vault.key"}
        storage = {"file": {"path": str(self.directory / "vault")}}
        config = {"listener": [{"tcp": listener}], "storage": storage, "disable_mlock": True}
        self.vault_config = self.secret("vault.json", json.dumps(config))
        os.environ.update(VAULT_ADDR=f"https://127.0.0.1:{port}", VAULT_CACERT=f"{tls}/ca.pem", VAULT_FORMAT="json")
        self.run_vault()
        keys = vault("operator", "init", "-key-shares=1", "-key-threshold=1")
        self.unseal = lambda: vault("operator", "unseal", keys["unseal_keys_hex"][0])
        self.unseal()
        os.environ["VAULT_TOKEN"] = keys["root_token"]
        vault("secrets", "enable", "transit")
        vault("write", "-f", "transit/keys/assent")
        vault("policy", "write", "node", "-", text=NODE_POLICY)
        self.node_token = vault("token", "create", "-policy=node")["auth"]["client_token"]

    def run_vault(self):
        self.server = self.spawn("vault", "server", "-config", self.vault_config)
        until("Vault answers", lambda: subprocess.run(["vault", "status"], capture_output=True).returncode == 2)

    def start_token(self):
        """A token with an Ed25519 key pair; returns the pair's URI."""
        (self.directory / "tokens").mkdir()
        config = self.secret("softhsm.conf", f"directories.tokendir = {self.directory}/tokens\n")
        os.environ.update(SOFTHSM2_CONF=str(config), ASSENT_PKCS11_PIN_FILE=str(self.secret("pin", "123456\r\n")))
        self.module = Path("/usr/lib/softhsm/libsofthsm2.so")
        tool("softhsm2-util", "--init-token", "--free", "--label", "root keys", "--pin", "123456", "--so-pin", "654321")
        self.generate("root", "EC:edwards25519")
        return f"pkcs11:token=root%20keys;object=root?module-path={self.module}"

    def token(self, *words):
        tool("pkcs11-tool", "--module", self.module, "--token-label", "root keys", "--login", "--pin", "123456", *words)

    def generate(self, label, kind):
        self.token("--keypairgen", "--key-type", kind, "--label", label)


class Clusters(RealCase):
    def test_rotation_with_keys_in_vault_and_the_root_key_in_a_token(self):
        self.start_vault()
        cluster = self.start_cluster(KMS, self.start_token(), VAULT_TOKEN=self.node_token, ASSENT_PKCS11_PIN_FILE="")
        for name, word in (("storage", "wrapped"), ("log", "wrapped"), ("root", "remote")):
            self.assertEqual((cluster.keys / f"{name}.key").read_text().split()[0], word)
        self.rotate_under_load_and_restore(cluster)

    def test_an_outage_delays_a_start_and_never_a_running_node(self):
        self.start_vault()
        vault("write", "transit/keys/root", "type=ed25519")
        cluster = self.start_cluster(KMS, "vault:transit/root", VAULT_TOKEN=self.node_token)
        vault("write", "-f", "transit/keys/assent/rotate")
        self.server.kill()
        self.seal(cluster, "without-vault")
        node = cluster.nodes[2]
        node.stop()
        with ThreadPoolExecutor(1) as pool:
            starting = pool.submit(node.start)
            until("the node waits", lambda: "cannot reach Vault" in (node.folder / "log").read_text())
            self.seal(cluster, "while-a-node-waits")
            self.run_vault()
            until("the node waits", lambda: "Vault is sealed" in (node.folder / "log").read_text())
            self.assertEqual(get(node.http, "/health/live"), "")
            self.unseal()
        starting.result()
        cluster.stop()
        cluster.start()
        cluster.settle()
        self.seal(cluster, "after-a-full-restart")
        self.verify(cluster)

        root = ("--root-secret", cluster.keys / "root.key", "--origin", ORIGIN)
        token, statement = self.directory / "new.token", self.directory / "operator.json"
        cluster.assent("keys", "operator", *root, "--name", "new", "--token-out", token, "--out", statement)
        cluster.assent("credential", "recover", statement)
        cluster.assent("--token-file", token, "tenant", "create", "other")
        self.assertNotIn(self.node_token, (node.folder / "log").read_text())

        node.stop()
        config = ("--config", node.folder / "assentd.toml")
        self.succeeds("assentd", "config", "check", *config, VAULT_TOKEN=self.node_token)
        for command in (("run",), ("config", "check")):
            self.fails("403 Forbidden", "assentd", *command, *config, VAULT_TOKEN="expired")
        self.fails("contains a key", "assentd", "init", *config, "--out", cluster.keys / "storage.key")
        (cluster.keys / "storage.key").write_text((cluster.keys / "log.key").read_text())
        self.fails("contains a log key", "assentd", "run", *config)

    def test_a_node_that_is_behind_in_the_rotation_installs_a_snapshot_only_if_it_has_the_new_key(self):
        self.start_vault()
        cluster = self.start_cluster(KMS)
        key, late, others = cluster.keys / "storage.key", cluster.nodes[2], cluster.nodes[:2]
        self.seal(cluster, "mark-before")
        late.stop()
        self.decide(cluster, "mark-missed")
        files = [key.read_text()]
        for step in ("add", "activate"):
            cluster.assent("keys", "rotate", step, key)
            files.append(key.read_text())
        cluster.stop()
        for node in others:
            node.start()
        until(
            "the logs are purged",
            lambda: all("no longer needs" in get(node.http, "/health/ready") for node in others),
            240,
        )
        for file, outcome in zip(files, ("keys.storage lacks", "snapshot installed"), strict=False):
            key.write_text(file)
            process = self.spawn(PROGRAMS / "assentd", "run", "--config", late.folder / "assentd.toml")
            until(outcome, lambda outcome=outcome: outcome in (self.directory / "assentd.log").read_text())
            process.stop()
        late.start()
        cluster.settle()
        self.assertIn("has the next key", get(late.http, "/health/ready"))
        find = ("--token-file", cluster.folder / "auditor.token", "payload", "find", "mark-missed")
        self.assertIn("mark-missed", cluster.assent("--endpoint", f"127.0.0.1:{late.client}", *find))
        self.seal(cluster, "mark-after")
        self.verify(cluster)

    def test_cluster_init_creates_a_ledger_without_a_plain_root_log_or_storage_key(self):
        self.start_vault()
        self.succeeds("assent", "keys", "root", "--kms", self.start_token(), "--out", "root.key")
        init = ("assent", "cluster", "init", "--root-secret", "root.key", "--kms")
        port = free_ports()[0]
        ledger = ("--origin", ORIGIN, "--archive", "worm", "--nodes", f"n1=127.0.0.1:{port}")
        self.fails("names of the mount", *init, "vault:other/assent", *ledger)
        self.succeeds(*init, KMS, *ledger)
        for file in ("keys/log.key", "keys/storage.key", "n1/log.key", "n1/storage.key"):
            self.assertTrue((self.directory / file).read_text().startswith("wrapped "), file)
        self.assertFalse((self.directory / "keys/root.key").exists())
        self.spawn(PROGRAMS / "assentd", "run", "--config", self.directory / "n1/assentd.toml")
        self.succeeds(*init, KMS)
        self.succeeds("assent", "apply", "-f", "tenants.yaml")
        self.succeeds("assent", "--token-file", "keys/agent.token", "evaluate", "--tool", "ping")

    def test_a_development_node_keeps_its_data_when_its_keys_are_wrapped(self):
        self.start_vault()
        node = DevNode(self.directory)
        self.addCleanup(node.stop)
        for tenant in ("plain", "wrapped"):
            if tenant == "wrapped":
                node.start()
                self.fails("TENANT_EXISTS", "assent", "--config", node.config, "tenant", "create", "plain")
            node.run("tenant", "create", tenant)
            node.stop()
            for key in (node.data / "log.key", node.data / "storage.key"):
                self.succeeds("assent", "keys", "wrap", key.stem, key, "--kms", KMS, "--out", "new.key")
                (self.directory / "new.key").replace(key)


class Vault(RealCase):
    def test_each_kind_of_credential_works_and_each_refusal_names_its_cause(self):
        self.start_vault()
        self.succeeds("assent", "keys", "storage", "--kms", KMS, "--out", "storage.key")
        wrap = ("assent", "keys", "wrap", "storage", "storage.key", "--kms", KMS, "--out")
        shown = self.succeeds("assent", "keys", "show", "storage.key", VAULT_ADDR="")
        vault("write", "-f", "transit/keys/assent/rotate")

        key = Ed25519PrivateKey.generate()
        pem = key.public_key().public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo).decode()
        vault("auth", "enable", "jwt")
        vault("write", "auth/jwt/config", f"jwt_validation_pubkeys={pem}", "jwt_supported_algs=EdDSA")
        vault("policy", "write", "wrap", "-", text=NODE_POLICY + "\n" + NODE_POLICY.replace("decrypt", "encrypt"))
        vault(
            "write", "auth/jwt/role/assent", "role_type=jwt", "user_claim=sub", "bound_audiences=vault", "policies=wrap"
        )

        def encode(data):
            return base64.urlsafe_b64encode(data).rstrip(b"=")

        claims = {"sub": "node", "aud": "vault", "iat": int(time.time()), "exp": int(time.time()) + 3600}
        signed = b".".join(encode(json.dumps(part).encode()) for part in ({"alg": "EdDSA"}, claims))
        jwt = self.secret("jwt", (signed + b"." + encode(key.sign(signed))).decode())
        login = {"ASSENT_VAULT_ROLE": "assent", "ASSENT_VAULT_JWT_FILE": str(jwt), "ASSENT_VAULT_AUTH_MOUNT": "jwt"}
        token = os.environ.pop("VAULT_TOKEN")
        sink = self.secret(".vault-token", f"\ufeff{token}\r\n")
        credentials = [
            login,
            {"BAO_TOKEN": token},
            {"ASSENT_VAULT_TOKEN_FILE": str(sink)},
            {"HOME": str(self.directory)},
        ]
        for number, environment in enumerate(credentials):
            self.assertEqual(self.succeeds(*wrap, f"{number}.key", **environment), shown)
            self.assertIn(" vault:v2:", (self.directory / f"{number}.key").read_text())

        self.fails("set VAULT_TOKEN", *wrap, "out")
        self.fails("check ASSENT_VAULT_ROLE", *wrap, "out", **{**login, "ASSENT_VAULT_ROLE": "other"})
        os.environ["VAULT_TOKEN"] = token
        self.fails("policy does not allow", *wrap, "out", VAULT_TOKEN=self.node_token)
        self.fails("invalid peer certificate", *wrap, "out", VAULT_CACERT="")
        self.fails("names of the mount", "assent", "keys", "log", "--kms", "vault:other/assent", "--out", "out")
        self.fails("names of the mount", "assent", "keys", "log", "--kms", "vault:transit/typo", "--out", "out")
        words = (self.directory / "storage.key").read_text().split()
        self.secret("relabelled.key", " ".join(["wrapped", "log", *words[2:]]))
        self.fails("authentication failed", "assent", "keys", "wrap", "log", "relabelled.key", *wrap[5:], "out")
        self.secret("storage.key", " ".join([*words[:2], "0" * 16, *words[3:]]))
        self.fails("returned another key", *wrap, "out")

    def test_the_root_key_stays_pinned_when_vault_rotates_or_replaces_it(self):
        self.start_vault()
        vault("write", "transit/keys/root", "type=ed25519")
        create = ("assent", "keys", "root", "--kms", "vault:transit/root", "--out")
        sign = ("assent", *GENESIS, "--root-secret", "root.key", "--out")
        self.succeeds(*create, "root.key")
        first = self.succeeds(*sign, "first.json")
        vault("write", "-f", "transit/keys/root/rotate")
        self.assertEqual(self.succeeds(*sign, "second.json"), first)
        self.succeeds(*create, "again.key", "--key-version", "1")
        self.assertEqual((self.directory / "again.key").read_text(), (self.directory / "root.key").read_text())
        self.assertIn("version 1", self.succeeds("assent", "keys", "show", "root.key"))
        self.fails("has no version 3", *create, "out", "--key-version", "3")
        self.fails("type=ed25519", "assent", "keys", "root", "--kms", KMS, "--out", "out")
        self.fails("403 Forbidden", *sign, "out", VAULT_TOKEN=self.node_token)
        vault("write", "transit/keys/root/config", "deletion_allowed=true")
        vault("delete", "transit/keys/root")
        vault("write", "transit/keys/root", "type=ed25519")
        self.fails("does not verify", *sign, "out")


class Tokens(RealCase):
    def test_a_token_signs_only_with_the_pinned_key(self):
        uri = self.start_token()
        create = ("assent", "keys", "root", "--out", "root.key", "--kms")
        sign = ("assent", *GENESIS, "--root-secret", "root.key", "--out")
        self.generate("p256", "EC:prime256v1")
        self.fails("no such Ed25519 public key", *create, uri.replace("object=root", "object=p256"))
        self.fails("no such token", *create, uri.replace("%20keys", ""))
        self.fails("cannot load the module", *create, uri + ".missing")
        self.fails("needs its PIN", *create, uri, ASSENT_PKCS11_PIN_FILE="")
        self.fails("PIN is wrong", *create, uri, ASSENT_PKCS11_PIN_FILE="", ASSENT_PKCS11_PIN="000000")
        self.succeeds(*create, uri)
        self.succeeds(*sign, "genesis.json", ASSENT_PKCS11_PIN_FILE="", ASSENT_PKCS11_PIN="123456")
        public = (self.directory / "root.pub").read_text().strip()
        self.assertIn(public, self.succeeds("assent", "keys", "show", "genesis.json"))
        self.token("--delete-object", "--type", "privkey", "--label", "root")
        self.generate("root", "EC:edwards25519")
        self.fails("does not verify", *sign, "out")
        self.generate("root", "EC:edwards25519")
        self.fails("several private keys match", *sign, "out")
