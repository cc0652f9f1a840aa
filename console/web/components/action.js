// The confirmation of an administrative action, whose reason the ledger records.

import { Button, Field } from "./controls.js";
import { Dialog } from "./dialog.js";
import { ErrorNotice } from "./states.js";
import { toast } from "./toast.js";
import { post } from "../lib/api.js";
import { useAction } from "../lib/data.js";
import { html, useRef } from "../lib/preact.js";
import { currentTenant } from "../lib/session.js";

/**
 * @param {object} props
 * @param {string} props.title
 * @param {string} props.submit the button's label
 * @param {"primary" | "danger"} [props.kind]
 * @param {string} props.path
 * @param {object} [props.body]
 * @param {string} props.done the confirmation
 * @param {() => void} props.onDone called after every attempt, because even a failed one may have taken effect
 * @param {() => void} props.onClose
 * @param {import("../lib/preact.js").Children} props.children
 */
export function ActionDialog({ title, submit, kind = "primary", path, body, done, onDone, onClose, children }) {
  const reason = useRef(/** @type {HTMLInputElement | null} */ (null));
  const action = useAction(async () => {
    await post(path, { ...body, reason: reason.current?.value.trim(), tenant: currentTenant() }).finally(onDone);
    toast(done);
    onClose();
  });
  const footer = html`<${Button} onClick=${onClose}>Cancel<//
    ><${Button} kind=${kind} type="submit" busy=${action.busy}>${submit}<//>`;
  return html`<${Dialog} title=${title} footer=${footer} onClose=${onClose} onSubmit=${action.run}>
    <${ErrorNotice} error=${action.error} />
    ${children}
    <${Field} label="Reason" hint="It is recorded under your name."
      ><input ref=${reason} required pattern=".*\\S.*"
    /><//>
  <//>`;
}
