// Status labels. Colour is never the only signal.

import { html } from "../lib/preact.js";
import { Icon } from "./icon.js";

/** @typedef {"ok" | "warn" | "danger" | "info" | "neutral"} Tone */

/**
 * `quiet` is for the usual state in a list, so that the exceptions stand out.
 * @param {{ tone?: Tone, icon?: string, quiet?: boolean, children: import("../lib/preact.js").Children }} props
 */
export function Badge({ tone = "neutral", icon, quiet, children }) {
  return html`<span class="badge ${tone} ${quiet ? "quiet" : ""}"
    >${icon && html`<${Icon} name=${icon} />`}${children}</span
  >`;
}

/** @type {Record<string, { tone: Tone, icon: string, label: string } | undefined>} */
export const VERDICTS = {
  allow: { tone: "ok", icon: "check", label: "Allowed" },
  deny: { tone: "danger", icon: "ban", label: "Denied" },
  escalate: { tone: "warn", icon: "clock", label: "Escalated" },
  compute: { tone: "info", icon: "swap", label: "Substituted" },
};

/** @param {{ value: string }} props */
export function Verdict({ value }) {
  const verdict = VERDICTS[value];
  return html`<${Badge} tone=${verdict?.tone} icon=${verdict?.icon}>${verdict?.label ?? value}<//>`;
}
