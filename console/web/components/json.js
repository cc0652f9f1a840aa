// The exact JSON viewer.

import { indent, tokenize } from "../lib/json.js";
import { COLOURED_TOKENS_MAX } from "../lib/limits.js";
import { html, useMemo } from "../lib/preact.js";
import { revealed } from "./text.js";

/**
 * Indented JSON in which every token is exactly as recorded. Text that is not JSON is shown as it is.
 * @param {string} text
 */
export function highlighted(text) {
  const tokens = tokenize(text);
  if (!tokens) return revealed(text, true);
  const coloured = tokens.length <= COLOURED_TOKENS_MAX;
  /** @type {import("../lib/preact.js").Children[]} */
  const nodes = [];
  let plain = "";
  for (const { kind, text } of indent(tokens)) {
    if (kind === "space" || kind === "punctuation" || (!coloured && /^[ -~]*$/.test(text))) {
      plain += text;
    } else {
      nodes.push(plain, html`<bdi dir="ltr" class="json-${kind}">${revealed(text)}</bdi>`);
      plain = "";
    }
  }
  return [...nodes, plain];
}

/** @param {{ text: string, label: string }} props */
export function Json({ text, label }) {
  return useMemo(
    () => html`<pre class="code json" tabindex="0" role="group" aria-label=${label}>${highlighted(text)}</pre>`,
    [text, label],
  );
}
