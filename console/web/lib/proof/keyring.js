// The keys that a root key vouches for (docs/formats/keys-and-endorsements.md).

import { NotProven, decimal, fromBase64, fromHex, isSigned, toHex } from "./crypto.js";

/** @typedef {import("./crypto.js").Bytes} Bytes */
/** @typedef {{ role: string, name: string, key: string, from: bigint, to: bigint | null }} EndorsedKey */

const GENESIS_NUMBERS = ["kernel_version", "quorum", "seal_entries", "seal_seconds", "interval_max_seconds"];
const KEY_FIELDS = ["key_name", "public_key", "role", "signature"];

/**
 * A root key from 64 hexadecimal digits or a C2SP verifier key.
 * @param {string} text
 * @returns {string | null} the key in lower-case hexadecimal
 */
export function parseRootKey(text) {
  const trimmed = text.trim();
  if (/^[0-9a-f]{64}$/i.test(trimmed)) return trimmed.toLowerCase();
  const encoded = /^[^+\s]+\+[0-9a-f]{8}\+([A-Za-z0-9+/]{44})$/.exec(trimmed)?.[1];
  const bytes = encoded ? fromBase64(encoded) : null;
  return bytes?.[0] === 1 ? toHex(bytes.slice(1)) : null;
}

/**
 * @param {EndorsedKey} key
 * @param {bigint} size
 */
export const isValidAt = (key, size) => key.from <= size && (key.to === null || size <= key.to);

/**
 * A canonical JSON object with known fields. No value has a line break, so each is one line of the signed text.
 * @param {string} text
 * @param {string[]} required
 * @param {string[]} [optional]
 * @returns {Record<string, any>}
 */
function record(text, required, optional = []) {
  const body = JSON.parse(text);
  const fields = Object.entries(body);
  const isValid =
    JSON.stringify(body) === text &&
    required.every(name => name in body) &&
    fields.every(([name]) => required.includes(name) || optional.includes(name)) &&
    fields.every(([name, value]) =>
      GENESIS_NUMBERS.includes(name)
        ? Number.isInteger(value) && value >= 1
        : typeof value === "string" && /^[!-~]+$/.test(value),
    );
  if (!isValid) throw new NotProven("A key record has missing, unknown or invalid fields.");
  return body;
}

/**
 * @param {string} rootKey
 * @param {unknown[]} lines
 * @param {string} signature
 */
function isSignedByRoot(rootKey, lines, signature) {
  return isSigned(fromHex(rootKey, 32), `${lines.join("\n")}\n`, fromHex(signature, 64));
}

export class Keyring {
  /** @type {EndorsedKey[]} */
  keys = [];

  /**
   * @param {string} rootKey
   * @param {string} origin
   * @param {number} quorum
   */
  constructor(rootKey, origin, quorum) {
    this.rootKey = rootKey;
    this.origin = origin;
    this.quorum = quorum;
  }

  /**
   * The keyring of the ledger whose genesis the root key signed.
   * @param {string} rootKey
   * @param {string} genesis the body of entry 0
   */
  static async create(rootKey, genesis) {
    const body = record(genesis, [...GENESIS_NUMBERS, "origin", "root_key", "signature"]);
    if (body.root_key !== rootKey) {
      throw new NotProven(
        "This ledger has a different root key. Either the key or the ledger is not the one you expect.",
      );
    }
    const lines = ["assent/genesis/1", body.origin, rootKey, ...GENESIS_NUMBERS.map(name => body[name])];
    if (!(await isSignedByRoot(rootKey, lines, body.signature))) {
      throw new NotProven("The root key did not sign the ledger's name and quorum.");
    }
    return new Keyring(rootKey, body.origin, body.quorum);
  }

  /** @param {string} text the body of an `assent.key.endorsed` entry */
  async endorse(text) {
    const body = record(text, [...KEY_FIELDS, "algorithm", "from_size"], ["node", "to_size"]);
    const { role, key_name: name, public_key: key, node, from_size, to_size } = body;
    const lines = ["assent/endorsement/1", this.origin, role, name, key, node ?? "-", from_size, to_size ?? "-"];
    if (!(await isSignedByRoot(this.rootKey, lines, body.signature))) {
      throw new NotProven(`The root key did not sign the endorsement of ${name}.`);
    }
    // The name follows from the node, so distinct cosigner names are distinct nodes.
    const names = new Map([
      ["log", node === undefined && this.origin],
      ["cosigner", node && `${this.origin}/node/${node}`],
      ["receipt", node && `${this.origin}/receipt/${node}`],
    ]);
    const added = { role, name, key, from: decimal(from_size), to: to_size === undefined ? null : decimal(to_size) };
    if (body.algorithm !== "ed25519" || names.get(role) !== name || !isValidAt(added, added.from)) {
      throw new NotProven(`The endorsement of ${name} has an invalid algorithm, name or interval.`);
    }
    if (key === this.rootKey || this.keys.some(known => known.key === key && known.name !== name)) {
      throw new NotProven(`The key of ${name} already has another role or name.`);
    }
    const overlaps = (/** @type {EndorsedKey} */ known) => isValidAt(known, added.from) || isValidAt(added, known.from);
    if (this.keys.some(known => known.name === name && overlaps(known))) {
      throw new NotProven(`Two endorsements of ${name} overlap.`);
    }
    this.keys.push(added);
  }

  /** @param {string} text the body of an `assent.key.retired` entry */
  async retire(text) {
    const { role, key_name: name, public_key: key, to_size, signature } = record(text, [...KEY_FIELDS, "to_size"]);
    if (
      !(await isSignedByRoot(this.rootKey, ["assent/retirement/1", this.origin, role, name, key, to_size], signature))
    ) {
      throw new NotProven(`The root key did not sign the retirement of ${name}.`);
    }
    const size = decimal(to_size);
    const retired = this.keys.find(
      known => known.role === role && known.name === name && known.key === key && isValidAt(known, size),
    );
    if (!retired) throw new NotProven(`The retirement of ${name} matches no endorsement.`);
    retired.to = size;
  }
}
