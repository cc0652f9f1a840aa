// Short confirmations, which screen readers announce.

import { TOASTS_MAX } from "../lib/limits.js";
import { html } from "../lib/preact.js";
import { Store, useStore } from "../lib/store.js";
import { Icon } from "./icon.js";

/** @typedef {{ id: number, text: string, tone: "ok" | "danger" | "info" }} Toast */

const ICONS = { ok: "check-circle", danger: "alert", info: "info" };
const toasts = new Store(/** @type {Toast[]} */ ([]));
let lastId = 0;

/**
 * @param {string} text
 * @param {Toast["tone"]} [tone]
 */
export function toast(text, tone = "ok") {
  const id = ++lastId;
  toasts.set([...toasts.value, { id, text, tone }].slice(-TOASTS_MAX));
  setTimeout(() => toasts.set(toasts.value.filter(other => other.id !== id)), tone === "danger" ? 10_000 : 4000);
}

export function Toasts() {
  return html`<div class="toasts" role="status">
    ${useStore(toasts).map(
      ({ id, text, tone }) =>
        html`<div key=${id} class="toast">
          <span class="tone-${tone}"><${Icon} name=${ICONS[tone]} /></span>${text}
        </div>`,
    )}
  </div>`;
}
