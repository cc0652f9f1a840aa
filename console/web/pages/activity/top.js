// The agents, tools and rules with the most calls. Each row sets a filter.

import { Agent } from "../../components/call.js";
import { useFilters } from "../../components/filters.js";
import { Card } from "../../components/layout.js";
import { Text } from "../../components/text.js";
import { useData } from "../../lib/data.js";
import { count } from "../../lib/format.js";
import { useHeld, useStill } from "../../lib/held.js";
import { html } from "../../lib/preact.js";

/** @typedef {{ name: string, calls: number, denied: number }} Row */
/** @typedef {{ agents: Row[], tools: Row[], rules: Row[] }} Ranking */

const ROWS = 6;
const LISTS = /** @type {const} */ ([
  { list: "agents", filter: "agent", title: "Top agents" },
  { list: "tools", filter: "tool", title: "Top tools" },
  { list: "rules", filter: "rule", title: "Top rules" },
]);

/** @param {{ filters: import("../../lib/address.js").Query }} props */
export function Top({ filters }) {
  const [query, setFilters] = useFilters();
  /** @type {import("../../lib/data.js").Resource<Ranking>} */
  const top = useData("/api/activity/top", { ...filters, limit: ROWS }, { on: ["calls", "reset"], keep: true });
  const [held, holder] = useHeld();
  const ranking = useStill(top.data, held, top.loading ? "" : JSON.stringify(filters));
  return html`<div class="top-lists" ...${holder}>
    ${
      ranking &&
      LISTS.map(({ list, filter, title }) => {
        const most = Math.max(1, ...ranking[list].map(row => row.calls));
        /** @param {Row} row */
        const item = ({ name, calls, denied }) =>
          html`<li key=${name}>
            <button
              type="button"
              aria-pressed=${query[filter] === name}
              onClick=${() => setFilters({ [filter]: query[filter] === name ? null : name })}
            >
              <span class="top-bar" style=${{ width: `${(100 * calls) / most}%` }} />
              ${filter === "agent" ? html`<${Agent} subject=${name} />` : html`<${Text} value=${name} clip />`}
              <span class="tone-danger small num">${denied > 0 && `${count(denied)} denied`}</span>
              <span class="num">${count(calls)}<span class="sr-only"> calls</span></span>
            </button>
          </li>`;
        return html`<${Card} title=${title}>
          ${
            ranking[list].length
              ? html`<ul class="top">
                  ${ranking[list].map(item)}
                </ul>`
              : html`<p class="muted">None in this period.</p>`
          }
        <//>`;
      })
    }
  </div>`;
}
