"""An agent with only an issuer's token: the SDK exchanges it, and replaces the credential without failing a call."""

import asyncio
import json
import time
from base64 import urlsafe_b64encode

import pytest
from conftest import Node
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from assent_ledger import Assent, Undecided

ISSUER = "https://issuer.example"
KEY = Ed25519PrivateKey.generate()
POLICY = """
name: pods
version: 1
tools: [{name: ping, class: net, action: read}]
principals: [{subject: pod, capabilities: [{class: net, actions: [read]}]}]
rules: [{id: prod, match: {issuer: k8s, claims: {namespace: prod}}, decision: allow}]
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
    (tmp_path / "data/issuers.toml").write_text(f"[[issuer]]\nurl = '{ISSUER}'\nkeys_file = 'keys.json'\n")
    key = {"kty": "OKP", "crv": "Ed25519", "x": encoded(KEY.public_key().public_bytes_raw())}
    (tmp_path / "data/keys.json").write_text(json.dumps({"keys": [key]}))
    (tmp_path / "policy.yaml").write_text(POLICY)
    node = Node(tmp_path)
    try:
        node.run("tenant", "create", "pods")
        node.run("principal", "register", "pod", "--tenant", "pods")
        node.run("policy", "activate", str(tmp_path / "policy.yaml"), "--tenant", "pods", "--environment", "prod")
        trust(node)
        config = (tmp_path / "data/client.toml").read_text()
        identity = 'tenant = "pods"\nidentity_token_file = "../jwt"'
        (tmp_path / "data/pod.toml").write_text(config.replace('token_file = "operator.token"', identity))
        yield node
    finally:
        node.stop()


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

    # New terms end the credential.
    trust(pods, "--lifetime", "10m")
    assert (asyncio.run(several()), len(exchanges(pods))) == (["pong"] * 4, 2)
    trust(pods, "--lifetime", "3s")
    assert ping() == "pong"
    project(pods, serial=2)
    until = time.monotonic() + 60
    while {"name": "serial", "value": "2"} not in exchanges(pods)[-1]["claims"]:
        assert ping() == "pong" and time.monotonic() < until


def test_mistakes_in_the_configuration_are_named(tmp_path):
    for text, cause in [("", "without tenant"), ('tenant = "a"\ntoken_file = "t"', "has both")]:
        (tmp_path / "client.toml").write_text(f'http_api = ["127.0.0.1:1"]\nidentity_token_file = "jwt"\n{text}')
        with pytest.raises(ValueError, match=cause):
            Assent.from_env("prod", config=tmp_path / "client.toml")
