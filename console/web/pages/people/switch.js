// The confirmation that disables or enables a person or an agent, with everything that it ends or restores.

import { Button } from "../../components/controls.js";
import { Dialog } from "../../components/dialog.js";
import { ErrorNotice, Notice } from "../../components/states.js";
import { Text } from "../../components/text.js";
import { toast } from "../../components/toast.js";
import { post } from "../../lib/api.js";
import { useAction } from "../../lib/data.js";
import { plural } from "../../lib/format.js";
import { html } from "../../lib/preact.js";

/** @typedef {import("../people.js").Row} Row */
/** @typedef {import("../people.js").Listing} Listing */

/**
 * @param {Row} row
 * @param {Listing} listing
 */
function effects({ kind, subjects, tokens, keys }, { people, knows_people }) {
  const owned = people.filter(other => !other.disabled_by && other.owners.some(owner => subjects.includes(owner)));
  if (!knows_people)
    return [
      "Its calls are denied, and its votes do not count.",
      "Its credentials stay valid until you revoke them, because the ledger has not activated kernel version 13.",
    ];
  return [
    "All sign-ins and open streams end, and no new sign-in succeeds.",
    tokens.length > 0 &&
      `${tokens.length > 1 ? "These tokens stop" : "This token stops"} working: ${tokens.join(", ")}.`,
    kind === "agent" && "Its calls are denied, and its waiting requests cannot be approved.",
    kind === "person" && "Their votes on waiting calls stop counting, permanently.",
    keys > 0 && `Their ${plural(keys, "signing key")} and unused authorizations are suspended.`,
    subjects.some(subject => subject.includes("@")) &&
      "The same applies to every account whose token has shown this e-mail address.",
    owned.length > 0 &&
      `The ${plural(owned.length, "agent")} that they own ${owned.length > 1 ? "keep" : "keeps"} running.`,
  ].filter(Boolean);
}

/**
 * @param {{
 *   row: Row, listing: Listing, tenant: string, session: import("../../lib/session.js").Session, onDone: () => void,
 *   onClose: () => void
 * }} props
 */
export function SwitchDialog({ row, listing, tenant, session, onDone, onClose }) {
  const disabled = !row.disabled_by;
  const [verb, subject] = disabled ? ["Disable", row.subjects[0]] : ["Enable", row.disabled_by];
  const action = useAction(async () => {
    await post("/api/people", { subject, disabled }, { tenant }).finally(onDone);
    toast(`${verb}d`);
    onClose();
  });
  const isOwn = (session.tenant ?? "-") === tenant && row.subjects.includes(session.subject ?? "");
  const footer = html`<${Button} onClick=${onClose}>Cancel<//
    ><${Button} kind=${disabled ? "danger" : "primary"} type="submit" busy=${action.busy}>${verb}<//>`;
  return html`<${Dialog}
    title=${html`${verb} <${Text} value=${subject} />?`}
    footer=${footer}
    onClose=${onClose}
    onSubmit=${action.run}
  >
    <${ErrorNotice} error=${action.error} />
    ${row.subjects.length > 1 && html`<p>This applies to all of the person's subjects: <${Text} value=${row.subjects.join(", ")} />.</p>`}
    ${
      disabled
        ? html`<ul class="people-effects">
            ${effects(row, listing).map(effect => html`<li><${Text} value=${effect} /></li>`)}
          </ul>`
        : html`<p>Sign-in, tokens and signing keys work again. Votes that were cancelled stay cancelled.</p>`
    }
    ${disabled && isOwn && html`<${Notice} tone="warn" title="This is you">Only another administrator can enable you again.<//>`}
  <//>`;
}
