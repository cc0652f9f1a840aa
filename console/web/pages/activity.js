// The Activity page: live calls, charts and the busiest agents, tools and rules, all under one set of filters.

import { CallDetail } from "../components/call-detail.js";
import { OUTCOMES } from "../components/call.js";
import { Button } from "../components/controls.js";
import { ExportButton, allPages } from "../components/export.js";
import { Chip, Chips, Choice, Search, useFilters } from "../components/filters.js";
import { IndexState } from "../components/index-state.js";
import { Page, Tabs } from "../components/layout.js";
import { get } from "../lib/api.js";
import { html } from "../lib/preact.js";
import { Calls } from "./activity/calls.js";
import { Charts, period } from "./activity/charts.js";
import { Top } from "./activity/top.js";

const EXACT = ["agent", "tool", "rule", "run"];
const FILTERS = [...EXACT, "q", "verdict", "outcome"];
const EXPORTED = "seq time agent tool run environment verdict effective outcome rules cause approval duration_ms".split(
  " ",
);
const PERIODS = ["15m", "1h", "24h", "7d", "30d"].map(value => ({ value, label: value }));
const VERDICTS = [
  ["allow", "Allow"],
  ["deny", "Deny"],
  ["escalate", "Escalate"],
  ["compute", "Substitute"],
];

/** @param {{ session: import("../lib/session.js").Session }} props */
export default function Activity({ session }) {
  const [query, setFilters] = useFilters();
  const { from, until } = query;
  const last = from || until ? "" : (query.last ?? "1h");
  const filters = { ...Object.fromEntries(FILTERS.map(name => [name, query[name]?.trim()])), from, until, last };
  const filtered = FILTERS.some(name => query[name]);
  const clear = () => setFilters(Object.fromEntries(FILTERS.map(name => [name, null])));
  /** @param {string | null} value */
  const setLast = value => setFilters({ last: value, from: null, until: null });

  const all = () => allPages("calls", part => get("/api/calls", { ...filters, ...part }));
  const actions = html`${session.index && html`<${ExportButton} name="calls" columns=${EXPORTED} rows=${all} />`}
    <${Tabs} label="Period" value=${last} options=${PERIODS} onChange=${setLast} />`;
  return html`<${Page} title="Activity" subtitle="Every call, as the ledger decided it." actions=${actions}>
    <${IndexState} />
    <div class="row filters" role="search">
      <${Search} label="Search agents, tools and rules" />
      <${Choice} name="verdict" label="Verdict" options=${VERDICTS} />
      <${Choice}
        name="outcome"
        label="Outcome"
        options=${Object.entries(OUTCOMES).map(([value, look]) => [value, look.label])}
      />
      <${Chips} names=${EXACT} />
      ${!last && html`<${Chip} label="time" value=${period(from, until)} onRemove=${() => setLast(query.last ?? null)} />`}
      ${filtered && html`<${Button} kind="ghost" onClick=${clear}>Clear filters<//>`}
    </div>
    ${session.index && html`<${Charts} filters=${filters} />`}
    <div class=${session.index ? "split activity" : ""}>
      <${Calls} filters=${filters} onClear=${filtered ? clear : undefined} />
      ${session.index && html`<${Top} filters=${filters} />`}
    </div>
    <${CallDetail} session=${session} />
  <//>`;
}
