// Text that agents, policies or other people wrote.

import { codePoints, plainText, splitInvisible } from "../lib/invisible.js";
import { html, useMemo } from "../lib/preact.js";
import { splitMixed, strayLetters } from "../lib/scripts.js";

/** @param {{ text: string, mixed: boolean }} part */
function marked({ text, mixed }) {
  return mixed
    ? html`<mark class="mixed" title="Mixes scripts: ${codePoints(strayLetters(text))}">${text}</mark>`
    : text;
}

/**
 * Text nodes, with a visible marker in place of each run of invisible characters. Words that mix scripts are marked.
 * @param {string} value
 * @param {boolean} [block]
 */
export function revealed(value, block) {
  return splitInvisible(value, block).flatMap(part =>
    part.hidden
      ? html`<span class="invisible" dir="ltr" title="Invisible characters">${codePoints(part.text)}</span>`
      : splitMixed(part.text).map(marked),
  );
}

/**
 * Untrusted text. Its direction cannot affect its surroundings, and invisible characters are shown as code points.
 * @param {object} props
 * @param {string | null | undefined} props.value
 * @param {boolean} [props.mono]
 * @param {boolean} [props.block] keep line breaks
 * @param {boolean} [props.clip] one line with an ellipsis; for lists only, never for what a person decides on
 */
export function Text({ value, mono, block, clip }) {
  return useMemo(() => {
    const text = value ?? "";
    const classes = ["text", mono && "mono", block && "block", clip && "clip"].filter(Boolean).join(" ");
    return html`<bdi class=${classes} title=${clip ? plainText(text) : undefined}>${revealed(text, block)}</bdi>`;
  }, [value, mono, block, clip]);
}
