// A line diff.

import { html } from "../lib/preact.js";
import { Text } from "./text.js";

const SIGNS = { add: "+", remove: "−", same: " " };
const WORDS = { add: "Added: ", remove: "Removed: ", same: "" };

/** @param {{ label: string, lines: { kind: "add" | "remove" | "same", text: string }[] }} props */
export function Diff({ label, lines }) {
  return html`<div class="code diff" tabindex="0" role="group" aria-label=${label}>
    ${lines.map(
      ({ kind, text }) =>
        html`<div class="diff-line diff-${kind}">
          <span class="diff-sign" aria-hidden="true">${SIGNS[kind]}</span>
          <span class="sr-only">${WORDS[kind]}</span>
          <${Text} value=${text} block />
        </div>`,
    )}
  </div>`;
}
