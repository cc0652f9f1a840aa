// Past requests: who voted, and whether the call ran.

import { CallDetail } from "../../components/call-detail.js";
import { Agent, OUTCOMES, Status } from "../../components/call.js";
import { ExportButton, allPages } from "../../components/export.js";
import { Choice, Pager, SearchField, useFilters } from "../../components/filters.js";
import { IndexState } from "../../components/index-state.js";
import { Card, Page, Tabs } from "../../components/layout.js";
import { Person } from "../../components/person.js";
import { Empty, Loaded } from "../../components/states.js";
import { Table } from "../../components/table.js";
import { Text } from "../../components/text.js";
import { Time } from "../../components/time.js";
import { VOTES } from "../../components/timeline.js";
import { post } from "../../lib/api.js";
import { useErasure, useData } from "../../lib/data.js";
import { PAGE_ROWS } from "../../lib/limits.js";
import { html, useState } from "../../lib/preact.js";
import { href } from "../../lib/router.js";
import { Gist } from "./inbox.js";

/**
 * @typedef {object} Past
 * @property {import("../../lib/types.js").Call} call
 * @property {{ by: string, action: string, automated: boolean, validity: string }[]} votes
 * @property {import("./queue.js").Gist} gist
 * @property {boolean} erased
 */

const PATH = "/api/approvals/history";
const EXPORTED = ["seq", "time", "tool", "agent", "run", "environment", "approval", "votes", "outcome"];
const VIEWS = [
  { value: "mine", label: "My votes" },
  { value: "all", label: "All" },
];

/** @type {Record<string, string | undefined>} */
const VALIDITIES = { void: " (void)", uncertain: " (may be void)" };

/** @param {Past["votes"][number]} vote */
const verb = ({ action, validity }) => `${VOTES[action]?.verb ?? action}${VALIDITIES[validity] ?? ""}`;
/** @param {Past["votes"][number]} vote */
const voteText = vote => `${vote.by}${vote.automated ? " (automated)" : ""} ${verb(vote)}`;
/** @param {Past["votes"]} votes */
const voteLines = votes =>
  votes.map(vote => html`<div><${Person} subject=${vote.by} automated=${vote.automated} /> ${verb(vote)}</div>`);

/**
 * @param {import("../../lib/address.js").Query} query
 * @returns {import("../../components/table.js").Column<Past>[]}
 */
const columns = query => [
  {
    title: "Requested",
    secondary: true,
    width: "132px",
    cell: ({ call }) => html`<span class="muted"><${Time} value=${call.time} format="clock" /></span>`,
  },
  {
    title: "Call",
    cell: ({ call, votes, gist, erased }) =>
      html`<a class="row-link" href=${href("/approvals/history", { ...query, call: call.seq })}
          ><${Text} value=${call.tool} clip
        /></a>
        ${erased ? html`<span class="muted small">Arguments erased</span>` : html`<${Gist} gist=${gist} />`}
        <div class="phone-votes small">${voteLines(votes)}</div>`,
  },
  { title: "Agent", secondary: true, width: "14%", cell: ({ call }) => html`<${Agent} subject=${call.agent} />` },
  {
    title: "Votes",
    secondary: true,
    width: "24%",
    cell: ({ votes }) => voteLines(votes),
  },
  { title: "Outcome", width: "124px", cell: ({ call }) => html`<${Status} looks=${OUTCOMES} value=${call.outcome} />` },
];

/** @param {{ session: import("../../lib/session.js").Session }} props */
export function History({ session }) {
  const [query, setFilters] = useFilters();
  // These two are personal data, so they stay out of the address.
  const [typed, setTyped] = useState({ approver: "", text: "" });
  const view = !session.can.vote || query.view === "all" ? "all" : "mine";
  const [filters, body] = [{ outcome: query.outcome }, { ...typed, mine: view === "mine" }];
  /** @type {import("../../lib/data.js").Resource<{ calls: Past[], next: number | null }>} */
  const page = useData(
    PATH,
    { ...filters, before: query.before, limit: PAGE_ROWS },
    { ...useErasure(["approvals"]), keep: true, body },
  );
  /** @param {string} name */
  const search = name => (/** @type {string} */ value) => {
    setTyped(old => ({ ...old, [name]: value }));
    setFilters(name === "approver" && value ? { view: "all" } : {}, { replace: true });
  };
  async function exported() {
    /** @type {Past[]} */
    const rows = await allPages("calls", part =>
      post(PATH, { ...body, without_arguments: true }, { ...filters, ...part }),
    );
    return rows.map(({ call, votes }) => ({ ...call, votes: votes.map(voteText) }));
  }

  /** @param {{ calls: Past[], next: number | null }} data */
  const list = ({ calls, next }) =>
    html`${
        calls.length
          ? html`<${Table}
              label="Newest requests first"
              rows=${calls}
              rowKey=${(/** @type {Past} */ row) => row.call.seq}
              columns=${columns(query)}
            />`
          : html`<${Empty} icon="search" title="No requests match">
              ${next === null ? "The history covers the period of the console's index." : "Select Older to search further back."}
            <//>`
      } <${Pager} next=${next} />`;
  return html`<${Page}
    title="Approval history"
    subtitle="Calls that waited for approval: who voted, and whether they ran."
    back=${{ href: href("/approvals"), label: "Inbox" }}
    actions=${html`<${ExportButton} name="approval-history" columns=${EXPORTED} rows=${exported} />`}
  >
    <${IndexState} />
    <div class="row filters" role="search">
      ${session.can.vote && html`<${Tabs} label="Votes" value=${view} options=${VIEWS} onChange=${(/** @type {string} */ view) => setFilters({ view })} />`}
      <${SearchField} label="Search by approver" value=${typed.approver} onChange=${search("approver")} />
      ${(session.can.payloads || session.role === "approver") && html`<${SearchField} label="Search in arguments" value=${typed.text} onChange=${search("text")} />`}
      <${Choice}
        name="outcome"
        label="Outcome"
        options=${Object.entries(OUTCOMES).map(([value, look]) => [value, look.label])}
      />
    </div>
    <div class="approval-history">
      <${Card} flush><${Loaded} resource=${page.error ? { ...page, data: undefined } : page}>${list}<//><//>
    </div>
    <${CallDetail} session=${session} />
  <//>`;
}
