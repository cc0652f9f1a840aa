// A tool's one-line summary: the policy's words, with the agent's values set off. It is shown only beside the arguments.

import { Text } from "../../components/text.js";
import { html } from "../../lib/preact.js";

/** @typedef {import("../../lib/types.js").SummaryPart} Part */

/** @param {Part} part */
function part({ kind, text }) {
  if (kind === "words") return html`<${Text} value=${text} />`;
  if (kind === "missing") return html`<span class="summary-missing">[<${Text} value=${text} />]</span>`;
  // The mark of a cut is outside the box, where a value cannot put one.
  return html`<span class="summary-value" title="The agent's value"><${Text} value=${text} /></span
    >${kind === "cut" && html`<span class="summary-missing">[…]</span>`}`;
}

/** @param {{ parts: Part[] | null }} props */
export function Summary({ parts }) {
  return parts && html`<span class="summary" dir="ltr">${parts.map(part)}</span>`;
}
