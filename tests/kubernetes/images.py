"""Container images of this machine's programs. They are not compressed, because they are loaded only once."""

import hashlib
import json
import platform
import shutil
import sys
import tempfile
from pathlib import Path
from typing import Any

from cluster import Failure, run

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "scripts"))
from image import ARCHITECTURES, PROGRAMS, USER, Archive, Image, layer, libraries


def write(file: Path, name: str, files: bytes, process: dict[str, Any]) -> None:
    settings = {
        "architecture": ARCHITECTURES[platform.machine()],
        "os": "linux",
        "config": process,
        "rootfs": {"type": "layers", "diff_ids": [f"sha256:{hashlib.sha256(files).hexdigest()}"]},
    }
    image = Image()
    layers = [image.blob(files, "application/vnd.oci.image.layer.v1.tar")]
    config = image.blob(json.dumps(settings).encode(), "application/vnd.oci.image.config.v1+json")
    media_type = "application/vnd.oci.image.manifest.v1+json"
    manifest = {"schemaVersion": 2, "mediaType": media_type, "config": config, "layers": layers}
    file.write_bytes(image.finished(image.blob(json.dumps(manifest).encode(), media_type), name, config, layers))


def busybox(file: Path, name: str, *tools: str) -> None:
    """An image that sleeps, with a shell and further programs."""
    files, shared = Archive(), set()
    for applet in ("busybox", "sh"):
        files.file(f"bin/{applet}", Path("/bin/busybox").read_bytes(), 0o755)
    for tool in tools:
        if not (path := shutil.which(tool)):
            raise Failure(f"{tool} is missing; install it")
        files.file(f"bin/{tool}", Path(path).read_bytes(), 0o755)
        shared |= libraries(Path(path))
    for library in sorted(shared):
        files.file(library.lstrip("/"), Path(library).read_bytes(), 0o755)
    write(file, name, files.finished(), {"Cmd": ["/bin/busybox", "sleep", "infinity"], "Env": ["PATH=/bin"]})


def assent(file: Path, name: str, programs: Path) -> None:
    """The files of the release image, with stripped copies of any build's programs."""
    with tempfile.TemporaryDirectory() as stripped:
        for program in PROGRAMS:
            run("strip", "-o", Path(stripped, program), programs / program)
        files = layer(Path(stripped), "test")
    write(file, name, files, {"Entrypoint": ["/usr/bin/assentd"], "Env": ["PATH=/usr/bin"], "User": f"{USER}:{USER}"})
