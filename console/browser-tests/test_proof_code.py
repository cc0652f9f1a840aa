"""The browser's proof code against the golden vectors, and against forgeries that a dishonest console could send."""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from playwright.sync_api import Browser, Page

from visits import Console, Visits

VECTORS = Path(__file__).resolve().parents[2] / "testdata/vectors"
MODULES = """
const [C, T, K, N, V] = await Promise.all(
  ["crypto", "tree", "keyring", "checkpoint", "verify"].map(name => import(`/assets/lib/proof/${name}.js`)));
const holds = async check => { try { return (await check()) !== false; } catch { return false; } };
const accepted = async (cases, check) => {
  const results = await Promise.all(cases.map(each => holds(() => check(each))));
  return cases.filter((_, at) => results[at]).map(each => each.why ?? each.name ?? "");
};
"""


def vector(name: str) -> Any:
    return json.loads((VECTORS / f"{name}.json").read_text())


@pytest.fixture(scope="module")
def page(browser: Browser, console: Console) -> Iterator[Page]:
    visits = Visits(browser)
    yield visits.open(console, None, "/sign-in")
    visits.close()


def run(page: Page, script: str, **data: Any) -> Any:
    return page.evaluate(f"async ({{ {', '.join(data)} }}) => {{ {MODULES} {script} }}", data)


def test_tree_and_entry_vectors(page: Page) -> None:
    script = """
    const bytes = hex => C.fromHex(hex, hex.length / 2);
    const rootOf = async (leaf, { index, size, path }) =>
      C.toHex((await T.climb(leaf, BigInt(index), BigInt(size), path.map(bytes))).root);
    const valid = await accepted(tree.inclusion, async each =>
      (await rootOf(await T.leafHash(bytes(tree.leaves_hex[each.index])), each)) ===
        tree.roots.find(root => root.size === each.size).root);
    const invalid = await accepted(tree.invalid.filter(each => each.proof === "inclusion"),
      async each => (await rootOf(bytes(each.leaf_hash), each)) === each.root);
    const leaves = await Promise.all(entries.map(async each => C.toHex(await T.leafHash(C.utf8(each.leaf)))));
    return [valid.length, invalid, leaves];
    """
    tree, entries = vector("tree/tree"), vector("entry/entries")["valid"]
    expected = [len(tree["inclusion"]), [], [each["leaf_hash"] for each in entries]]
    assert run(page, script, tree=tree, entries=entries) == expected


def test_key_checkpoint_and_cosignature_vectors(page: Page) -> None:
    script = """
    const root = JSON.parse(genesis.body).root_key;
    const ring = async (count = keys.endorsed.length) => {
      const keyring = await K.Keyring.create(root, genesis.body);
      for (const { body } of keys.endorsed.slice(0, count)) await keyring.endorse(body);
      return keyring;
    };
    const keyring = await ring();
    const cosigned = async line =>
      N.cosigners(keyring, await N.verifyCheckpoint(keyring, `${checkpoint.note}${line}\\n`));
    const signer = { name: checkpoint.origin, key: K.parseRootKey(note.vkey) };
    await N.verifyNote(N.parseNote(note.note), signer);
    const { size, root: hash } = await N.verifyCheckpoint(keyring, checkpoint.note);
    const retired = await ring();
    await retired.retire(keys.retired.body);
    return {
      checkpoint: [String(size), C.toHex(hash)],
      cosigners: [...(await cosigned(cosignature.line)).valid].map(([name, time]) => [name, String(time)]),
      retired: String(retired.keys[0].to),
      accepted: [
        ...(await accepted(genesis.refused, each => K.Keyring.create(root, each.text))),
        ...(await accepted(keys.refused, async each =>
          (await ring({ "one key in two roles": 2, "missing field": 0 }[each.why] ?? 1)).endorse(each.text))),
        ...(await accepted(note.refused, each => N.verifyNote(N.parseNote(each.text), signer))),
        ...(await accepted(checkpoint.refused, each => N.verifyCheckpoint(keyring, each.text))),
        ...(await accepted(cosignature.refused, each => cosigned(each.text))),
      ],
    };
    """
    checkpoint, cosignature = vector("checkpoint/checkpoint"), vector("cosignature/cosignature")
    keys = {"genesis": vector("endorsement/genesis"), "keys": vector("endorsement/endorsement")}
    assert run(page, script, checkpoint=checkpoint, cosignature=cosignature, note=vector("note/note"), **keys) == {
        "checkpoint": [checkpoint["size"], checkpoint["root"]],
        "cosigners": [[cosignature["key_name"], cosignature["time"]]],
        "retired": "50",
        "accepted": [],
    }


# A ledger of two entries with a quorum of two among three nodes. The test holds every key, so it can sign forgeries.
LEDGER = """
const origin = "ledger.test";
const newKey = async name => {
  const pair = await crypto.subtle.generateKey("Ed25519", true, ["sign"]);
  const raw = new Uint8Array(await crypto.subtle.exportKey("raw", pair.publicKey));
  const sign = async text => new Uint8Array(await crypto.subtle.sign("Ed25519", pair.privateKey, C.utf8(text)));
  return { name, raw, hex: C.toHex(raw), sign, node: name.split("/")[2], role: name === origin ? "log" : "cosigner" };
};
const [root, stranger, log] = await Promise.all(["root", "root", origin].map(newKey));
const [a, b, c, spare] = await Promise.all([..."abca"].map(id => newKey(`${origin}/node/${id.repeat(16)}`)));
const signed = async (fields, lines, by = root) =>
  JSON.stringify({ ...fields, signature: C.toHex(await by.sign(`${lines.join("\\n")}\\n`)) });
const named = key => ({ key_name: key.name, public_key: key.hex, role: key.role });
const endorse = async (key, by, from = "0") => ({ retires: false, body: await signed(
  { algorithm: "ed25519", from_size: from, node: key.node, ...named(key) },
  ["assent/endorsement/1", origin, key.role, key.name, key.hex, key.node ?? "-", from, "-"], by) });
const retire = async (key, size, by) => ({ retires: true, body: await signed(
  { ...named(key), to_size: size }, ["assent/retirement/1", origin, key.role, key.name, key.hex, size], by) });
const numbers = { kernel_version: 1, quorum: 2, seal_entries: 9, seal_seconds: 9, interval_max_seconds: 9 };
const genesis = await signed(
  { ...numbers, origin, root_key: root.hex }, ["assent/genesis/1", origin, root.hex, ...Object.values(numbers)]);
const leaves = ["0", "1"].map(seq => JSON.stringify({ "@v": "assent/entry/1", body: "deny", origin, seq }));
const hashes = await Promise.all(leaves.map(leaf => T.leafHash(C.utf8(leaf))));
const text = `${origin}\\n2\\n${C.toBase64(await C.sha256([1], ...hashes))}\\n`;
const line = async (key, time = 1, by = key) => {
  const id = (await C.sha256(C.utf8(`${key.name}\\n`), [key.node ? 4 : 1], key.raw)).slice(0, 4);
  const payload = key.node
    ? [0, 0, 0, 0, 0, 0, 0, time, ...(await by.sign(`cosignature/v1\\ntime ${time}\\n${text}`))]
    : await by.sign(text);
  return `— ${key.name} ${C.toBase64(Uint8Array.from([...id, ...payload]))}\\n`;
};
const note = async (...lines) => ({ checkpoint: `${text}\\n${(await Promise.all(lines)).join("")}` });
const changes = await Promise.all([log, a, b, c].map(key => endorse(key)));
const after = async (...more) => ({ changes: [...changes, ...(await Promise.all(more))] });
const proof = { leaf: leaves[1], path: [C.toHex(hashes[0])], genesis, changes };
const valid = { rootKey: root.hex, seq: "1", ...proof, ...(await note(line(log), line(a), line(b))) };
"""

FORGERIES = {
    "{ leaf: leaves[1].replace('deny', 'allow') }": "does not lead from these bytes",
    "{ leaf: leaves[0], path: [C.toHex(hashes[1])] }": "not entry 1",
    "{ path: [C.toHex(hashes[1])] }": "does not lead from these bytes",
    "{ path: [] }": "too short",
    "{ path: null }": "malformed",
    "{ rootKey: stranger.hex }": "different root key",
    "{ rootKey: stranger.hex, genesis: genesis.replace(root.hex, stranger.hex) }": "did not sign the ledger's name",
    "{ genesis: genesis.replace('\"quorum\":2', '\"quorum\":1') }": "did not sign the ledger's name",
    "note(line(log, 1, stranger), line(a), line(b))": "no valid signature",
    "note(line(a), line(b))": "no valid signature",
    "note(line(log), line(a))": "Only 1 of the 2",
    "note(line(log), line(a), line(a))": "repeats a signature",
    "note(line(log), line(a, 1), line(a, 2))": "twice",
    "note(line(log), line(a), line(spare))": "Only 1 of the 2",
    "note(line(log), line(a), line(b, 1, stranger), line(c))": "is invalid",
    "after(endorse(spare, stranger))": "did not sign the endorsement",
    "after(endorse(spare))": "overlap",
    "after(retire(c, '1', stranger))": "did not sign the retirement",
    "after(retire(log, '1'))": "No log key is valid",
    "after(retire(b, '1'))": "outside their interval",
    # One node's old and new key are not two nodes.
    "{ ...(await after(retire(a, '2'), endorse(spare, root, '3'))), "
    "...(await note(line(log), line(a), line(spare))) }": "Only 1 of the 2",
}


def test_every_forgery_fails_for_its_own_reason(page: Page) -> None:
    genuine = ["{}", "after(retire(b, '2'))", "note(line(log), line(c), line(spare), line(b))"]
    cases = ", ".join(f"await ({each})" for each in [*genuine, *FORGERIES])
    script = f"""{LEDGER}
    const results = [{cases}].map(forged => ({{ ...valid, ...forged }})).map(it => V.verify(it.rootKey, it.seq, it));
    return (await Promise.all(results)).map(result => [result.entry?.fields.body ?? null, result.failure ?? null]);
    """
    results = run(page, script)
    assert results[: len(genuine)] == [["deny", None]] * len(genuine)
    for (forgery, reason), (entry, failure) in zip(FORGERIES.items(), results[len(genuine) :], strict=True):
        assert entry is None and reason in failure, (forgery, failure)
