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

/**
 * Bars over time. Pointing, or the arrow keys, select a bar; a click or Enter picks it.
 * @param {object} props
 * @param {string} props.label
 * @param {number[]} props.values
 * @param {import("./badge.js").Tone} props.tone
 * @param {number | null} props.selected
 * @param {(at: number) => string} props.describe a bar's time and value, for screen readers
 * @param {(at: number | null) => void} props.onSelect
 * @param {(at: number) => void} props.onPick
 */
export function Bars({ label, values, tone, selected, describe, onSelect, onPick }) {
  const [last, top] = [values.length - 1, Math.max(1, ...values)];
  const current = selected ?? last;
  /** @param {number} at */
  const clamp = at => Math.max(0, Math.min(last, at));
  /** @param {MouseEvent & { currentTarget: Element }} event */
  function under({ clientX, currentTarget }) {
    const { left, width } = currentTarget.getBoundingClientRect();
    return clamp(Math.floor(((clientX - left) / width) * values.length));
  }
  /** @param {KeyboardEvent} event */
  function key(event) {
    const to = {
      ArrowLeft: current - 1,
      ArrowDown: current - 1,
      ArrowRight: current + 1,
      ArrowUp: current + 1,
      Home: 0,
      End: last,
    }[event.key];
    if (event.key === "Enter") onPick(current);
    if (to === undefined) return;
    event.preventDefault();
    onSelect(clamp(to));
  }
  // A bar that is not zero stays visible however small its share is.
  const path = values
    .map((value, at) => (value ? `M${at + 0.14} 100v${-Math.max(3, (value / top) * 100)}h.72V100z` : ""))
    .join("");
  return html`<div
    class="bars ${tone}"
    role="slider"
    tabindex="0"
    aria-label=${label}
    aria-valuemin="0"
    aria-valuemax=${last}
    aria-valuenow=${current}
    aria-valuetext=${describe(current)}
    onKeyDown=${key}
    onBlur=${() => onSelect(null)}
    onPointerMove=${(/** @type {any} */ event) => onSelect(under(event))}
    onPointerLeave=${() => onSelect(null)}
    onClick=${(/** @type {any} */ event) => onPick(under(event))}
  >
    <svg viewBox="0 0 ${values.length} 100" preserveAspectRatio="none" aria-hidden="true">
      ${selected !== null && html`<rect x=${selected} width="1" height="100" />`}
      <path d=${path} />
    </svg>
  </div>`;
}
