// The Usage page: a tenant's calls, stored bytes, refusals and quotas, and a ranking of all tenants.

import { Badge } from "../components/badge.js";
import { Meter } from "../components/chart.js";
import { ExportButton } from "../components/export.js";
import { Card, Page, Stat, Tabs } from "../components/layout.js";
import { Empty, Loaded, Notice } from "../components/states.js";
import { Table } from "../components/table.js";
import { Text } from "../components/text.js";
import { useData } from "../lib/data.js";
import { bytes, count, plural } from "../lib/format.js";
import { PAGE_ROWS } from "../lib/limits.js";
import { html } from "../lib/preact.js";
import { href, useQuery } from "../lib/router.js";
import { currentTenant } from "../lib/session.js";

/** @typedef {{ calls: number, stored_bytes: number, refusals: number }} Totals */
/** @typedef {{ quota: string, used: number | null, limit: number | null, source: string, refusals: number }} Quota */
/** @typedef {{ day: string, totals: Totals }} Day */
/** @typedef {{ tenant: string, disabled: boolean, totals: Totals, quotas: Quota[], days: Day[] }} Tenant */
/** @typedef {{ from_day: string, through_day: string, incomplete_through_day: string, tenants: Tenant[] }} Usage */

const REFRESH_MS = 10_000;
/** The ranking reads every tenant's days. */
const RANKING_REFRESH_MS = 60_000;

const PERIODS = ["1", "7", "30", "90"].map(value => ({ value, label: value === "1" ? "Today" : `${value} days` }));
const VIEWS = [
  { value: "tenant", label: "This tenant" },
  { value: "all", label: "All tenants" },
];
/** @type {{ value: string, label: string, of: (tenant: Tenant) => number }[]} */
const ORDERS = [
  { value: "calls", label: "Calls", of: tenant => tenant.totals.calls },
  { value: "stored", label: "Stored", of: tenant => tenant.totals.stored_bytes },
  { value: "refusals", label: "Refusals", of: tenant => tenant.totals.refusals },
  { value: "share", label: "Share", of: tenant => share(fullest(tenant.quotas)) ?? -1 },
];

/**
 * The used part of a limit, if both are known. Any use fills a limit of 0, as in the metrics.
 * @param {Quota | undefined} quota
 */
function share(quota) {
  if (!quota || quota.used === null || quota.limit === null) return null;
  return quota.limit === 0 ? Math.min(quota.used, 1) : quota.used / quota.limit;
}

/** @param {Quota[]} quotas */
function fullest(quotas) {
  return quotas.filter(quota => share(quota) !== null).sort((a, b) => Number(share(b)) - Number(share(a)))[0];
}

/** @param {number} share Rounded down, so that 100% means used up. The addend offsets binary rounding. */
const percent = share => `${Math.floor(share * 100 + 1e-9)}%`;

const NOTHING = html`<span class="muted">–</span>`;

/** @param {number} value */
const refusals = value => (value ? html`<span class="tone-danger">${count(value)}</span>` : NOTHING);

/**
 * @param {Quota} quota
 * @param {number} value
 */
const amount = ({ quota }, value) => (quota.includes("bytes") ? bytes(value) : count(value));

/** @param {{ quota: Quota | undefined, named?: boolean }} props */
function Share({ quota, named }) {
  const used = share(quota);
  if (!quota || used === null) return NOTHING;
  const tone = used >= 1 ? "danger" : used >= 0.8 ? "warn" : "info";
  return html`<div class="share">
    <${Meter} value=${used} max=${1} tone=${tone} label="${percent(used)} of ${quota.quota}" />
    <span class="num">${percent(used)}</span>
    ${named && html`<span class="muted"><${Text} value=${quota.quota} clip /></span>`}
  </div>`;
}

/** @type {import("../components/table.js").Column<{ totals: Totals }>[]} */
const TOTALS = [
  { title: "Calls", numeric: true, cell: row => count(row.totals.calls) },
  { title: "Stored", numeric: true, cell: row => bytes(row.totals.stored_bytes) },
  { title: "Refusals", numeric: true, cell: row => refusals(row.totals.refusals) },
];

/** @type {import("../components/table.js").Column<Day>[]} */
const DAYS = [{ title: "Day", cell: row => html`<span class="num">${row.day}</span>` }, ...TOTALS];

/** @type {import("../components/table.js").Column<Quota>[]} */
const QUOTAS = [
  { title: "Quota", cell: row => html`<span class="mono">${row.quota}</span>` },
  { title: "Used", numeric: true, cell: row => (row.used === null ? NOTHING : amount(row, row.used)) },
  {
    title: "Limit",
    numeric: true,
    cell: row => (row.limit === null ? html`<span class="muted">unlimited</span>` : amount(row, row.limit)),
  },
  { title: "Set by", secondary: true, cell: row => html`<span class="muted">${row.source}</span>` },
  { title: "Share", secondary: true, cell: row => html`<${Share} quota=${row} />` },
  { title: "Refusals", numeric: true, secondary: true, cell: row => refusals(row.refusals) },
];

/** @param {{ tenant: Tenant }} props */
function OneTenant({ tenant: { disabled, totals, quotas, days } }) {
  const highest = fullest(quotas);
  return html`${disabled && html`<${Notice} tone="warn" title="This tenant is disabled">Its calls are denied.<//>`}
    <div class="stats">
      <${Stat} label="Calls" value=${count(totals.calls)} hint="Allowed or not" />
      <${Stat} label="Stored" value=${bytes(totals.stored_bytes)} hint="Entries and payloads" />
      <${Stat}
        label="Refusals"
        value=${count(totals.refusals)}
        tone=${totals.refusals ? "danger" : "neutral"}
        hint="Requests over a quota"
      />
      <${Stat}
        label="Highest share"
        value=${highest ? percent(Number(share(highest))) : "–"}
        hint=${highest?.quota ?? "Of any quota"}
      />
    </div>
    <${Card}
      title="Quotas"
      hint="Current use, and the period's refusals. A limited rate shows the last minute's busiest second."
      flush
    >
      <${Table} label="Quotas" rows=${quotas} rowKey=${(/** @type {Quota} */ row) => row.quota} columns=${QUOTAS} />
    <//>
    <${Card} title="Days" flush>
      ${
        days.length
          ? html`<${Table}
              label="Days, newest first"
              rows=${[...days].reverse()}
              rowKey=${(/** @type {Day} */ row) => row.day}
              columns=${DAYS}
            />`
          : html`<${Empty} icon="database" title="Nothing was recorded in this period" />`
      }
    <//>`;
}

/** @param {{ tenants: Tenant[] }} props */
function Ranking({ tenants }) {
  const [query, setQuery] = useQuery();
  const order = ORDERS.find(({ value }) => value === query.order) ?? ORDERS[0];
  const rows = [...tenants].sort((a, b) => order.of(b) - order.of(a)).slice(0, PAGE_ROWS);
  /** @type {import("../components/table.js").Column<Tenant>[]} */
  const columns = [
    {
      title: "Tenant",
      cell: ({ tenant, disabled }) =>
        html`<a class="row-link" href=${href("/usage", { tenant, days: query.days })}>${tenant}</a>${" "}
          ${disabled && html`<${Badge} quiet>Disabled<//>`}`,
    },
    ...TOTALS,
    {
      title: "Highest share",
      secondary: true,
      cell: row => html`<${Share} quota=${fullest(row.quotas)} named />`,
    },
  ];
  const sort = html`<${Tabs}
    label="Order"
    value=${order.value}
    options=${ORDERS}
    onChange=${(/** @type {string} */ value) => setQuery({ order: value })}
  />`;
  const hint = `${rows.length < tenants.length ? `The first ${rows.length} of ` : ""}${plural(tenants.length, "tenant")}`;
  return html`<${Card} title="Tenants" hint=${hint} actions=${sort} flush>
    ${
      rows.length
        ? html`<${Table}
            label="Tenants"
            rows=${rows}
            rowKey=${(/** @type {Tenant} */ row) => row.tenant}
            columns=${columns}
          />`
        : html`<${Empty} icon="database" title="No tenants yet" />`
    }
  <//>`;
}

/** @param {{ session: import("../lib/session.js").Session }} props */
export default function UsagePage({ session }) {
  const [query, setQuery] = useQuery();
  const days = PERIODS.find(({ value }) => value === query.days)?.value ?? "7";
  const all = session.can.cluster && (query.view === "all" || !currentTenant());
  /** @type {import("../lib/data.js").Resource<Usage>} */
  const usage = useData(
    all ? "/api/usage/tenants" : "/api/usage",
    { days },
    { every: all ? RANKING_REFRESH_MS : REFRESH_MS },
  );
  /** @type {(tenant: Tenant) => object[]} */
  const exported = ({ tenant, totals, days }) =>
    all ? [{ tenant, ...totals }] : days.map(({ day, totals }) => ({ day, ...totals }));
  const columns = [all ? "tenant" : "day", "calls", "stored_bytes", "refusals"];
  const actions = html`${usage.data && html`<${ExportButton} name="usage" columns=${columns} rows=${() => usage.data?.tenants.flatMap(exported) ?? []} />`}
    ${
      session.can.cluster &&
      html`<${Tabs}
        label="Scope"
        value=${all ? "all" : "tenant"}
        options=${VIEWS}
        onChange=${(/** @type {string} */ view) => setQuery({ view })}
      />`
    }
    <${Tabs}
      label="Period"
      value=${days}
      options=${PERIODS}
      onChange=${(/** @type {string} */ value) => setQuery({ days: value })}
    />`;
  const period = usage.data && [...new Set([usage.data.from_day, usage.data.through_day])].join(" to ");
  /** @param {Usage} data */
  const content = ({ incomplete_through_day: incomplete, tenants }) =>
    html`${
      incomplete &&
      html`<${Notice} title="Figures up to ${incomplete} may be too low">An older release recorded those entries.<//>`
    }
    ${all ? html`<${Ranking} tenants=${tenants} />` : html`<${OneTenant} tenant=${tenants[0]} />`}`;
  return html`<${Page} title="Usage" subtitle=${period ? `${period}, in UTC days` : "In UTC days"} actions=${actions}>
    <${Loaded} resource=${usage}>${content}<//>
  <//>`;
}
