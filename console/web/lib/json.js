// JSON without loss. JSON.parse rounds large numbers, drops duplicate keys and reorders numeric ones, so payloads are
// only ever tokenized. Nothing here recurses.

import { INDENT_DEPTH_MAX } from "./limits.js";

/** @typedef {"key" | "string" | "number" | "literal" | "punctuation" | "space"} TokenKind */
/** @typedef {{ kind: TokenKind, text: string, start: number }} Token */
/** @typedef {{ name: string, text: string, start: number, end: number }} Member */

/** @param {string} text */
export function isJson(text) {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/**
 * The tokens of valid JSON, without the white space between them.
 * @param {string} text
 * @returns {Token[] | null} null if the text is not JSON
 */
export function tokenize(text) {
  if (!isJson(text)) return null;
  /** @type {Token[]} */
  const tokens = [];
  const next = /[{}[\]:,"]|[^{}[\]:,"\s]+/g;
  for (let match; (match = next.exec(text));) {
    const [word, start] = [match[0], match.index];
    if (word === '"') {
      let end = start + 1;
      while (text[end] !== '"') end += text[end] === "\\" ? 2 : 1;
      next.lastIndex = end + 1;
      tokens.push({ kind: "string", text: text.slice(start, end + 1), start });
    } else {
      if (word === ":") tokens[tokens.length - 1].kind = "key";
      const kind = /^[-\d]/.test(word) ? "number" : /^[tfn]/.test(word) ? "literal" : "punctuation";
      tokens.push({ kind, text: word, start });
    }
  }
  return tokens;
}

/** @param {Token | undefined} token */
const opens = token => token?.text === "{" || token?.text === "[";
/** @param {Token | undefined} token */
const closes = token => token?.text === "}" || token?.text === "]";

/**
 * The same tokens with line breaks and indentation between them.
 * @param {Token[]} tokens
 * @returns {{ kind: TokenKind, text: string }[]}
 */
export function indent(tokens) {
  /** @type {{ kind: TokenKind, text: string }[]} */
  const output = [];
  let depth = 0;
  tokens.forEach((token, at) => {
    const previous = tokens[at - 1];
    const breaks = closes(token) ? !opens(previous) : opens(previous) || previous?.text === ",";
    const deep = depth > INDENT_DEPTH_MAX;
    if (closes(token)) depth--;
    if (breaks && !deep) output.push({ kind: "space", text: `\n${"  ".repeat(depth)}` });
    if (previous?.text === ":") output.push({ kind: "space", text: " " });
    output.push(token);
    if (opens(token)) depth++;
  });
  return output;
}

/**
 * The members of a JSON object in their order, duplicates included. Each has the exact text and place of its value.
 * @param {string} text
 * @returns {Member[] | null} null if the text is not an object
 */
export function members(text) {
  const tokens = tokenize(text);
  if (tokens?.[0].text !== "{") return null;
  const found = [];
  let [depth, key] = [0, -1];
  for (const [at, token] of tokens.entries()) {
    if (depth === 1 && token.kind === "key") key = at;
    if (depth === 1 && key >= 0 && (token.text === "," || closes(token))) {
      const [start, end] = [tokens[key + 2].start, tokens[at - 1].start + tokens[at - 1].text.length];
      found.push({ name: String(JSON.parse(tokens[key].text)), text: text.slice(start, end), start, end });
    }
    depth += Number(opens(token)) - Number(closes(token));
  }
  return found;
}

/**
 * The string that a JSON value denotes, or null for any other type.
 * @param {string} text
 * @returns {string | null}
 */
export function stringValue(text) {
  return text.startsWith('"') ? JSON.parse(text) : null;
}
