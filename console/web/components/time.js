// Points in time, in the browser's time zone. The exact UTC value is in the tooltip.

import { duration } from "../lib/format.js";
import { html } from "../lib/preact.js";
import { Store, useStore } from "../lib/store.js";

const CLOCK = new Intl.DateTimeFormat("en-GB", { timeStyle: "medium" });
const DAY = new Intl.DateTimeFormat("en-GB", { day: "numeric", month: "short" });
const FULL = new Intl.DateTimeFormat("en-GB", { dateStyle: "medium", timeStyle: "long" });

const tick = new Store(0);
setInterval(() => document.hidden || tick.set(tick.value + 1), 1000);

/** The time in milliseconds. The component renders again every second. */
export function useNow() {
  useStore(tick);
  return Date.now();
}

/** @param {{ date: Date }} props */
function Relative({ date }) {
  const age = useNow() - date.getTime();
  if (Math.abs(age) < 5000) return "just now";
  return age > 0 ? `${duration(age)} ago` : `in ${duration(-age)}`;
}

/** @param {{ value: string | null | undefined, format?: "relative" | "clock" | "full" }} props */
export function Time({ value, format = "relative" }) {
  const date = new Date(value ?? NaN);
  if (Number.isNaN(date.getTime())) return html`<span class="muted">–</span>`;
  const today = date.toDateString() === new Date().toDateString();
  const shown = {
    relative: () => html`<${Relative} date=${date} />`,
    clock: () => (today ? CLOCK.format(date) : `${DAY.format(date)} ${CLOCK.format(date)}`),
    full: () => FULL.format(date),
  }[format]();
  return html`<time datetime=${value} title=${value}>${shown}</time>`;
}
