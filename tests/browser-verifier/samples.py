"""The evidence and reports in testdata, and ways to pack and forge them."""

import hashlib
import io
import random
import tarfile
import zipfile
from base64 import b64encode
from dataclasses import dataclass
from pathlib import Path

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

TESTDATA = Path(__file__).parents[2] / "testdata"
FORMATS = ("zip", "tar", "tar.gz")

Files = dict[str, bytes]


@dataclass(frozen=True)
class Sample:
    files: Files
    root_key: str


def unpack(path: Path) -> Files:
    with tarfile.open(path) as archive:
        return {it.name.removeprefix("./"): archive.extractfile(it).read() for it in archive if it.isfile()}


def below(files: Files, directory: str) -> Files:
    return {name.split("/", 1)[1]: files[name] for name in sorted(files) if name.startswith(f"{directory}/")}


STORED = {it.name.removesuffix(".tar.gz"): unpack(it) for it in sorted(TESTDATA.glob("evidence/*.tar.gz"))}
SAMPLES = {
    f"{stored}/{directory}": Sample(below(files, directory), files["root.pub"].decode())
    for stored, files in STORED.items()
    for directory in sorted(name.removesuffix("/contents") for name in files if name.endswith("/contents"))
}


def pack(files: Files, kind: str = "tar.gz", prefix: str = "case/") -> tuple[str, bytes]:
    """The name and content of an archive."""
    output = io.BytesIO()
    if kind == "zip":
        with zipfile.ZipFile(output, "w") as archive:
            for name, content in files.items():
                archive.writestr(zipfile.ZipInfo(prefix + name), content, zipfile.ZIP_DEFLATED)
    else:
        with tarfile.open(fileobj=output, mode="w:gz" if kind == "tar.gz" else "w") as archive:
            for name, content in files.items():
                member = tarfile.TarInfo(prefix + name)
                member.size = len(content)
                archive.addfile(member, io.BytesIO(content))
    return f"case.{kind}", output.getvalue()


def sign(files: Files, about: list[str]) -> bytes:
    """A new `contents` file. Anyone can sign one, so a forger does."""
    key, signer = Ed25519PrivateKey.from_private_bytes(bytes(range(32))), b"assent/evidence"
    public = key.public_key().public_bytes_raw()
    listed = [f"{name} {hashlib.sha256(it).hexdigest()} {len(it)}" for name, it in files.items() if name != "contents"]
    head = files["contents"].decode().split("\n")[:2]
    lines = [*head, public.hex(), f"about {len(about)}", *about, f"files {len(listed)}", *sorted(listed), ""]
    text = "\n".join(lines).encode()
    key_id = hashlib.sha256(signer + b"\n\x01" + public).digest()[:4]
    return b"%s\n%s %s %s\n" % (text, "\N{EM DASH}".encode(), signer, b64encode(key_id + key.sign(text)))


def statement(files: Files) -> list[str]:
    lines = files["contents"].decode().split("\n")
    return lines[4 : 4 + int(lines[3].removeprefix("about "))]


def edit(content: bytes, rng: random.Random) -> bytes:
    at, lines = rng.randrange(len(content) or 1), content.splitlines(keepends=True)
    line = rng.randrange(len(lines) or 1)
    digit = rng.choice([index for index, byte in enumerate(content) if byte in b"0123456789"] or [0])
    return rng.choice(
        [
            content[:at] + bytes(byte ^ 1 << rng.randrange(8) for byte in content[at : at + 1]) + content[at + 1 :],
            content[:at],
            content[:at] + b"<script>alert(1)</script>" + content[at:],
            # A number that needs more than WebAssembly's 32-bit `usize`.
            content[:digit] + b"4294967297" + content[digit + 1 :],
            content.replace(b"\n", b"\r\n"),
            b"".join(lines[:line] + lines[line + 1 :]),
            b"".join(lines[: line + 1] + lines[line:]),
        ]
    )


def tamper(seed: int) -> tuple[Sample, tuple[str, bytes]]:
    """A sample, and an archive of it with one change. Most are signed again, so that the checks after the list's run too."""
    rng = random.Random(seed)
    sample = rng.choice(list(SAMPLES.values()))
    files, about = dict(sample.files), statement(sample.files)
    # Each kind of file is equally likely, however many proofs there are.
    group = rng.choice(sorted({name.split("/")[0] for name in files} - {"contents"}))
    name = rng.choice([name for name in files if name.split("/")[0] == group])
    change = rng.choice(["edit"] * 5 + ["remove", "swap", "add", "statement", "list", "archive"])
    if change == "edit":
        files[name] = edit(files[name], rng)
    elif change == "remove":
        del files[name]
    elif change == "swap":
        other = rng.choice(sorted(set(files) - {name, "contents"}))
        files[name], files[other] = files[other], files[name]
    elif change == "add":
        files[rng.choice(["notes.html", f"{name}.bak", f"{name}/inner", name.upper(), ".DS_Store"])] = files[name]
    elif change == "statement":
        about = edit("\n".join(about).encode(), rng).decode(errors="replace").splitlines()
    if change == "statement" or rng.random() < 0.8:
        files["contents"] = sign(files, about)
    if change == "list":
        files["contents"] = edit(files["contents"], rng)
    archive, content = pack(files, rng.choice(FORMATS))
    return sample, (archive, edit(content, rng) if change == "archive" else content)
