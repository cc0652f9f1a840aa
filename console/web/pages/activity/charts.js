// Calls, denials and waits over time. Each has its own scale, so that a few denials show among many calls.

import { Bars } from "../../components/chart.js";
import { useFilters } from "../../components/filters.js";
import { Loading } from "../../components/states.js";
import { useData } from "../../lib/data.js";
import { count, duration } from "../../lib/format.js";
import { BARS_MAX } from "../../lib/limits.js";
import { html, useState } from "../../lib/preact.js";

/** @typedef {{ calls: number, denied: number, would_deny: number, waited: number }} Counts */
/**
 * @typedef {object} Series
 * @property {string} from
 * @property {string} until
 * @property {number} step_seconds
 * @property {(Counts & { time: string })[]} points
 * @property {Counts} totals
 * @property {boolean} partial
 */

/** Without new calls, the charts still move with the clock. */
const REFRESH_MS = 30_000;
const DAY_MS = 86_400_000;

const CHARTS = /** @type {const} */ ([
  { measure: "calls", label: "Calls", tone: "neutral" },
  { measure: "denied", label: "Denied", tone: "danger" },
  { measure: "waited", label: "Waited", tone: "warn" },
]);

/**
 * A period in local time, as precise as its length requires.
 * @param {string | number | undefined} from
 * @param {string | number | undefined} until
 */
export function period(from, until) {
  const [start, end] = [new Date(from ?? 0), new Date(until ?? Date.now())];
  const length = end.getTime() - start.getTime();
  if (!(length >= 0)) return `${from ?? ""} – ${until ?? ""}`;
  const day =
    start.toDateString() === new Date().toDateString() ? {} : /** @type {const} */ ({ day: "numeric", month: "short" });
  const second = length < 120_000 ? "2-digit" : undefined;
  return new Intl.DateTimeFormat("en-GB", { ...day, hour: "2-digit", minute: "2-digit", second }).formatRange(
    start,
    end,
  );
}

/**
 * The points, merged into bars that are wide enough to point at.
 * @param {Series} series
 */
function bars({ points, step_seconds }) {
  const size = Math.ceil(points.length / BARS_MAX);
  return Array.from({ length: size && Math.ceil(points.length / size) }, (_, at) => {
    const merged = points.slice(at * size, (at + 1) * size);
    const from = Date.parse(merged[0].time);
    /** @param {keyof Counts} measure */
    const sum = measure => merged.reduce((total, point) => total + point[measure], 0);
    return {
      from,
      until: from + size * step_seconds * 1000,
      calls: sum("calls"),
      denied: sum("denied"),
      waited: sum("waited"),
    };
  });
}

/**
 * @param {Series} series
 * @param {"calls" | "denied" | "waited"} measure
 */
function remark({ totals, partial }, measure) {
  if (measure === "calls") return partial ? "newest calls only" : "";
  const share = totals.calls ? (100 * totals[measure]) / totals.calls : 0;
  const percent = share ? `${share < 0.1 ? "< 0.1" : share.toFixed(1)}%` : "";
  const observed = measure === "denied" && totals.would_deny ? `${count(totals.would_deny)} more in observe mode` : "";
  return [percent, observed].filter(Boolean).join(" · ");
}

/** @param {{ filters: import("../../lib/address.js").Query }} props */
export function Charts({ filters }) {
  const [, setFilters] = useFilters();
  /** @type {import("../../lib/data.js").Resource<Series>} */
  const { data, error } = useData("/api/activity/series", filters, {
    on: ["calls", "reset"],
    every: REFRESH_MS,
    keep: true,
  });
  const [pointed, setPointed] = useState(/** @type {number | null} */ (null));
  // The list of calls fails for the same reasons, and reports them.
  if (!data) return error ? null : html`<div class="card charts-loading"><${Loading} /></div>`;

  const all = bars(data);
  const selected = pointed !== null && pointed < all.length ? pointed : null;
  /** @param {number} at */
  const zoom = at =>
    setFilters({ from: new Date(all[at].from).toISOString(), until: new Date(all[at].until).toISOString() });
  const long = Date.parse(data.until) - Date.parse(data.from) >= DAY_MS;
  /** @param {string} time */
  const tick = time =>
    new Date(time).toLocaleString("en-GB", long ? { day: "numeric", month: "short" } : { timeStyle: "short" });
  return html`<section class="stats charts" aria-label="Charts">
    ${CHARTS.map(({ measure, label, tone }) => {
      const values = all.map(bar => bar[measure]);
      const bar = selected === null ? null : all[selected];
      /** @param {number} at */
      const describe = at => `${period(all[at].from, all[at].until)}: ${count(values[at])}`;
      const peak = Math.max(0, ...values);
      return html`<figure class="stat">
        <figcaption>
          <div class="muted small">${label}</div>
          <span class="stat-value">${count(bar ? bar[measure] : data.totals[measure])}</span>
          <span class="muted small num">${bar ? period(bar.from, bar.until) : remark(data, measure)}</span>
        </figcaption>
        ${all.length > 0 && html`<${Bars} label="${label} over time" values=${values} tone=${tone} selected=${selected} describe=${describe} onSelect=${setPointed} onPick=${zoom} />`}
        <div class="axis muted num">
          <span>${tick(data.from)}</span>
          <span
            >${peak > 0 && `peak ${count(peak)} per ${duration(all[0].until - all[0].from).replace(/^1 min$/, "minute")}`}</span
          >
          <span>${filters.last ? "now" : tick(data.until)}</span>
        </div>
      </figure>`;
    })}
  </section>`;
}
