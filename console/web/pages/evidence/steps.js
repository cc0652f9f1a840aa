// The steps of a proof, each with what it established.

import { Icon } from "../../components/icon.js";
import { Text } from "../../components/text.js";
import { plural } from "../../lib/format.js";
import { html } from "../../lib/preact.js";
import { toHex } from "../../lib/proof/crypto.js";

/** @typedef {import("../../lib/proof/verify.js").Verification} Verification */
/** @typedef {import("../../lib/preact.js").Children} Children */

/** @param {string} hex */
const hash = hex => html`<span class="mono" title=${hex}>${hex.slice(0, 16)}…</span>`;

/** @param {import("../../lib/proof/tree.js").Level[]} levels */
function path(levels) {
  return html`<details>
    <summary>${plural(levels.length, "hash", "hashes")} lead to that root</summary>
    <ol class="proof-path">
      ${levels.map(({ side, sibling, parent }) => html`<li>${side} ${hash(toHex(sibling))} → ${hash(toHex(parent))}</li>`)}
    </ol>
  </details>`;
}

/** @param {NonNullable<Verification["quorum"]>} quorum */
function nodes({ valid, outside }) {
  /** @param {Iterable<string>} names */
  const ids = names => html`<span class="mono">${Array.from(names, name => name.split("/").at(-1)).join(", ")}</span>`;
  return [
    valid.size === 1 ? "Node " : "Nodes ",
    ids(valid.keys()),
    outside.length > 0 && html`<div>Not counted, outside their interval: ${ids(outside)}</div>`,
  ];
}

/** @type {{ title: string, detail: (result: Verification) => Children }[]} A step has a detail once it has passed. */
const STEPS = [
  {
    title: "The root key signed the ledger's first entry",
    detail: ({ ledger }) => ledger && html`<${Text} value=${ledger.origin} mono />, with a quorum of ${ledger.quorum}`,
  },
  {
    title: "The root key endorsed the signing keys",
    detail: ({ keys }) => keys && `${plural(keys.endorsed, "endorsement")} and ${plural(keys.retired, "retirement")}`,
  },
  {
    title: "The log key signed a checkpoint",
    detail: ({ checkpoint }) =>
      checkpoint && html`Size ${checkpoint.size.toLocaleString("en")}, root ${hash(toHex(checkpoint.root))}`,
  },
  { title: "A quorum of nodes cosigned it", detail: ({ quorum }) => quorum && nodes(quorum) },
  { title: "The entry's bytes give a leaf hash", detail: ({ leaf }) => leaf && html`SHA-256 ${hash(leaf)}` },
  { title: "The inclusion path joins leaf and checkpoint", detail: result => result.path && path(result.path) },
];

const STATES = {
  passed: { tone: "ok", icon: "check", label: "Passed" },
  failed: { tone: "danger", icon: "x", label: "Failed" },
  skipped: { tone: "neutral", icon: "", label: "Not checked" },
};

/** @param {{ result: Verification }} props */
export function Steps({ result }) {
  const details = STEPS.map(step => step.detail(result));
  const failed = details.findIndex(detail => !detail);
  return html`<ol class="proof-steps" aria-label="Steps of the proof">
    ${STEPS.map(({ title }, at) => {
      const state = details[at] ? "passed" : at === failed ? "failed" : "skipped";
      const { tone, icon, label } = STATES[state];
      return html`<li class="${tone} ${state}">
        <span class="proof-mark" aria-hidden="true">${icon ? html`<${Icon} name=${icon} />` : at + 1}</span>
        <div>
          <div class="proof-title"><span class="sr-only">${`${label}: `}</span>${title}</div>
          <div class="proof-detail">
            ${state === "failed" ? html`<${Text} value=${result.failure} block />` : details[at]}
          </div>
        </div>
      </li>`;
    })}
  </ol>`;
}
