// The People page: who has access to a tenant, and the switch that ends it.

import { Badge } from "../components/badge.js";
import { Button } from "../components/controls.js";
import { ExportButton } from "../components/export.js";
import { Choice, SearchField, useFilters } from "../components/filters.js";
import { Card, Page, Tabs } from "../components/layout.js";
import { Empty, Loaded } from "../components/states.js";
import { Table } from "../components/table.js";
import { Text } from "../components/text.js";
import { Time } from "../components/time.js";
import { useData, useErasure } from "../lib/data.js";
import { count, plural } from "../lib/format.js";
import { plainText } from "../lib/invisible.js";
import { PEOPLE_ROWS } from "../lib/limits.js";
import { html, useState } from "../lib/preact.js";
import { currentTenant } from "../lib/session.js";
import { SwitchDialog } from "./people/switch.js";

/**
 * @typedef {object} Row
 * @property {"person" | "agent" | "shared"} kind
 * @property {string[]} subjects none for a shared token
 * @property {string} name
 * @property {string[]} owners
 * @property {boolean} owner_unknown
 * @property {string} disabled_by empty if it is enabled
 * @property {string[]} roles of its credentials
 * @property {string[]} policy_roles
 * @property {string[]} issuers
 * @property {string[]} tokens the names of its static credentials
 * @property {number} keys
 * @property {string} last_used
 */
/** @typedef {{ people: Row[], knows_people: boolean, has_bundles: boolean }} Listing */

// The display name is a payload, so it is not exported.
// prettier-ignore
const EXPORTED = ["kind", "subjects", "owners", "owner_unknown", "disabled_by", "roles", "policy_roles", "issuers", "tokens", "keys", "last_used"];
const KINDS = { person: "People", agent: "Agents", shared: "Shared tokens" };
const SCOPES = [
  { value: "tenant", label: "This tenant" },
  { value: "ledger", label: "Whole ledger" },
];
/** @type {Record<string, { label: string, has: (row: Row) => boolean }>} */
const STATUSES = {
  enabled: { label: "Enabled", has: row => !row.disabled_by },
  disabled: { label: "Disabled", has: row => Boolean(row.disabled_by) },
  orphaned: { label: "Owner matches nobody", has: row => row.owner_unknown },
};

/** @param {Row} row */
const idOf = row => row.subjects[0] ?? row.tokens[0];

/**
 * @param {string} label
 * @param {string[]} values
 */
const line = (label, values) =>
  values.length > 0 && html`<div><span class="muted">${label}</span> <${Text} value=${values.join(", ")} /></div>`;

/** @param {Row} row */
const access = ({ roles, policy_roles }) =>
  html`${roles.length ? line("Role", roles) : html`<div class="muted">No credential</div>`}
  ${line("Policy role", policy_roles)}`;

/** @param {Row} row */
const credentials = ({ kind, issuers, tokens, keys }) =>
  html`${line("Issuer", issuers)}${kind !== "shared" && line(tokens.length > 1 ? "Tokens" : "Token", tokens)}
  ${keys > 0 && html`<div>${plural(keys, "signing key")}</div>`}`;

/** @param {Row} row */
const lastUse = ({ last_used }) => (last_used ? html`<${Time} value=${last_used} />` : "None known");

/** @param {Row} row */
function identity(row) {
  const [title, ...others] = [row.name, ...row.subjects].filter(Boolean);
  return html`<div class="row">
      <strong><${Text} value=${title ?? idOf(row)} /></strong>
      ${row.disabled_by && html`<${Badge} tone="danger" icon="ban">Disabled<//>`}
      ${row.roles.includes("reviewer") && html`<${Badge} icon="zap">Automated reviewer<//>`}
    </div>
    ${others.map(subject => html`<div class="muted"><${Text} value=${subject} /></div>`)}
    ${row.disabled_by && !row.subjects.includes(row.disabled_by) && line("Disabled as", [row.disabled_by])}
    ${line("Owner", row.owners)}
    ${row.owner_unknown && html`<${Badge} tone="warn" icon="alert">Owner matches nobody<//>`}
    <div class="people-phone">
      ${access(row)}${credentials(row)}
      <div><span class="muted">Last use</span> ${lastUse(row)}</div>
    </div>`;
}

/**
 * @param {((row: Row) => void) | false} choose
 * @returns {import("../components/table.js").Column<Row>[]}
 */
function columns(choose) {
  /** @param {Row} row */
  function action(row) {
    const verb = row.disabled_by ? "Enable" : "Disable";
    const label = `${verb} ${plainText(idOf(row))}`;
    return choose && html`<${Button} small aria-label=${label} onClick=${() => choose(row)}>${verb}<//>`;
  }
  return [
    { title: "Name", cell: identity },
    { title: "Access", secondary: true, width: "24%", cell: access },
    { title: "Credentials", secondary: true, width: "22%", cell: credentials },
    { title: "Last use", secondary: true, width: "112px", cell: lastUse },
    ...(choose ? [{ title: "Action", numeric: true, width: "96px", cell: action }] : []),
  ];
}

/** @param {{ session: import("../lib/session.js").Session }} props */
export default function People({ session }) {
  const [query, setFilters] = useFilters();
  // The text can be a display name, so it stays out of the address.
  const [text, setText] = useState("");
  const [chosen, choose] = useState(/** @type {Row | null} */ (null));
  const isLedger = session.can.cluster && (query.scope === "ledger" || !currentTenant());
  const tenant = isLedger ? "-" : currentTenant();
  /** @type {import("../lib/data.js").Resource<Listing>} */
  const listing = useData("/api/people", { tenant }, useErasure(["policy"]));
  const data = listing.error ? undefined : listing.data;
  /** @param {Row} row */
  const matches = row =>
    (STATUSES[query.status ?? ""]?.has?.(row) ?? true) &&
    [row.name, row.subjects, row.owners, row.roles, row.policy_roles, row.issuers, row.tokens]
      .flat()
      .some(field => field.toLowerCase().includes(text.trim().toLowerCase()));
  const rows = data?.people.filter(matches) ?? [];

  /** @param {[kind: string, title: string]} group */
  function group([kind, title]) {
    const own = rows.filter(row => row.kind === kind);
    const isShared = kind === "shared";
    const hint = isShared && "They identify nobody. End one with assent credential revoke.";
    return (
      own.length > 0 &&
      html`<${Card} key=${kind} title="${title} (${count(own.length)})" hint=${hint} flush>
        <${Table}
          label=${title}
          rows=${own.slice(0, PEOPLE_ROWS)}
          rowKey=${idOf}
          columns=${columns(session.can.disable && !isShared && choose)}
        />
        ${own.length > PEOPLE_ROWS && html`<p class="card-foot">These are the first ${PEOPLE_ROWS}. Search for others, or export all.</p>`}
      <//>`
    );
  }
  /** @param {Listing} listing */
  const list = ({ has_bundles }) =>
    html`${rows.length ? Object.entries(KINDS).map(group) : html`<${Card}><${Empty} icon="search" title="Nobody matches" /><//>`}
    ${!has_bundles && html`<p class="muted small">The roles and owners that a bundle declares are not shown, because its source is not available to you now.</p>`}`;
  return html`<div class="people">
    <${Page}
      title="People"
      subtitle=${isLedger ? "Operators, auditors and monitors of the whole ledger." : "People and agents: their access, and when they last used it."}
      actions=${data && html`<${ExportButton} name="people" columns=${EXPORTED} rows=${() => rows} />`}
    >
      <div class="row filters" role="search">
        ${session.can.cluster && html`<${Tabs} label="Scope" value=${isLedger ? "ledger" : "tenant"} options=${SCOPES} onChange=${(/** @type {string} */ scope) => setFilters({ scope })} />`}
        <${SearchField} label="Search names and roles" value=${text} onChange=${setText} />
        <${Choice}
          name="status"
          label="Status"
          options=${Object.entries(STATUSES).map(([value, { label }]) => [value, label])}
        />
      </div>
      <${Loaded} resource=${{ ...listing, data }}>${list}<//>
      ${chosen && data && html`<${SwitchDialog} row=${chosen} listing=${data} tenant=${tenant} session=${session} onDone=${listing.reload} onClose=${() => choose(null)} />`}
    <//>
  </div>`;
}
