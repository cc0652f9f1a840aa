// What an approver needs besides the arguments: who asks, why the call waits, the votes, and the run so far.

import { Badge } from "../../components/badge.js";
import { MODES, Status, Taint, UNLABELLED, isUntrusted, runHref, runPath } from "../../components/call.js";
import { Icon } from "../../components/icon.js";
import { Card, Facts } from "../../components/layout.js";
import { Payload } from "../../components/payload.js";
import { Person } from "../../components/person.js";
import { Loaded } from "../../components/states.js";
import { Text } from "../../components/text.js";
import { Time } from "../../components/time.js";
import { Timeline, VOTES } from "../../components/timeline.js";
import { useData } from "../../lib/data.js";
import { plural, sentence } from "../../lib/format.js";
import { html } from "../../lib/preact.js";

/** @typedef {import("../../lib/types.js").ApprovalDetail} Detail */
/** @typedef {import("../../lib/session.js").Session} Session */

/** Events of the run that are shown with a request. The run's page has all. */
const EARLIER_ITEMS = 20;

/** @type {Record<string, string | undefined>} */
const BINDINGS = { "end-user": "This call, for this end user only", run: "This call, in this run only" };

/** @param {string[]} names */
const lines = names => names.map(name => html`<div><${Text} value=${name} /></div>`);

/** @param {Detail["facts"][number]} reference */
function factText({ fact, key, seq }) {
  if (fact && key === null) return `${fact} (all rows)`;
  const name = key ? `${fact}[${JSON.stringify(key)}]` : fact || "the user's words";
  return `${name} (${seq ? `entry ${seq}` : "absent"})`;
}

/**
 * A fact and its value, with a link to the call whose result supplied it.
 * @param {{ reference: Detail["facts"][number], runId: string, linked: boolean }} props
 */
function Fact({ reference, runId, linked }) {
  const text = html`<${Text} value=${factText(reference)} />`;
  const { fact, key, seq, value } = reference;
  const isGone = fact && key !== null && seq > 0 && value === null;
  return html`<div>
    ${linked && fact && seq ? html`<a href=${runHref(runId, { call: seq })}>${text}</a>` : text}
    ${value !== null && html`<div class="fact-value" tabindex="0" role="group" aria-label="Value"><${Text} value=${value} mono /></div>`}
    ${isGone && html`<div class="muted">The value has since changed, expired or been erased.</div>`}
  </div>`;
}

/**
 * What the policy declares about the tool.
 * @param {{ approval: Detail }} props
 */
export function Traits({ approval }) {
  return html`<div class="row muted">
    ${approval.tool_description && html`<${Text} value=${approval.tool_description} block />`}
    ${approval.tool_category === "irreversible_write" && html`<${Badge}>Irreversible<//>`}
    ${["high", "critical"].includes(approval.tool_risk_tier ?? "") && html`<${Badge}>Risk: ${approval.tool_risk_tier}<//>`}
  </div>`;
}

/**
 * Who asks, why the call waits, and the run's taint.
 * @param {{ approval: Detail, session: Session, brief?: boolean }} props `brief` leaves out what is as usual
 */
export function Circumstances({ approval, session, brief }) {
  const { subject, on_behalf_of, run_id, run, rules, codes } = approval;
  const runName = html`<${Text} value=${run_id} />`;
  const taint = run?.taint.filter(label => label.source !== "tool-output") ?? [];
  const untrusted = taint.some(label => isUntrusted(label.source));
  // The agent is named above, and each line here moves the arguments down a phone's screen.
  const budgets = approval.budgets.map(line => line.replace(` left for ${subject} (`, " left ("));
  const reasons = rules.map(
    ({ id, description }) =>
      html`<div>
        ${description && html`<strong><${Text} value=${sentence(description)} /></strong>${" "}`}
        <span class="muted rule">Rule <${Text} value=${id} mono /></span>
      </div>`,
  );
  return html`<${Facts}
    items=${[
      ["Asked by", html`<${Text} value=${subject} />`],
      Boolean(approval.issuer) && ["Verified by", lines([approval.issuer, ...approval.claims])],
      on_behalf_of.length > 0 && ["On behalf of", lines(on_behalf_of)],
      approval.end_user && [
        "End user",
        html`<div class="row">
          <${Text} value=${approval.end_user} /><span class="muted">as the agent claims; not verified</span>
        </div>`,
      ],
      !brief && ["Valid for", BINDINGS[approval.bound_to ?? ""] ?? "This call by this agent, in any run"],
      rules.length + codes.length > 0 && [
        approval.status === "pending" ? "Why it waits" : "Why it waited",
        rules.length ? reasons : html`<${Text} value=${codes.join(", ")} mono />`,
      ],
      approval.reasons.length > 0 && ["Reasons", lines(approval.reasons.map(sentence))],
      approval.facts.length > 0 && [
        "Relied on",
        approval.facts.map(
          reference => html`<${Fact} reference=${reference} runId=${run_id} linked=${session.index} />`,
        ),
      ],
      budgets.length > 0 && ["Budgets", lines(budgets)],
      brief && approval.arguments_modified && ["Arguments", "As an approver changed them"],
      brief && approval.conditions.length > 0 && ["Conditions", lines(approval.conditions)],
      run_id &&
        (!brief || run?.mode !== "normal") && [
          "Run",
          html`<div class="row">
            ${session.can.runs ? html`<a href=${runHref(run_id)}>${runName}</a>` : runName}
            <span class="muted">in <${Text} value=${approval.environment} /></span>
            ${run && run.mode !== "normal" && html`<${Status} looks=${MODES} value=${run.mode} />`}
          </div>`,
        ],
      run &&
        (!brief || untrusted) && [
          "Taint",
          html`<div class="row">
            ${taint.map(label => html`<${Taint} label=${label} />`)}
            <span class="muted">${untrusted ? "Untrusted content may have steered this call." : UNLABELLED}</span>
          </div>`,
        ],
    ]}
  />`;
}

/** @param {string} text */
const quote = text => html`<blockquote><${Text} value=${text} block /></blockquote>`;

/**
 * The latest question of an approver, and the agent's answer.
 * @param {{ approval: Detail }} props
 */
export function Question({ approval: { question, answer } }) {
  return html`<${Card} title="Question to the agent">
    <div class="stack tight question">
      ${quote(question ?? "")}
      ${
        answer
          ? html`<h3>The agent's answer <span class="muted small plain">Written by the agent; not verified</span></h3>
              ${quote(answer)}`
          : html`<p class="muted">The agent has not answered.</p>`
      }
    </div>
  <//>`;
}

/** @param {{ vote: import("../../lib/types.js").Vote, access: Detail["access"], session: Session }} props */
function VoteRow({ vote: { by, automated, action, counted, time, justification }, access, session }) {
  const look = VOTES[action];
  const reads = session.can.payloads || access || by === session.subject;
  return html`<li>
    <span class="timeline-marker ${(counted && look?.tone) || "neutral"}"
      ><${Icon} name=${look?.icon ?? "user"}
    /></span>
    <div>
      <div>
        <strong><${Person} subject=${by} automated=${automated} /></strong> ${look?.verb ?? action}
      </div>
      <div class="muted small"><${Time} value=${time} />${!counted && " · did not count"}</div>
      ${justification && reads && html`<${Payload} ...${justification} access=${access}>${quote}<//>`}
    </div>
  </li>`;
}

/** @param {{ approval: Detail, session: Session }} props */
export function Votes({ approval, session }) {
  const { status, agreed, required, roles, reviewers, reviewed_by, conditions, votes } = approval;
  const progress =
    status === "pending" && required > 0 && html`<${Badge} icon="user">${agreed.length} of ${required} agreed<//>`;
  // A later change, or a revoked credential or key, cancels a vote. Then the votes alone do not show who agrees.
  const approvers = votes
    .filter(vote => vote.counted && !vote.automated && VOTES[vote.action]?.tone === "ok")
    .map(vote => vote.by);
  const differs = status === "pending" && approvers.toSorted().join() !== agreed.toSorted().join();
  const needs = `${plural(required, "approver")}${roles.length ? ` (${roles.join(", ")})` : ""}`;
  const reviews = reviewers.map(
    reviewer =>
      html`<div>
        <${Person} subject=${reviewer} automated />
        ${status === "pending" && html` <span class="muted">${reviewed_by.includes(reviewer) ? "agrees" : "must agree"}</span>`}
      </div>`,
  );
  const people = agreed.map(subject => html`<div><${Person} subject=${subject} /></div>`);
  return html`<${Card} title="Votes" actions=${progress}>
    <div class="stack tight">
      <${Facts}
        items=${[
          ["Needs", required ? html`<${Text} value=${needs} />` : "No person"],
          reviews.length > 0 && ["Reviewer", reviews],
          approval.signatures_required && ["Signatures", "Only signed approvals count"],
          differs && ["Agreeing now", agreed.length ? people : "No approver"],
          conditions.length > 0 && ["Conditions", lines(conditions)],
        ]}
      />
      ${
        votes.length > 0 &&
        html`<ul class="votes">
          ${votes.map(vote => html`<${VoteRow} key=${vote.seq} vote=${vote} access=${approval.access} session=${session} />`)}
        </ul>`
      }
    </div>
  <//>`;
}

/** @param {{ approval: Detail }} props */
export function Earlier({ approval: { run_id, seq } }) {
  const path = `/api${runPath(run_id)}/timeline`;
  /** @type {import("../../lib/data.js").Resource<import("../../lib/types.js").Timeline>} */
  const timeline = useData(
    path,
    { ...(seq ? { before: seq } : { latest: 1 }), limit: EARLIER_ITEMS },
    { on: ["calls", "reset"], when: event => !event.runs || event.more || event.runs.includes(run_id) },
  );
  /** @param {import("../../lib/types.js").Timeline} data */
  const events = ({ items, earlier }) => [
    earlier !== null &&
      html`<p class="timeline-more"><a href=${runHref(run_id)}>Earlier events are on the run's page</a></p>`,
    items.some(item => item.kind !== "opened")
      ? html`<${Timeline} items=${items} callHref=${(/** @type {number} */ call) => runHref(run_id, { call })} />`
      : html`<p class="arguments-none muted">This is the run's first call.</p>`,
  ];
  return html`<${Card} title="Earlier in this run" flush><${Loaded} resource=${timeline}>${events}<//><//>`;
}
