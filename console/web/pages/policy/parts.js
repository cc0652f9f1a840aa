// Small parts that several tabs of the Policy page use.

import { Button } from "../../components/controls.js";
import { Diff } from "../../components/diff.js";
import { Empty } from "../../components/states.js";
import { Text } from "../../components/text.js";
import { count } from "../../lib/format.js";
import { html, useState } from "../../lib/preact.js";

export const PERIODS = { "1h": "Last hour", "24h": "Last 24 hours", "7d": "Last 7 days", "30d": "Last 30 days" };

/** Semantic changes that are listed before "Show all". */
const SUMMARY_MAX = 8;

/** @param {{ value: string, onChange: (value: string) => void, options?: Record<string, string> }} props */
export function Period({ value, onChange, options = PERIODS }) {
  /** @param {{ currentTarget: HTMLSelectElement }} event */
  const change = event => onChange(event.currentTarget.value);
  return html`<select aria-label="Period" value=${value} onChange=${change}>
    ${Object.entries(options).map(([value, label]) => html`<option value=${value}>${label}</option>`)}
  </select>`;
}

/** @param {{ name: string }} props */
export function Actor({ name }) {
  return html`<${Text} value=${name.replace(/^credential:/, "credential ")} />`;
}

/** @param {{ absence: import("./types.js").Absence | null }} props */
export function NoSource({ absence }) {
  return absence === "erased"
    ? html`<${Empty} icon="eye-off" title="The source was erased"
        >Its hash remains in the ledger. Compare that with your own copy.<//
      >`
    : html`<${Empty} icon="lock" title="Your role cannot read this source">
        Tenant admins and auditors read a tenant's policy. The operator and ledger-wide auditors read the baseline.
      <//>`;
}

/**
 * What changed in meaning, and the changed lines.
 * @param {{ diff: import("./types.js").Comparison }} props
 */
export function Changes({ diff: { files, summary } }) {
  const [isExpanded, setExpanded] = useState(false);
  if (!files.length) return html`<p class="muted">The sources are identical.</p>`;
  const shown = summary?.slice(0, isExpanded ? undefined : SUMMARY_MAX) ?? [];
  return html`<div class="stack tight">
    ${summary?.length === 0 && html`<p class="muted">Only comments or layout differ.</p>`}
    ${
      shown.length > 0 &&
      html`<ul class="policy-summary" aria-label="Changes in meaning">
        ${shown.map(line => html`<li><${Text} value=${line} /></li>`)}
        ${summary && summary.length > shown.length && html`<li class="more"><${Button} kind="ghost" small onClick=${() => setExpanded(true)}>Show all ${summary.length}<//></li>`}
      </ul>`
    }
    ${files.map(
      ({ path, added, removed, hunks }) =>
        html`<div class="policy-file">
          <div class="row spread policy-file-head">
            <${Text} value=${path} mono />
            <span class="num small"
              ><span class="tone-ok">+${count(added)}</span> <span class="tone-danger">−${count(removed)}</span></span
            >
          </div>
          ${hunks.map(
            ({ after_line, section, lines }) =>
              html`<div class="policy-hunk"><${Text} value=${`Line ${after_line}${section && ` · ${section}`}`} /></div>
                <${Diff} label="Changes at line ${after_line}" lines=${lines} />`,
          )}
        </div>`,
    )}
  </div>`;
}
