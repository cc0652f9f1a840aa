// One approval request, and the bar from which a person decides it.

import { Arguments, useArguments } from "../../components/arguments.js";
import { Badge } from "../../components/badge.js";
import { Status } from "../../components/call.js";
import { Button, CopyButton, Copyable } from "../../components/controls.js";
import { Icon } from "../../components/icon.js";
import { Card, Tabs } from "../../components/layout.js";
import { Loaded, Notice } from "../../components/states.js";
import { Text } from "../../components/text.js";
import { Time } from "../../components/time.js";
import { useErasure, useData } from "../../lib/data.js";
import { bytes, plural, sentence } from "../../lib/format.js";
import { plainText } from "../../lib/invisible.js";
import { html, useEffect, useLayoutEffect, useMemo, useRef, useState } from "../../lib/preact.js";
import { href } from "../../lib/router.js";
import { Circumstances, Earlier, Votes } from "./context.js";
import { TimeLeft, useConsoleTime } from "./expiry.js";
import { descriptions } from "./form.js";
import { ModifyDialog } from "./modify.js";
import { ApproveDialog, AskDialog, DenyDialog } from "./vote.js";

/** @typedef {import("../../lib/types.js").ApprovalDetail} Detail */
/** @typedef {import("../../lib/session.js").Session} Session */

/** @type {Record<string, import("../../components/call.js").Look & { text: string }>} */
const STATUSES = {
  pending: { tone: "warn", icon: "clock", label: "Waiting", text: "" },
  used: {
    tone: "ok",
    icon: "check",
    label: "Approved",
    text: "Enough approvers agreed. Policy still applies when the agent repeats the call.",
  },
  denied: { tone: "danger", icon: "x", label: "Denied", text: "An approver denied this call. It will not run." },
  expired: {
    tone: "neutral",
    icon: "clock",
    label: "Expired",
    text: "The time to decide has passed. The agent must repeat the call.",
  },
  void: {
    tone: "neutral",
    icon: "x",
    label: "Void",
    text: "The policy, the run or the agent's status changed, or the arguments were erased.",
  },
};

/** @type {Record<string, string | undefined>} */
const WITHHELD = {
  erased: "The arguments were erased, so this call cannot be approved.",
  forbidden: "Your role cannot read the arguments.",
  binary: "The arguments are not text and cannot be shown, so this call cannot be approved here.",
  closed: "The ledger lists arguments only while a call waits.",
};

const VIEWS = [
  { value: "fields", label: "Fields" },
  { value: "raw", label: "Raw" },
];

const DIALOGS = { approve: ApproveDialog, modify: ModifyDialog, deny: DenyDialog, ask: AskDialog };

/** @param {{ approval: Detail, view: ReturnType<typeof useArguments>, session: Session }} props */
function ArgumentsCard({ approval, view, session }) {
  const [shape, setShape] = useState("fields");
  const { state, text } = approval.arguments;
  // The countdown renders the request every second, and a call can have thousands of arguments.
  const fields = useMemo(
    () => html`<${Arguments} view=${view} notes=${descriptions(approval.schema)} />`,
    [view, approval.schema],
  );
  if (state !== "present") {
    const recorded = state === "closed" && approval.seq && session.can.payloads && session.index;
    return html`<${Card} title="Arguments">
      <p class="withheld muted">
        <${Icon} name="eye-off" />
        <span
          >${WITHHELD[state]}
          ${recorded && html`<a href=${href("/activity", { call: approval.seq })}>Open the recorded call</a>`}</span
        >
      </p>
    <//>`;
  }
  const modified = approval.votes.some(vote => vote.action === "modify" && vote.counted);
  const actions = html`<span class="muted small num">${bytes(approval.arguments.bytes ?? 0)}</span>
    <${Tabs} label="View" value=${shape} options=${VIEWS} onChange=${setShape} />
    <${CopyButton} value=${text} label="arguments" />`;
  const raw = html`<div class="arguments-none">
    <div class="code raw" tabindex="0" role="group" aria-label="Recorded text">
      <${Text} value=${text} block />
    </div>
  </div>`;
  return html`<${Card}
    title="Arguments"
    hint=${approval.status !== "pending" && modified && "As the agent sent them. An approver then changed them."}
    actions=${actions}
    flush
    >${shape === "raw" ? raw : fields}<//
  >`;
}

/**
 * The buttons, or why there are none.
 * @param {{
 *   approval: Detail, obstacle: import("../../lib/preact.js").Children, editable: boolean, next?: string,
 *   open: (dialog: keyof typeof DIALOGS) => void
 * }} props `obstacle` is what prevents approving
 */
function DecisionBar({ approval, obstacle, editable, next, open }) {
  const onward = html`<a class="button" href=${href(next ? `/approvals/${next}` : "/approvals")}>
    ${next ? "Next request" : "Back to the inbox"}<${Icon} name="arrow-right" />
  </a>`;
  if (approval.status !== "pending") {
    const successor =
      approval.successor &&
      html`<a class="button primary" href=${href(`/approvals/${approval.successor}`)}>Open the new request</a>`;
    return html`<div class="decision-bar">
      <p role="status"><strong>${STATUSES[approval.status]?.label}.</strong> ${STATUSES[approval.status]?.text}</p>
      ${successor || onward}
    </div>`;
  }
  if (!approval.may_vote)
    return html`<div class="decision-bar">
      <p role="status">${obstacle}</p>
      ${onward}
    </div>`;
  const others = approval.required - approval.agreed.length - 1;
  const blocked = { disabled: Boolean(obstacle), "aria-describedby": obstacle ? "obstacle" : undefined };
  return html`<div class="decision-bar">
    <p id="obstacle" role="status" class=${obstacle ? "" : "decision-effect"}>
      ${obstacle || (others > 0 ? `Needs you and ${plural(others, "more approver")}.` : "Your approval lets the call run.")}
    </p>
    <div class="decision-buttons" role="group" aria-label="Decide">
      <${Button} icon="message" onClick=${() => open("ask")}>Ask back<//>
      ${editable && html`<${Button} icon="pencil" ...${blocked} onClick=${() => open("modify")}>Modify<//>`}
      <${Button} kind="danger" icon="x" onClick=${() => open("deny")}>Deny<//>
      <${Button} kind="primary" icon="check" ...${blocked} onClick=${() => open("approve")}>Approve<//>
    </div>
  </div>`;
}

/** @param {{ detail: Detail, outdated: boolean, session: Session, next?: string, onVote: () => void }} props */
function Review({ detail, outdated, session, next, onVote }) {
  const now = useConsoleTime(detail.now);
  const expired = detail.status === "pending" && Date.parse(detail.expires) <= now;
  const approval = expired ? { ...detail, status: "expired" } : detail;
  const pending = approval.status === "pending";
  const present = approval.arguments.state === "present";
  const view = useArguments(present ? approval.arguments.text : null);
  const [dialog, setDialog] = useState(/** @type {keyof typeof DIALOGS | null} */ (null));
  // Another approver can change the arguments while this person reads them.
  const [reviewed, setReviewed] = useState(approval.arguments.text);
  const changed = pending && present && reviewed !== approval.arguments.text;
  const heading = useRef(/** @type {HTMLElement | null} */ (null));
  useLayoutEffect(() => heading.current?.focus({ preventScroll: true }), []);
  useEffect(() => {
    document.title = `${plainText(approval.tool)} · Approvals · Assent`;
    return () => void (document.title = document.title.replace(/^.* · (?=Approvals · Assent$)/, ""));
  }, [approval.tool]);

  function showEverything() {
    view.openAll();
    // The value may be off screen, and opening it must bring it into view.
    setTimeout(() =>
      /** @type {HTMLElement | null} */ (document.querySelector(".request :is(.value.code, .raw)"))?.focus(),
    );
  }

  function obstacle() {
    if (!approval.may_approve)
      return html`<${Text} value=${sentence(approval.why_not ?? "you cannot approve this call")} />`;
    if (!present) return WITHHELD[approval.arguments.state];
    if (outdated) return "The request could not be refreshed. Approving is possible again when it is.";
    if (changed) return "The arguments have changed. Review them to approve.";
    if (view.whole) return null;
    return html`An argument is cut short.
      <button type="button" class="link" onClick=${showEverything}>Show everything</button> to approve.`;
  }

  // A dialog stays open while the request changes under it, so that the person sees why it cannot be sent.
  const ended = !pending && `This request is no longer waiting. ${STATUSES[approval.status]?.text}`;
  const approves = dialog === "approve" || dialog === "modify";
  const Dialog = dialog && DIALOGS[dialog];
  const editable = approval.fields[0] !== "(none)" && view.list[0]?.name !== null;
  return html`<div class="card request-head">
      <div class="row spread">
        <div class="row">
          <h2 ref=${heading} tabindex="-1" data-focus><${Text} value=${approval.tool} /></h2>
          <${Status} looks=${STATUSES} value=${approval.status} />
        </div>
        ${pending && html`<${TimeLeft} expires=${approval.expires} now=${now} />`}
      </div>
      <div class="row muted">
        ${approval.tool_description && html`<${Text} value=${approval.tool_description} block />`}
        ${approval.tool_category === "irreversible_write" && html`<${Badge}>Irreversible<//>`}
        ${["high", "critical"].includes(approval.tool_risk_tier ?? "") && html`<${Badge}>Risk: ${approval.tool_risk_tier}<//>`}
      </div>
      <${Circumstances} approval=${approval} session=${session} />
    </div>
    ${
      changed &&
      html`<${Notice}
        tone="warn"
        title="The arguments changed while this request was open"
        actions=${html`<${Button} onClick=${() => setReviewed(approval.arguments.text)}>I have reviewed them<//>`}
      >
        An approver modified the call. These are the arguments that would run now.
      <//>`
    }
    <${ArgumentsCard} approval=${approval} view=${view} session=${session} />
    <div class="request-context">
      ${session.index && approval.run_id && html`<${Earlier} approval=${approval} />`}
      <${Votes} approval=${approval} session=${session} />
    </div>
    <div class="row spread muted small request-foot">
      <span>${approval.requested && html`Requested <${Time} value=${approval.requested} format="full" />`}</span>
      <${Copyable} value=${approval.id} label="approval id" />
    </div>
    <${DecisionBar} approval=${approval} obstacle=${obstacle()} editable=${editable} next=${next} open=${setDialog} />
    ${
      Dialog &&
      html`<${Dialog}
        approval=${approval}
        obstacle=${ended || (approves && obstacle())}
        onClose=${() => setDialog(null)}
        onVote=${(/** @type {string | undefined} */ sent) => (sent && setReviewed(sent), onVote())}
      />`
    }`;
}

/**
 * @param {{
 *   id: string, session: Session, listed?: import("../../lib/types.js").Approval, next?: string, onVote: () => void
 * }} props `listed` is the request's row in the inbox
 */
export function Request({ id, session, listed, next, onVote }) {
  /** @type {import("../../lib/data.js").Resource<Detail>} */
  const detail = useData(
    `/api/approvals/${encodeURIComponent(id)}`,
    {},
    {
      ...useErasure(["approvals", "policy", "switches"]),
      when: event => !event?.ids || event.more || event.ids.includes(id),
    },
  );
  // The inbox is polled, so a change also arrives if the console has no index, and so no live events.
  const version = listed && `${listed.status} ${listed.agreed}`;
  const read = useRef(version);
  useEffect(() => {
    if (read.current !== version && detail.data) detail.reload();
    read.current = version;
  }, [version]);

  const voted = () => (detail.reload(), onVote());
  /** @param {Detail} data */
  const review = data =>
    html`<${Review}
      detail=${data}
      outdated=${Boolean(detail.error)}
      session=${session}
      next=${next}
      onVote=${voted}
    />`;
  return html`<article class="stack request" aria-label="Selected request">
    <a class="back" href=${href("/approvals")}><${Icon} name="arrow-left" />Inbox</a>
    <${Loaded} resource=${detail}>${review}<//>
  </article>`;
}
