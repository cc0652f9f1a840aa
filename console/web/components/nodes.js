// The nodes of a cluster, for the Cluster and Demo pages.

import { count, plural } from "../lib/format.js";
import { html } from "../lib/preact.js";
import { Badge } from "./badge.js";
import { Icon } from "./icon.js";
import { Text } from "./text.js";

/**
 * @typedef {object} Node
 * @property {string} id
 * @property {string} name
 * @property {string} address
 * @property {boolean} voter
 * @property {"leader" | "follower" | "learner" | "fenced" | "unreachable"} state
 * @property {number | null} size
 * @property {string | null} root
 * @property {number | null} lag entries behind the leader
 * @property {string | null} fence_reason
 */

/**
 * @typedef {object} Cluster
 * @property {string} origin
 * @property {number | null} term
 * @property {number} kernel_version
 * @property {number} size
 * @property {number} cosigned
 * @property {number} anchored
 * @property {string | null} held why the ledger accepts no writes
 * @property {Node[]} nodes
 */

/** @type {Record<Node["state"], [import("./badge.js").Tone, string]>} */
const STATES = {
  leader: ["info", "Leader"],
  follower: ["neutral", "Follower"],
  learner: ["neutral", "Learner"],
  fenced: ["danger", "Fenced"],
  unreachable: ["danger", "Unreachable"],
};
/** Nodes are asked one moment after another, so a few entries of difference mean nothing. */
const LAG_NOTICED = 10;

/** @param {Node} node */
export function isUp({ state }) {
  return state !== "unreachable" && state !== "fenced";
}

/** @param {{ node: Node }} props */
function Progress({ node: { size, lag } }) {
  if (size === null) return html`<span class="muted">No response</span>`;
  return html`<span class="num">${count(size)} entries</span> ${
      (lag ?? 0) >= LAG_NOTICED
        ? html`<span class="tone-warn">${plural(lag ?? 0, "entry", "entries")} behind</span>`
        : html`<span class="muted">In sync</span>`
    }`;
}

/** @param {{ nodes: Node[], detailed?: boolean }} props */
export function Nodes({ nodes, detailed }) {
  return html`<ul class=${detailed ? "nodes detailed" : "nodes"} aria-label="Nodes">
    ${nodes.map(
      node =>
        html`<li key=${node.id} class="node ${node.state}">
          <span class="node-icon"><${Icon} name="server" /></span>
          <div class="node-body">
            <div class="row spread">
              <strong><${Text} value=${node.name} /></strong>
              <${Badge} tone=${STATES[node.state][0]}>${STATES[node.state][1]}<//>
            </div>
            <div class="row spread small"><${Progress} node=${node} /></div>
            ${
              detailed &&
              html`<dl class="node-facts small">
                <dt>Address</dt>
                <dd><${Text} value=${node.address} mono /></dd>
                <dt>Root</dt>
                <dd class="mono" title=${node.root}>${node.root ? `${node.root.slice(0, 16)}…` : "–"}</dd>
              </dl>`
            }
          </div>
        </li>`,
    )}
  </ul>`;
}
