// A payload, read with the person's own credential. It disappears from the page when it is erased.

import { useErasure, useData } from "../lib/data.js";
import { bytes } from "../lib/format.js";
import { html } from "../lib/preact.js";
import { Icon } from "./icon.js";
import { Loaded } from "./states.js";

/** @typedef {import("../lib/types.js").PayloadText} PayloadText */

/**
 * Why a payload's text is not shown.
 * @param {{ payload: PayloadText }} props
 */
export function Withheld({ payload }) {
  const [icon, text] = {
    erased: ["eye-off", "Erased. The entry and its proofs remain valid."],
    forbidden: ["lock", "Your role cannot read this. A tenant admin or an auditor can."],
    binary: ["file", `${bytes(payload.bytes ?? 0)} of binary data, which cannot be shown as text.`],
  }[payload.state] ?? ["info", "Not available."];
  return html`<p class="withheld muted"><${Icon} name=${icon} />${text}</p>`;
}

/**
 * @param {{
 *   seq: number, commitment: string, access?: import("../lib/types.js").Access | null,
 *   children: (text: string) => import("../lib/preact.js").Children
 * }} props
 */
export function Payload({ seq, commitment, access, children }) {
  /** @type {import("../lib/data.js").Resource<PayloadText>} */
  const payload = useData(`/api/payloads/${seq}/${commitment}`, { ...access }, useErasure());
  // Unlike other data, text that could not be read again is dropped: it may have been erased.
  const resource = payload.error ? { ...payload, data: undefined } : payload;
  /** @param {PayloadText} data */
  const show = data => (data.state === "present" ? children(data.text ?? "") : html`<${Withheld} payload=${data} />`);
  return html`<${Loaded} resource=${resource}>${show}<//>`;
}
