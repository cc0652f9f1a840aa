// The formats of the OpenAI and Anthropic APIs: the most that a request can use, and what its response has used.

import { createHmac, randomBytes } from "node:crypto";
import { NotDecided } from "./errors.js";
import { inspected, isPlain } from "./json.js";
import { checkOptions, whole } from "./options.js";
import type { Json } from "./outputs.js";
import type { Usage } from "./usage.js";

/** The metered APIs, with the members that limit their output. */
const OUTPUT_LIMITS: Record<string, string[]> = {
  "chat/completions": ["max_completion_tokens", "max_tokens"],
  responses: ["max_output_tokens"],
  messages: ["max_tokens"],
  embeddings: [],
};
/** The paths to which a POST runs no model. Any other could, including one that a later release adds. */
const FREE = /\/(files|count_tokens|input_tokens|cancel|oauth\/token|conversations(\/[^/]+(\/items)?)?)$/;
const LAST_EVENTS = ["message_stop", "response.completed", "response.incomplete", "response.failed"];
const EVENT = /.*?\n\r?\n/gsy;
/** Keeps a reader of the ledger from confirming a guessed prompt. */
const DIGEST_KEY = randomBytes(32);

/** A model's prices in US dollars per million tokens. Those of the cache default to `input`. */
export interface Price {
  input: number;
  output: number;
  cachedInput?: number;
  cacheWrite?: number;
}

export interface ModelOptions {
  /** The tool in the policy; by default `call_model`. */
  tool?: string;
  /** By model. Without prices, only tokens are charged. */
  prices?: Record<string, Price>;
  /** The limit for requests that set none. */
  maxOutputTokens?: number;
  /** Reserved for input that is not in the request; by default 1,024. */
  extraInputTokens?: number;
  /** Prompts and answers are recorded too. */
  record?: boolean;
}

type Counts = Required<Price>;

export function checkModelOptions(options: ModelOptions): void {
  checkOptions("guardModel", options, ["tool", "prices", "maxOutputTokens", "extraInputTokens", "record"]);
  for (const name of ["maxOutputTokens", "extraInputTokens"] as const) whole(name, options[name] ?? 0, 0);
  for (const [model, price] of Object.entries(options.prices ?? {})) {
    checkOptions(`the price of ${model}`, price, ["input", "output", "cachedInput", "cacheWrite"]);
    if (![price.input, price.output, ...Object.values(price)].every(each => Number.isFinite(each) && each >= 0))
      throw new TypeError(`the price of ${model} needs input and output, in dollars per million tokens`);
  }
}

export function unmetered(what: string): NotDecided {
  const why = `the guard cannot meter ${what}; use a separate client inside a guarded tool`;
  return new NotDecided("UNMETERED", "refused", why);
}

/** The API of a request, unless it runs no model. */
export function apiOf(method: string, path: string): string | undefined {
  if (method.toUpperCase() !== "POST") return undefined;
  const api = Object.keys(OUTPUT_LIMITS).find(api => path.endsWith(`/${api}`));
  if (!api && !FREE.test(path)) throw unmetered(`POST ${path}`);
  return api;
}

/** One request to a model, and its response so far. */
export class Exchange {
  /** The body to send. */
  readonly content: string;
  readonly inputs: Json;
  readonly estimate: Usage;
  isComplete = false;
  readonly #record: boolean;
  readonly #price: Counts;
  readonly #hidesUsage: boolean;
  readonly #decoder = new TextDecoder();
  #reported: Json = {};
  #response: Json = {};
  #partial = "";

  constructor(api: string, content: string, options: ModelOptions) {
    const [body, added, names = []] = [parsed(content), {} as Json, OUTPUT_LIMITS[api]];
    const { model } = body;
    if (typeof model !== "string") throw unmetered("a request that names no model");
    this.#record = options.record ?? false;
    this.#price = priceOf(model, options.prices, api === "messages" && content.includes('"cache_control":'));
    let limit = Math.max(0, ...names.map(name => body[name]).filter(isAmount));
    if (names[0] && !limit) {
      const why = `the request's output has no limit; set ${names[0]} in the request, or maxOutputTokens in guardModel`;
      if (!options.maxOutputTokens) throw new NotDecided("NO_OUTPUT_LIMIT", "refused", why);
      limit = added[names[0]] = options.maxOutputTokens;
    }
    this.#hidesUsage = api === "chat/completions" && body.stream && body.stream_options?.include_usage === undefined;
    if (this.#hidesUsage) added.stream_options = { ...body.stream_options, include_usage: true };
    this.content = Object.keys(added).length > 0 ? JSON.stringify({ ...body, ...added }) : content;
    // A token of text has at least one byte.
    const input = Buffer.byteLength(content) + (options.extraInputTokens ?? 1024);
    const output = limit * Math.max(body.n || 1, 1);
    const dearest = Math.max(this.#price.input, this.#price.cachedInput, this.#price.cacheWrite);
    this.estimate = priced({ input, output }, { ...this.#price, input: dearest });
    // The digest keeps different prompts from counting as a loop, or sharing an approval.
    const digest = () => createHmac("sha256", DIGEST_KEY).update(content).digest("hex");
    this.inputs = {
      api,
      model,
      max_output_tokens: output,
      ...(this.#record ? { request: body } : { digest: digest() }),
    };
  }

  /** Reads a response that is not streamed. */
  read(content: string): void {
    this.#response = parsed(content);
    this.#reported = this.#response.usage ?? {};
    // A background response is still running.
    this.isComplete = !["queued", "in_progress"].includes(this.#response.status);
  }

  /** Reads a part of a stream, or its end. Returns the complete events that the caller has asked for. */
  feed(chunk: Uint8Array | undefined): string {
    const text = this.#partial + this.#decoder.decode(chunk, { stream: chunk !== undefined });
    const events: string[] = chunk ? (text.match(EVENT) ?? []) : [text];
    this.#partial = text.slice(events.join("").length);
    return events.filter(event => this.#event(event)).join("");
  }

  #event(text: string): boolean {
    const lines = text.split("\n").filter(line => line.startsWith("data:"));
    const data = lines.map(line => line.slice(5).trim()).join("\n");
    const event = parsed(data);
    const holder: Json = [event.response, event.message].find(isPlain) ?? event;
    // Counts are cumulative, and Anthropic's later ones omit what has not changed.
    for (const [name, count] of Object.entries(holder.usage ?? {}))
      this.#reported[name] = count ?? this.#reported[name];
    this.isComplete ||= data === "[DONE]" || LAST_EVENTS.includes(event.type);
    if (this.#record && holder !== event) this.#response = holder;
    else if (this.#record && this.inputs.api !== "responses") {
      const block = event.content_block ?? event.delta ?? {};
      const part = "index" in event ? { content: [{ ...block, index: event.index }] } : block;
      this.#response = joined(this.#response, event.choices ? { choices: event.choices } : part);
    }
    // Code that did not ask for this event may read `choices[0]` of each one.
    return !(this.#hidesUsage && holder.usage && !event.choices?.length);
  }

  /** The output to record, and the usage if it is known. */
  outcome(): [Json, Usage | undefined] {
    const counts = this.isComplete ? countsOf(this.#reported) : undefined;
    const { cachedInput: cached_input, cacheWrite: cache_write, ...rest } = counts ?? {};
    const tokens = counts ? { ...rest, cached_input, cache_write } : null;
    return [{ tokens, ...(this.#record && { response: this.#response }) }, counts && priced(counts, this.#price)];
  }
}

function priceOf(model: string, prices: ModelOptions["prices"], writesCache: boolean): Counts {
  const price = !prices ? { input: 0, output: 0, cacheWrite: 0 } : Object.hasOwn(prices, model) && prices[model];
  const missing = (why: string) => new NotDecided("NO_PRICE", "refused", why);
  if (!price) throw missing(`the model ${model} has no price; add it to the prices of guardModel`);
  // Anthropic charges more for these tokens than for input.
  if (writesCache && price.cacheWrite === undefined)
    throw missing(`the request has cache_control; add cacheWrite to the price of ${model}`);
  return { cachedInput: price.input, cacheWrite: price.input, ...price };
}

/** Dollars per million tokens are millionths of a dollar per token. Integers keep a rounding error from adding one. */
function priced(counts: Price, price: Counts): Usage {
  let [tokens, billionths] = [0, 0n];
  for (const [kind, count] of Object.entries(counts)) {
    tokens += count;
    billionths += BigInt(count) * BigInt(Math.round(price[kind as keyof Price] * 1e9));
  }
  return { tokens, costMicroUsd: Number((billionths + 999_999_999n) / 1_000_000_000n) };
}

/** A provider's usage by kind of price, if it is valid. */
function countsOf(usage: Json): Counts | undefined {
  const details = usage.prompt_tokens_details ?? usage.input_tokens_details ?? {};
  // OpenAI counts the cache's tokens as input too; Anthropic does not.
  const [cached, written] = [details.cached_tokens ?? 0, details.cache_write_tokens ?? 0];
  const input = usage.prompt_tokens ?? usage.input_tokens;
  const counts: Counts = {
    input: input - cached - written,
    cachedInput: cached || (usage.cache_read_input_tokens ?? 0),
    cacheWrite: written || (usage.cache_creation_input_tokens ?? 0),
    // Embeddings have only a total.
    output: usage.completion_tokens ?? usage.output_tokens ?? (usage.total_tokens === input ? 0 : NaN),
  };
  if (![input, ...Object.values(counts)].every(isAmount)) return undefined;
  // Some compatible providers count reasoning only in the total.
  const counted = Object.values(counts).reduce((sum, count) => sum + count);
  if (isAmount(usage.total_tokens)) counts.output += Math.max(0, usage.total_tokens - counted);
  // Anthropic's totals omit compactions.
  for (const each of usage.iterations ?? []) {
    const more = (each.type === "compaction" && countsOf(each)) || {};
    for (const [kind, count] of Object.entries<number>(more)) counts[kind as keyof Price] += count;
  }
  return counts;
}

/** Adds a stream's delta to the earlier ones, so that a search of the ledger finds whole words. */
function joined(earlier: any, part: any): any {
  if (typeof earlier === "string" && typeof part === "string") return earlier + part;
  if (isPlain(earlier) && isPlain(part)) {
    const names = Object.keys(part).filter(name => !["type", "role"].includes(name) || !(name in earlier));
    return { ...earlier, ...Object.fromEntries(names.map(name => [name, joined(earlier[name], part[name])])) };
  }
  if (Array.isArray(earlier) && Array.isArray(part)) {
    const items = new Map<unknown, unknown>();
    for (const each of [...earlier, ...part]) {
      const key = each?.index ?? Symbol();
      items.set(key, joined(items.get(key), each));
    }
    return [...items.values()];
  }
  return part ?? earlier ?? null;
}

function isAmount(value: unknown): boolean {
  return Number.isSafeInteger(value) && Number(value) >= 0;
}

function parsed(content: string): Json {
  const value: unknown = inspected(() => JSON.parse(content));
  return isPlain(value) ? value : {};
}
