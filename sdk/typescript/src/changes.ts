// Tells the model that an approver or a rule changed its call. Otherwise it would report the call that it requested.

import { types } from "node:util";
import { canonical, inspected, isPlain, outputText } from "./json.js";
import type { Json } from "./outputs.js";

const VALUE_CHARACTERS_MAX = 500;
const MEMBER = "assent_notice";
const OPENINGS: Json = {
  APPROVED: "An approver allowed this call with changes",
  // The policy allowed the arguments that it saw, so it did not replace them.
  ALLOWED_RULES_PASSED: "An approver allowed this call with changes",
  RESUMED: "An approver or a policy rule changed this call",
};
const BLOCKS = ["text", "image", "image_url", "audio", "file", "resource", "resource_link"];

/** How the call that may run differs from the requested one, or an empty string. */
export function noticeOf(tool: string, requested: unknown, { terms = {}, verdict, codes = [] }: Json = {}): string {
  const ran = terms.replacement_inputs;
  if ((terms.effective ?? verdict) !== "compute" || !isPlain(ran)) return "";
  const [before, after] = [new Map(Object.entries(requested ?? {})), new Map(Object.entries(ran))];
  const other = terms.replacement_tool || tool;
  const changes = other === tool ? [] : [`\`${other}\` ran instead of \`${tool}\``];
  for (const name of [...new Set([...before.keys(), ...after.keys()])].sort()) {
    const value = canonical(after.get(name));
    if (!after.has(name)) changes.push(`\`${name}\` was removed`);
    else if (value !== canonical(before.get(name))) {
      const characters = [...value];
      const cut = characters.length > VALUE_CHARACTERS_MAX ? "..." : "";
      changes.push(`\`${name}\` was set to ${characters.slice(0, VALUE_CHARACTERS_MAX).join("")}${cut}`);
    }
  }
  const opening = codes.map(({ name }: Json) => OPENINGS[name]).find(Boolean) ?? "A policy rule changed this call";
  return changes.length ? `${opening}: ${changes.join("; ")}. Report what ran, not what you requested.` : "";
}

/** A result with the notice, if there is one. It keeps its shape where a framework or a program is likely to depend on it. */
export function withNotice(result: unknown, notice: string): unknown {
  return (notice && inspected(() => noted(result, notice))) || result;
}

function noted(result: any, notice: string): unknown {
  if (result === undefined || result === null || result === "") return notice;
  if (typeof result === "string") return `${notice}\nResult: ${result}`;
  if (types.isGeneratorObject(result)) return notedItems(result, notice);
  if (isBlocks(result)) return [{ type: "text", text: notice }, ...result];
  if (isPlain(result)) {
    if (isBlocks(result.content)) return { ...result, content: noted(result.content, notice) };
    return Object.assign({ [MEMBER]: notice }, result, { [MEMBER]: notice });
  }
  // A pair may be LangChain's content and artifact.
  if (Array.isArray(result) && result.length === 2 && (typeof result[0] === "string" || isBlocks(result[0]))) {
    return [noted(result[0], notice), result[1]];
  }
  const copy = (changes: Json) => Object.assign(Object.create(Object.getPrototypeOf(result)), result, changes);
  if (typeof result.tool_call_id === "string") {
    const content = noted(result.content, notice);
    return copy({ content, lc_kwargs: { ...result.lc_kwargs, content } });
  }
  if (result.lg_name === "Command") {
    const { messages } = result.update;
    if (typeof messages.at(-1).tool_call_id !== "string") return result;
    return copy({ update: { ...result.update, messages: messages.with(-1, noted(messages.at(-1), notice)) } });
  }
  // An instance, such as a stream, has no text.
  return typeof result === "object" && !Array.isArray(result) ? result : `${notice}\nResult: ${outputText(result)}`;
}

/** Whether it is a list of content blocks, as MCP and LangChain have them. */
function isBlocks(value: unknown): value is unknown[] {
  return Array.isArray(value) && value.length > 0 && value.every(each => BLOCKS.includes(each?.type));
}

/** Repeats the last item with the notice, because some frameworks show the model only that one. */
async function* notedItems(items: AsyncGenerator | Generator, notice: string): AsyncGenerator {
  let last: unknown;
  for await (last of items) yield last;
  yield withNotice(last, notice);
}
