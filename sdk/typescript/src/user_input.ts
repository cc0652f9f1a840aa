// The user's words, which conditions read with `said`.

import { createHash } from "node:crypto";
import { isInsideTool } from "./executor.js";
import type { Operations } from "./operations.js";
import type { Json } from "./outputs.js";
import { replayOf } from "./replay.js";

/** How many recorded messages a client remembers. */
const MESSAGES_MAX = 1024;

/** Records the user's words for one client. */
export class UserInput {
  readonly #recorded: string[] = [];

  constructor(readonly operations: Operations) {}

  async text(text: string): Promise<void> {
    if (typeof text !== "string") throw new TypeError("userInput takes a string; for a list, use userInputFrom");
    const { runs } = this.operations;
    if (replayOf("the user's input", runs.current?.id)) return;
    const { id } = runs.scopeOf("userInput");
    if (!id) throw new TypeError("the user's input needs a named run; record it inside assent.run");
    await runs.confirm("userInput");
    const step = { kind: "user-input", source: "user", content_type: "text/plain", end_user: runs.user };
    if (text) await this.operations.step(id, step, Buffer.from(text));
  }

  /** Earlier messages are skipped, because frameworks insert summaries and documents there under the user's role. */
  async lastOf(messages: readonly unknown[]): Promise<void> {
    if (!Array.isArray(messages)) throw new TypeError("userInputFrom takes a list; for a string, use userInput");
    const message: Json = Object(messages.at(-1));
    const text = usersText(message);
    // Inside a tool, the prompt comes from the parent agent.
    if (!text || isInsideTool()) return;
    const { current, user } = this.operations.runs;
    const identity = JSON.stringify([current?.id, user, message.id, text]);
    const key = createHash("sha256").update(identity).digest("hex");
    if (message.id && this.#recorded.includes(key)) return;
    await this.text(text);
    if (this.#recorded.push(key) > MESSAGES_MAX) this.#recorded.shift();
  }
}

/** The text of a message, if the user wrote it. */
function usersText(message: Json): string {
  if (!["user", "human"].includes(message.role ?? message.type)) return "";
  const given: unknown[] = [message.content ?? message.parts ?? []].flat();
  const parts: Json[] = given.map(part => (typeof part === "string" ? { text: part } : Object(part)));
  // Anthropic and Google send a tool's result under the user's role.
  if (parts.some(part => part.type === "tool_result" || part.functionResponse)) return "";
  return parts
    .filter(({ type = "text", text }) => ["text", "input_text"].includes(type) && typeof text === "string")
    .map(({ text }) => text)
    .join("\n");
}
