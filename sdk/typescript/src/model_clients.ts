// Guards the OpenAI and Anthropic clients in their `fetch`, which every method, helper and retry calls. Neither library is imported.

import { AsyncLocalStorage } from "node:async_hooks";
import type { Execution } from "./decision.js";
import { AssentError, ReplayError } from "./errors.js";
import { apiOf, Exchange, type ModelOptions, unmetered } from "./model_usage.js";
import type { Json } from "./outputs.js";
import type { Permit } from "./permit.js";
import { UNUSED, type Usage } from "./usage.js";

/** Has a request decided and redeemed. */
type Start = (inputs: Json, estimate: Usage, signal: AbortSignal | undefined) => Promise<Permit>;

/** The causes of a failed `fetch` that has sent nothing. */
const UNSENT = ["ECONNREFUSED", "ENOTFOUND", "EAI_AGAIN", "UND_ERR_CONNECT_TIMEOUT"];

const guardedClients = new WeakSet<object>();
/** The guard's errors, by the headers of the response that stands for each. The libraries would retry a thrown one. */
const refusals = new WeakMap<Headers, Error>();
/** Set while a client makes an HTTP request or a copy of itself. */
const working = new AsyncLocalStorage<true>();
const dropped = new FinalizationRegistry<ModelCall>(call => call.abandon());

/** An allowed request, whose outcome is recorded once. */
class ModelCall {
  #execution: Execution | undefined;

  constructor(
    readonly exchange: Exchange,
    execution: Execution,
  ) {
    this.#execution = execution;
  }

  async #end(status: "success" | "failure" | "not-observed", output: Json, usage?: Usage): Promise<void> {
    const execution = this.#execution;
    this.#execution = undefined;
    await execution?.withUsage(usage).complete(status, output);
  }

  /** Without usage the reservation counts as used. `unknown` would leave an intent that nobody can settle any better. */
  settle(): Promise<void> {
    const [output, usage] = this.exchange.outcome();
    return this.#end(usage ? "success" : "not-observed", output, usage);
  }

  readonly abandon = (): void => void this.settle().catch(() => undefined);

  fail(error: string, isFree: boolean): Promise<void> {
    return isFree ? this.#end("failure", { error }, UNUSED) : this.#end("not-observed", { error });
  }
}

export function guardClient(client: Json, options: ModelOptions, start: Start): void {
  const { fetch: original, withOptions, makeStatusError } = Object(client);
  if (![original, withOptions, makeStatusError].every(each => typeof each === "function"))
    throw new TypeError("guardModel takes a client of the packages openai or @anthropic-ai/sdk");
  if (guardedClients.has(client)) throw new TypeError("this client is guarded already, and would be charged twice");
  guardedClients.add(client);
  client.fetch = (url: string | URL | Request, init: RequestInit = {}) =>
    send(original, url, init, options, start).catch(refusal);
  client.makeStatusError = (...args: unknown[]) =>
    refusals.get(args[3] as Headers) ?? makeStatusError.apply(client, args);
  client.withOptions = (changes: Json) => {
    const copy = withOptions.call(client, { fetch: original, ...changes });
    guardClient(copy, options, start);
    return copy;
  };
  if (client.responses) refuseWebSockets(client);
}

/** OpenAI's WebSocket classes bypass `fetch`, so they are stopped where they read the client's settings. */
function refuseWebSockets(client: Json): void {
  for (const name of ["makeRequest", "buildRequest", "withOptions"]) {
    const method = client[name];
    client[name] = (...args: unknown[]) => working.run(true, () => method.apply(client, args));
  }
  const checked = <T>(setting: T): T => {
    if (!working.getStore()) throw unmetered("a WebSocket");
    return setting;
  };
  const { buildURL, _options: options } = client;
  // `ResponsesWS` asks for its address.
  client.buildURL = (path: string, ...rest: unknown[]) =>
    buildURL.call(client, path === "/responses" ? checked(path) : path, ...rest);
  // The Realtime classes call no method, but read this private option. The public `apiKey` and `baseURL` must stay readable.
  const { apiKey } = options;
  Object.defineProperty(options, "apiKey", { enumerable: false, get: () => checked(apiKey) });
}

function refusal(error: unknown): Response {
  if (!(error instanceof AssentError || error instanceof ReplayError)) throw error;
  const headers = { "x-should-retry": "false" };
  const response = Response.json({ error: { message: error.message } }, { status: 400, headers });
  refusals.set(response.headers, error);
  return response;
}

async function send(
  original: typeof fetch,
  url: string | URL | Request,
  init: RequestInit,
  options: ModelOptions,
  start: Start,
): Promise<Response> {
  // A middleware may pass a `Request`. Its body is not read here, so a call of a model is refused.
  const [address, method = "GET"] = url instanceof Request ? [url.url, init.method ?? url.method] : [url, init.method];
  const api = apiOf(method, new URL(address).pathname);
  if (!api) return original(url, init);
  const exchange = new Exchange(api, typeof init.body === "string" ? init.body : "", options);
  const { decision, execution } = await start(exchange.inputs, exchange.estimate, init.signal ?? undefined);
  const call = new ModelCall(exchange, execution);
  let [isSent, response] = [false, undefined as Response | undefined];
  try {
    if (decision.verdict !== "allow")
      throw decision.refused("the policy changes the request, which a guarded model client cannot do");
    init.signal?.throwIfAborted();
    isSent = true;
    response = await original(url, { ...init, body: exchange.content });
    // The body of node-fetch is a Node stream, which has no reader, and whose clone stalls until the original is read.
    if (response.ok && response.body && !response.body.getReader) response = withBody(response, response.body);
    if (response.ok && response.body && response.headers.get("content-type")?.includes("text/event-stream")) {
      init.signal?.addEventListener("abort", call.abandon, { once: true });
      return withBody(response, events(call, response.body));
    }
    if (response.ok) exchange.read(await response.clone().text());
  } catch (error) {
    const { name, code, cause } = Object(error);
    await call.fail(String(name), !isSent || UNSENT.includes(cause?.code ?? code)).catch(() => undefined);
    throw error;
  }
  const { ok, status } = response;
  // After a timeout or a server's error, the model may have run. 529 is Anthropic's "overloaded".
  const isFree = (status >= 400 && status < 500 && status !== 408) || status === 529;
  await (ok ? call.settle() : call.fail(`HTTP ${status}`, isFree));
  return response;
}

function withBody(response: Response, body: AsyncIterable<Uint8Array>): Response {
  return Object.defineProperty(new Response(body, response), "url", { value: response.url });
}

/** The body of a streamed response. Its last event is passed on only when the outcome is recorded. */
function events(call: ModelCall, body: ReadableStream<Uint8Array>): ReadableStream<Uint8Array> {
  const source = body.getReader();
  const stream = new ReadableStream<Uint8Array>({
    async pull(controller) {
      try {
        for (;;) {
          const { done, value } = await source.read();
          const text = call.exchange.feed(done ? undefined : value);
          if (done || call.exchange.isComplete) await call.settle();
          if (text) controller.enqueue(Buffer.from(text));
          if (done) controller.close();
          if (done || text) return;
        }
      } catch (error) {
        call.abandon();
        throw error;
      }
    },
    cancel(reason) {
      call.abandon();
      // Not awaited: a Node stream ends only after its pending read, and the libraries abort that once this returns.
      source.cancel(reason).catch(() => undefined);
    },
  });
  dropped.register(stream, call);
  return stream;
}
