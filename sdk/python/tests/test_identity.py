"""An agent with only an issuer's token: the SDK exchanges it, and replaces the credential without failing a call."""

import asyncio
import json
import subprocess
import threading
import time
from base64 import urlsafe_b64encode

import httpx
import pytest
from conftest import Node
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from assent_ledger import Assent, Undecided

ISSUER = "https://issuer.example"
DOMAIN = "spiffe://example.org"
KEY = Ed25519PrivateKey.generate()
POLICY = """
name: pods
version: 1
tools: [{name: ping, class: net, action: read}]
principals: [{subject: "*", capabilities: [{class: net, actions: [read]}]}]
rules:
  - {id: prod, match: {issuer: k8s, claims: {namespace: prod}}, decision: allow}
  - {id: svid, match: {issuer: spire}, decision: allow}
"""


def encoded(value):
    return urlsafe_b64encode(value if isinstance(value, bytes) else json.dumps(value).encode()).decode().rstrip("=")


def project(node, **changes):
    claims = {"iss": ISSUER, "sub": "pod", "aud": "assent", "exp": time.time() + 600, "namespace": "prod", **changes}
    signed = f"{encoded({'alg': 'EdDSA'})}.{encoded(claims)}"
    (node.folder / "jwt.new").write_text(f"\ufeff{signed}.{encoded(KEY.sign(signed.encode()))}\r\n", encoding="utf-8")
    (node.folder / "jwt.new").replace(node.folder / "jwt")


def trust(node, *more):
    terms = ["--url", ISSUER, "--audience", "assent", "--subject", "pod", "--record", "namespace", "--record", "serial"]
    node.run("issuer", "set", "k8s", "--tenant", "pods", *terms, *more)


def exchanges(node):
    entries = node.run("entries", "--tenant", "pods", "--type", "assent.credential.exchanged")
    return [entry["leaf"]["body"] for entry in entries]


@pytest.fixture
def pods(tmp_path):
    (tmp_path / "data").mkdir()
    listed = [(ISSUER, "keys.json"), (DOMAIN, "../bundle.pem")]
    tables = (f"[[issuer]]\nurl = '{url}'\nkeys_file = '{file}'\n" for url, file in listed)
    (tmp_path / "data/issuers.toml").write_text("".join(tables))
    key = {"kty": "OKP", "crv": "Ed25519", "x": encoded(KEY.public_key().public_bytes_raw())}
    (tmp_path / "data/keys.json").write_text(json.dumps({"keys": [key]}))
    (tmp_path / "policy.yaml").write_text(POLICY)
    with Node(tmp_path) as node:
        node.run("tenant", "create", "pods")
        node.run("principal", "register", "pod", "--tenant", "pods")
        node.run("policy", "activate", str(tmp_path / "policy.yaml"), "--tenant", "pods", "--environment", "prod")
        trust(node)
        config = (tmp_path / "data/client.toml").read_text()
        identity = 'tenant = "pods"\nidentity_token_file = "../jwt"'
        (tmp_path / "data/pod.toml").write_text(config.replace('token_file = "operator.token"', identity))
        yield node


def test_the_sdk_exchanges_and_renews(pods):
    assent = Assent.from_env("prod", config=pods.folder / "data/pod.toml")

    @assent.tool(name="ping")
    def ping():
        return "pong"

    @assent.tool(name="ping")
    async def ping_async():
        return "pong"

    async def several():
        return await asyncio.gather(*(ping_async() for _ in range(4)))

    with pytest.raises(Undecided, match="cannot use the identity token"):
        ping()
    project(pods, aud="other")
    with pytest.raises(Undecided, match="audience does not include"):
        ping()
    project(pods)
    assert (asyncio.run(several()), ping(), len(exchanges(pods))) == (["pong"] * 4, "pong", 1)

    # A shorter lifetime ends the credential.
    trust(pods, "--lifetime", "10m")
    assert (asyncio.run(several()), len(exchanges(pods))) == (["pong"] * 4, 2)
    trust(pods, "--lifetime", "3s")
    assert ping() == "pong"
    project(pods, serial=2)
    until = time.monotonic() + 60
    while {"name": "serial", "value": "2"} not in exchanges(pods)[-1]["claims"]:
        assert ping() == "pong" and time.monotonic() < until
        # Without a pause, a fast machine reaches the limit on repeated calls first.
        time.sleep(0.25)


def issue_svid(folder, key):
    """Replaces the trust domain's authority, and the SVID's key. The new certificate is left in `next.pem`."""
    leaf = f"subjectAltName=URI:{DOMAIN}/pod -addext keyUsage=digitalSignature -addext basicConstraints=CA:FALSE"
    for line in (
        "-subj /O=root -keyout root.key -out bundle.pem",
        f"-subj /O=leaf -keyout svid.key -out next.pem -CA bundle.pem -CAkey root.key -addext {leaf}",
    ):
        subprocess.run(f"openssl req -x509 -nodes -newkey {key} {line}".split(), cwd=folder, check=True)


def test_the_sdk_follows_an_svids_rotation(pods):
    config = pods.folder / "data/pod.toml"
    files = 'svid_cert = "../svid.pem"\nsvid_key = "../svid.key"'
    config.write_text(config.read_text().replace('identity_token_file = "../jwt"', files))
    pods.run("principal", "register", f"{DOMAIN}/pod", "--tenant", "pods")

    @Assent.from_env("prod", config=config).tool(name="ping")
    def ping():
        return "pong"

    keys = ["ec -pkeyopt ec_paramgen_curve:P-256", "ec -pkeyopt ec_paramgen_curve:P-384", "rsa:2048"]
    for count, key in enumerate(keys, 1):
        # A shorter lifetime ends the credential.
        terms = ["--url", DOMAIN, "--audience", "assent", "--subject", f"{DOMAIN}/*", "--lifetime", f"{4 - count}h"]
        pods.run("issuer", "set", "spire", "--tenant", "pods", *terms)
        issue_svid(pods.folder, key)
        threading.Timer(0.2, (pods.folder / "next.pem").replace, [pods.folder / "svid.pem"]).start()
        assert (ping(), len(exchanges(pods))) == ("pong", count)


def test_mistakes_in_the_configuration_are_named(tmp_path):
    for text, cause in [
        ("", "without tenant"),
        ('tenant = "a"\ntoken_file = "t"', "has both"),
        ('svid_key = "k"', "both an SVID"),
    ]:
        (tmp_path / "client.toml").write_text(f'http_api = ["127.0.0.1:1"]\nidentity_token_file = "jwt"\n{text}')
        with pytest.raises(ValueError, match=cause):
            Assent.from_env("prod", config=tmp_path / "client.toml")


@pytest.mark.parametrize("is_async", [False, True])
@pytest.mark.parametrize("path", ["/exchange", "/evaluate"])
def test_the_timeout_doubles_after_each_timeout(pods, monkeypatch, path, is_async):
    faults = [httpx.ReadError, httpx.ConnectTimeout, httpx.WriteTimeout, *[httpx.ReadTimeout] * 3]
    timeouts = []

    def failing(send):
        def request(client, **sent):
            if sent["url"].endswith(path):
                timeouts.append(sent["timeout"].read)
                if faults:
                    raise faults.pop(0)("injected")
            return send(client, **sent)

        return request

    for kind in (httpx.Client, httpx.AsyncClient):
        monkeypatch.setattr(kind, "request", failing(kind.request))
    project(pods)
    assent = Assent.from_env("prod", config=pods.folder / "data/pod.toml", patience=600)
    with assent.run("slow"):
        assert asyncio.run(assent.evaluate_async("ping", {})) if is_async else assent.evaluate("ping", {})
    assert timeouts[:7] == [3, 3, 3, 6, 12, 24, 24]
