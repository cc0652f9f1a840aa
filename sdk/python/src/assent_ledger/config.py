"""Where the ledger is and who asks: `client.toml`, as the command line reads it."""

from __future__ import annotations

import os
import re
import secrets
import ssl
import tomllib
from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import partial
from pathlib import Path

from .connection import Target
from .errors import Undecided
from .identity import Identity
from .svid import Svid
from .trust import Pinned

KEY = re.compile("[0-9a-f]{64}")
KEYS = {
    "endpoints",
    "http_api",
    "ca",
    "cert",
    "key",
    "token_file",
    "identity_token_file",
    "identity_role",
    "svid_cert",
    "svid_key",
    "root_key",
    "origin",
    "domain",
    "tenant",
}


class Nodes:
    """The configured nodes, of which any can be asked; after a failure it is the next one's turn."""

    def __init__(
        self, targets: list[Target], pinned: Pinned | None, new_tls: Callable[[], ssl.SSLContext] | None = None
    ) -> None:
        self.pinned = pinned
        self._targets = targets
        self._at = 0
        self._new_tls = new_tls

    @property
    def now(self) -> Target:
        # gevent and eventlet replace the class, and a context of the original one cannot wrap their sockets.
        if self._new_tls and type(self._targets[0].tls) is not ssl.SSLContext:
            try:
                context = self._new_tls()
            except ValueError as error:
                raise Undecided("NOT_CONFIGURED", str(error)) from error
            self._targets = [replace(target, tls=context) for target in self._targets]
        return self._targets[self._at]

    def find(self) -> Target:
        return self.now

    def lost(self, target: Target) -> None:
        if target is self.now:
            self._at = (self._at + 1) % len(self._targets)


class Offline:
    """No ledger."""

    now = None
    pinned = None

    def __init__(self, token_file: str | os.PathLike[str] | None) -> None:
        self._token = read_secret(Path(token_file)).strip() if token_file else ""

    def token(self) -> str:
        if not self._token:
            raise Undecided(
                "NOT_CONFIGURED", "an argument has a hidden value; give Assent.offline the agent's token_file"
            )
        return self._token

    def find(self) -> Target:
        raise Undecided("NOT_CONFIGURED", "Assent.offline() has no ledger, and can only replay a saved recording")

    def lost(self, target: Target) -> None:
        pass


def read(file: Path, http_api: str | None = None, token_file: str | os.PathLike[str] | None = None) -> Nodes:
    """Reads a `client.toml`; what is given besides wins over it. Paths in the file are relative to its folder."""
    try:
        said = tomllib.loads(file.read_text(encoding="utf-8"))
    except (OSError, ValueError) as error:
        raise ValueError(f"cannot read {file}: {error}") from error
    if unknown := said.keys() - KEYS:
        raise ValueError(f"{file}: {', '.join(sorted(unknown))} is not known")
    addresses = http_api.split(",") if http_api else said.get("http_api", [])
    if not addresses:
        raise ValueError("no address for HTTP/JSON is configured; set ASSENT_HTTP_API to the node's listen.http_api")
    identity = None if token_file else identity_of(said, file)
    if identity:
        token = secrets.token_hex(32)
    else:
        token = read_secret(Path(token_file) if token_file else path_of(said, file, "token_file")).strip()
    # Nodes may take the token alone (`listen.http_api_certificates`).
    has_certificate = bool(said.get("cert") or said.get("key"))
    own = (path_of(said, file, "cert"), path_of(said, file, "key")) if has_certificate else None
    new_tls = partial(tls, path_of(said, file, "ca"), own)
    context = new_tls()
    targets = [Target(url(address), token, context, said.get("domain"), identity) for address in addresses]
    return Nodes(targets, pinned(said, file), new_tls)


def identity_of(said: Mapping[str, str], file: Path) -> Identity | None:
    """The identity token or SVID, if it is the configured credential."""
    if said.get("svid_cert") or said.get("svid_key"):
        if said.get("token_file") or said.get("identity_token_file"):
            raise ValueError(f"{file} has both an SVID and a token file; remove one")
        if not all(said.get(name) for name in ("svid_cert", "svid_key", "origin", "tenant")):
            raise ValueError(f"{file}: an SVID needs svid_cert, svid_key, origin and tenant")
        cert, key = (path_of(said, file, name) for name in ("svid_cert", "svid_key"))
        return Identity(Svid(cert, key, said["origin"], said["tenant"]), said["tenant"], said.get("identity_role", ""))
    if not said.get("identity_token_file"):
        return None
    if said.get("token_file"):
        raise ValueError(f"{file} has both token_file and identity_token_file; remove one")
    if not said.get("tenant"):
        raise ValueError(f"{file} names identity_token_file without tenant; give both")
    path = path_of(said, file, "identity_token_file")
    return Identity(path, said["tenant"], said.get("identity_role", ""))


def pinned(said: Mapping[str, str], file: Path) -> Pinned | None:
    """What answers are verified against. The root key is given itself, or as the name of its file."""
    if not said.get("root_key"):
        return None
    if not said.get("origin"):
        raise ValueError(f"{file} names root_key without origin; give both")
    key = said["root_key"]
    if not KEY.fullmatch(key):
        path = path_of(said, file, "root_key")
        try:
            key = path.read_text(encoding="utf-8").strip()
        except (OSError, ValueError) as error:
            raise ValueError(f"cannot read the root key: {error}") from error
        if not KEY.fullmatch(key):
            raise ValueError(f"{path} contains no public key")
    return Pinned(said["origin"], key)


def path_of(said: Mapping[str, str], file: Path, key: str) -> Path:
    """A path that the configuration names. It stays valid if the process changes its directory."""
    if not said.get(key):
        raise ValueError(f"{file} names no {key}")
    return file.absolute().parent / said[key]


def url(address: str) -> str:
    """An address as a URL. Nodes speak TLS only."""
    host = address.strip().removeprefix("https://").rstrip("/")
    read = re.fullmatch(r"(?:\[[0-9a-fA-F:.]+\]|[^/@?#:\[\]\s]+)(?::([0-9]{1,5}))?", host)
    if not read or not 0 < int(read[1] or 443) < 1 << 16:
        raise ValueError(f"{address!r} is not a valid address; give HOST:PORT")
    return f"https://{host}"


def tls(ca: Path, own: tuple[Path, Path] | None) -> ssl.SSLContext:
    """Trusts the ledger's own authority and nobody else, and shows the client's certificate, if it has one."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    if own:
        read_secret(own[1])
    try:
        context.load_verify_locations(ca)
        if own:
            context.load_cert_chain(*own)
    except OSError as error:
        names = " and ".join(str(path) for path in (ca, *(own or ())[:1]))
        raise ValueError(f"cannot use the certificates {names}: {error}") from error
    return context


def read_secret(path: Path) -> str:
    """Reads a file that only its owner may read, or besides a group of this process: so Kubernetes mounts secrets."""
    try:
        found = path.stat()
        text = path.read_text(encoding="utf-8")
    except (OSError, ValueError) as error:
        raise ValueError(f"cannot read {path}: {error}") from error
    if os.name == "posix":
        mode = found.st_mode & 0o777
        is_own_group = found.st_gid == os.getegid() or found.st_gid in os.getgroups()
        if mode & 0o077 and not (mode & 0o037 == 0 and is_own_group):
            raise ValueError(f"{path} is readable by others (mode {mode:o}); run: chmod 600 {path}")
    if not text.strip():
        raise ValueError(f"{path} is empty")
    return text
