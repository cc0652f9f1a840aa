// Receipts: whether the ledger has signed what an answer says. All that is believed from the start is its name and its public root key.

import { createHash, createPublicKey, type KeyObject, verify } from "node:crypto";

/** A ledger, as it is pinned. */
export interface Pinned {
  origin: string;
  /** 64 hexadecimal digits. */
  rootKey: string;
}

/** Fields of an entry and of its body that have to say what an answer says. What is undefined is not compared. */
export interface Stated {
  entry: Record<string, string | undefined>;
  body: Record<string, string | undefined>;
}

/** A key that nodes sign receipts with, and the sizes of the ledger at which it counts. */
interface ReceiptKey {
  name: string;
  text: string;
  /** The same, ready for use: making it takes longer than a verification. */
  key: KeyObject;
  from: number;
  to: number;
}

interface Receipt {
  origin: string;
  key_name: string;
  first_seq: string;
  count: string;
  index: string;
  leaf: string;
  path: string[];
  root: string;
  signature: string;
}

export type Fields = Record<string, string | undefined>;

/** The bodies of the ledger's endorsements and retirements, unverified. */
export interface KeyChanges {
  endorsed: Fields[];
  retired: Fields[];
}

/** An answer that the ledger has not signed. */
export class NotProven extends Error {}

const VERIFIED_MAX = 64;

export class Trust {
  readonly #pinned: Pinned;
  readonly #changes: (minSize: number) => Promise<KeyChanges>;
  readonly #keys: ReceiptKey[] = [];
  /** The batch signatures that were verified last, with their texts and keys. */
  readonly #verified = new Map<string, KeyObject>();
  /** The request for any node's keys that is in flight; concurrent first calls share it. */
  #reading: Promise<void> | undefined;

  /** `changes` queries a node that has at least `minSize` entries. */
  constructor(pinned: Pinned, changes: (minSize: number) => Promise<KeyChanges>) {
    this.#pinned = pinned;
    this.#changes = changes;
  }

  /** Throws unless the receipt proves an entry that says what is stated. */
  async prove(document: string | undefined, { entry, body }: Stated): Promise<void> {
    if (!document) throw new NotProven("the response has no receipt");
    const leaf = await this.#leaf(receiptOf(exact(document)));
    for (const [stated, recorded] of [
      [entry, leaf],
      [body, leaf["body"]],
    ] as [Fields, Fields][]) {
      for (const [field, value] of Object.entries(stated)) {
        if (value !== undefined && value !== recorded[field]) {
          throw new NotProven(`${field} is ${value} in the response, but ${recorded[field]} in the recorded entry`);
        }
      }
    }
  }

  /** The entry that a receipt proves. */
  async #leaf(receipt: Receipt): Promise<Record<string, unknown>> {
    const { origin, first_seq, count, index, root, path, signature } = receipt;
    const key = await this.#key(receipt.key_name, Number(first_seq) + Number(count));
    const signed = `assent/receipt/1\n${origin}\n${first_seq}\n${count}\n${root}\n`;
    if (origin !== this.#pinned.origin || !this.#isSigned(signed, key, signature)) {
      throw new NotProven("the receipt's signature does not verify");
    }
    if (rootOf(hash(0, Buffer.from(receipt.leaf)), Number(index), Number(count), path) !== root) {
      throw new NotProven("the receipt was signed for other entries");
    }
    const leaf = exact(receipt.leaf) as Record<string, unknown>;
    if (leaf["origin"] !== origin || leaf["seq"] !== String(Number(first_seq) + Number(index))) {
      throw new NotProven("the receipt belongs to a different entry");
    }
    return leaf;
  }

  /** All receipts of a batch have the same signature, so it is verified once. */
  #isSigned(text: string, key: KeyObject, signature: string): boolean {
    const id = JSON.stringify([text, signature]);
    if (this.#verified.get(id) === key) return true;
    if (!isSigned(text, key, signature)) return false;
    if (this.#verified.size >= VERIFIED_MAX) this.#verified.clear();
    this.#verified.set(id, key);
    return true;
  }

  /** The key of a name that counts at a size. The ledger is asked again when there is none yet: nodes join. */
  async #key(name: string, size: number): Promise<KeyObject> {
    const find = () => this.#keys.find(key => key.name === name && key.from <= size && size <= key.to)?.key;
    if (!find()) await (this.#reading ??= this.#readKeys(0).finally(() => (this.#reading = undefined)));
    // That node may be lagging.
    if (!find()) await this.#readKeys(size);
    const key = find();
    if (!key) throw new NotProven(`the root key has not endorsed ${name}`);
    return key;
  }

  /** Reads the keys that the root key has endorsed. A node could withhold that one was retired; it could not invent one. */
  async #readKeys(minSize: number): Promise<void> {
    const { origin } = this.#pinned;
    const rootKey = keyObject(this.#pinned.rootKey);
    const { endorsed, retired } = await this.#changes(minSize);
    const forReceipts = ({ role }: Fields) => role === "receipt";
    const keys = endorsed.filter(forReceipts).map(body => {
      const { key_name = "", public_key = "", node = "-", from_size, to_size = "-", signature = "" } = body;
      const text = `assent/endorsement/1\n${origin}\nreceipt\n${key_name}\n${public_key}\n${node}\n${from_size}\n${to_size}\n`;
      if (!isSigned(text, rootKey, signature))
        throw new NotProven(`the root key's signature does not verify for ${key_name}`);
      return {
        name: key_name,
        text: public_key,
        key: keyObject(public_key),
        from: Number(from_size),
        to: to_size === "-" ? Infinity : Number(to_size),
      };
    });
    const retirements = retired.filter(forReceipts).filter(({ key_name, public_key, to_size, signature = "" }) => {
      const text = `assent/retirement/1\n${origin}\nreceipt\n${key_name}\n${public_key}\n${to_size}\n`;
      return isSigned(text, rootKey, signature);
    });
    // Known keys are kept as they are: a lagging node must not undo a retirement.
    for (const key of keys) {
      const same = ({ name, text, from }: ReceiptKey) => name === key.name && text === key.text && from === key.from;
      if (!this.#keys.some(same)) this.#keys.push(key);
    }
    for (const { key_name, public_key, to_size } of retirements) {
      const size = Number(to_size);
      const key = this.#keys.find(
        ({ name, text, from, to }) => name === key_name && text === public_key && from <= size && size <= to,
      );
      if (key) key.to = size;
    }
  }
}

/** Reads JSON whose text is the only one for its value: what names a field twice, for instance, is refused. */
export function exact(text: string): unknown {
  const value: unknown = JSON.parse(text);
  if (JSON.stringify(value) !== text) throw new NotProven("the record is not canonical JSON");
  return value;
}

function receiptOf(value: unknown): Receipt {
  const { path, ...texts } = value as Receipt;
  const isReceipt =
    Object.keys(texts).join() === "@v,count,first_seq,index,key_name,leaf,origin,root,signature" &&
    [...Object.values(texts), ...path].every(text => typeof text === "string");
  if (!isReceipt) throw new NotProven("the receipt has missing or invalid fields");
  return value as Receipt;
}

function keyObject(text: string): KeyObject {
  // The prefix says in DER that an Ed25519 key follows.
  return createPublicKey({ key: Buffer.from(`302a300506032b6570032100${text}`, "hex"), format: "der", type: "spki" });
}

function isSigned(text: string, key: KeyObject, signature: string): boolean {
  return verify(null, Buffer.from(text), key, Buffer.from(signature, "hex"));
}

function hash(kind: 0 | 1, ...parts: Buffer[]): Buffer {
  return createHash("sha256")
    .update(Buffer.concat([Buffer.of(kind), ...parts]))
    .digest();
}

/** The root to which a path leads from a leaf, as in RFC 9162, 2.1.3.2. Nothing when the path has not the length for it. */
export function rootOf(leaf: Buffer, index: number, count: number, path: string[]): string | undefined {
  let [node, at, last] = [leaf, index, count - 1];
  if (!(at >= 0 && at <= last)) return undefined;
  for (const text of path) {
    const sibling = Buffer.from(text, "hex");
    if (last === 0) return undefined;
    if (at % 2 === 1 || at === last) {
      node = hash(1, sibling, node);
      while (at % 2 === 0 && at !== 0) [at, last] = [at >> 1, last >> 1];
    } else {
      node = hash(1, node, sibling);
    }
    [at, last] = [at >> 1, last >> 1];
  }
  return last === 0 ? node.toString("hex") : undefined;
}
