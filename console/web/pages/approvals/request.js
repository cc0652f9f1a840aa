// One approval request, and the bar from which a person decides it.

import { Arguments, useArguments } from "../../components/arguments.js";
import { Status } from "../../components/call.js";
import { Button, CopyButton, Copyable } from "../../components/controls.js";
import { Icon } from "../../components/icon.js";
import { Card, Tabs } from "../../components/layout.js";
import { Payload, Withheld } from "../../components/payload.js";
import { Loaded } from "../../components/states.js";
import { Text } from "../../components/text.js";
import { Time } from "../../components/time.js";
import { bytes } from "../../lib/format.js";
import { plainText } from "../../lib/invisible.js";
import { html, useEffect, useLayoutEffect, useMemo, useRef, useState } from "../../lib/preact.js";
import { href } from "../../lib/router.js";
import { useShortcuts } from "../../lib/shortcuts.js";
import { Circumstances, Earlier, Question, Traits, Votes } from "./context.js";
import { standing, stillNeeded } from "./ending.js";
import { TimeLeft, useConsoleTime } from "./expiry.js";
import { descriptions } from "./form.js";
import { ModifyDialog } from "./modify.js";
import { PolicyChange, Changes, WITHHELD, useDetail, useReview } from "./review.js";
import { Summary } from "./summary.js";
import { ApproveDialog, AskDialog, DenyDialog, WithdrawDialog } from "./vote.js";

/** @typedef {import("../../lib/types.js").ApprovalDetail} Detail */
/** @typedef {import("../../lib/session.js").Session} Session */

/** @typedef {{ inbox: string, next?: string }} Links */

const CAPTIONS = { original: "As the agent sent them", modified: "As an approver changed them" };

const VIEWS = [
  { value: "fields", label: "Fields" },
  { value: "raw", label: "Raw" },
];

const DIALOGS = {
  approve: ApproveDialog,
  modify: ModifyDialog,
  deny: DenyDialog,
  withdraw: WithdrawDialog,
  ask: AskDialog,
};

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
    hint=${approval.modified && CAPTIONS[approval.arguments_modified ? "modified" : "original"]}
    actions=${actions}
    flush
    ><${Summary} parts=${approval.summary} />${shape === "raw" ? raw : fields}<//
  >`;
}

/** @param {{ text: string }} props */
function Recorded({ text }) {
  return html`<div class="boxed"><${Arguments} view=${useArguments(text)} /></div>`;
}

/**
 * The version of a modified call that the Arguments card does not show.
 * @param {{ approval: Detail, session: Session }} props
 */
function OtherVersion({ approval, session }) {
  const version = approval.arguments_modified ? "original" : "modified";
  const payload = approval[version];
  if (!approval.modified || !payload) return null;
  /** @param {string} text */
  const show = text => {
    const shown = approval.arguments.text;
    const [before, after] = version === "original" ? [text, shown] : [shown, text];
    return html`<div class="stack tight">
      ${shown && html`<${Changes} before=${before} after=${after} />`}<${Recorded} text=${text} />
    </div>`;
  };
  return html`<${Card} title=${version === "original" ? "Original call" : "Changed call"} hint=${CAPTIONS[version]}>
    ${session.can.payloads || approval.access ? html`<${Payload} ...${payload} access=${approval.access}>${show}<//>` : html`<${Withheld} payload=${{ state: "forbidden" }} />`}
  <//>`;
}

/**
 * The buttons, or why there are none.
 * @param {{
 *   approval: Detail, obstacle: import("../../lib/preact.js").Children, editable: boolean, links: Links,
 *   open: (dialog: keyof typeof DIALOGS) => void
 * }} props `obstacle` is what prevents approving
 */
function DecisionBar({ approval, obstacle, editable, links: { inbox, next }, open }) {
  const votes = approval.status === "pending" && approval.may_vote;
  useShortcuts({
    a: votes && !obstacle && (() => open("approve")),
    m: votes && !obstacle && editable && (() => open("modify")),
    d: votes && (() => open("deny")),
  });
  const onward = html`<a class="button" href=${next ?? inbox}>
    ${next ? "Next request" : "Back to the inbox"}<${Icon} name="arrow-right" />
  </a>`;
  if (approval.status !== "pending") {
    const { label, text } = standing(approval);
    const id = approval.successor ?? approval.result?.approval;
    const successor = id && html`<a class="button primary" href=${href(`/approvals/${id}`)}>Open the new request</a>`;
    return html`<div class="decision-bar">
      <p role="status"><strong>${label}.</strong> <${Text} value=${text} /></p>
      ${approval.may_withdraw && html`<${Button} kind="danger" icon="x" onClick=${() => open("withdraw")}>Withdraw approval<//>`}
      ${successor || onward}
    </div>`;
  }
  if (!approval.may_vote)
    return html`<div class="decision-bar">
      <p role="status">${obstacle}</p>
      ${onward}
    </div>`;
  const others = stillNeeded(approval);
  const effect = others ? `Needs you and ${others}.` : "Your approval lets the call run.";
  const blocked = { disabled: Boolean(obstacle), "aria-describedby": obstacle ? "obstacle" : undefined };
  return html`<div class="decision-bar">
    <p id="obstacle" role="status" class=${obstacle ? "" : "decision-effect"}>
      ${obstacle || (approval.required ? effect : `Waits for ${others}, and needs no person.`)}
    </p>
    <div class="decision-buttons" role="group" aria-label="Decide">
      <${Button} icon="message" onClick=${() => open("ask")}>Ask back<//>
      ${editable && html`<${Button} icon="pencil" ...${blocked} onClick=${() => open("modify")}>Modify<//>`}
      <${Button} kind="danger" icon="x" onClick=${() => open("deny")}>Deny<//>
      <${Button} kind="primary" icon="check" ...${blocked} onClick=${() => open("approve")}>Approve<//>
    </div>
  </div>`;
}

/** @param {{ detail: Detail, outdated: boolean, session: Session, links: Links, onVote: () => void }} props */
function Review({ detail, outdated, session, links, onVote }) {
  const now = useConsoleTime(detail.now);
  const expired = detail.status === "pending" && Date.parse(detail.expires) <= now;
  const approval = expired ? { ...detail, status: "expired" } : detail;
  const pending = approval.status === "pending";
  const deadline = pending ? approval.expires : approval.start_by;
  // The value may be off screen, and opening it must bring it into view.
  const focusValue = () =>
    setTimeout(() =>
      /** @type {HTMLElement | null} */ (document.querySelector(".request :is(.value.code, .raw)"))?.focus(),
    );
  const { view, obstacle, notices, setReviewed } = useReview(approval, outdated, focusValue);
  const [dialog, setDialog] = useState(/** @type {keyof typeof DIALOGS | null} */ (null));
  const heading = useRef(/** @type {HTMLElement | null} */ (null));
  useLayoutEffect(() => heading.current?.focus({ preventScroll: true }), []);
  useEffect(() => {
    document.title = `${plainText(approval.tool)} · Approvals · Assent`;
    return () => void (document.title = document.title.replace(/^.* · (?=Approvals · Assent$)/, ""));
  }, [approval.tool]);

  // A dialog stays open while the request changes under it, so that the person sees why it cannot be sent.
  const ended =
    dialog === "withdraw"
      ? !approval.may_withdraw && `The approval cannot be withdrawn any more. ${standing(approval).text}`
      : !pending && `This request is no longer waiting. ${standing(approval).text}`;
  const approves = dialog === "approve" || dialog === "modify";
  const Dialog = dialog && DIALOGS[dialog];
  const editable = approval.fields[0] !== "(none)" && view.list[0]?.name !== null;
  return html`<div class="card request-head">
      <div class="row spread">
        <div class="row">
          <h2 ref=${heading} tabindex="-1" data-focus><${Text} value=${approval.tool} /></h2>
          <${Status} looks=${{ [approval.status]: standing(approval) }} value=${approval.status} />
        </div>
        ${deadline && html`<${TimeLeft} expires=${deadline} now=${now} />`}
      </div>
      <${Traits} approval=${approval} />
      <${Circumstances} approval=${approval} session=${session} />
    </div>
    ${notices} ${pending && approval.may_vote && html`<${PolicyChange} approval=${approval} />`}
    <${ArgumentsCard} approval=${approval} view=${view} session=${session} />
    <${OtherVersion} approval=${approval} session=${session} />
    ${approval.question && html`<${Question} approval=${approval} />`}
    <div class="request-context">
      ${session.index && approval.run_id && html`<${Earlier} approval=${approval} />`}
      <${Votes} approval=${approval} session=${session} />
    </div>
    <div class="row spread muted small request-foot">
      <span>${approval.requested && html`Requested <${Time} value=${approval.requested} format="full" />`}</span>
      <${Copyable} value=${approval.id} label="approval id" />
    </div>
    <${DecisionBar} approval=${approval} obstacle=${obstacle} editable=${editable} links=${links} open=${setDialog} />
    ${
      Dialog &&
      html`<${Dialog}
        approval=${approval}
        obstacle=${ended || (approves && obstacle)}
        onClose=${() => setDialog(null)}
        onVote=${(/** @type {string | undefined} */ sent) => (sent && setReviewed(sent), onVote())}
      />`
    }`;
}

/**
 * @param {{
 *   id: string, session: Session, listed?: import("../../lib/types.js").Approval, links: Links, onVote: () => void
 * }} props `listed` is the request's row in the inbox
 */
export function Request({ id, session, listed, links, onVote }) {
  const detail = useDetail(id);
  // The inbox is polled, so a change also arrives if the console has no index, and so no live events.
  const version = listed && `${listed.status} ${listed.agreed} ${listed.reviewed_by}`;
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
      links=${links}
      onVote=${voted}
    />`;
  return html`<article class="stack request" aria-label="Selected request">
    <a class="back" href=${links.inbox}><${Icon} name="arrow-left" />Inbox</a>
    <${Loaded} resource=${detail}>${review}<//>
  </article>`;
}
