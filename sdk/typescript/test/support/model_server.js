// A scripted server with the OpenAI and Anthropic APIs, for their real clients. Every response has the same usage.

import { once } from "node:events";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";

export const PRICES = { m: { input: 2, output: 10, cachedInput: 0.5, cacheWrite: 2.5 } };
/** Of 10 plain tokens, 40 from the cache, 10 that are written to it, and 7 of output. */
export const USED = ["success", 67, 135];

const CACHE = { cached_tokens: 40, cache_write_tokens: 10 };
const PARTS = ["hél", "lo"];

/** Each returns the whole response, and its events. */
const APIS = {
  completions(body) {
    const usage = { prompt_tokens: 60, completion_tokens: 7, total_tokens: 67, prompt_tokens_details: CACHE };
    const choice = { index: 0, finish_reason: "stop", message: { role: "assistant", content: "héllo" } };
    const deltas = [
      ...PARTS.map(content => ({ delta: { role: "assistant", content } })),
      { delta: {}, finish_reason: "stop" },
    ];
    const chunks = deltas.map(delta => ({ choices: [{ index: 0, ...delta }], usage: null }));
    if (body.stream_options?.include_usage) chunks.push({ choices: [], usage });
    return [{ choices: [choice], usage }, [...chunks, "[DONE]"]];
  },
  responses() {
    const usage = { input_tokens: 60, output_tokens: 7, total_tokens: 67, input_tokens_details: CACHE };
    const item = { id: "m", type: "message", role: "assistant", content: [{ type: "output_text", text: "héllo" }] };
    const response = { object: "response", status: "completed", output: [item], usage };
    const created = { type: "response.created", response: { status: "in_progress", output: [], usage: null } };
    return [response, [created, { type: "response.completed", response }]];
  },
  messages() {
    const usage = { input_tokens: 10, cache_read_input_tokens: 40, cache_creation_input_tokens: 10, output_tokens: 1 };
    const message = { type: "message", role: "assistant", content: [], usage };
    const events = [
      { type: "message_start", message },
      { type: "content_block_start", index: 0, content_block: { type: "text", text: "" } },
      ...PARTS.map(text => ({ type: "content_block_delta", index: 0, delta: { type: "text_delta", text } })),
      { type: "content_block_stop", index: 0 },
      { type: "message_delta", delta: { stop_reason: "end_turn" }, usage: { input_tokens: null, output_tokens: 7 } },
      { type: "message_stop" },
    ];
    return [{ ...message, content: [{ type: "text", text: "héllo" }], usage: { ...usage, output_tokens: 7 } }, events];
  },
  embeddings: () => [{ data: [], usage: { prompt_tokens: 3, total_tokens: 3 } }],
  count_tokens: () => [{ input_tokens: 3 }],
};

function eventText(event) {
  const name = event.type ? `event: ${event.type}\r\n` : "";
  return `${name}data: ${typeof event === "string" ? event : JSON.stringify(event)}\r\n\r\n`;
}

export class ModelServer {
  requests = [];
  /** For the next requests: a status, `break`, `stall`, or members that replace those of the response, which may be a promise. */
  faults = [];
  #server = createServer((request, response) => this.#respond(request, response));

  async start() {
    await once(this.#server.listen(0, "127.0.0.1"), "listening");
    this.baseURL = `http://127.0.0.1:${this.#server.address().port}`;
    return this;
  }

  stop() {
    this.#server.close().closeAllConnections();
  }

  async #respond(request, response) {
    const body = await json(request);
    this.requests.push(body);
    const fault = await this.faults.shift();
    const [whole, events] = APIS[request.url.split("?")[0].split("/").at(-1)](body);
    const status = typeof fault === "number" ? fault : 200;
    const isStream = body.stream && status === 200;
    response.writeHead(status, {
      "content-type": isStream ? "text/event-stream" : "application/json",
      "retry-after-ms": "1",
    });
    if (typeof fault === "string")
      return response.write(eventText(events[0]), () => fault === "break" && response.socket.end());
    const content = Buffer.from(isStream ? events.map(eventText).join("") : JSON.stringify({ ...whole, ...fault }));
    // Small chunks split events and characters.
    for (let at = 0; at < content.length; at += 37) response.write(content.subarray(at, at + 37));
    response.end();
  }
}
