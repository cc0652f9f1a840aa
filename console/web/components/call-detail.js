// One call in a side panel: its decision, its payloads and its entries.

import { useData } from "../lib/data.js";
import { bytes, count, duration } from "../lib/format.js";
import { html, useState } from "../lib/preact.js";
import { href, useQuery } from "../lib/router.js";
import { Arguments, useArguments } from "./arguments.js";
import { Verdict } from "./badge.js";
import { CallRemark, OUTCOMES, Status, runHref } from "./call.js";
import { Button, Copyable } from "./controls.js";
import { Dialog } from "./dialog.js";
import { Icon } from "./icon.js";
import { Json } from "./json.js";
import { Facts } from "./layout.js";
import { Payload, Withheld } from "./payload.js";
import { Loaded } from "./states.js";
import { Text } from "./text.js";
import { Time } from "./time.js";

/** @typedef {import("../lib/session.js").Session} Session */
/** @typedef {import("../lib/types.js").Access | null} Access */
/** @typedef {{ role: string, commitment: string, length: number }} PayloadRef */
/** @typedef {{ seq: number, time: string, type: string, actor: string, body: unknown, payloads: PayloadRef[] }} Entry */
/** @typedef {{ call: import("../lib/types.js").Call, entries: Entry[], access: Access }} Detail */

/** @type {Record<string, string | undefined>} */
const ENTRY_NAMES = {
  "dare.policy.decision": "Decision",
  "assent.approval.requested": "Approval requested",
  "dare.hitl.decision": "Vote",
  "assent.approval.signed": "Vote signed",
  "assent.approval.answered": "Question answered",
  "assent.approval.expired": "Approval expired",
  "assent.approval.void": "Approval void",
  "dare.tool.request": "Redeemed",
  "dare.tool.response": "Outcome",
  "assent.token.expired": "Decision expired",
};

/** The payloads that people read, in the order in which they arise. */
const PAYLOAD_NAMES = new Map([
  ["input", "Arguments"],
  ["end_user", "End user, as the agent claims"],
  ["facts", "Facts that the decision relied on"],
  ["policy_detail", "Explanation by the policy"],
  ["modified", "Arguments as an approver changed them"],
  ["replacement", "Arguments that run instead"],
  ["justification", "Approver's reason"],
  ["question", "Approver's question"],
  ["answer", "Agent's answer"],
  ["conditions", "Approver's conditions"],
  ["refusal", "Message to the agent"],
  ["output", "Result"],
  ["output_redacted", "Redacted result"],
]);

/** The payloads of a call that an approver who voted on it reads. */
const VOTERS_READ = ["input", "modified", "justification", "question", "answer", "conditions", "refusal"];

/** @param {{ text: string }} props */
function PayloadText({ text }) {
  return html`<div class="boxed"><${Arguments} view=${useArguments(text)} /></div>`;
}

/**
 * The ledger records each read, so only the arguments are read without a click.
 * @param {{ seq: number, payload: PayloadRef, access: Access, session: Session }} props
 */
function PayloadSection({ seq, payload, access, session }) {
  const reads = session.can.payloads || (access && VOTERS_READ.includes(payload.role));
  const [shown, setShown] = useState(payload.role === "input");
  const name = PAYLOAD_NAMES.get(payload.role) ?? "";
  const toggle = html`<${Button}
    small
    aria-expanded=${shown}
    aria-label="${shown ? "Hide" : "Show"}: ${name}"
    onClick=${() => setShown(!shown)}
  >
    ${shown ? "Hide" : "Show"}
  <//>`;
  /** @param {string} text */
  const content = text => html`<${PayloadText} text=${text} />`;
  return html`<section class="stack tight">
    <div class="row spread">
      <h3>${name} <span class="muted small plain">${bytes(payload.length)}</span></h3>
      ${reads && toggle}
    </div>
    ${
      reads
        ? shown && html`<${Payload} seq=${seq} commitment=${payload.commitment} access=${access}>${content}<//>`
        : html`<${Withheld} payload=${{ state: "forbidden" }} />`
    }
  </section>`;
}

/** @param {{ entry: Entry, session: Session }} props */
function EntryRow({ entry, session }) {
  return html`<details class="entry">
    <summary>
      <${Icon} name="chevron-right" />
      <span>${ENTRY_NAMES[entry.type] ?? entry.type}</span>
      <span class="muted num">#${entry.seq}</span>
      <span class="muted"><${Time} value=${entry.time} format="clock" /></span>
    </summary>
    <div class="stack tight">
      <${Json} text=${JSON.stringify(entry.body)} label="Entry ${entry.seq}" />
      ${session.can.evidence && html`<a href=${href("/evidence", { seq: entry.seq })}>Check this entry's proof</a>`}
    </div>
  </details>`;
}

/** @param {{ detail: Detail, session: Session }} props */
function Body({ detail: { call, entries, access }, session }) {
  /** @param {string[]} names */
  const list = names => names.map(name => html`<div><${Text} value=${name} mono /></div>`);
  const more = call.rules_total - call.rules.length;
  const payloads = entries
    .flatMap(({ seq, payloads }) => payloads.map(payload => ({ seq, payload })))
    .filter(({ payload }) => PAYLOAD_NAMES.has(payload.role))
    // A call that waited repeats its arguments, its end user and an approver's change in each later decision.
    .filter(({ seq, payload: { role } }, at, all) => {
      const isVote = entries.some(entry => entry.seq === seq && entry.type === "dare.hitl.decision");
      return (
        isVote ||
        !["input", "end_user", "modified", ...(access ? ["conditions"] : [])].includes(role) ||
        at === all.findIndex(other => other.payload.role === role)
      );
    });
  return html`<div class="row"><${Status} looks=${OUTCOMES} value=${call.outcome} /><${CallRemark} call=${call} /></div>
    <${Facts}
      items=${[
        ["Time", html`<${Time} value=${call.time} format="full" />`],
        [
          "Agent",
          html`<a href=${href("/activity", { agent: call.agent, last: "30d" })}><${Text} value=${call.agent} /></a>`,
        ],
        call.run && ["Run", html`<a href=${runHref(call.run, { at: call.seq })}><${Text} value=${call.run} /></a>`],
        ["Environment", html`<${Text} value=${call.environment} />`],
        ["Verdict", html`<${Verdict} value=${call.verdict} />`],
        call.cause && ["Decided by", html`<${Text} value=${call.cause} mono />`],
        call.rules.length > 0 && ["Rules that matched", [list(call.rules), more > 0 && `and ${count(more)} more`]],
        ["Reasons", list(call.reasons.map(reason => `${reason.code} ${reason.name}`))],
        call.approval && [
          "Approval",
          session.can.approvals
            ? html`<a href=${href(`/approvals/${call.approval}`)}>Open the request</a>`
            : html`<${Copyable} value=${call.approval} label="approval id" />`,
        ],
        call.duration_ms !== null && ["Duration", duration(call.duration_ms)],
      ]}
    />
    ${payloads.map(props => html`<${PayloadSection} key=${props.payload.commitment} access=${access} session=${session} ...${props} />`)}
    <section class="stack tight">
      <h3>Ledger entries</h3>
      <div class="boxed">
        ${entries.map(entry => html`<${EntryRow} key=${entry.seq} entry=${entry} session=${session} />`)}
      </div>
    </section>`;
}

/**
 * Shows the call that the address names with `?call=POSITION`, if any.
 * @param {{ session: Session }} props
 */
export function CallDetail({ session }) {
  const [{ call }, setQuery] = useQuery();
  /** @type {import("../lib/data.js").Resource<Detail>} */
  const detail = useData(
    call ? `/api/calls/${encodeURIComponent(call)}` : null,
    {},
    {
      on: ["calls"],
      when: event =>
        ["waiting", "approved", "allowed", "running", "suspended", "unknown"].includes(
          detail.data?.call.outcome ?? "waiting",
        ) &&
        (event.more || event.runs.includes(detail.data?.call.run)),
    },
  );
  if (!call) return null;
  /** @param {Detail} data */
  const body = data => html`<${Body} detail=${data} session=${session} />`;
  return html`<${Dialog}
    drawer
    title=${html`<${Text} value=${detail.data?.call.tool || "Call"} />`}
    onClose=${() => setQuery({ call: null })}
  >
    <${Loaded} resource=${detail}>${body}<//>
  <//>`;
}
