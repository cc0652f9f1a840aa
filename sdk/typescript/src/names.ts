// Run ids, end users and the agent's description of itself, as the ledger accepts them.

import { createHash } from "node:crypto";
import { NAME, NAME_RULE } from "./taint.js";

const NAME_CHARACTERS_MAX = 128;
const USER_BYTES_MAX = 256;
/** The prefix of a run whose id is not in the ledger's alphabet. */
const ESCAPED = "esc#";

/** The id of a run or of an end user. */
export type Id = string | number | bigint;

function idText(id: unknown): string | undefined {
  if (typeof id === "bigint" || Number.isSafeInteger(id)) return String(id);
  return typeof id === "string" && id.isWellFormed() ? id : undefined;
}

/** A run's name in the ledger, from its id or from that name. */
export function runName(id: Id): string {
  if (id === "" || id === undefined || id === null) throw new TypeError("a run needs a name");
  const text = idText(id);
  if (text === undefined) throw new TypeError(`${JSON.stringify(id)} cannot name a run; give an integer or a string`);
  if (NAME.test(text)) return text;
  const hex = (other: string) => Buffer.from(other).toString("hex").toUpperCase().replace(/../g, "#$&");
  const escaped = ESCAPED + text.replace(/[^A-Za-z0-9._:/@-]+/g, hex);
  if (escaped.length <= NAME_CHARACTERS_MAX) return escaped;
  // After the prefix, no escape produces `##`.
  return `${escaped.slice(0, 62)}##${createHash("sha256").update(text).digest("hex")}`;
}

/** `runName` for a run in which calls are made: two ids never share one. */
export function ownRunName(id: Id): string {
  if (typeof id !== "string" || !id.startsWith(ESCAPED)) return runName(id);
  throw new TypeError(
    `${JSON.stringify(id)} cannot name a run, because ${ESCAPED} marks an escaped id; give the original id`,
  );
}

/** An end user, or an empty string for none. An empty id is refused, because it would merge all users who lack one. */
export function userName(user: Id | undefined): string {
  if (user === undefined) return "";
  const text = idText(user);
  if (text && Buffer.byteLength(text) <= USER_BYTES_MAX) return text;
  throw new TypeError(`an end user is an integer or a string of 1 to ${USER_BYTES_MAX} bytes`);
}

/** Checks the agent's description of itself. */
export function checkIdentity({ instanceId, promptHash }: { instanceId?: string; promptHash?: string }): void {
  if (instanceId && !(typeof instanceId === "string" && NAME.test(instanceId))) {
    throw new TypeError(`${JSON.stringify(instanceId)} cannot name an instance; give ${NAME_RULE}`);
  }
  if (promptHash && !(typeof promptHash === "string" && /^[0-9a-f]{64}$/.test(promptHash))) {
    throw new TypeError("promptHash is a SHA-256 digest in 64 lower-case hexadecimal digits");
  }
}
