// The Demo page of `make up`: a tour in three steps, on a real cluster.

import { Button } from "../components/controls.js";
import { Icon } from "../components/icon.js";
import { Card, Page } from "../components/layout.js";
import { Nodes } from "../components/nodes.js";
import { ErrorNotice, Loaded } from "../components/states.js";
import { useAction, useData } from "../lib/data.js";
import { html } from "../lib/preact.js";
import { Roles, enter } from "./demo/roles.js";
import { Calls, Failover, Forgery } from "./demo/steps.js";

/** @typedef {import("../components/nodes.js").Cluster} Cluster */

const NODES_EVERY_MS = 1000;
const PROMISES = [
  ["play", "Act as an agent", "One call runs, one waits for you, and one is blocked."],
  ["pencil", "Forge a record", "Change one byte in a copy, and the verifier names the entry."],
  ["zap", "Kill the leader", "Calls continue, and the same root comes back."],
];

function Welcome() {
  const start = useAction(() => enter("tour"));
  return html`<div class="welcome">
    <img src="/assets/logo.svg" alt="" width="44" height="44" />
    <h1 tabindex="-1">See what agents do.<br />Prove what they did.</h1>
    <p class="muted">
      Assent decides each tool call of an AI agent and records it in a ledger that anyone can verify. Three nodes are
      running on this machine now.
    </p>
    <ul>
      ${PROMISES.map(
        ([icon, title, text]) =>
          html`<li>
            <span class="empty-icon"><${Icon} name=${icon} /></span><strong>${title}</strong
            ><span class="muted">${text}</span>
          </li>`,
      )}
    </ul>
    <${Button} kind="primary" icon="arrow-right" busy=${start.busy} onClick=${start.run}>Start the tour<//>
    <${ErrorNotice} error=${start.error} />
  </div>`;
}

/** @param {{ session: import("../lib/session.js").Session }} props */
function Tour({ session }) {
  /** @type {import("../lib/data.js").Resource<Cluster>} */
  const cluster = useData("/api/demo/cluster", {}, { every: NODES_EVERY_MS });
  return html`<${Page}
    title="Demo"
    subtitle="The nodes, the policy and the verifier are real. Only the agents' tools are imaginary."
  >
    <div class="split">
      <div class="stack"><${Calls} /><${Forgery} /><${Failover} cluster=${cluster} /></div>
      <div class="stack demo-side">
        <${Card} title="Live cluster" hint="Example agents call it about once a second">
          <${Loaded} resource=${cluster}>${(/** @type {Cluster} */ data) => html`<${Nodes} nodes=${data.nodes} />`}<//>
        <//>
        <${Card} title="Try a role" hint="Every page then shows what that role may see"
          ><${Roles} session=${session}
        /><//>
      </div>
    </div>
  <//>`;
}

/** @param {{ session: import("../lib/session.js").Session | null }} props */
export default function DemoPage({ session }) {
  return session ? html`<${Tour} session=${session} />` : html`<${Welcome} />`;
}
