// Charts.

import { html } from "../lib/preact.js";

/**
 * A thin bar that shows `value` as a share of `max`.
 * @param {{ value: number, max: number, tone?: import("./badge.js").Tone, label: string }} props
 */
export function Meter({ value, max, tone = "neutral", label }) {
  const share = max > 0 ? Math.min(1, Math.max(0, value / max)) : 0;
  return html`<span class="meter ${tone}" role="img" aria-label=${label}>
    <span style=${{ width: `${share && Math.max(1, share * 100)}%` }} />
  </span>`;
}
