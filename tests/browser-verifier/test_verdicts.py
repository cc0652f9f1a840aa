"""The page and the command line give the same exit code and the same text."""

import hashlib
import io
import subprocess
import tarfile
import time
import zipfile
from collections import Counter

import pytest

from conftest import File, Verifiers
from samples import FORMATS, SAMPLES, STORED, TESTDATA, below, pack, sign, statement, tamper, unpack

REPORT = SAMPLES["report-1/asserted"]
ARCHIVE = below(STORED["report-1"], "archive")
CHECKPOINT = max(name for name in ARCHIVE if name.endswith("/checkpoint"))


@pytest.mark.parametrize("kind", FORMATS)
@pytest.mark.parametrize("name", SAMPLES)
def test_sample(verifiers: Verifiers, name: str, kind: str) -> None:
    sample = SAMPLES[name]
    result = verifiers.agree(pack(sample.files, kind), root_key=sample.root_key)
    has_format = any(line.startswith("page ") for line in statement(sample.files))
    assert result.code in ((0, 20, 21, 22) if has_format else (14,))
    assert verifiers.page.locator("iframe").count() == has_format


def test_200_tamperings(verifiers: Verifiers) -> None:
    codes: Counter[int] = Counter()
    for seed in range(200):
        print("seed", seed)
        sample, archive = tamper(seed)
        codes[verifiers.agree(archive, root_key=sample.root_key).code] += 1
        for frame in verifiers.page.locator("iframe").all():
            assert frame.get_attribute("srcdoc").startswith(sample.files["index.html"].decode())
    print(codes)
    # A few changes are harmless, such as one to a tar file's padding.
    assert {2, 10, 12, 14} <= set(codes) and sum(codes[code] for code in (0, 20, 21, 22)) < 20


def test_the_forgers_signature_is_accepted(verifiers: Verifiers) -> None:
    """Otherwise most tamperings would test only the list's signature."""
    sample = SAMPLES["evidence-3/run"]
    files = {**sample.files, "contents": sign(sample.files, statement(sample.files))}
    assert verifiers.agree(pack(files), root_key=sample.root_key).code == 0
    signer = sample.files["contents"].decode().split("\n")[2]
    assert verifiers.agree(pack(files), root_key=sample.root_key, signer=signer).code == 14


def test_keys(verifiers: Verifiers) -> None:
    sample = SAMPLES["evidence-3/run"]
    assert verifiers.agree(pack(sample.files), root_key=REPORT.root_key).code == 14
    assert verifiers.agree(pack(sample.files), root_key="not a key").code == 2
    assert verifiers.agree(pack(sample.files), root_key=sample.root_key, approver_key=f"bank={'ab' * 32}").code == 14


def test_external_records_and_assertions(verifiers: Verifiers) -> None:
    def agree(**options: str | list[File]) -> tuple[int, str]:
        result = verifiers.agree(pack(REPORT.files), root_key=REPORT.root_key, **options)
        return result.code, result.text

    copy = [("copy.zip", pack(ARCHIVE, "zip")[1])]
    kept = [("kept", ARCHIVE[CHECKPOINT]), ("first", ARCHIVE[min(it for it in ARCHIVE if it.endswith("/checkpoint"))])]
    assert "\n  outside " in agree(archive=copy, known_checkpoint=kept)[1]
    other = SAMPLES["evidence-3/run"].files["entries/11.tlog-proof"].split(b"\n\n", 1)[1]
    assert agree(known_checkpoint=[("other", other)])[0] == 12
    assert "is not a receipt" in agree(receipt=[("receipts", b"{}\n")])[1]
    assert agree(payloads=[("payloads", STORED["report-1"]["payloads"])])[0] == 20
    assert "This assertion is yours" in agree(assertions="never ran tool db.drop")[1]


def test_archives_and_mixed_directories(verifiers: Verifiers) -> None:
    assert verifiers.agree(pack(ARCHIVE), root_key=REPORT.root_key).code == 0
    assert verifiers.page.locator("iframe").count() == 0
    for path in [*TESTDATA.glob("evidence/*.tar.gz"), TESTDATA / "expiry/archive.tar.gz"]:
        verifiers.agree((path.name, path.read_bytes()), root_key=unpack(path)["root.pub"].decode())
    sample = SAMPLES["evidence-3/run"]
    for name, code in (("notes.txt", 0), ("index.html", 2)):
        files = {f"case/{path}": content for path, content in sample.files.items()} | {name: b"unverified"}
        assert verifiers.agree(pack(files, prefix=""), root_key=sample.root_key).code == code
        assert verifiers.page.locator(".verdict.valid").count() == 0


CURVE = "ec -pkeyopt ec_paramgen_curve:"
PSS = "-sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:digest"
RSA_OID, ML_DSA_OID = bytes.fromhex("06092a864886f70d010101"), bytes.fromhex("0609608648016503040312")
HASHES = ("sha256", "sha384", "sha512")
# The issuer's key and its signing options, then the signer's key and its digest.
ALGORITHMS = [
    *[
        (key, f"-{it}", key, it)
        for key in (f"{CURVE}P-256", f"{CURVE}P-384", f"{CURVE}P-521", "rsa:2048")
        for it in HASHES
    ],
    *[("rsa:2048", f"-{it} {PSS}", f"{CURVE}P-256", it) for it in HASHES],
    ("ed25519", "", "rsa:4096", "sha256"),
]


@pytest.mark.parametrize(
    ("issuer", "options", "signer", "digest"), [*ALGORITHMS, ("ed25519", "", "rsa:1024", "sha256")]
)
def test_timestamps(verifiers: Verifiers, issuer: str, options: str, signer: str, digest: str) -> None:
    """The page has its own implementation of these signatures."""

    def openssl(arguments: str) -> bytes:
        return subprocess.check_output(["openssl", *arguments.split()], cwd=verifiers.directory)

    request = "req -config /dev/null -x509 -nodes -days 1 -newkey"
    root, impostor = (
        openssl(f"{request} {issuer} -subj /CN=root -keyout {name}.key -addext basicConstraints=critical,CA:TRUE")
        for name in ("root", "impostor")
    )
    verifiers.save(("root.pem", root))
    purpose = "-addext extendedKeyUsage=critical,timeStamping"
    openssl(
        f"{request} {signer} -subj /CN=tsa -keyout tsa.key -out tsa.pem -CA root.pem -CAkey root.key {purpose} {options}"
    )
    verifiers.save(("tsa.cnf", b"[tsa]\ndefault_tsa=tsa\nserial=serial\ndefault_policy=1.2.3\ndigests=sha256\n"))
    text = ARCHIVE[CHECKPOINT].split(b"\n\n")[0] + b"\n"
    openssl(f"ts -query -sha256 -digest {hashlib.sha256(text).hexdigest()} -cert -no_nonce -out query")
    stamp = openssl(f"ts -reply -config tsa.cnf -queryfile query -signer tsa.pem -inkey tsa.key -{digest}")

    def with_stamp(stamp: bytes) -> File:
        name = f"{CHECKPOINT.split('/')[0]}/witness/{int(text.split()[1]):020}-{hashlib.sha256(stamp).hexdigest()}.tsr"
        return pack({**ARCHIVE, name: stamp})

    def accepts(stamp: bytes, authority: bytes) -> bool:
        trust = {"root_key": REPORT.root_key, "time_authority": [("root.pem", authority)]}
        return verifiers.agree(with_stamp(stamp), **trust).code == 0

    assert accepts(stamp, root) == (signer != "rsa:1024")
    assert not accepts(stamp, impostor)
    assert not accepts(stamp[:-1] + bytes([stamp[-1] ^ 1]), root)
    if signer.startswith("rsa"):
        # Few versions of OpenSSL create ML-DSA keys, so the signer's key is only relabelled.
        archive = with_stamp(stamp.replace(RSA_OID, ML_DSA_OID))
        result = verifiers.in_page(archive, root_key=REPORT.root_key, time_authority=[("root.pem", root)])
        assert result.code == 2 and "ML-DSA" in result.text
        verifiers.agree(archive, root_key=REPORT.root_key)


def zeros(sizes: list[int]) -> File:
    output = io.BytesIO()
    with zipfile.ZipFile(output, "w", zipfile.ZIP_DEFLATED) as archive:
        for index, size in enumerate(sizes):
            archive.writestr(f"case/{index}", bytes(size))
    return "zeros.zip", output.getvalue()


def link() -> File:
    output, member = io.BytesIO(), tarfile.TarInfo("case/index.html")
    member.type, member.linkname = tarfile.SYMTYPE, "../other.html"
    with tarfile.open(fileobj=output, mode="w") as archive:
        archive.addfile(member)
    return "link.tar", output.getvalue()


REFUSED = {
    "one large file": (lambda: zeros([300 << 20]), "unpacks to more than 256 MiB"),
    "many files": (lambda: zeros([1 << 20] * 300), "unpacks to more than 256 MiB"),
    "deep directories": (
        lambda: pack({f"{n}/{'d/' * 1900}f": b"" for n in range(200)}),
        "unpacks to more than 256 MiB",
    ),
    "parent in zip": (lambda: pack({"../../outside": b"x"}, "zip"), "is outside the directory"),
    "parent in tar": (lambda: pack({"../../outside": b"x"}, "tar"), "is outside the directory"),
    "absolute": (lambda: pack({"outside": b"x"}, "zip", "/"), "is outside the directory"),
    "link": (link, "is a link"),
    "duplicate": (lambda: pack({"index.html": b"1", "INDEX.html": b"2"}), "occurs twice"),
    "long name": (lambda: pack({"n" * 256: b"x"}), "cannot be unpacked"),
}


@pytest.mark.parametrize("name", REFUSED)
def test_a_hostile_archive_is_refused_quickly(verifiers: Verifiers, name: str) -> None:
    make, reason = REFUSED[name]
    archive, start = make(), time.monotonic()
    result = verifiers.in_page(archive, root_key=REPORT.root_key)
    assert time.monotonic() - start < 10
    assert result.code == 2 and reason in result.text
    # A disk takes long to create that many directories.
    if name != "deep directories":
        verifiers.agree(archive, root_key=REPORT.root_key)
