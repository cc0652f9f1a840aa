// The page of a tenant's signing keys.

import { Badge } from "../../components/badge.js";
import { Button, Copyable } from "../../components/controls.js";
import { Card, Page } from "../../components/layout.js";
import { Person } from "../../components/person.js";
import { Empty, ErrorNotice, Loaded, Notice } from "../../components/states.js";
import { Table } from "../../components/table.js";
import { Text } from "../../components/text.js";
import { Time } from "../../components/time.js";
import { useAction, useData } from "../../lib/data.js";
import { POLL_MS } from "../../lib/limits.js";
import { requestPasskey } from "../../lib/passkeys.js";
import { html, useState } from "../../lib/preact.js";
import { href } from "../../lib/router.js";
import { preference, useStore } from "../../lib/store.js";
import { AuthorizeDialog, ConfirmDialog, RevokeDialog } from "./key-changes.js";

/** @typedef {import("./key-changes.js").Key} Key */

/**
 * @typedef {object} Signers
 * @property {Key[]} keys
 * @property {{ policy: string, expires: string, signed_by: string }[]} authorizations
 * @property {string[]} environments those that demand signed votes
 * @property {string[]} warnings
 * @property {boolean} started whether the tenant has ever had a key
 * @property {string | null} subject the person's, if they can hold a key
 * @property {boolean} administrator
 */

/** The fingerprints of the passkeys that this browser created. An operator can file other requests in the person's name. */
const createdHere = preference("passkeys", "");
/** @param {string} fingerprint */
const created = fingerprint => createdHere.set(`${createdHere.value} ${fingerprint}`);

/** @param {Signers} signers */
const ownPasskeys = ({ keys, subject }) => keys.filter(key => key.subject === subject && key.credential);

/** @param {Key} key */
function status({ enrolled, confirmed_by }) {
  if (!enrolled) return html`<${Badge} tone="warn" icon="clock">Waiting for confirmation<//>`;
  return confirmed_by ? html`Confirmed by <${Person} subject=${confirmed_by} />` : "First or recovery key";
}

/** @param {{ signers: Signers, maySign: boolean, reload: () => void }} props */
function KeyList({ signers, maySign, reload }) {
  const [chosen, choose] = useState(/** @type {Key | null} */ (null));
  const mayChange = signers.started ? maySign : signers.administrator;
  /** @type {import("../../components/table.js").Column<Key>[]} */
  const columns = [
    { title: "Person", cell: key => html`<${Person} subject=${key.subject} />` },
    { title: "Kind", secondary: true, cell: key => html`<${Text} value=${key.kind} />` },
    // A request's fingerprint is not shown, so that it has to come from the key's holder.
    {
      title: "Fingerprint",
      secondary: true,
      cell: key => key.enrolled && html`<${Copyable} value=${key.fingerprint} short=${16} label="fingerprint" />`,
    },
    { title: "Status", grow: true, cell: status },
  ];
  if (mayChange) {
    columns.push({
      title: "Action",
      cell: key => html`<${Button} small onClick=${() => choose(key)}>${key.enrolled ? "Revoke" : "Confirm"}<//>`,
    });
  }
  const table = html`<${Table}
    label="Keys"
    rows=${signers.keys}
    rowKey=${(/** @type {Key} */ key) => key.fingerprint}
    columns=${columns}
  />`;
  const empty = html`<${Empty} icon="key" title="No keys"
    >An approver adds a passkey here, or requests a key with the command line.<//
  >`;
  return html`<${Card} title="Keys" flush>${signers.keys.length ? table : empty}<//>
    ${chosen && html`<${chosen.enrolled ? RevokeDialog : ConfirmDialog} target=${chosen} first=${!signers.started} onDone=${reload} onClose=${() => choose(null)} />`}`;
}

/** @param {{ signers: Signers, maySign: boolean, reload: () => void }} props */
function Demand({ signers: { environments, authorizations }, maySign, reload }) {
  const [open, setOpen] = useState(false);
  const authorize =
    maySign && environments.length > 0 && html`<${Button} onClick=${() => setOpen(true)}>Authorize a change<//>`;
  const demand = environments.length
    ? html`The policy of <${Text} value=${environments.join(", ")} /> demands signed votes. After the first key, each
        change to it needs an approver's authorization.`
    : "No active policy demands signed votes.";
  return html`<${Card} title="Protected policy" actions=${authorize}>
      <div class="stack tight">
        <p>${demand}</p>
        ${authorizations.map(
          ({ policy, expires, signed_by }) =>
            html`<p key=${policy}>
              <${Text} value=${`${signed_by} authorized ${policy}. It expires `} /><${Time} value=${expires} />.
            </p>`,
        )}
      </div>
    <//>
    ${open && html`<${AuthorizeDialog} environments=${environments} onDone=${reload} onClose=${() => setOpen(false)} />`}`;
}

export function Keys() {
  /** @type {import("../../lib/data.js").Resource<Signers>} */
  const resource = useData("/api/signers", {}, { every: POLL_MS });
  const { data, reload } = resource;
  const own = data ? ownPasskeys(data) : [];
  const add = useAction(() =>
    requestPasskey(
      data?.subject ?? "",
      own.filter(key => key.enrolled).map(key => key.credential ?? ""),
    )
      .then(created)
      .finally(reload),
  );
  const mine = useStore(createdHere).split(" ");
  const maySign = own.some(key => key.enrolled);

  /** @param {Signers} signers */
  const content = signers =>
    html` ${signers.warnings.map(text => html`<${Notice} key=${text} tone="warn"><${Text} value=${`Environment ${text}.`} /><//>`)}
      ${own
        .filter(key => !key.enrolled && mine.includes(key.fingerprint))
        .map(
          key =>
            html`<${Notice} key=${key.fingerprint} icon="key" title="Your passkey needs a confirmation">
              <p>
                Send this fingerprint directly to
                ${signers.started ? "an approver who has a key" : "a tenant admin, and to your auditors"}.
              </p>
              <${Copyable} value=${key.fingerprint} label="your fingerprint" />
            <//>`,
        )}
      <${KeyList} signers=${signers} maySign=${maySign} reload=${reload} />
      <${Demand} signers=${signers} maySign=${maySign} reload=${reload} />`;
  return html`<${Page}
    title="Signing keys"
    subtitle="A signed vote proves who approved a call, even against the ledger's operator."
    back=${{ href: href("/approvals"), label: "Approvals" }}
    actions=${data?.subject && html`<${Button} kind="primary" icon="key" busy=${add.busy} onClick=${() => add.run()}>Add a passkey<//>`}
  >
    <${ErrorNotice} error=${add.error} />
    <${Loaded} resource=${resource}>${content}<//>
  <//>`;
}
