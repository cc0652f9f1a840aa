// Signed checkpoints and their cosignatures (docs/formats/seals-and-checkpoints.md).

import { NotProven, decimal, fromBase64, fromHex, isSigned, sha256, toHex, utf8 } from "./crypto.js";
import { isValidAt } from "./keyring.js";

/** @typedef {import("./crypto.js").Bytes} Bytes */
/** @typedef {import("./keyring.js").Keyring} Keyring */
/** @typedef {{ name: string, id: string, payload: Bytes }} SignatureLine */
/** @typedef {{ text: string, lines: SignatureLine[] }} Note */
/** @typedef {Note & { size: bigint, root: Bytes }} Checkpoint */

const [ED25519, COSIGNATURE] = [1, 4];
const SIGNATURE_LINES_MAX = 100;

/**
 * Splits a C2SP signed note. It verifies nothing.
 * @param {string} note
 * @returns {Note}
 */
export function parseNote(note) {
  const end = note.lastIndexOf("\n\n") + 1;
  const signatures = note.slice(end + 1, -1).split("\n");
  if (!end || !note.endsWith("\n") || /[\0-\t\v-\x1f]/.test(note) || signatures.length > SIGNATURE_LINES_MAX) {
    throw new NotProven("The checkpoint is not a signed note.");
  }
  if (new Set(signatures).size < signatures.length) throw new NotProven("The checkpoint repeats a signature.");
  const lines = signatures.map(line => {
    const [, name, encoded] = /^— ([^\s+]+) (\S+)$/.exec(line) ?? [];
    if (!name) throw new NotProven("The checkpoint has a malformed signature line.");
    const bytes = fromBase64(encoded);
    return { name, id: toHex(bytes.slice(0, 4)), payload: bytes.slice(4) };
  });
  return { text: note.slice(0, end), lines };
}

/**
 * The line that claims to be by a key, if there is one.
 * @param {Note} note
 * @param {{ name: string, key: string }} signer
 * @param {number} algorithm
 */
async function lineOf(note, { name, key }, algorithm) {
  const id = toHex((await sha256(utf8(`${name}\n`), [algorithm], fromHex(key, 32))).slice(0, 4));
  const lines = note.lines.filter(line => line.name === name && line.id === id);
  if (lines.length > 1) throw new NotProven(`${name} signed the checkpoint twice.`);
  return lines.at(0);
}

/**
 * Requires a key's Ed25519 signature on a note.
 * @param {Note} note
 * @param {{ name: string, key: string }} signer
 */
export async function verifyNote(note, signer) {
  const line = await lineOf(note, signer, ED25519);
  if (!line || !(await isSigned(fromHex(signer.key, 32), note.text, line.payload))) {
    throw new NotProven("The checkpoint has no valid signature by the ledger's log key.");
  }
}

/**
 * A checkpoint that the log key signed while that key was valid.
 * @param {Keyring} keyring
 * @param {string} text
 * @returns {Promise<Checkpoint>}
 */
export async function verifyCheckpoint(keyring, text) {
  const note = parseNote(text);
  const [origin, digits, encoded, ...rest] = note.text.split("\n");
  if (rest.length !== 1) throw new NotProven("The checkpoint does not have exactly three lines.");
  if (origin !== keyring.origin) throw new NotProven("The checkpoint belongs to another ledger.");
  const [size, root] = [decimal(digits), fromBase64(encoded)];
  if (root.length !== 32) throw new NotProven("The checkpoint's root is not a SHA-256 hash.");
  const log = keyring.keys.find(key => key.role === "log" && isValidAt(key, size));
  if (!log) throw new NotProven(`No log key is valid at size ${size}: it was retired or never endorsed.`);
  await verifyNote(note, log);
  return { ...note, size, root };
}

/**
 * The distinct nodes that cosigned a checkpoint, and the endorsed keys that signed outside their interval.
 * @param {Keyring} keyring
 * @param {Checkpoint} checkpoint
 */
export async function cosigners(keyring, checkpoint) {
  /** @type {Map<string, bigint>} the time in seconds, by the key's name */
  const valid = new Map();
  /** @type {Set<string>} */
  const outside = new Set();
  for (const key of keyring.keys.filter(key => key.role === "cosigner")) {
    const line = await lineOf(checkpoint, key, COSIGNATURE);
    if (!line) continue;
    const time = line.payload.length === 72 ? new DataView(line.payload.buffer).getBigInt64(0) : 0n;
    const message = `cosignature/v1\ntime ${time}\n${checkpoint.text}`;
    if (time < 1n || !(await isSigned(fromHex(key.key, 32), message, line.payload.slice(8)))) {
      throw new NotProven(`The cosignature of ${key.name} is invalid.`);
    }
    if (isValidAt(key, checkpoint.size)) valid.set(key.name, time);
    else outside.add(key.name);
  }
  return { valid, outside: [...outside].filter(name => !valid.has(name)) };
}
