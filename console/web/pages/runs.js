// The Runs page: the list of runs, or one run.

import { Agent, MODES, Status, isUntrusted, runHref } from "../components/call.js";
import { Button } from "../components/controls.js";
import { ExportButton, allPages } from "../components/export.js";
import { Chips, Choice, Pager, Search, useFilters } from "../components/filters.js";
import { IndexState } from "../components/index-state.js";
import { Card, Page } from "../components/layout.js";
import { Empty, Loaded, Notice } from "../components/states.js";
import { Table } from "../components/table.js";
import { Text } from "../components/text.js";
import { Time } from "../components/time.js";
import { get } from "../lib/api.js";
import { useData } from "../lib/data.js";
import { count, plural } from "../lib/format.js";
import { useHeld, useStill } from "../lib/held.js";
import { PAGE_ROWS } from "../lib/limits.js";
import { html } from "../lib/preact.js";
import { href } from "../lib/router.js";
import { Run } from "./runs/run.js";

/** @typedef {import("../lib/session.js").Session} Session */
/** @typedef {import("../lib/types.js").RunSummary} RunSummary */
/** @typedef {{ runs: RunSummary[], next: string | null }} RunPage */

const EXPORTED = ["id", "agent", "mode", "closed", "started", "last_time", "calls", "denied", "waited", "taint"];

/**
 * @param {number} value
 * @param {string} tone
 */
const figure = (value, tone) => html`<span class=${value ? tone : "muted"}>${value ? count(value) : "–"}</span>`;

/** @type {import("../components/table.js").Column<RunSummary>[]} */
const COLUMNS = [
  { title: "Run", cell: run => html`<a class="row-link" href=${runHref(run.id)}><${Text} value=${run.id} clip /></a>` },
  { title: "Agent", secondary: true, cell: run => html`<${Agent} subject=${run.agent} />` },
  {
    title: "Mode",
    width: "128px",
    cell: run =>
      html`<${Status} looks=${MODES} value=${run.closed && run.mode !== "quarantined" ? "closed" : run.mode} />`,
  },
  {
    title: "Untrusted taint",
    secondary: true,
    cell: run => html`<span class="muted"><${Text} value=${run.taint.filter(isUntrusted).join(", ")} clip /></span>`,
  },
  { title: "Calls", numeric: true, width: "72px", cell: run => count(run.calls) },
  { title: "Denied", numeric: true, secondary: true, width: "72px", cell: run => figure(run.denied, "tone-danger") },
  { title: "Waited", numeric: true, secondary: true, width: "72px", cell: run => figure(run.waited, "") },
  {
    title: "Last active",
    numeric: true,
    secondary: true,
    width: "132px",
    cell: run => html`<span class="muted"><${Time} value=${run.last_time} /></span>`,
  },
];

/** A quarantined run goes quiet, so it would sink to the end of the list. */
function Quarantines() {
  /** @type {import("../lib/data.js").Resource<RunPage>} */
  const { data } = useData("/api/runs", { mode: "quarantined", limit: PAGE_ROWS }, { on: ["calls", "reset"] });
  if (!data?.runs.length) return null;
  const { runs, next } = data;
  const to = runs.length === 1 ? runHref(runs[0].id) : href("/runs", { mode: "quarantined" });
  const title = `${next === null ? "" : "More than "}${plural(runs.length, "run is", "runs are")} quarantined`;
  return html`<${Notice}
    tone="warn"
    icon="shield-alert"
    title=${title}
    actions=${html`<a class="button" href=${to}>Review</a>`}
  >
    An agent with a quarantined run is limited to safe tools until a person releases the run.
  <//>`;
}

/** @param {{ session: Session }} props */
function RunList({ session }) {
  const [{ q, mode, agent, before }, setFilters] = useFilters();
  const request = { q: q?.trim(), mode, agent, before, limit: PAGE_ROWS };
  /** @type {import("../lib/data.js").Resource<RunPage>} */
  const page = useData("/api/runs", request, { on: ["calls", "reset"], keep: true });
  const [held, holder] = useHeld();
  const data = useStill(
    page.data,
    held && Boolean(page.data?.runs.length),
    page.loading ? "" : JSON.stringify(request),
  );

  const clear = html`<${Button} onClick=${() => setFilters({ q: null, mode: null, agent: null })}>Show all runs<//>`;
  const empty =
    q || mode || agent
      ? html`<${Empty} icon="search" title="No runs match" actions=${clear}
          >The search matches the start of a run's id.<//
        >`
      : html`<${Empty} icon="route" title="No runs yet"
          >A run groups an agent's calls for one task. It appears here with its first call.<//
        >`;
  /** @param {RunPage} shown */
  const list = ({ runs, next }) =>
    html`<div ...${holder}>
        ${runs.length ? html`<${Table} label="Most recently active runs first" rows=${runs} rowKey=${(/** @type {RunSummary} */ run) => run.id} columns=${COLUMNS} />` : empty}
      </div>
      <${Pager} next=${next} />`;
  const all = () => allPages("runs", part => get("/api/runs", { ...request, ...part }));
  const actions = session.index && html`<${ExportButton} name="runs" columns=${EXPORTED} rows=${all} />`;
  return html`<${Page}
    title="Runs"
    subtitle="One task of one agent: its calls, its taint and its mode."
    actions=${actions}
  >
    <${IndexState} />
    ${mode !== "quarantined" && html`<${Quarantines} />`}
    <div class="row filters" role="search">
      <${Search} label="Search by run id" />
      <${Choice}
        name="mode"
        label="Mode"
        options=${Object.entries(MODES).map(([value, look]) => [value, look.label])}
      />
      <${Chips} names=${["agent"]} />
    </div>
    <${Card} flush><${Loaded} resource=${{ ...page, data }}>${list}<//><//>
  <//>`;
}

/** @param {{ session: Session, id?: string }} props */
export default function Runs({ session, id }) {
  return id
    ? html`<${Run} key=${id} id=${id.replace(/^~/, "")} session=${session} />`
    : html`<${RunList} session=${session} />`;
}
