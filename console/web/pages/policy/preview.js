// A draft's effect on the recorded calls.

import { Badge } from "../../components/badge.js";
import { runHref } from "../../components/call.js";
import { Icon } from "../../components/icon.js";
import { Stat } from "../../components/layout.js";
import { Empty, Notice } from "../../components/states.js";
import { Table } from "../../components/table.js";
import { Text } from "../../components/text.js";
import { Time } from "../../components/time.js";
import { address, withQuery } from "../../lib/address.js";
import { count, plural, sentence } from "../../lib/format.js";
import { html } from "../../lib/preact.js";

/** @typedef {keyof typeof KINDS} Kind */
/** @typedef {{ seq: number, time: string, subject: string | null, run_id: string | null, tool: string }} Example */
/**
 * @typedef {object} Group
 * @property {Kind} kind
 * @property {keyof typeof WAS} was
 * @property {boolean} enforced
 * @property {string[]} rules
 * @property {{ code: string, text: string }[]} reasons
 * @property {number} calls
 * @property {string[]} tools
 * @property {boolean} more_tools
 * @property {Example[]} examples
 */
/** @typedef {Record<Kind | "calls" | "changed" | "not_judged", number> & { groups: Group[], caveats: { text: string }[] }} Preview */

const KINDS = /** @type {const} */ ({
  newly_denied: { label: "Newly denied", tone: "danger", icon: "ban" },
  newly_allowed: { label: "Newly allowed", tone: "ok", icon: "check" },
  newly_waiting: { label: "Newly waiting", tone: "warn", icon: "clock" },
  newly_replaced: { label: "Newly substituted", tone: "info", icon: "swap" },
});
const WAS = { allow: "allowed", deny: "denied", escalate: "escalated", compute: "substituted" };

/**
 * Opens a call beside the preview, which leaving the page would discard.
 * @param {number} call
 */
const callHref = call => withQuery("/policy", { ...Object.fromEntries(address.value.searchParams), call });

/** @type {import("../../components/table.js").Column<Example>[]} */
const COLUMNS = [
  {
    title: "Call",
    cell: ({ seq, tool }) => html`<a class="row-link" href=${callHref(seq)}><${Text} value=${tool} mono clip /></a>`,
  },
  {
    title: "Run",
    cell: ({ run_id }) => run_id && html`<a href=${runHref(run_id)}><${Text} value=${run_id} mono clip /></a>`,
  },
  {
    title: "Time",
    width: "8.5rem",
    numeric: true,
    secondary: true,
    cell: call => html`<span class="muted"><${Time} value=${call.time} format="clock" /></span>`,
  },
];

/**
 * The result in one sentence.
 * @param {Preview} preview
 */
export function summary(preview) {
  const kinds = /** @type {Kind[]} */ (Object.keys(KINDS)).filter(kind => preview[kind] > 0);
  const parts = kinds.map(kind => `${count(preview[kind])} ${KINDS[kind].label.toLowerCase()}`);
  const unjudged = preview.not_judged ? ` ${plural(preview.not_judged, "call")} could not be judged.` : "";
  return `Of ${plural(preview.calls, "recorded call")}: ${parts.join(", ") || "no change"}.${unjudged}`;
}

/** @param {{ preview: Preview }} props */
export function Effect({ preview }) {
  const { calls, changed, not_judged, groups, caveats } = preview;
  if (!calls)
    return html`<${Empty} icon="search" title="No calls in this period"
      >Choose a longer period. Without calls, a preview shows nothing about the draft.<//
    >`;
  const kinds = /** @type {Kind[]} */ (Object.keys(KINDS)).filter(kind => kind !== "newly_replaced" || preview[kind]);
  return html`<div class="stack">
    <div class="stats">
      ${kinds.map(kind => html`<${Stat} label=${KINDS[kind].label} value=${count(preview[kind])} tone=${preview[kind] ? KINDS[kind].tone : "neutral"} />`)}
      <${Stat} label="Unchanged" value=${count(Math.max(0, calls - changed - not_judged))} />
      ${not_judged > 0 && html`<${Stat} label="Not judged" value=${count(not_judged)} />`}
    </div>
    ${groups.length > 0 && html`<div class="policy-groups">${groups.map((group, at) => html`<${Changed} group=${group} open=${at === 0} />`)}</div>`}
    ${
      caveats.length > 0 &&
      html`<${Notice} tone=${not_judged ? "warn" : "neutral"} title="Limits of this preview">
        <ul class="policy-caveats">
          ${caveats.map(({ text }) => html`<li>${text}</li>`)}
        </ul>
      <//>`
    }
    <p class="muted small">
      Taint, budgets and sequences follow the draft's decisions. The preview assumes that agents make the same calls and
      people vote as they did, that a call which ran would be approved, and that a newly allowed call succeeds.
    </p>
  </div>`;
}

/** @param {{ group: Group, open: boolean }} props */
function Changed({ group, open }) {
  const { label, tone, icon } = KINDS[group.kind];
  const reasons = group.reasons.map(reason => sentence(reason.text)).join(" ");
  const cause = group.rules.length ? group.rules : group.reasons.map(reason => reason.code);
  const tools = `${group.tools.join(", ")}${group.more_tools ? " and more" : ""}`;
  return html`<details open=${open || undefined}>
    <summary>
      <${Icon} name="chevron-right" />
      <div>
        <div class="row">
          <${Badge} tone=${tone} icon=${icon}>${label}<//>
          <strong><${Text} value=${cause.join(", ")} mono /></strong>
          ${!group.enforced && html`<${Badge} icon="eye">Observed only<//>`}
        </div>
        <div class="muted small">Was ${WAS[group.was]}: <${Text} value=${tools} />. ${reasons}</div>
      </div>
      <span class="num">${plural(group.calls, "call")}</span>
    </summary>
    <${Table}
      label="Newest examples"
      rows=${group.examples}
      rowKey=${(/** @type {Example} */ call) => call.seq}
      columns=${COLUMNS}
    />
  </details>`;
}
