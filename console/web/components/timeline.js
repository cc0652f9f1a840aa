// The events of a run, oldest first. It shows no arguments.

import { count, duration, plural } from "../lib/format.js";
import { html } from "../lib/preact.js";
import { href } from "../lib/router.js";
import { CallRemark, MODES, OUTCOMES, Status, Taint, isUntrusted } from "./call.js";
import { Icon } from "./icon.js";
import { Person } from "./person.js";
import { Text } from "./text.js";
import { Time } from "./time.js";

/** @typedef {import("../lib/types.js").TimelineItem} Item */
/** @typedef {import("../lib/types.js").Label} Label */
/** @typedef {import("../lib/preact.js").Children} Children */
/** @typedef {{ tone?: string, icon: string, title: Children, detail?: Children, link?: string }} Row */

/** @type {Record<string, { verb: string, icon: string, tone: string } | undefined>} */
export const VOTES = {
  approve: { verb: "approved", icon: "check", tone: "ok" },
  modify: { verb: "modified and approved", icon: "pencil", tone: "ok" },
  deny: { verb: "denied", icon: "x", tone: "danger" },
  request_more_info: { verb: "asked for more information", icon: "message", tone: "info" },
};

/** @param {string | null} value */
const name = value => html`<${Text} value=${value} mono />`;
/** @param {Label[]} labels */
const taints = labels => labels.map(label => html`<${Taint} label=${label} />`);

/**
 * Why a run's mode changed.
 * @param {Item} item
 */
export function modeCause({ trigger, rule, actor }) {
  if (trigger === "behaviour") return html`The run's calls matched the behaviour rule ${name(rule)}.`;
  if (trigger === "strikes") return "Too many of the run's calls were denied.";
  return html`${trigger === "release" ? "Released" : "Set"} by <${Text} value=${actor} />.`;
}

/**
 * @param {Item} item
 * @returns {Row}
 */
function callRow({ call, tainted_by, reserved }) {
  const look = OUTCOMES[call.outcome];
  const why = call.verdict !== "allow" && call.cause;
  const charges = reserved.map(
    (/** @type {any} */ { id, unit, amount }) => html`<span>${quantity(amount, unit)} charged to ${name(id)}</span>`,
  );
  const detail = [
    why && html`<span>${call.rules.includes(why.split(", ")[0]) && "Rule "}${name(why)}</span>`,
    tainted_by.length > 0 && html`<span class="row">while tainted by ${taints(tainted_by)}</span>`,
    ...charges,
  ].filter(Boolean);
  return {
    tone: call.outcome === "success" ? "neutral" : look?.tone,
    icon: look?.icon ?? "info",
    title: html`<span class="timeline-tool">${name(call.tool)}</span>
      ${call.outcome === "success" ? html`<span class="sr-only">Succeeded</span>` : html`<${Status} looks=${OUTCOMES} value=${call.outcome} />`}
      <${CallRemark} call=${call} />
      ${call.duration_ms > 0 && html`<span class="muted small num">${duration(call.duration_ms)}</span>`}`,
    detail: detail.length > 0 && detail,
  };
}

/**
 * An amount of a budget's unit.
 * @param {number | string} amount
 * @param {string} unit
 */
export function quantity(amount, unit) {
  if (unit === "cost_micro_usd")
    return `$${(Number(amount) / 1e6).toLocaleString("en", { minimumFractionDigits: 2, maximumFractionDigits: 6 })}`;
  return unit === "calls" ? plural(Number(amount), "call") : `${count(BigInt(amount))} ${unit}`;
}

/**
 * @param {string} icon
 * @param {Children} title
 * @param {string} verdict
 * @returns {Row}
 */
function ruled(icon, title, verdict) {
  const denied = verdict === "deny";
  return {
    icon,
    tone: denied ? "danger" : "neutral",
    title: html`<span>${title}</span>${denied && html`<${Status} looks=${OUTCOMES} value="denied" />`}`,
  };
}

/** @type {Record<string, ((item: Item) => Row) | undefined>} */
const ROWS = {
  call: callRow,
  taint: ({ labels, via }) => ({
    tone: labels.some((/** @type {Label} */ label) => isUntrusted(label.source)) ? "warn" : "neutral",
    icon: "droplet",
    title: html`<span>Taint came in${via && html` through ${name(via)}`}</span>${taints(labels)}`,
  }),
  vote: ({ approver, automated, action, counted, votes, required, tool, approval }) => ({
    tone: counted ? VOTES[action]?.tone : "neutral",
    icon: automated ? "zap" : "user",
    title: html`<span
      ><${Person} subject=${approver} automated=${automated} />
      ${VOTES[action]?.verb ?? action}${tool && html`${action === "request_more_info" ? " on " : " "}${name(tool)}`}</span
    >`,
    detail: counted
      ? VOTES[action]?.tone === "ok" && !automated && `${votes} of ${required} approvals`
      : "The vote did not count",
    link: approval,
  }),
  approval: ({ status, approval }) => ({
    icon: "clock",
    title: status === "expired" ? "An approval request expired" : "An approval request became void",
    link: approval,
  }),
  mode: item => ({
    tone: item.shadow ? "neutral" : MODES[item.to]?.tone,
    icon: MODES[item.to]?.icon ?? "info",
    title: item.shadow
      ? `A shadow rule would have set the run to ${item.to}`
      : html`<strong>${item.to === "normal" ? "Back to normal" : (MODES[item.to]?.label ?? item.to)}</strong>`,
    detail: html`<span>${modeCause(item)}</span>`,
  }),
  opened: ({ parent }) => ({
    icon: "play",
    title: html`<span>Run opened${parent && html` by the run ${name(parent)}`}</span>`,
  }),
  closed: () => ({ icon: "flag", title: "Run closed" }),
  step: ({ step }) => ({ icon: "file", title: html`<span>Step ${name(step)}</span>` }),
  memory: ({ op, namespace, verdict }) => ruled("database", html`Memory ${op} in ${name(namespace)}`, verdict),
  message: ({ sender, recipient, verdict }) =>
    ruled("message", html`Message from ${name(sender)} to ${name(recipient)}`, verdict),
  lease: item => ruled("key", html`Lease requested for ${name(item.class)}`, item.verdict),
};

/**
 * The ledger records a change of mode just before the decision that causes it. Readers expect the cause first.
 * @param {Item[]} items
 */
function causeFirst(items) {
  /** @param {Item} item */
  const place = item => item.seq + (item.kind === "mode" && ["behaviour", "strikes"].includes(item.trigger) ? 1.5 : 0);
  return items.toSorted((a, b) => place(a) - place(b));
}

/**
 * @param {object} props
 * @param {Item[]} props.items
 * @param {(seq: number) => string} props.callHref the address of a call's detail
 * @param {boolean} [props.linkApprovals]
 * @param {number} [props.marked] the position of the items to highlight
 */
export function Timeline({ items, callHref, linkApprovals, marked }) {
  return html`<ol class="timeline">
    ${causeFirst(items).map(item => {
      const {
        tone = "neutral",
        icon,
        title,
        detail,
        link,
      } = ROWS[item.kind]?.(item) ?? { icon: "info", title: item.kind };
      const to = item.kind === "call" ? callHref(item.call.seq) : linkApprovals && link && href(`/approvals/${link}`);
      return html`<li key="${item.seq} ${item.kind}" class=${item.seq === marked ? "marked" : ""}>
        <span class="timeline-marker ${tone}"><${Icon} name=${icon} /></span>
        <div class="timeline-text">
          ${to ? html`<a class="row row-link" href=${to}>${title}</a>` : html`<div class="row">${title}</div>`}
          ${detail && html`<div class="row timeline-detail">${detail}</div>`}
        </div>
        <${Time} value=${item.time} format="clock" />
      </li>`;
    })}
  </ol>`;
}
