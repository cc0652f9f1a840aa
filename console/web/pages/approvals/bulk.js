// Denying or approving several requests. Each gets its own vote, and its own signature if the policy demands one.

import { Arguments } from "../../components/arguments.js";
import { Agent } from "../../components/call.js";
import { Button } from "../../components/controls.js";
import { Dialog } from "../../components/dialog.js";
import { ErrorNotice, Loaded, Notice } from "../../components/states.js";
import { Text } from "../../components/text.js";
import { toast } from "../../components/toast.js";
import { ApiError } from "../../lib/api.js";
import { useAction } from "../../lib/data.js";
import { plural, sentence } from "../../lib/format.js";
import { html, useLayoutEffect, useRef, useState } from "../../lib/preact.js";
import { unmet } from "./conditions.js";
import { Circumstances, Question, Traits } from "./context.js";
import { stillNeeded } from "./ending.js";
import { Gist } from "./inbox.js";
import { PolicyChange, useDetail, useReview } from "./review.js";
import { Summary } from "./summary.js";
import { VoteDialog, sendVote, useDenial } from "./vote.js";

/** @typedef {import("./queue.js").Listed} Listed */
/** @typedef {import("../../lib/types.js").ApprovalDetail} Detail */
/** @typedef {import("../../lib/session.js").Session} Session */
/** @typedef {{ tone: "ok" | "warn", message: string }} Result */
/** @typedef {{ chosen: Listed[], waiting: Listed[], session: Session, onVote: () => void, onClose: () => void }} Props */

/**
 * Sends votes one after another. The dialog closes if all had the usual effect, and otherwise shows each result.
 * @param {Props} props
 * @param {string} verb
 */
function useVotes({ chosen, onVote, onClose }, verb) {
  const [results, setResults] = useState(/** @type {Map<string, Result>} */ (new Map()));
  const open = useRef(true);
  useLayoutEffect(() => () => void (open.current = false), []);
  /** @param {[id: string, ballot: import("./vote.js").Ballot][]} ballots */
  async function send(ballots) {
    const all = new Map(results);
    for (const [id, ballot] of ballots) {
      if (!open.current) return;
      // A conflict concerns one request. Any other failure, such as a cancelled passkey prompt, stops the rest.
      const result = await sendVote(id, ballot).catch(error =>
        error instanceof ApiError && [404, 409].includes(error.status) ? error : Promise.reject(error),
      );
      const usual = result.counted && !result.overruled && !result.successor;
      all.set(id, { tone: usual ? "ok" : "warn", message: sentence(result.message) });
      setResults(new Map(all));
    }
    if (!open.current || chosen.some(({ id }) => all.get(id)?.tone !== "ok")) return;
    toast(`You ${verb} ${plural(chosen.length, "call")}.`);
    onClose();
  }
  const action = useAction((/** @type {Parameters<typeof send>[0]} */ ballots) => send(ballots).finally(onVote));
  return { ...action, results };
}

/** @param {{ result: Result }} props */
const Outcome = ({ result }) => html`<${Notice} tone=${result.tone}><${Text} value=${result.message} /><//>`;

/** @param {Props} props */
export function BulkDeny(props) {
  const votes = useVotes(props, "denied");
  const { ballot, fields } = useDenial();
  // A denial of a call that was approved meanwhile would withdraw that approval, so the console checks again too.
  const waiting = new Map(props.waiting.map(approval => [approval.id, approval]));
  const left = props.chosen.filter(({ id }) => waiting.has(id) && !votes.results.has(id));
  return html`<${VoteDialog}
    wide
    title="Deny ${plural(props.chosen.length, "call")}?"
    submit="Deny ${plural(left.length, "call")}"
    kind="danger"
    vote=${votes}
    obstacle=${!left.length && "None of these requests is waiting any more."}
    onSubmit=${() => ballot && votes.run(left.map(({ id }) => [id, { ...ballot, if_waiting: true }]))}
    onClose=${props.onClose}
  >
    <p>Each call gets the same reason, and is refused for the next ten minutes.</p>
    ${fields}
    <ul class="bulk-list boxed" tabindex="0" aria-label="Calls to deny">
      ${props.chosen.map(({ id, tool, subject }) => {
        const [result, current] = [votes.results.get(id), waiting.get(id)];
        return html`<li key=${id}>
          <div class="row">
            <strong><${Text} value=${tool} /></strong><${Agent} subject=${subject} />
          </div>
          ${result ? html`<${Outcome} result=${result} />` : current ? html`<${Gist} gist=${current.gist} />` : html`<span class="muted">No longer waiting</span>`}
        </li>`;
      })}
    </ul>
  <//>`;
}

/**
 * @typedef {object} CallProps
 * @property {Session} session
 * @property {(binding: string | null) => void} onReady receives the call's binding while it can be approved as shown
 */

/** @param {CallProps & { approval: Detail, outdated: boolean, late: boolean }} props `late` if it failed to load at first */
function Call({ approval, outdated, late, session, onReady }) {
  const review = useReview(approval, outdated);
  const [included, setIncluded] = useState(!late);
  // A call that was left out must not rejoin after the person has scrolled past it.
  useLayoutEffect(() => void (review.interrupted && setIncluded(false)), [review.interrupted]);
  const violates = unmet(approval.conditions, approval.arguments.text ?? "").length > 0;
  const obstacle = review.obstacle || (violates && "The call does not meet another approver's conditions.");
  const binding = included && !obstacle ? approval.binding : null;
  useLayoutEffect(() => onReady(binding), [binding]);
  const others = stillNeeded(approval);
  return html`<${Traits} approval=${approval} />
    <${Circumstances} approval=${approval} session=${session} brief />
    ${review.notices}<${PolicyChange} approval=${approval} />
    ${approval.arguments.state === "present" && html`<div class="boxed"><${Summary} parts=${approval.summary} /><${Arguments} view=${review.view} /></div>`}
    ${approval.question && html`<${Question} approval=${approval} />`}
    ${
      obstacle
        ? html`<${Notice} tone="warn" title="Left out">${obstacle}<//>`
        : html`<label class="choice">
            <input type="checkbox" checked=${included} onChange=${() => setIncluded(!included)} />
            <span>Approve this call${others && html` <span class="muted">· needs ${others}</span>`}</span>
          </label>`
    }`;
}

/** @param {CallProps & { id: string }} props */
function LoadedCall({ id, ...props }) {
  const detail = useDetail(id);
  const failed = !detail.data && Boolean(detail.error);
  const late = useRef(false);
  late.current ||= failed;
  useLayoutEffect(() => void (failed && props.onReady(null)), [failed]);
  /** @param {Detail} data */
  const call = data =>
    html`<${Call} approval=${data} outdated=${Boolean(detail.error)} late=${late.current} ...${props} />`;
  return html`<${Loaded} resource=${detail}>${call}<//>`;
}

/**
 * The button comes after the last call, so that nobody reaches it without passing all arguments.
 * @param {Props} props
 */
export function BulkApprove(props) {
  const { chosen, session, onClose } = props;
  const votes = useVotes(props, "approved");
  const [bindings, setBindings] = useState(/** @type {Map<string, string | null>} */ (new Map()));
  const ready = chosen.filter(({ id }) => bindings.get(id) && !votes.results.has(id));
  const signed = ready.filter(approval => approval.signatures_required).length;
  const blocked = !ready.length || chosen.some(({ id }) => !bindings.has(id));
  const submit = () =>
    blocked || votes.run(ready.map(({ id }) => [id, { action: "approve", binding: bindings.get(id) }]));
  // Enter in a checkbox would submit a form from its top, so the button is not a submit button.
  return html`<${Dialog} wide title="Review ${plural(chosen.length, "call")}" onClose=${onClose}>
    ${chosen.map(({ id, tool }, at) => {
      const result = votes.results.get(id);
      /** @param {string | null} binding */
      const onReady = binding => setBindings(old => new Map(old).set(id, binding));
      return html`<fieldset key=${id} class="bulk-call stack tight" disabled=${votes.busy}>
        <legend><span class="muted num">${at + 1}.</span> <${Text} value=${tool} /></legend>
        ${result ? html`<${Outcome} result=${result} />` : html`<${LoadedCall} id=${id} session=${session} onReady=${onReady} />`}
      </fieldset>`;
    })}
    <${ErrorNotice} error=${votes.error} />
    <p role="status">
      Each call gets its own vote, for exactly the arguments shown.
      ${signed > 0 && ` Your passkey signs each of ${plural(signed, "call")} separately.`}
      ${votes.results.size > 0 && ` ${votes.results.size} of ${chosen.length} sent.`}
    </p>
    <div class="row bulk-buttons">
      <${Button} onClick=${onClose}>${votes.busy ? "Stop" : votes.results.size ? "Close" : "Cancel"}<//>
      <${Button} kind="primary" busy=${votes.busy} disabled=${blocked && !votes.busy} onClick=${submit}
        >Approve ${plural(ready.length, "call")}<//
      >
    </div>
  <//>`;
}
