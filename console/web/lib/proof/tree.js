// Leaf hashes and inclusion paths of the Merkle tree (RFC 9162, section 2.1).

import { NotProven, sha256 } from "./crypto.js";

/** @typedef {import("./crypto.js").Bytes} Bytes */
/** @typedef {{ side: "left" | "right", sibling: Bytes, parent: Bytes }} Level `side` is the sibling's */

/** @param {Bytes} leaf */
export const leafHash = leaf => sha256([0], leaf);

/**
 * Hashes a leaf up along its path.
 * @param {Bytes} leaf the leaf's hash
 * @param {bigint} index
 * @param {bigint} size
 * @param {Bytes[]} path
 * @returns {Promise<{ root: Bytes, levels: Level[] }>}
 */
export async function climb(leaf, index, size, path) {
  if (index >= size) throw new NotProven(`A checkpoint of size ${size} does not cover entry ${index}.`);
  /** @type {Level[]} */
  const levels = [];
  let [node, at, last] = [leaf, index, size - 1n];
  for (const sibling of path) {
    if (last === 0n) throw new NotProven("The inclusion path is too long for this tree.");
    const isLeft = at % 2n === 1n || at === last;
    node = await (isLeft ? sha256([1], sibling, node) : sha256([1], node, sibling));
    levels.push({ side: isLeft ? "left" : "right", sibling, parent: node });
    while (isLeft && at % 2n === 0n && at !== 0n) [at, last] = [at >> 1n, last >> 1n];
    [at, last] = [at >> 1n, last >> 1n];
  }
  if (last !== 0n) throw new NotProven("The inclusion path is too short for this tree.");
  return { root: node, levels };
}
