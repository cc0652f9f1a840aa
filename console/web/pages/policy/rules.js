// The active bundle's rules, and how often each decided a call.

import { Badge } from "../../components/badge.js";
import { Meter } from "../../components/chart.js";
import { Card } from "../../components/layout.js";
import { Empty, Loading, Notice } from "../../components/states.js";
import { Table } from "../../components/table.js";
import { Text } from "../../components/text.js";
import { Time } from "../../components/time.js";
import { useData } from "../../lib/data.js";
import { count, plural, sentence } from "../../lib/format.js";
import { html } from "../../lib/preact.js";
import { href, useQuery } from "../../lib/router.js";
import { PERIODS, Period } from "./parts.js";

/** @typedef {import("./types.js").Rule} Rule */
/** @typedef {{ name: string, calls: number, last_time: string }} Count */
/** @typedef {Rule & Partial<Count>} Row */

const REFRESH_MS = 15_000;
const RULE_PERIODS = { active: "Since activation", ...PERIODS };

/** @type {Record<string, { label: string, tone: import("../../components/badge.js").Tone } | undefined>} */
const DECISIONS = {
  allow: { label: "Allow", tone: "ok" },
  deny: { label: "Deny", tone: "danger" },
  escalate: { label: "Escalate", tone: "warn" },
  compute: { label: "Substitute", tone: "info" },
  contract: { label: "Contract", tone: "neutral" },
};

/** @param {import("./types.js").TabProps} props */
export function Rules({ policy: { environment, active } }) {
  const [query, setQuery] = useQuery();
  const period = Object.hasOwn(PERIODS, query.period ?? "") ? query.period : "active";
  const range = period === "active" ? { from: active?.change.time } : { last: period };
  /** @type {import("../../lib/data.js").Resource<{ rules: Count[], lower_bound: boolean }>} */
  const counts = useData("/api/rules", { environment, ...range }, { every: REFRESH_MS, on: ["index"], keep: true });
  const index = useData("/api/index", {}, { on: ["index"] }).data;

  const declared = active?.bundle?.outline.rules ?? [];
  const ids = new Set(declared.map(rule => rule.id));
  const fired = new Map(counts.data?.rules.map(rule => [rule.name, rule]));
  /** @type {Row[]} */
  const rows = [
    ...declared,
    ...[...fired.keys()].filter(id => !ids.has(id)).map(id => ({ id, decision: "", about: null, shadow: false })),
  ].map(rule => ({ ...rule, ...fired.get(rule.id) }));
  const most = Math.max(1, ...rows.map(row => row.calls ?? 0));
  // A rule without a count is idle only if the counts are complete.
  const isComplete = Boolean(counts.data) && index?.state === "live";
  const idle = declared.filter(rule => !fired.has(rule.id)).length;

  /** @type {import("../../components/table.js").Column<Row>[]} */
  const columns = [
    {
      title: "Rule",
      grow: true,
      cell: ({ id, about, calls, decision }) =>
        html`${calls ? html`<a class="row-link" href=${href("/activity", { rule: id, ...range })}><${Text} value=${id} mono /></a>` : html`<${Text} value=${id} mono />`}
          <div class="muted small">
            <${Text}
              value=${decision || !active?.bundle ? about : "Not a rule of this bundle's list: a behaviour rule, Rego, runtime rules, the baseline or an earlier bundle"}
              block
            />
          </div>`,
    },
    {
      title: "Decision",
      cell: ({ decision, shadow }) =>
        decision &&
        html`<${Badge} tone=${shadow ? "neutral" : DECISIONS[decision]?.tone} icon=${shadow ? "eye" : undefined}
          >${DECISIONS[decision]?.label ?? decision}${shadow && " (shadow)"}<//
        >`,
    },
    {
      title: "Share",
      secondary: true,
      cell: ({ calls = 0, decision }) =>
        html`<div class="policy-share">
          <${Meter} value=${calls} max=${most} tone=${DECISIONS[decision]?.tone} label=${plural(calls, "call")} />
        </div>`,
    },
    {
      title: "Calls",
      numeric: true,
      cell: ({ calls }) =>
        calls ? count(calls) : html`<span class="muted">${isComplete ? "Never fired" : "–"}</span>`,
    },
    {
      title: "Last fired",
      numeric: true,
      secondary: true,
      cell: row => html`<span class="muted"><${Time} value=${row.last_time} /></span>`,
    },
  ];
  const idleNote = idle ? `, of which ${count(idle)} never fired in this period` : ", and each fired in this period";
  const hint = !active?.bundle
    ? "Only rules that fired are listed, because the source is not available to you"
    : `${plural(declared.length, "rule")}${isComplete ? idleNote : ""}`;
  const actions = html`<${Period}
    value=${period}
    options=${RULE_PERIODS}
    onChange=${(/** @type {string} */ period) => setQuery({ period })}
  />`;
  return html`<${Card} title="Rules" hint=${hint} actions=${actions} flush>
    ${counts.error && html`<${Notice} tone="warn" title="Counts are not available"><${Text} value=${sentence(counts.error.message)} block /><//>`}
    ${counts.data && index && !isComplete && html`<${Notice}>The index is not up to date, so the counts may be too low.<//>`}
    ${
      rows.length
        ? html`<${Table}
            label="Rules and their counts"
            rows=${rows}
            rowKey=${(/** @type {Row} */ row) => row.id}
            columns=${columns}
          />`
        : counts.loading
          ? html`<${Loading} />`
          : html`<${Empty} icon="scale" title="No rule fired in this period"
              >Choose a longer period, or make a call in this environment.<//
            >`
    }
    <div class="card-foot">
      <span>
        ${index?.retain_days && `Counts reach back at most ${plural(index.retain_days, "day")}. `}Budgets, rates and
        sequences are not counted here.
        ${counts.data?.lower_bound && " Some decisions named more than eight rules, so the counts are lower bounds."}
      </span>
    </div>
  <//>`;
}
