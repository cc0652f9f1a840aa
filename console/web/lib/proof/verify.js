// Checks that an entry is in the ledger of a root key. Everything in the proof is untrusted.

import { cosigners, verifyCheckpoint } from "./checkpoint.js";
import { NotProven, decimal, fromHex, toBase64, toHex, utf8 } from "./crypto.js";
import { Keyring } from "./keyring.js";
import { climb, leafHash } from "./tree.js";

/**
 * @typedef {object} Proof
 * @property {string} leaf
 * @property {string[]} path
 * @property {string} checkpoint
 * @property {string} genesis
 * @property {{ retires: boolean, body: string }[]} changes
 */

/**
 * What was established, in the order of the steps. The first missing member is the step that failed.
 * @typedef {object} Verification
 * @property {Keyring} [ledger]
 * @property {{ endorsed: number, retired: number }} [keys]
 * @property {import("./checkpoint.js").Checkpoint} [checkpoint]
 * @property {Awaited<ReturnType<typeof cosigners>>} [quorum]
 * @property {string} [leaf] the leaf's hash
 * @property {import("./tree.js").Level[]} [path]
 * @property {{ text: string, fields: Record<string, any> }} [entry] decoded from the proven bytes; only if all steps passed
 * @property {string} [failure]
 */

/**
 * @param {string} rootKey in hexadecimal, from the reader
 * @param {string} seq the position that the reader asked for
 * @param {Proof} proof
 * @returns {Promise<Verification>}
 */
export async function verify(rootKey, seq, proof) {
  /** @type {Verification} */
  const result = {};
  try {
    const keyring = (result.ledger = await Keyring.create(rootKey, proof.genesis));
    for (const { retires, body } of proof.changes) await (retires ? keyring.retire(body) : keyring.endorse(body));
    result.keys = { endorsed: keyring.keys.length, retired: proof.changes.length - keyring.keys.length };

    const checkpoint = (result.checkpoint = await verifyCheckpoint(keyring, proof.checkpoint));
    const quorum = await cosigners(keyring, checkpoint);
    if (quorum.valid.size < keyring.quorum) {
      const outside = quorum.outside.length
        ? ` Keys outside their interval do not count: ${quorum.outside.join(", ")}.`
        : "";
      throw new NotProven(`Only ${quorum.valid.size} of the ${keyring.quorum} required nodes cosigned.${outside}`);
    }
    result.quorum = quorum;

    const bytes = utf8(proof.leaf);
    const text = new TextDecoder().decode(bytes);
    const fields = JSON.parse(text);
    if (fields["@v"] !== "assent/entry/1" || fields.origin !== keyring.origin || fields.seq !== seq) {
      throw new NotProven(`The bytes are not entry ${seq} of this ledger.`);
    }
    const hash = await leafHash(bytes);
    result.leaf = toHex(hash);

    const path = proof.path.map(sibling => fromHex(sibling, 32));
    const { root, levels } = await climb(hash, decimal(seq), checkpoint.size, path);
    if (toHex(root) !== toHex(checkpoint.root)) {
      throw new NotProven(
        "The path does not lead from these bytes to the signed root. The entry or the path was changed.",
      );
    }
    return { ...result, path: levels, entry: { text, fields } };
  } catch (error) {
    return { ...result, failure: error instanceof NotProven ? error.message : "The proof is malformed." };
  }
}

/**
 * The proof as a C2SP tlog-proof file, which `assent check-proof` reads.
 * @param {string} seq
 * @param {Proof} proof
 */
export function tlogProof(seq, proof) {
  const path = proof.path.map(hash => toBase64(fromHex(hash, 32)));
  return [
    "c2sp.org/tlog-proof@v1",
    `extra ${toBase64(utf8(proof.leaf))}`,
    `index ${seq}`,
    ...path,
    "",
    proof.checkpoint,
  ].join("\n");
}
