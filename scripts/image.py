#!/usr/bin/env python3
"""Writes a container image of the programs, without a container engine:

    image.py FILE PROGRAMS [NAME]

FILE becomes an OCI archive, which `ctr images import`, `podman load`, `docker load` and `skopeo copy oci-archive:FILE` take. PROGRAMS has
the programs, built with `make dist` or `make release`. The image gets this system's C library, and Mozilla's CA certificates
or those in the file ASSENT_IMAGE_CA_FILE. The same inputs give the same image.
"""

import base64
import gzip
import hashlib
import io
import json
import os
import platform
import re
import shutil
import ssl
import sys
import tarfile
from pathlib import Path
from typing import Any

from materials import PRODUCT, Component, documents, output
from version import checked

PROGRAMS = ("assentd", "assent", "assent-verify", "assent-gateway", "assent-console")
# The public certificate authorities, for buckets, witnesses and tools behind HTTPS.
AUTHORITIES = "/etc/ssl/certs/ca-certificates.crt"
MOZILLA_AUTHORITIES = Path("/usr/share/ca-certificates/mozilla")
# The licences of the files that come from the build host, where Debian keeps them.
HOST_NOTICES = [Path("/usr/share/doc", name, "copyright") for name in ("libc6", "ca-certificates")]
HOST_NOTICES += [Path("/usr/share/common-licenses", name) for name in ("LGPL-2.1", "MPL-2.0")]
USER = 65532
ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}


class Archive:
    """A tar file whose bytes follow from what is put in."""

    def __init__(self) -> None:
        self._entries: list[tuple[tarfile.TarInfo, bytes]] = []
        self._folders: set[str] = set()

    def folder(self, path: str, owner: int = 0) -> None:
        if path in self._folders or path in ("", "."):
            return
        self.folder(str(Path(path).parent))
        self._folders.add(path)
        entry = tarfile.TarInfo(path)
        entry.type, entry.mode, entry.uid, entry.gid = tarfile.DIRTYPE, 0o755, owner, owner
        self._entries.append((entry, b""))

    def file(self, path: str, content: bytes, mode: int = 0o644) -> None:
        self.folder(str(Path(path).parent))
        entry = tarfile.TarInfo(path)
        entry.size, entry.mode = len(content), mode
        self._entries.append((entry, content))

    def finished(self) -> bytes:
        archive = io.BytesIO()
        with tarfile.open(fileobj=archive, mode="w", format=tarfile.PAX_FORMAT) as tar:
            for entry, content in self._entries:
                tar.addfile(entry, io.BytesIO(content))
        return archive.getvalue()


def libraries(program: Path) -> set[str]:
    """The shared libraries that a program is linked with, and what loads them."""
    return set(re.findall(r"(/\S+) \(0x", output("ldd", str(program))))


def destinations(shared: set[str]) -> dict[str, str]:
    """The host's libraries by their paths in the image. It has no ld.so.cache, so they all go beside the C library, except the loader."""
    directory = next((Path(path).parent for path in shared if Path(path).name == "libc.so.6"), Path("/lib"))
    return {path if "/ld-" in path else str(directory / Path(path).name): path for path in sorted(shared)}


def certificates(file: Path) -> list[str]:
    """The certificates of a PEM file, reformatted, because rustls silently skips one that is indented or follows a BOM."""
    try:
        text = file.read_text(encoding="latin-1")
        bodies = re.findall("-----BEGIN CERTIFICATE-----([^-]*)-----END CERTIFICATE-----", text)
        if not bodies or len(bodies) != text.count("-----BEGIN"):
            raise ValueError("it must contain only complete PEM certificates, in ASCII or UTF-8")
        found = [ssl.DER_cert_to_PEM_cert(base64.b64decode(body)) for body in bodies]
        ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).load_verify_locations(cadata="".join(found))
    except (OSError, ValueError) as error:
        raise SystemExit(f"cannot read CA certificates from {file.absolute()}: {error}") from None
    return found


def authorities() -> bytes:
    """The image's CA certificates. By default, those of Mozilla that the host trusts: its bundle can also have private CAs."""
    if chosen := os.environ.get("ASSENT_IMAGE_CA_FILE"):
        return "".join(certificates(Path(chosen).expanduser())).encode()
    public = {found for file in MOZILLA_AUTHORITIES.glob("*.crt") for found in certificates(file)}
    trusted = public and public.intersection(certificates(Path(AUTHORITIES)))
    if not trusted:
        raise SystemExit(
            "the image needs CA certificates: install Debian's ca-certificates, or set ASSENT_IMAGE_CA_FILE"
        )
    return "".join(sorted(trusted)).encode()


def host_packages() -> list[Component]:
    """The Debian packages that files come from. Scanners match advisories by name and version, not by hash."""
    if not shutil.which("dpkg-query"):
        return []
    licences = {"libc6": "LGPL-2.1-or-later"}
    if not os.environ.get("ASSENT_IMAGE_CA_FILE"):
        licences["ca-certificates"] = "MPL-2.0"
    kind = f"deb/{platform.freedesktop_os_release()['ID']}"
    return [
        Component(kind, name, output("dpkg-query", "--show", "--showformat=${Version} ", name).split()[0], licence, [])
        for name, licence in licences.items()
    ]


def layer(programs: Path, version: str) -> bytes:
    """The image's files: the programs, the libraries that they are linked with, and nothing to start besides them."""
    files = Archive()
    for name in PROGRAMS:
        files.file(f"usr/bin/{name}", (programs / name).read_bytes(), 0o755)
    shared = destinations(set().union(*(libraries(programs / name) for name in PROGRAMS)))
    from_host = {destination: Path(path).read_bytes() for destination, path in shared.items()}
    from_host[AUTHORITIES] = authorities()
    for name, content in from_host.items():
        files.file(name.lstrip("/"), content, 0o755 if name in shared else 0o644)
    files.file("etc/passwd", f"assent:x:{USER}:{USER}::/data:/nowhere\n".encode())
    files.file("etc/group", f"assent:x:{USER}:\n".encode())
    files.folder("data", USER)
    texts = documents(programs, version)
    bill = json.loads(texts["sbom.cdx.json"])
    added = [package.entry() for package in host_packages()]
    for name, content in from_host.items():
        hashes = [{"alg": "SHA-256", "content": hashlib.sha256(content).hexdigest()}]
        added.append({"type": "file", "bom-ref": name, "name": name, "hashes": hashes})
    bill["components"] += added
    next(it for it in bill["dependencies"] if it["ref"] == PRODUCT)["dependsOn"] += [it["bom-ref"] for it in added]
    for name, text in (texts | {"sbom.cdx.json": json.dumps(bill, indent=1)}).items():
        files.file(f"usr/share/doc/assent/{name}", text.encode())
    for notice in filter(Path.exists, HOST_NOTICES):
        files.file(str(notice).lstrip("/"), notice.read_bytes())
    return files.finished()


class Image:
    """An OCI layout, and beside it the file by which older engines find the same blobs."""

    def __init__(self) -> None:
        self._archive = Archive()

    def blob(self, content: bytes, media_type: str) -> dict[str, Any]:
        digest = hashlib.sha256(content).hexdigest()
        self._archive.file(f"blobs/sha256/{digest}", content)
        return {"mediaType": media_type, "digest": f"sha256:{digest}", "size": len(content)}

    def finished(
        self, manifest: dict[str, Any], name: str, config: dict[str, Any], layers: list[dict[str, Any]]
    ) -> bytes:
        named = {"io.containerd.image.name": name, "org.opencontainers.image.ref.name": name.rpartition(":")[2]}
        index = {"schemaVersion": 2, "manifests": [{**manifest, "annotations": named}]}
        paths = [f"blobs/{part['digest'].replace(':', '/')}" for part in (config, *layers)]
        older = [{"Config": paths[0], "RepoTags": [name], "Layers": paths[1:]}]
        self._archive.file("index.json", json.dumps(index).encode())
        self._archive.file("manifest.json", json.dumps(older).encode())
        self._archive.file("oci-layout", b'{"imageLayoutVersion":"1.0.0"}')
        return self._archive.finished()


def main() -> None:
    if len(sys.argv) < 3:
        raise SystemExit(__doc__)
    version = checked()
    name = sys.argv[3] if len(sys.argv) > 3 else f"localhost/assent:{version}"
    files = layer(Path(sys.argv[2]).resolve(), version)
    created = output("git", "log", "-1", "--format=%cd", "--date=format-local:%Y-%m-%dT%H:%M:%SZ").strip()
    labels = {
        "org.opencontainers.image.title": "assent",
        "org.opencontainers.image.description": "A replicated, tamper-evident decision ledger for fleets of AI agents",
        "org.opencontainers.image.version": version,
        "org.opencontainers.image.revision": output("git", "rev-parse", "HEAD").strip(),
        "org.opencontainers.image.licenses": "Apache-2.0",
    }
    image = Image()
    layers = [image.blob(gzip.compress(files, mtime=0), "application/vnd.oci.image.layer.v1.tar+gzip")]
    settings = {
        "architecture": ARCHITECTURES[platform.machine()],
        "os": "linux",
        "created": created,
        "config": {
            "Entrypoint": ["/usr/bin/assentd"],
            "Env": ["PATH=/usr/bin"],
            "User": f"{USER}:{USER}",
            "WorkingDir": "/data",
            "Labels": labels,
        },
        "rootfs": {"type": "layers", "diff_ids": [f"sha256:{hashlib.sha256(files).hexdigest()}"]},
    }
    config = image.blob(json.dumps(settings).encode(), "application/vnd.oci.image.config.v1+json")
    media_type = "application/vnd.oci.image.manifest.v1+json"
    manifest = {"schemaVersion": 2, "mediaType": media_type, "config": config, "layers": layers, "annotations": labels}
    described = image.blob(json.dumps(manifest).encode(), media_type)
    content = image.finished(described, name, config, layers)
    Path(sys.argv[1]).write_bytes(content)
    print(f"{name}: {len(content) // 1_000_000} MB in {sys.argv[1]}, {described['digest']}")


if __name__ == "__main__":
    main()
