// Hashes, signatures and encodings for proofs, on WebCrypto.

/** @typedef {Uint8Array<ArrayBuffer>} Bytes */

/** A proof that does not hold. */
export class NotProven extends Error {}

/** @param {string} text */
export const utf8 = text => /** @type {Bytes} */ (new TextEncoder().encode(text));

/** @param {Bytes} bytes */
export const toHex = bytes => Array.from(bytes, byte => byte.toString(16).padStart(2, "0")).join("");

/** @param {Bytes} bytes */
export const toBase64 = bytes => btoa(Array.from(bytes, byte => String.fromCharCode(byte)).join(""));

/**
 * @param {unknown} text
 * @param {number} length in bytes
 */
export function fromHex(text, length) {
  if (typeof text !== "string" || text.length !== 2 * length || /[^0-9a-f]/.test(text)) {
    throw new NotProven(`A value is not ${2 * length} hexadecimal digits.`);
  }
  return Uint8Array.from(text.match(/../g) ?? [], pair => parseInt(pair, 16));
}

/**
 * Accepts only the canonical, padded encoding.
 * @param {string} text
 */
export function fromBase64(text) {
  const isShaped = text.length % 4 === 0 && /^[A-Za-z0-9+/]+={0,2}$/.test(text);
  const bytes = Uint8Array.from(isShaped ? atob(text) : "", character => character.charCodeAt(0));
  if (!isShaped || toBase64(bytes) !== text) throw new NotProven("A value is not canonical base64.");
  return bytes;
}

/**
 * A 64-bit number in its only decimal form.
 * @param {unknown} text
 */
export function decimal(text) {
  if (typeof text !== "string" || !/^(0|[1-9][0-9]{0,19})$/.test(text) || BigInt(text) >= 2n ** 64n) {
    throw new NotProven("A size or position is not a decimal number.");
  }
  return BigInt(text);
}

/** @param {ArrayLike<number>[]} parts */
export async function sha256(...parts) {
  const joined = Uint8Array.from(parts.flatMap(part => Array.from(part)));
  return new Uint8Array(await crypto.subtle.digest("SHA-256", joined));
}

/**
 * Whether an Ed25519 signature is valid.
 * @param {Bytes} key
 * @param {string} text
 * @param {Bytes} signature
 */
export async function isSigned(key, text, signature) {
  const imported = await crypto.subtle.importKey("raw", key, "Ed25519", false, ["verify"]);
  return signature.length === 64 && crypto.subtle.verify("Ed25519", imported, signature, utf8(text));
}

/** @returns {Promise<"insecure" | "unsupported" | null>} the reason why this browser cannot check proofs */
export async function obstacle() {
  if (!globalThis.crypto?.subtle) return "insecure";
  const basePoint = fromHex(`58${"66".repeat(31)}`, 32);
  const imported = crypto.subtle.importKey("raw", basePoint, "Ed25519", false, ["verify"]);
  return imported.then(
    () => null,
    () => "unsupported",
  );
}
