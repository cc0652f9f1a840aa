"""A real Keycloak with one stock realm, its administration API, and a person's browser."""

import atexit
import functools
import html
import json
import os
import re
import secrets
from http.cookiejar import CookieJar, DefaultCookiePolicy
from pathlib import Path
from typing import Any
from urllib.parse import urlencode, urljoin
from urllib.request import HTTPCookieProcessor, OpenerDirector, ProxyHandler, Request, build_opener

from local_cluster import DEADLINE_SECONDS, Process, free_port, get

PASSWORD = secrets.token_hex()


def browser() -> OpenerDirector:
    # Like a real browser, it sends secure cookies to loopback.
    cookies = CookieJar(DefaultCookiePolicy(secure_protocols=("http",)))
    return build_opener(ProxyHandler({}), HTTPCookieProcessor(cookies))


def sign_in(url: str, user: str) -> str:
    """Opens an address and submits each form as the user. Returns the first page without a form, or with a refusal."""
    opener, data = browser(), None
    for _ in range(4):
        with opener.open(url, data, DEADLINE_SECONDS) as response:
            url, page = response.url, response.read().decode()
        form = re.search(r'<form [^>]*action="([^"]+)"', page)
        if not form or "Invalid username or password" in page:
            return str(page)
        hidden = dict(re.findall(r'<input type="hidden" name="([^"]+)" value="([^"]*)"', page))
        url = urljoin(url, html.unescape(form[1]))
        data = urlencode({**hidden, "username": user, "password": PASSWORD, "accept": "Yes"}).encode()
    raise AssertionError(f"the sign-in does not end: {page}")


class Keycloak:
    def __init__(self, log: Path) -> None:
        port = free_port()
        self.url = f"http://127.0.0.1:{port}"
        self.issuer = f"{self.url}/realms/corp"
        script = Path(os.environ["KEYCLOAK_HOME"]) / "bin/kc.sh"
        command = ["sh", str(script), "start-dev", "--http-host=127.0.0.1", f"--http-port={port}"]
        admin = {"KC_BOOTSTRAP_ADMIN_USERNAME": "admin", "KC_BOOTSTRAP_ADMIN_PASSWORD": PASSWORD}
        self.process = Process(command, log, {**os.environ, **admin})
        self.process.until("Keycloak responds", lambda: get(port, "/realms/master"), 10 * DEADLINE_SECONDS)

    def admin(self, method: str, path: str, body: Any = None) -> str:
        """Calls the administration API below /admin/realms. Returns the id of the resource that it created."""
        form = {"grant_type": "password", "client_id": "admin-cli", "username": "admin", "password": PASSWORD}
        endpoint = f"{self.url}/realms/master/protocol/openid-connect/token"
        with browser().open(endpoint, urlencode(form).encode(), DEADLINE_SECONDS) as response:
            token = json.load(response)["access_token"]
        headers = {"authorization": f"Bearer {token}", "content-type": "application/json"}
        data = json.dumps(body).encode() if body else None
        request = Request(f"{self.url}/admin/realms{path}", data, headers, method=method)
        with browser().open(request, timeout=DEADLINE_SECONDS) as response:
            return str(response.headers.get("location", "").rpartition("/")[2])

    def introspect(self, client: str, token: str) -> Any:
        """The claims of an access token, as a confidential client sees them."""
        form = urlencode({"client_id": client, "client_secret": PASSWORD, "token": token}).encode()
        with browser().open(
            f"{self.issuer}/protocol/openid-connect/token/introspect", form, DEADLINE_SECONDS
        ) as response:
            return json.load(response)

    def add_client(self, name: str, has_groups_in_token: bool) -> None:
        """Registers a public client with a group membership mapper, as docs/operating/login.md describes."""
        config = {"claim.name": "groups", "full.path": "true", "userinfo.token.claim": "true"}
        config["id.token.claim"] = json.dumps(has_groups_in_token)
        mapper = {"name": "groups", "protocol": "openid-connect", "protocolMapper": "oidc-group-membership-mapper"}
        client = {
            "clientId": name,
            "publicClient": True,
            "redirectUris": ["http://127.0.0.1/callback"],
            "attributes": {"pkce.code.challenge.method": "S256", "oauth2.device.authorization.grant.enabled": "true"},
            "protocolMappers": [{**mapper, "config": config}],
        }
        self.admin("POST", "/corp/clients", client)

    def add_user(self, user: str, name: str, groups: list[str]) -> str:
        """Creates an account with a verified address, and returns its id."""
        first, last = name.split()
        account = {"username": user, "firstName": first, "lastName": last, "enabled": True, "groups": groups}
        address = {"email": f"{user}@corp.example", "emailVerified": True}
        password = {"credentials": [{"type": "password", "value": PASSWORD}]}
        return self.admin("POST", "/corp/users", account | address | password)


@functools.cache
def shared_keycloak() -> Keycloak:
    """One Keycloak with the realm `corp` for all tests, because it is slow to start."""
    keycloak = Keycloak(Path(os.environ["ASSENT_RUNS"]) / "keycloak.log")
    atexit.register(keycloak.process.stop)
    keycloak.admin("POST", "", {"realm": "corp", "enabled": True})
    return keycloak
