// The three steps of the tour.

import { Badge } from "../../components/badge.js";
import { Button } from "../../components/controls.js";
import { Icon } from "../../components/icon.js";
import { Card } from "../../components/layout.js";
import { ErrorNotice, Notice } from "../../components/states.js";
import { Text } from "../../components/text.js";
import { count } from "../../lib/format.js";
import { html } from "../../lib/preact.js";
import { href } from "../../lib/router.js";
import { record, useDemoAction } from "./results.js";

/** @typedef {import("../../lib/preact.js").Children} Children */

const PAYOUTS = [
  { name: "allowed", amount: "€42", policy: "Small payouts run." },
  { name: "waiting", amount: "€1,800", policy: "Above €500, a person decides." },
  { name: "blocked", amount: "€90,000", policy: "Nothing above €5,000, ever." },
];
/** @type {Record<string, [import("../../components/badge.js").Tone, string, string] | undefined>} */
const OUTCOMES = {
  allow: ["ok", "check", "Allowed"],
  compute: ["ok", "check", "Allowed as modified"],
  escalate: ["warn", "clock", "Waiting for approval"],
  deny: ["danger", "ban", "Blocked"],
};

/** @param {{ number: number, title: string, done: boolean, children: Children }} props */
function Step({ number, title, done, children }) {
  const heading = html`<span class=${done ? "step-number done" : "step-number"} aria-hidden="true">
      ${done ? html`<${Icon} name="check" />` : number} </span
    >${title}`;
  return html`<${Card} title=${html`<span class="step-title">${heading}</span>`}
    ><div class="stack step">${children}</div><//
  >`;
}

/** @param {{ decision: any }} props */
function Decision({ decision: { verdict, detail, approval, run_id, seq, tenant } }) {
  const [tone, icon, word] = OUTCOMES[verdict] ?? ["neutral", "info", verdict];
  return html`<div><${Badge} tone=${tone} icon=${icon}>${word}<//></div>
    ${
      detail &&
      html`<p class="small">
        The agent is told: <q><${Text} value=${detail} /></q>
      </p>`
    }
    ${
      verdict === "escalate"
        ? html`<p class="small">
            <a href=${href(`/approvals/${approval}`, { tenant })}>Answer the request</a>, then send the call again.
          </p>`
        : html`<p class="small">
            Recorded as <a href=${href(`/runs/${run_id}`, { tenant })}>entry ${count(seq)}</a>, with a signed receipt.
          </p>`
    }`;
}

/** @param {(typeof PAYOUTS)[number]} props */
function Payout({ name, amount, policy }) {
  const { run, busy, error, data } = useDemoAction(name);
  return html`<div class="payout" role="group" aria-label="Payout of ${amount}">
    <div>
      <div class="mono small muted">payouts.send</div>
      <div class="stat-value">${amount}</div>
      <div class="muted small">${policy}</div>
    </div>
    <${Button} kind=${data ? undefined : "primary"} icon="play" busy=${busy} onClick=${run}
      >${data ? "Send again" : "Send the call"}<//
    >
    <div class="stack tight" role="status">${data && html`<${Decision} decision=${data} />`}</div>
    <${ErrorNotice} error=${error} />
  </div>`;
}

export function Calls() {
  const sent = [useDemoAction("allowed"), useDemoAction("blocked")];
  return html`<${Step} number=${1} title="Act as an agent" done=${sent.every(call => call.data)}>
    <p class="muted">You are a travel insurer's claims agent. Each call is decided and recorded before it may run.</p>
    <div class="payouts">${PAYOUTS.map(payout => html`<${Payout} ...${payout} />`)}</div>
  <//>`;
}

/** @param {{ report: { headline: string, detail: string | null, exit_code: number } }} props */
function Verification({ report: { headline, detail, exit_code } }) {
  return html`<p><span class="prompt">$</span> assent-verify copy --root-key root.pub</p>
    <p class=${exit_code ? "failed" : "passed"}><${Text} value=${headline} /></p>
    ${detail && html`<p class="aside"><${Text} value=${detail} /></p>`}`;
}

export function Forgery() {
  const { run, busy, error, data } = useDemoAction("forge");
  return html`<${Step} number=${2} title="Forge a record" done=${Boolean(data)}>
    <p class="muted">
      Change one byte in a copy of the archive. The verifier gets only that copy and the public root key.
    </p>
    <div class="row">
      <${Button} kind=${data ? undefined : "primary"} icon="pencil" busy=${busy} onClick=${run}>Forge and verify<//>
      ${busy && html`<span class="muted small">Sealing, copying and verifying…</span>`}
    </div>
    <div role="status">
      ${
        data &&
        html`<div class="terminal">
          <${Verification} report=${data.before} />
          <p class="edit">
            <span class="aside"># one byte changed in entry ${data.seq}</span><br />
            "tool":"<del><${Text} value=${data.tool.slice(0, 1)} /></del
            ><ins><${Text} value=${data.forged_tool.slice(0, 1)} /></ins><${Text} value=${data.tool.slice(1)} />"
          </p>
          <${Verification} report=${data.after} />
        </div>`
      }
    </div>
    <${ErrorNotice} error=${error} />
  <//>`;
}

/** @param {{ nodes: { name: string, size: number, root: string }[] }} props */
function Roots({ nodes }) {
  const same = nodes.every(node => node.root === nodes[0].root);
  const title = same
    ? `All ${nodes.length} nodes have the same root at ${count(nodes[0].size)} entries`
    : "The roots differ";
  return html`<${Notice} tone=${same ? "ok" : "danger"} title=${title}>
    <dl class="roots mono small">
      ${nodes.map(
        ({ name, root }) =>
          html`<dt>${name}</dt>
            <dd>${root}</dd>`,
      )}
    </dl>
  <//>`;
}

/** @param {{ cluster: import("../../lib/data.js").Resource<import("../../components/nodes.js").Cluster> }} props */
export function Failover({ cluster }) {
  const [kill, restart] = [useDemoAction("kill"), useDemoAction("restart")];
  const isDown = Boolean(cluster.error || cluster.data?.nodes.some(node => node.state === "unreachable"));
  const mustRestart = !kill.busy && !restart.data && (restart.busy || isDown || Boolean(kill.data));
  const killed = kill.data;
  async function next() {
    if (!mustRestart) record("restart", {});
    await (mustRestart ? restart : kill).run();
    cluster.reload();
  }
  return html`<${Step} number=${3} title="Kill the leader" done=${Boolean(restart.data)}>
    <p class="muted">Send SIGKILL to the leader while agents keep calling. Then restart it and compare Merkle roots.</p>
    <div class="row">
      <${Button}
        kind=${mustRestart ? "primary" : restart.data ? undefined : "danger"}
        icon=${mustRestart ? "refresh" : "zap"}
        busy=${kill.busy || restart.busy}
        onClick=${next}
      >
        ${mustRestart ? `Restart ${killed?.killed ?? "the node"}` : "Kill the leader"}
      <//>
      ${kill.busy && html`<span class="muted small">Waiting for the next decision…</span>`}
      ${restart.busy && html`<span class="muted small">Waiting for it to catch up…</span>`}
    </div>
    ${
      killed &&
      html`<${Notice}
        tone="info"
        icon="zap"
        title="${killed.leader} decided the next call ${killed.seconds.toFixed(1)} s after ${killed.killed} was killed"
      >
        Process ${killed.pid} ended without warning. The two other nodes elected a leader and recorded entry
        ${count(killed.seq)}.
      <//>`
    }
    ${restart.data && html`<${Roots} nodes=${restart.data.nodes} />`}
    <${ErrorNotice} error=${kill.error ?? restart.error} />
  <//>`;
}
