// The changes of an environment's policy, and the diff of the selected one.

import { Badge } from "../../components/badge.js";
import { Button } from "../../components/controls.js";
import { Card, Facts } from "../../components/layout.js";
import { Loaded } from "../../components/states.js";
import { Time } from "../../components/time.js";
import { useData } from "../../lib/data.js";
import { count } from "../../lib/format.js";
import { html } from "../../lib/preact.js";
import { href, useQuery } from "../../lib/router.js";
import { Actor, Changes, NoSource } from "./parts.js";

/** @typedef {import("./types.js").Change} Change */
/** @typedef {{ absence: import("./types.js").Absence | null, diff: import("./types.js").Comparison | null, text: string | null }} Detail */

/** @param {Change} change */
function title({ kind, after, is_rollback }) {
  const hash = after && html`<span class="mono">${after.hash.slice(0, 8)}</span>`;
  if (kind === "settings") return "Changed the tenant's settings";
  if (kind === "runtime") return after ? html`Set runtime rules ${hash}` : "Removed the runtime rules";
  return html`${is_rollback ? "Reactivated" : "Activated"}${" "}${kind}${" "}${hash}`;
}

/** @param {import("./types.js").TabProps} props */
export function History({ policy: { history, changes, active }, edit }) {
  const [query, setQuery] = useQuery();
  const selected = history.find(change => String(change.seq) === query.change) ?? history[0];
  const isActive = (/** @type {Change} */ change) => change.seq === active?.change.seq;
  return html`<div class="policy-history">
    <${Card} title="Changes" flush>
      <ol class="policy-changes">
        ${history.map(
          change =>
            html`<li key=${change.seq}>
              <button
                type="button"
                aria-current=${change === selected}
                onClick=${() => setQuery({ change: change.seq }, { replace: true })}
              >
                <span class="row spread"
                  ><span>${title(change)}</span>${isActive(change) && html`<${Badge} tone="ok">Active<//>`}</span
                >
                <span class="muted small"><${Time} value=${change.time} /> by <${Actor} name=${change.actor} /></span>
              </button>
            </li>`,
        )}
      </ol>
      ${
        changes > history.length &&
        html`<div class="card-foot">
          <span>For all ${count(changes)} changes, run <code>assent policy history</code>.</span>
        </div>`
      }
    <//>
    ${selected && html`<${Selected} key=${selected.seq} change=${selected} edit=${selected.kind === "bundle" && !isActive(selected) && edit} />`}
  </div>`;
}

/** @param {{ change: Change, edit: false | ((source: string) => void) }} props */
function Selected({ change, edit }) {
  const isSettings = change.kind === "settings";
  /** @type {import("../../lib/data.js").Resource<Detail>} */
  const detail = useData(isSettings ? null : `/api/policy/changes/${change.seq}`, {}, { on: ["erased"] });
  const text = detail.data?.text;
  const hint = html`<${Time} value=${change.time} format="full" /> ·
    <a href=${href("/evidence", { seq: change.seq })}>Check entry ${change.seq}</a>`;
  const actions = edit && text && html`<${Button} small icon="pencil" onClick=${() => edit(text)}>Restore as draft<//>`;
  return html`<${Card} title=${title(change)} hint=${hint} actions=${actions}>
    ${
      isSettings
        ? html`<${Facts}
            items=${change.settings.map(({ name, before, after }) => [html`<code>${name}</code>`, `${before} → ${after}`])}
          />`
        : html`<${Loaded} resource=${detail}>
            ${(/** @type {Detail} */ { diff, absence }) => (diff ? html`<${Changes} diff=${diff} />` : html`<${NoSource} absence=${absence} />`)}
          <//>`
    }
  <//>`;
}
