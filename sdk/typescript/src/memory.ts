// One namespace of the memory firewall, also in front of a user's own store (docs/policy/memory.md).

import { createHash } from "node:crypto";
import { candidatesOf } from "./documents.js";
import { Denied } from "./errors.js";
import { denialOf, encoded, jsonOf, type Operations } from "./operations.js";
import { checkOptions, whole } from "./options.js";
import { collecting, failure, given, type Json, typeNames } from "./outputs.js";
import { REASONS } from "./reasons.js";
import type { GovernedCall } from "./replay.js";
import { type Label, NAME, NAME_RULE, taintLabel } from "./taint.js";

const CLASSIFICATIONS = ["none", "internal", "confidential", "secret"] as const;
const RELEASE_ITEMS_MAX = 64;
const ABSENT = ["MEMORY_UNKNOWN", "MEMORY_EXPIRED"];
const ITEM_REASONS = [...ABSENT, "MEMORY_QUARANTINED", "MEMORY_CLASSIFICATION"];
/** How many ids are looked up for the warning that no result was recorded. */
const LOOKUPS_MAX = 16;
const UNRECORDED = ["warn", "withhold", "release"] as const;

export type Classification = (typeof CLASSIFICATIONS)[number];

export interface WriteOptions {
  labels?: readonly Label[];
  classification?: Classification;
  ttlSeconds?: number;
  /** The key is the id of a document in your own store, and the value describes it. */
  external?: boolean;
}

export interface MemoryWrite {
  seq: number;
  version: number;
  expires: string;
  /** Whether the value is tainted, and unreadable until an admin restores it. */
  quarantined: boolean;
}

/** A document that the firewall did not release. */
export interface Withheld {
  key: string;
  reason: string;
}

export interface RetrieverOptions<D> {
  /** A document's id in the store. */
  id?: (document: D) => unknown;
  labels?: readonly Label[] | ((document: D) => readonly Label[]);
  classification?: Classification | ((document: D) => Classification | undefined);
  /** The highest classification to release. */
  clearance?: Classification;
  /** What to do with documents without a recorded write. `warn`, the default, releases them, and warns if the first search finds no others. */
  unrecorded?: (typeof UNRECORDED)[number];
  onWithheld?: (withheld: Withheld) => unknown;
  /** Rebuilds a document from its JSON in a replay. */
  revive?: (json: any) => D;
}

/** A document on its way through the firewall. */
interface Found<D> {
  document: D;
  ids: string[];
  /** Its ids, and the other values under which it may have been recorded. */
  keys: string[];
  labels: Json[];
  classification: Classification;
  withheld?: Withheld;
}

/** A retriever's options, and whether it remains to be seen if the documents' ids are the keys of recorded writes. */
type Retriever<D> = RetrieverOptions<D> & { checksIds: boolean };

/** A namespace. Each access is decided and recorded, and throws `Denied` unless it is allowed. */
export class Memory {
  readonly #operations: Operations;

  constructor(
    readonly namespace: string,
    operations: Operations,
  ) {
    if (typeof namespace !== "string" || !NAME.test(namespace)) throw new TypeError(`a namespace has ${NAME_RULE}`);
    this.#operations = operations;
  }

  /** The name under which the ledger knows a key or a document's id: itself if it is a valid name, otherwise its SHA-256. */
  key(key: unknown): string {
    if (key === undefined || key === null || key === "" || typeof key === "boolean")
      throw new TypeError(`${JSON.stringify(key)} cannot be a key`);
    const json = key instanceof Uint8Array ? Buffer.from(key).toString("hex") : jsonOf(key);
    const name = typeof json === "string" ? json : JSON.stringify(json);
    return NAME.test(name) ? name : `sha256:${createHash("sha256").update(name).digest("hex")}`;
  }

  /** Stores a value as JSON. */
  async write(key: unknown, value: unknown, options: WriteOptions = {}): Promise<MemoryWrite> {
    checkOptions("write", options, ["labels", "classification", "ttlSeconds", "external"]);
    const [args, labels] = [{ key: this.key(key), value: jsonOf(value) }, this.#operations.labels(options.labels)];
    const said = given({
      classification: checked(options.classification) !== "none" && options.classification,
      external: Boolean(options.external),
      ttl_seconds: options.ttlSeconds !== undefined && whole("ttlSeconds", options.ttlSeconds),
    });
    const call = this.#call("write", args, { ...said, labels });
    return this.#operations.do(call, async runId => {
      const request = { ...said, key: args.key, value_base64: encoded(args.value), labels: labels.map(taintLabel) };
      const { seq, details } = await this.#access(call, runId, "write", request);
      return { seq, version: Number(details.version), expires: details.expires, quarantined: "quarantined" in details };
    });
  }

  /** The value, or `undefined` if it is missing or expired. The run acquires the value's labels. */
  async read<T = unknown>(key: unknown, options: { clearance?: Classification } = {}): Promise<T | undefined> {
    checkOptions("read", options, ["clearance"]);
    const call = this.#call("read", { key: this.key(key) }, { clearance: checked(options.clearance) });
    const read = async (runId: string) => {
      const { value, value_base64 } = await this.#access(call, runId, "read", { ...call.options, key: this.key(key) });
      return value_base64 === undefined ? value : parsed(Buffer.from(value_base64, "base64"));
    };
    return this.#operations.do(call, read).catch(error => unlessAmong(ABSENT, error, undefined));
  }

  /** Removes a value, and returns whether there was one. Its payload stays in the ledger until it is erased. */
  async forget(key: unknown): Promise<boolean> {
    const request = { key: this.key(key) };
    const call = this.#call("forget", request);
    const forgotten = this.#operations.do(call, runId => this.#access(call, runId, "forget", request));
    return forgotten.then(
      () => true,
      error => unlessAmong(ABSENT, error, false),
    );
  }

  /** Puts the firewall in front of a function that searches your own store. The result has only the released documents. */
  retriever<A extends unknown[], D>(
    search: (...args: A) => Iterable<D> | Promise<Iterable<D>>,
    options: RetrieverOptions<D> = {},
  ): (...args: A) => Promise<D[]> {
    if (typeof search !== "function") throw new TypeError("retriever takes the function that searches the store");
    checkOptions("retriever", options, [
      "id",
      "labels",
      "classification",
      "clearance",
      "unrecorded",
      "onWithheld",
      "revive",
    ]);
    if (!UNRECORDED.includes(options.unrecorded ?? "warn"))
      throw new TypeError(`unrecorded is one of ${UNRECORDED.join(", ")}`);
    const retriever = { ...options, checksIds: options.unrecorded !== "release" };
    const [clearance, { revive }] = [checked(options.clearance), options];
    const revived = (types: string[]) => (value: Json) => {
      if (!revive && types.length > 0)
        throw new TypeError(`JSON does not restore ${types.join(", ")}; give the retriever \`revive\``);
      return { ...value, documents: value.documents.map((json: unknown) => (revive ? revive(json) : json)) };
    };
    return async (...args) => {
      const call = this.#call("search", { query: args.map(jsonOf) }, { clearance });
      const found = await this.#operations.do(
        call,
        runId => this.#search(call, runId, () => search(...args), retriever),
        revived,
      );
      for (const each of found.withheld) options.onWithheld?.(each);
      return found.documents;
    };
  }

  async #search<D>(call: GovernedCall, runId: string, search: () => unknown, retriever: Retriever<D>) {
    const ask = () =>
      this.#access(call, runId, "read", { ...call.options, query_base64: encoded(call.arguments?.query) });
    const [query, inner, since] = [await ask(), [] as number[], performance.now()];
    let [duration_ms, hasReleased] = [0, false];
    const note = (outcome: Json) =>
      this.#operations.note(call, runId, { outcome: { ...outcome, duration_ms }, inner }, query.seq);
    const release = async (keys: (readonly [Found<D>, string])[], hasLabels: boolean) => {
      for (let start = 0; start < keys.length; start += RELEASE_ITEMS_MAX) {
        const batch = keys.slice(start, start + RELEASE_ITEMS_MAX);
        const items = batch.map(([{ labels, classification }, id]) => ({
          id,
          labels: hasLabels ? labels : [],
          classification,
        }));
        // A release uses up its query.
        const { event_id } = hasReleased ? await collecting(inner, ask) : query;
        hasReleased = true;
        const reasons = await this.#release(runId, event_id, items);
        for (const [at, [each, key]] of batch.entries())
          if (reasons[at]) each.withheld ??= { key, reason: reasons[at] };
      }
    };
    const found = { documents: [] as D[], withheld: [] as Withheld[] };
    try {
      const result = await collecting(inner, async () => search()).finally(() => {
        duration_ms = Math.round(performance.now() - since);
      });
      if (typeof result !== "object" || !(Symbol.iterator in Object(result))) {
        throw new TypeError("the search must return a list of documents; wrap it in a function that does");
      }
      const all = [...(result as Iterable<D>)].map(document => this.#found(document, retriever));
      // A document that is withheld for one key must not taint the run through another.
      const isFinal = retriever.unrecorded !== "withhold" && all.every(({ keys }) => keys.length === 1);
      await release(
        all.flatMap(each => each.keys.map(key => [each, key] as const)),
        isFinal,
      );
      await collecting(inner, () => this.#lookUp(runId, all, retriever));
      const labelled = all.filter(each => each.labels.length > 0 && !isFinal && !each.withheld);
      await release(
        labelled.map(each => [each, each.ids[0] ?? ""] as const),
        true,
      );
      found.documents = all.filter(each => !each.withheld).map(each => each.document);
      found.withheld = all.flatMap(each => each.withheld ?? []);
    } catch (error) {
      await note(error instanceof Denied ? denialOf(error) : { type: "error", ...failure(error) }).catch(
        () => undefined,
      );
      throw error;
    }
    let outcome: Json = { type: "unavailable", why: "json" };
    try {
      outcome = { type: "result", value: JSON.parse(JSON.stringify(found)), types: typeNames(found.documents) };
    } catch {
      // The agent gets its documents all the same.
    }
    await note(outcome);
    return found;
  }

  /** Why each item is withheld; empty for one that is released. */
  async #release(runId: string, query_decision: string, items: Json[]): Promise<string[]> {
    try {
      const { details } = await this.#access(this.#call("release", { items }), runId, "release", {
        query_decision,
        items,
      });
      const [released, codes] = [
        details.released?.split(",") ?? [],
        Object.fromEntries((details.withheld ?? "").split(",").map((pair: string) => pair.split(":"))),
      ];
      return items.map((_, at) => (released.includes(String(at)) ? "" : (REASONS[codes[at]] ?? "MEMORY_UNKNOWN")));
    } catch (error) {
      return unlessAmong(
        ITEM_REASONS,
        error,
        items.map(() => (error as Denied).codes?.[0]?.name ?? "MEMORY_UNKNOWN"),
      );
    }
  }

  /** Finds out whether the released documents were recorded, which a release does not report. */
  async #lookUp<D>(runId: string, all: Found<D>[], retriever: Retriever<D>): Promise<void> {
    const hasRecord = async (keys: string[]) => {
      for (const key of keys) {
        const call = this.#call("read", { key }, { clearance: retriever.clearance });
        const read = this.#access(call, runId, "read", { ...call.options, key });
        if (await read.catch(error => unlessAmong(ITEM_REASONS, error, false))) return true;
      }
      return false;
    };
    // The caller's own classification can withhold a document that was never recorded.
    let isKnown = all.some(({ withheld }) => withheld && withheld.reason !== "MEMORY_CLASSIFICATION");
    const [released, withholds] = [all.filter(each => !each.withheld), retriever.unrecorded === "withhold"];
    const ids = [...new Set(released.flatMap(each => each.ids))];
    for (const each of withholds ? released : []) {
      if (await hasRecord(each.ids)) isKnown = true;
      else each.withheld = { key: each.ids[0] ?? "", reason: "MEMORY_UNKNOWN" };
    }
    if (!retriever.checksIds || (ids.length === 0 && !isKnown)) return;
    isKnown ||= !withholds && (await hasRecord(ids.slice(0, LOOKUPS_MAX)));
    retriever.checksIds = false;
    if (isKnown) return;
    const effect = withholds ? "all were withheld" : "the firewall cannot withhold them";
    process.emitWarning(
      `no result of the search has a recorded write in the namespace ${this.namespace}, so ${effect}; their ids are ${ids.slice(0, 3).join(", ")}${ids.length > 3 ? ", ..." : ""}; give the retriever an \`id\` that returns the key of the document's write, or unrecorded: "release" if the documents are not recorded`,
      { code: "ASSENT_UNRECORDED_DOCUMENTS" },
    );
  }

  #found<D>(document: D, { id, labels = [], classification }: RetrieverOptions<D>): Found<D> {
    const own = id?.(document) ?? undefined;
    const { ids, all } = own === undefined ? candidatesOf(document) : { ids: [own], all: [own] };
    const keys = (values: unknown[]) => [...new Set(values.map(value => this.key(value)))];
    return {
      document,
      ids: keys(ids),
      keys: keys(all),
      labels: (typeof labels === "function" ? labels(document) : labels).map(taintLabel),
      classification:
        checked(typeof classification === "function" ? classification(document) : classification) ?? "none",
    };
  }

  #call(verb: string, args: Json, options: Json = {}): GovernedCall {
    return { name: `memory ${verb}`, arguments: { namespace: this.namespace, ...args }, options: given(options) };
  }

  #access(call: GovernedCall, runId: string, verb: string, request: Json): Promise<Json> {
    const { environment, subject } = this.#operations;
    const act = given({ environment, subject, namespace: this.namespace, run_id: runId });
    return this.#operations.rule(call, runId, `/v1/memory/${verb}`, { ...request, act }, "dare.memory.access");
  }
}

function checked(level: Classification | undefined): Classification | undefined {
  if (level === undefined || CLASSIFICATIONS.includes(level)) return level;
  throw new TypeError(`${JSON.stringify(level)} is not a classification; give one of ${CLASSIFICATIONS.join(", ")}`);
}

function unlessAmong<T>(reasons: string[], error: unknown, result: T): T {
  if (error instanceof Denied && error.codes.every(({ name = "" }) => reasons.includes(name))) return result;
  throw error;
}

/** JSON data, or the bytes of anything else that another client stored. */
export function parsed(content: Buffer): unknown {
  try {
    return JSON.parse(content.toString());
  } catch {
    return content;
  }
}
