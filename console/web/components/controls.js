// Buttons, form fields and copyable values.

import { plainText } from "../lib/invisible.js";
import { html, useId, useLayoutEffect, useRef } from "../lib/preact.js";
import { Icon } from "./icon.js";
import { Text } from "./text.js";
import { toast } from "./toast.js";

/** @typedef {import("../lib/preact.js").Children} Children */

/**
 * A button. A busy one ignores clicks but keeps the focus, which a disabled one would lose.
 * @param {{
 *   kind?: "primary" | "danger" | "ghost", icon?: string, busy?: boolean, small?: boolean, children?: Children,
 *   onClick?: (event: MouseEvent) => void, [attribute: string]: unknown
 * }} props
 */
export function Button({ kind, icon, busy, small, children, onClick, ...rest }) {
  const classes = ["button", kind, small && "compact", !children && "icon-only"].filter(Boolean).join(" ");
  /** @param {MouseEvent} event */
  const click = event => (busy ? event.preventDefault() : onClick?.(event));
  return html`<button type="button" class=${classes} aria-disabled=${busy || undefined} onClick=${click} ...${rest}>
    ${busy ? html`<span class="spinner" />` : icon && html`<${Icon} name=${icon} />`}${children}
  </button>`;
}

/**
 * A label, a hint and an error for the one input, select or textarea among the children.
 * @param {{ label: Children, hint?: Children, error?: Children, children: Children }} props
 */
export function Field({ label, hint, error, children }) {
  const id = useId();
  const root = useRef(/** @type {HTMLElement | null} */ (null));
  useLayoutEffect(() => {
    const control = root.current?.querySelector("input, select, textarea");
    control?.setAttribute("id", id);
    control?.setAttribute("aria-describedby", `${id}-note`);
    control?.setAttribute("aria-invalid", String(Boolean(error)));
  });
  return html`<div class="field" ref=${root}>
    <label for=${id}>${label}</label>
    ${children}
    <div id="${id}-note" class="field-note">
      ${error && html`<p class="tone-danger" role="alert">${error}</p>`} ${hint && html`<p>${hint}</p>`}
    </div>
  </div>`;
}

/** @param {{ value: string, label: string }} props */
export function CopyButton({ value, label }) {
  async function copy() {
    try {
      await navigator.clipboard.writeText(value);
      toast("Copied");
    } catch {
      toast("The browser did not allow copying. Select the text and copy it.", "danger");
    }
  }
  return html`<${Button} kind="ghost" small icon="copy" aria-label="Copy ${label}" title="Copy" onClick=${copy} />`;
}

/**
 * An identifier with a button that copies all of it.
 * @param {{ value: string, short?: number, label?: string }} props `short` is the number of characters shown
 */
export function Copyable({ value, short = Infinity, label = "identifier" }) {
  const characters = [...value];
  const shown = characters.length > short ? `${characters.slice(0, short).join("")}…` : value;
  return html`<span class="copyable" title=${plainText(value)}>
    <${Text} value=${shown} mono /><${CopyButton} value=${value} label=${label} />
  </span>`;
}

/** @param {{ text: string }} props */
export function Command({ text }) {
  return html`<div class="command">
    <code><${Text} value=${text} block /></code><${CopyButton} value=${text} label="command" />
  </div>`;
}
