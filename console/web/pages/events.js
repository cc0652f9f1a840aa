// The Events page: what applications recorded, and the requests that nodes refused.

import { Badge } from "../components/badge.js";
import { Dialog } from "../components/dialog.js";
import { allPages, ExportButton } from "../components/export.js";
import { Pager, Search, useFilters } from "../components/filters.js";
import { Card, Facts, Page, Tabs } from "../components/layout.js";
import { Payload, Withheld } from "../components/payload.js";
import { Empty, Loaded } from "../components/states.js";
import { Table } from "../components/table.js";
import { Text } from "../components/text.js";
import { Time } from "../components/time.js";
import { get } from "../lib/api.js";
import { useData } from "../lib/data.js";
import { count } from "../lib/format.js";
import { PAGE_ROWS } from "../lib/limits.js";
import { html } from "../lib/preact.js";
import { href } from "../lib/router.js";

/** @typedef {import("../lib/session.js").Session} Session */
/** @typedef {{ role: string, commitment: string }} PayloadRef */
/** @typedef {{ seq: number, recorded: string, recorder: string, body: Record<string, any>, payloads: PayloadRef[] }} Entry */
/** @typedef {{ entries: Entry[], next: number | null }} EntryPage */
/** @typedef {import("../components/table.js").Column<Entry>} Column */

const REFRESH_MS = 5_000;
const VIEWS = [
  { value: "applications", label: "Applications" },
  { value: "refused", label: "Refused requests" },
];
const EVENT_FIELDS = ["seq", "recorded", "recorder", "type", "actor", "target", "outcome", "source", "id", "time"];
const REFUSAL_FIELDS = ["seq", "since", "until", "credential", "subject", "role", "method", "reason", "count"];
/** @type {Record<string, import("../components/badge.js").Tone>} */
const TONES = { success: "ok", failure: "danger", denied: "danger" };
/** @type {Record<string, string>} */
const REASONS = { permission_denied: "Not permitted", unauthenticated: "No longer valid" };
/** @type {Record<string, string>} */
const PAYLOADS = { data: "Data", end_user: "End user", attributes: "Other attributes" };

/** @param {string | undefined} value */
const clipped = value => html`<${Text} value=${value} clip />`;
/** @param {string | undefined} value */
const outcome = value => value && html`<${Badge} tone=${TONES[value]}>${value}<//>`;
/** @param {string} value */
const clock = value => html`<span class="muted"><${Time} value=${value} format="clock" /></span>`;

/** @type {(query: import("../lib/address.js").Query) => Column[]} */
const eventColumns = query => [
  { title: "Recorded", width: "124px", cell: row => clock(row.recorded) },
  {
    title: "Type",
    cell: row =>
      html`<a class="row-link" href=${href("/events", { ...query, entry: row.seq })}>${clipped(row.body.type)}</a>`,
  },
  { title: "Actor", secondary: true, cell: row => clipped(row.body.actor) },
  { title: "Target", secondary: true, cell: row => clipped(row.body.target) },
  { title: "Outcome", width: "104px", cell: row => outcome(row.body.outcome) },
  { title: "Recorded by", secondary: true, cell: row => html`<span class="muted">${clipped(row.recorder)}</span>` },
];

/** @type {Column[]} */
const REFUSALS = [
  { title: "From", width: "124px", cell: row => clock(row.body.since) },
  {
    title: "Credential",
    cell: ({ body }) =>
      html`${clipped(body.credential)}
        <div class="muted">${REASONS[body.reason] ?? body.reason}</div>`,
  },
  { title: "Subject", secondary: true, cell: row => clipped(row.body.subject) },
  { title: "Method", cell: row => clipped(row.body.method) },
  { title: "Requests", numeric: true, secondary: true, width: "88px", cell: row => count(row.body.count) },
];

/** @param {{ entry: Entry, session: Session }} props */
function Details({ entry: { seq, recorded, recorder, body, payloads }, session }) {
  /** @type {(label: string, value: string | undefined) => unknown} */
  const text = (label, value) => value && [label, html`<${Text} value=${value} />`];
  /** @param {string} value */
  const content = value => html`<${Text} value=${value} mono block />`;
  const items = [
    text("Type", body.type),
    text("Actor", body.actor),
    text("Target", body.target),
    body.outcome && ["Outcome", outcome(body.outcome)],
    text("Source", body.source),
    text("Id", body.id),
    body.time && ["Stated time", html`<${Time} value=${body.time} format="full" />`],
    ["Recorded", html`<${Time} value=${recorded} format="full" />`],
    text("Recorded by", recorder),
    ...payloads.map(({ role, commitment }) => [
      PAYLOADS[role] ?? role,
      session.can.payloads
        ? html`<${Payload} seq=${seq} commitment=${commitment}>${content}<//>`
        : html`<${Withheld} payload=${{ state: "forbidden" }} />`,
    ]),
  ];
  return html`<${Facts} items=${items} />
    <p class="muted">The ledger proves who recorded this and when. The rest is the application's statement.</p>`;
}

/** @param {{ seq: number, session: Session, onClose: () => void }} props */
function EventDialog({ seq, session, onClose }) {
  /** @type {import("../lib/data.js").Resource<EntryPage>} */
  const page = useData("/api/entries", { before: seq + 1, limit: 1 });
  /** @param {EntryPage} found */
  const show = ({ entries: [entry] }) =>
    entry?.seq === seq
      ? html`<${Details} entry=${entry} session=${session} />`
      : html`<${Empty} icon="search" title="No such event" />`;
  return html`<${Dialog} title="Event ${seq}" onClose=${onClose} drawer>
    <${Loaded} resource=${page}>${show}<//>
  <//>`;
}

/** @param {{ session: Session }} props */
export default function Events({ session }) {
  const [{ view, q, before, entry }, setFilters] = useFilters();
  const refused = view === "refused";
  const request = { refused: String(refused), q: q?.trim(), before, limit: PAGE_ROWS };
  /** @type {import("../lib/data.js").Resource<EntryPage>} */
  const page = useData("/api/entries", request, { every: before || q ? undefined : REFRESH_MS });
  /** @param {EntryPage} found */
  const empty = ({ next }) => {
    if (next !== null) return html`<${Empty} icon="search" title="No match so far">Older entries may match.<//>`;
    if (q) return html`<${Empty} icon="search" title="No match">The search does not read data or end users.<//>`;
    return refused
      ? html`<${Empty} icon="ban" title="No refused requests">Nodes record them a minute after the attempt.<//>`
      : html`<${Empty} icon="flag" title="No events yet">Record one with <code>assent record</code> or an SDK.<//>`;
  };
  const columns = refused ? REFUSALS : eventColumns({ q, before });
  /** @param {EntryPage} found */
  const list = found =>
    html`${
        found.entries.length
          ? html`<${Table}
              label="Newest first"
              rows=${found.entries}
              rowKey=${(/** @type {Entry} */ row) => row.seq}
              columns=${columns}
            />`
          : empty(found)
      } <${Pager} next=${found.next} />`;
  const all = async () => {
    const rows = await allPages("entries", part => get("/api/entries", { ...request, ...part }));
    return rows.map(({ body, ...row }) => ({ ...body, ...row }));
  };
  const actions = html`<${ExportButton}
      name=${refused ? "refusals" : "events"}
      columns=${refused ? REFUSAL_FIELDS : EVENT_FIELDS}
      rows=${all}
    />
    <${Tabs}
      label="Kind"
      value=${refused ? "refused" : "applications"}
      options=${VIEWS}
      onChange=${(/** @type {string} */ value) => setFilters({ view: value })}
    />`;
  return html`<${Page} title="Events" subtitle="What happened around the agents." actions=${actions}>
    <div class="row filters" role="search">
      <${Search} label=${refused ? "Search by credential or method" : "Search by type, actor, target or id"} />
    </div>
    <${Card} flush><${Loaded} resource=${page}>${list}<//><//>
    ${entry && html`<${EventDialog} seq=${Number(entry)} session=${session} onClose=${() => setFilters({ before, entry: null })} />`}
  <//>`;
}
