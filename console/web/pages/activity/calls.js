// The newest calls. The list is replaced, never appended to, so its size does not depend on the traffic.

import { Agent, CallRemark, OUTCOMES, Status } from "../../components/call.js";
import { Button, Command } from "../../components/controls.js";
import { Pager } from "../../components/filters.js";
import { Card } from "../../components/layout.js";
import { Empty, Loaded } from "../../components/states.js";
import { Table } from "../../components/table.js";
import { Text } from "../../components/text.js";
import { Time } from "../../components/time.js";
import { useData } from "../../lib/data.js";
import { useHeld, useStill } from "../../lib/held.js";
import { PAGE_ROWS } from "../../lib/limits.js";
import { html, useState } from "../../lib/preact.js";
import { href, useQuery } from "../../lib/router.js";

/** @typedef {import("../../lib/types.js").Call} Call */
/** @typedef {{ calls: Call[], next: number | null }} CallPage */

/**
 * @param {import("../../lib/address.js").Query} query
 * @param {boolean} dated whether some calls are from an earlier day
 * @returns {import("../../components/table.js").Column<Call>[]}
 */
function columns(query, dated) {
  return [
    {
      title: "Time",
      width: dated ? "132px" : "88px",
      cell: call => html`<span class="muted"><${Time} value=${call.time} format="clock" /></span>`,
    },
    {
      title: "Tool",
      cell: call =>
        html`<a class="row-link" href=${href("/activity", { ...query, call: call.seq })}
          ><${Text} value=${call.tool || "(no name)"} clip
        /></a>`,
    },
    { title: "Agent", secondary: true, cell: call => html`<${Agent} subject=${call.agent} />` },
    { title: "Outcome", width: "124px", cell: call => html`<${Status} looks=${OUTCOMES} value=${call.outcome} />` },
    {
      title: "Rule or reason",
      secondary: true,
      width: "32%",
      cell: call =>
        html`<div class="cause muted"><${CallRemark} call=${call} /><${Text} value=${call.cause} clip /></div>`,
    },
  ];
}

/** @param {{ next: number | null, onClear?: () => void }} props */
function NoCalls({ next, onClear }) {
  if (next !== null) {
    return html`<${Empty} icon="search" title="No match among the most recent calls"
      >Select Older to search further back.<//
    >`;
  }
  if (onClear) {
    return html`<${Empty}
      icon="search"
      title="No calls match"
      actions=${html`<${Button} onClick=${onClear}>Show all calls<//>`}
    >
      Remove a filter, or choose a longer period.
    <//>`;
  }
  return html`<${Empty} icon="activity" title="No calls in this period">
    Calls appear here as soon as they are decided. Choose a longer period, or put an MCP server behind Assent:
    <${Command} text="assent mcp --help" />
  <//>`;
}

/** @param {{ filters: import("../../lib/address.js").Query, onClear?: () => void }} props */
export function Calls({ filters, onClear }) {
  const [query] = useQuery();
  const [paused, setPaused] = useState(false);
  const [held, holder] = useHeld();
  const request = { ...filters, before: query.before, limit: PAGE_ROWS };
  /** @type {import("../../lib/data.js").Resource<CallPage>} */
  const page = useData("/api/calls", request, { on: ["calls", "reset"], keep: true });
  const still = paused || Boolean(query.call) || (held && Boolean(page.data?.calls.length));
  const data = useStill(page.data, still, page.loading ? "" : JSON.stringify(request));

  const live = !query.before && !filters.until;
  const actions =
    live &&
    html`<span class="connection ${still ? "" : "live"}">${still ? "Paused" : "Live"}</span>
      <${Button} small icon=${paused ? "play" : "pause"} onClick=${() => setPaused(!paused)}
        >${paused ? "Resume" : "Pause"}<//
      >`;
  /** @param {CallPage} shown */
  function list({ calls, next }) {
    const dated = calls.some(call => new Date(call.time).toDateString() !== new Date().toDateString());
    return html`<div ...${holder}>
        ${calls.length ? html`<${Table} label="Newest calls first" rows=${calls} rowKey=${(/** @type {Call} */ call) => call.seq} columns=${columns(query, dated)} />` : html`<${NoCalls} next=${next} onClear=${onClear} />`}
      </div>
      <${Pager} next=${next} />`;
  }
  return html`<${Card} title="Calls" actions=${data && actions} flush
    ><${Loaded} resource=${{ ...page, data }}>${list}<//><//
  >`;
}
