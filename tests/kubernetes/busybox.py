#!/usr/bin/env python3
"""Writes a container image of this machine's busybox: busybox.py FILE. By itself it sleeps, as the first container of each pod does."""

import gzip
import hashlib
import json
import platform
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "scripts"))
from image import ARCHITECTURES, Archive, Image

files = Archive()
for name in ("busybox", "sh"):
    files.file(f"bin/{name}", Path("/bin/busybox").read_bytes(), 0o755)
layer = files.finished()
settings = {
    "architecture": ARCHITECTURES[platform.machine()],
    "os": "linux",
    "config": {"Cmd": ["/bin/busybox", "sleep", "infinity"], "Env": ["PATH=/bin"]},
    "rootfs": {"type": "layers", "diff_ids": [f"sha256:{hashlib.sha256(layer).hexdigest()}"]},
}
image = Image()
layers = [image.blob(gzip.compress(layer, mtime=0), "application/vnd.oci.image.layer.v1.tar+gzip")]
config = image.blob(json.dumps(settings).encode(), "application/vnd.oci.image.config.v1+json")
media_type = "application/vnd.oci.image.manifest.v1+json"
manifest = {"schemaVersion": 2, "mediaType": media_type, "config": config, "layers": layers}
described = image.blob(json.dumps(manifest).encode(), media_type)
Path(sys.argv[1]).write_bytes(image.finished(described, "localhost/busybox:1", config, layers))
