// What an approver needs besides the arguments: who asks, why the call waits, the votes, and the run so far.

import { Badge } from "../../components/badge.js";
import { MODES, Status, Taint, isUntrusted, runHref, runPath } from "../../components/call.js";
import { Copyable } from "../../components/controls.js";
import { Icon } from "../../components/icon.js";
import { Card, Facts } from "../../components/layout.js";
import { Payload } from "../../components/payload.js";
import { Loaded } from "../../components/states.js";
import { Text } from "../../components/text.js";
import { Time } from "../../components/time.js";
import { Timeline, VOTES } from "../../components/timeline.js";
import { useData } from "../../lib/data.js";
import { html } from "../../lib/preact.js";

/** @typedef {import("../../lib/types.js").ApprovalDetail} Detail */
/** @typedef {import("../../lib/session.js").Session} Session */

/** Events of the run that are shown with a request. The run's page has all. */
const EARLIER_ITEMS = 20;

/** @param {string[]} names */
const lines = names => names.map(name => html`<div><${Text} value=${name} /></div>`);

/** @param {{ approval: Detail }} props */
export function Reasons({ approval: { rules, codes, run } }) {
  const untrusted = run?.taint.filter(label => isUntrusted(label.source)) ?? [];
  return html`<ul class="reasons">
    ${rules.map(
      ({ id, description }) =>
        html`<li>
          <${Icon} name="scale" />
          <div>
            Rule <${Text} value=${id} mono />${description && html`: <strong><${Text} value=${description} /></strong>`}
          </div>
        </li>`,
    )}
    ${!rules.length && codes.length > 0 && html`<li><${Icon} name="scale" /><${Text} value=${codes.join(", ")} mono /></li>`}
    ${
      untrusted.length > 0 &&
      html`<li>
        <span class="tone-warn"><${Icon} name="droplet" /></span>
        <div class="row">
          The run has read untrusted content, which may have steered this call:
          ${untrusted.map(label => html`<${Taint} label=${label} />`)}
        </div>
      </li>`
    }
  </ul>`;
}

/** @param {{ approval: Detail, session: Session }} props */
export function Requester({ approval, session }) {
  const { subject, on_behalf_of, run_id, run } = approval;
  const runName = html`<${Text} value=${run_id} />`;
  const taint = run?.taint.filter(label => label.source !== "tool-output") ?? [];
  return html`<${Card} title="Request">
    <${Facts}
      items=${[
        ["Agent", html`<${Text} value=${subject} />`],
        ["On behalf of", on_behalf_of.length ? lines(on_behalf_of) : html`<span class="muted">Itself</span>`],
        run_id && [
          "Run",
          html`<div class="row">
            ${session.can.runs ? html`<a href=${runHref(run_id)}>${runName}</a>` : runName}
            ${run && run.mode !== "normal" && html`<${Status} looks=${MODES} value=${run.mode} />`}
          </div>`,
        ],
        run && [
          "Taint",
          taint.length
            ? html`<div class="row">${taint.map(label => html`<${Taint} label=${label} />`)}</div>`
            : html`<span class="muted">Nothing untrusted</span>`,
        ],
        ["Environment", html`<${Text} value=${approval.environment} />`],
        ["Expires", html`<${Time} value=${approval.expires} format="full" />`],
        ["Approval", html`<${Copyable} value=${approval.id} short=${13} label="approval id" />`],
      ]}
    />
  <//>`;
}

/** @param {{ vote: import("../../lib/types.js").Vote, session: Session }} props */
function VoteRow({ vote: { by, action, counted, time, justification }, session }) {
  const look = VOTES[action];
  /** @param {string} text */
  const quote = text => html`<blockquote><${Text} value=${text} block /></blockquote>`;
  return html`<li>
    <span class="timeline-marker ${(counted && look?.tone) || "neutral"}"
      ><${Icon} name=${look?.icon ?? "user"}
    /></span>
    <div>
      <div>
        <strong><${Text} value=${by} /></strong> ${look?.verb ?? action}
      </div>
      <div class="muted small"><${Time} value=${time} />${!counted && " · did not count"}</div>
      ${justification && session.can.payloads && html`<${Payload} ...${justification}>${quote}<//>`}
    </div>
  </li>`;
}

/** @param {{ approval: Detail, session: Session }} props */
export function Votes({ approval: { status, agreed, required, roles, conditions, votes }, session }) {
  const progress = status === "pending" && html`<${Badge} icon="user">${agreed.length} of ${required} agreed<//>`;
  return html`<${Card} title="Votes" actions=${progress}>
    <div class="stack">
      <${Facts}
        items=${[
          [
            "Needs",
            html`${required === 1 ? "1 approver" : `${required} approvers`}${roles.length > 0 && html`, with the ${roles.length > 1 ? "roles" : "role"} <${Text} value=${roles.join(", ")} />`}`,
          ],
          agreed.length > 0 && ["Agreed", lines(agreed)],
          conditions.length > 0 && ["Conditions", lines(conditions)],
        ]}
      />
      ${
        votes.length > 0 &&
        html`<ul class="votes">
          ${votes.map(vote => html`<${VoteRow} key=${vote.seq} vote=${vote} session=${session} />`)}
        </ul>`
      }
      ${!votes.length && !agreed.length && html`<p class="muted">No votes yet.</p>`}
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
