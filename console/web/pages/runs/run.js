// One run: its timeline, taint and budgets, and the actions that an incident needs.

import { ActionDialog } from "../../components/action.js";
import { CallDetail } from "../../components/call-detail.js";
import { MODES, Status, Taint, UNLABELLED, isUntrusted, runHref, runPath } from "../../components/call.js";
import { Meter } from "../../components/chart.js";
import { Button } from "../../components/controls.js";
import { IndexState } from "../../components/index-state.js";
import { EngageDialog } from "../../components/kill-switch.js";
import { Card, Facts, Page, Stat } from "../../components/layout.js";
import { DownloadWarnings, ErrorNotice, Failure, Loaded, Notice } from "../../components/states.js";
import { Text } from "../../components/text.js";
import { Time } from "../../components/time.js";
import { Timeline, modeCause, quantity } from "../../components/timeline.js";
import { toast } from "../../components/toast.js";
import { ApiError, download } from "../../lib/api.js";
import { useAction, useData } from "../../lib/data.js";
import { count, duration, plural } from "../../lib/format.js";
import { useHeld, useStill } from "../../lib/held.js";
import { POLL_MS, TIMELINE_ITEMS } from "../../lib/limits.js";
import { html, useEffect, useState } from "../../lib/preact.js";
import { href, useQuery } from "../../lib/router.js";

/** @typedef {import("../../lib/session.js").Session} Session */
/** @typedef {import("../../lib/types.js").Timeline} History */
/** @typedef {import("../../lib/types.js").RunState} RunState */

/** Tools that the kill switch dialog offers. */
const TOOLS_OFFERED = 6;

/** @param {{ history: History }} props */
function Figures({ history: { run } }) {
  return html`<div class="stats">
    <${Stat} label="Calls" value=${count(run.calls)} />
    <${Stat} label="Denied" value=${count(run.denied)} tone=${run.denied ? "danger" : "neutral"} />
    <${Stat} label="Waited for approval" value=${count(run.waited)} />
    <${Stat} label="Duration" value=${duration(Date.parse(run.last_time) - Date.parse(run.started))} />
  </div>`;
}

/** @param {{ id: string, history?: History, state?: RunState }} props */
function TaintCard({ id, history, state }) {
  const known = history?.taint ?? [];
  // The ledger also knows labels that are older than the index.
  const older =
    state?.taint.filter(
      ({ source, origin }) =>
        !known.some(label => label.source === source && (origin === "*" || label.origin === origin)),
    ) ?? [];
  const calls = history?.items.filter(item => item.kind === "call") ?? [];
  /** @param {import("../../lib/types.js").Label & { seq?: number, time?: string, via?: string | null }} label */
  function row(label) {
    const after = calls.filter(item =>
      item.tainted_by.some(
        (/** @type {typeof label} */ other) => other.source === label.source && other.origin === label.origin,
      ),
    );
    const denied = after.filter(item => ["denied", "refused"].includes(item.call.outcome)).length;
    const effects = [
      denied && `${plural(denied, "call")} denied`,
      after.length > denied && `${count(after.length - denied)} held for approval`,
    ].filter(Boolean);
    return html`<li>
      <${Taint} label=${label} />
      ${label.seq && html`<a class="quiet muted small" href=${runHref(id, { at: label.seq })}>Came in at <${Time} value=${label.time} format="clock" />${label.via && html` through <${Text} value=${label.via} />`}</a>`}
      ${effects.length > 0 && html`<span class="small">Since then${history?.earlier || history?.later ? ", on this page" : ""}: ${effects.join(", ")}</span>`}
    </li>`;
  }
  const labels = [...older, ...known].filter(label => label.source !== "tool-output");
  labels.sort((a, b) => Number(isUntrusted(b.source)) - Number(isUntrusted(a.source)));
  return html`<${Card} title="Taint">
    ${
      labels.length
        ? html`<ul class="side-list">
            ${labels.map(row)}
          </ul>`
        : html`<p class="muted">${UNLABELLED}</p>`
    }
  <//>`;
}

/** @param {{ history?: History, state?: RunState }} props */
function Budgets({ history, state }) {
  const rows = (history?.budgets ?? []).map(({ id, unit, reserved }) => {
    // Limits are in the policy, which not every role reads. A budget that runs share has no limit for one run.
    const limit = state?.budgets?.find(budget => budget.name === id)?.limit;
    const used = Number(reserved);
    const text =
      limit !== undefined
        ? `${unit === "cost_micro_usd" ? quantity(used, unit) : count(used)} of ${quantity(limit, unit)}`
        : `${quantity(reserved, unit)} by this run`;
    return html`<li>
      <div class="row spread"><${Text} value=${id} /><span class="muted small num">${text}</span></div>
      ${limit !== undefined && html`<${Meter} value=${used} max=${limit} tone=${used >= limit ? "danger" : used >= 0.8 * limit ? "warn" : "info"} label=${text} />`}
    </li>`;
  });
  return html`<${Card} title="Budgets">
    ${
      rows.length
        ? html`<ul class="side-list">
            ${rows}
          </ul>`
        : html`<p class="muted">No budget has been charged.</p>`
    }
  <//>`;
}

/** @param {{ id: string, history?: History, state?: RunState }} props */
function Details({ id, history, state }) {
  const run = history?.run;
  return html`<${Card} title="Details">
    <${Facts}
      items=${[
        ["Started", html`<${Time} value=${state?.opened ?? run?.started} format="full" />`],
        run && ["Last active", html`<${Time} value=${run.last_time} />`],
        run?.parent && ["Parent run", html`<a href=${runHref(run.parent)}><${Text} value=${run.parent} /></a>`],
        state && ["Strikes", count(state.counters.strikes ?? 0)],
        state?.open_intents && ["Without outcome", plural(state.open_intents, "call")],
        run && ["Calls", html`<a href=${href("/activity", { run: id, last: "30d" })}>Show in Activity</a>`],
      ]}
    />
  <//>`;
}

/** @param {{ id: string, history: History, session: Session }} props */
function Events({ id, history: { run, items, earlier, later }, session }) {
  const [query, setQuery] = useQuery();
  const marked = Number(query.at);
  const isOnEarlierPage = earlier !== null && marked > 0 && marked < earlier;
  useEffect(
    () => void (isOnEarlierPage && setQuery({ after: marked - 1, before: null }, { replace: true })),
    [isOnEarlierPage],
  );
  useEffect(
    () => document.querySelector(".timeline .marked")?.scrollIntoView({ block: "center" }),
    [marked, items.some(item => item.seq === marked)],
  );
  return html`${earlier !== null && html`<p class="timeline-more"><a href=${runHref(id, { before: earlier })}>Earlier events</a></p>`}
    ${earlier === null && !run.complete && html`<p class="timeline-more muted">Earlier events are older than the index. The evidence export has all of them.</p>`}
    <${Timeline}
      items=${items}
      marked=${marked}
      linkApprovals=${session.can.approvals}
      callHref=${(/** @type {number} */ call) => runHref(id, { ...query, call })}
    />
    ${later !== null && html`<p class="timeline-more row"><a href=${runHref(id, { after: later })}>Later events</a><a href=${runHref(id)}>Latest</a></p>`}`;
}

/** @param {{ mode?: string, history?: History, session: Session, onRelease: () => void, onLift: () => void }} props */
function ModeNotice({ mode, history, session, onRelease, onLift }) {
  if (mode === "restricted") {
    const change = history?.items.findLast(item => item.kind === "mode" && !item.shadow);
    const lift =
      session.roles.includes("tenant-admin") && html`<${Button} icon="unlock" onClick=${onLift}>Lift restriction<//>`;
    return html`<${Notice} tone="warn" icon="lock" title="This run is restricted to reading" actions=${lift}>
      ${change && modeCause(change)} ${!lift && "A tenant admin can lift the restriction."}
    <//>`;
  }
  if (mode !== "quarantined") return null;
  const release = session.can.release && html`<${Button} icon="unlock" onClick=${onRelease}>Release run<//>`;
  const cause = history?.quarantine;
  return html`<${Notice}
    tone="danger"
    icon="shield-alert"
    actions=${release}
    title=${html`Quarantined${cause && html` <${Time} value=${cause.time} />`}`}
  >
    ${cause && modeCause(cause)} In all of its runs, the agent can call only tools that are safe in quarantine.
    ${!release && "An approver or a tenant admin can release the run."}
  <//>`;
}

/** @param {{ id: string, session: Session }} props */
export function Run({ id, session }) {
  const [{ before, after }] = useQuery();
  const path = `/api${runPath(id)}`;
  const live = {
    on: ["calls", "reset"],
    when: (/** @type {any} */ event) => !event?.runs || event.more || event.runs.includes(id),
  };
  const request = { before, after, latest: before || after ? null : 1, limit: TIMELINE_ITEMS };
  /** @type {import("../../lib/data.js").Resource<History>} */
  const timeline = useData(`${path}/timeline`, request, { ...live, keep: true });
  /** @type {import("../../lib/data.js").Resource<RunState>} */
  const current = useData(path, {}, { ...live, every: POLL_MS });
  const [held, holder] = useHeld();
  // New events go to the end, and move others only when they push the oldest off a full page.
  const history = useStill(
    timeline.data,
    held && Boolean(timeline.data?.earlier),
    timeline.loading ? "" : JSON.stringify(request),
  );
  const [dialog, setDialog] = useState(/** @type {"release" | "lift" | "kill" | null} */ (null));
  const [saved, setSaved] = useState(/** @type {Awaited<ReturnType<typeof download>> | null} */ (null));
  const exporting = useAction(async () => {
    setSaved(null);
    const file = await download(`${path}/evidence`);
    setSaved(file);
    toast(`Saved ${file.name}`);
  });

  const state = current.data;
  const back = { href: href("/runs"), label: "Runs" };
  if (!state && !history && current.error && timeline.error) {
    const error = timeline.error instanceof ApiError && timeline.error.status === 404 ? current.error : timeline.error;
    return html`<${Page} title=${id} back=${back}
      ><${Card}><${Failure} error=${error} retry=${() => (timeline.reload(), current.reload())} /><//
    ><//>`;
  }
  const agent = state?.subject ?? history?.run.agent ?? null;
  const mode = state?.mode ?? history?.run.mode;
  const tools = [
    ...new Set(
      history?.items
        .filter(item => item.kind === "call" && item.call.tool)
        .map(item => String(item.call.tool))
        .reverse(),
    ),
  ];
  const actions = html`${session.can.export && html`<${Button} icon="download" busy=${exporting.busy} onClick=${() => exporting.run()}>Export evidence<//>`}
  ${session.can.kill_switch && agent && html`<${Button} kind="danger" icon="power" onClick=${() => setDialog("kill")}>Kill switch<//>`}`;
  /** @param {History} data */
  const events = data => html`<div ...${holder}><${Events} id=${id} history=${data} session=${session} /></div>`;
  const close = () => setDialog(null);

  return html`<${Page}
    title=${id}
    back=${back}
    actions=${actions}
    badges=${mode && html`<${Status} looks=${MODES} value=${mode} />`}
    subtitle=${agent && html`<a class="quiet" href=${href("/runs", { agent })}><${Text} value=${agent} /></a>`}
  >
    <${IndexState} />
    <${ErrorNotice} error=${exporting.error} />
    <${DownloadWarnings} saved=${saved} />
    <${ModeNotice}
      mode=${mode}
      history=${history}
      session=${session}
      onRelease=${() => setDialog("release")}
      onLift=${() => setDialog("lift")}
    />
    ${history && html`<${Figures} history=${history} />`}
    <div class="split">
      <${Card} title="Timeline" flush><${Loaded} resource=${{ ...timeline, data: history }}>${events}<//><//>
      ${
        (history || state) &&
        html`<div class="stack">
          <${TaintCard} id=${id} history=${history} state=${state} />
          <${Budgets} history=${history} state=${state} />
          <${Details} id=${id} history=${history} state=${state} />
        </div>`
      }
    </div>
    <${CallDetail} session=${session} />
    ${dialog === "kill" && html`<${EngageDialog} agent=${agent} tools=${tools.slice(0, TOOLS_OFFERED)} onClose=${close} />`}
    ${
      dialog === "lift" &&
      html`<${ActionDialog}
        title="Lift the restriction?"
        submit="Lift"
        path="${path}/unrestrict"
        done="Restriction lifted"
        onDone=${current.reload}
        onClose=${close}
      >
        <p>The run can again make every call that the policy allows. It keeps its taint.</p>
      <//>`
    }
    ${
      dialog === "release" &&
      html`<${ActionDialog}
        title="Release this run?"
        submit="Release"
        path="${path}/release"
        done="Run released"
        onDone=${current.reload}
        onClose=${close}
      >
        <p>
          The agent can act again once all of its quarantined runs are released. The run keeps its taint, and decisions
          and approvals from before the quarantine stay void.
        </p>
      <//>`
    }
  <//>`;
}
