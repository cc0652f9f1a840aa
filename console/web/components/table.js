// A data table.

import { html } from "../lib/preact.js";

/**
 * @template Row
 * @typedef {object} Column
 * @property {string} title
 * @property {(row: Row) => import("../lib/preact.js").Children} cell a link of class `row-link` covers the whole row
 * @property {boolean} [numeric] aligned to the right
 * @property {boolean} [grow] takes the remaining width
 * @property {boolean} [secondary] hidden on phones
 * @property {string} [width] a CSS width. If any column has one, the content cannot change the columns' widths
 */

/**
 * @template Row
 * @param {{ label: string, rows: Row[], rowKey: (row: Row) => string | number, columns: Column<Row>[] }} props
 */
export function Table({ label, rows, rowKey, columns }) {
  const classes = columns.map(({ numeric, grow, secondary }) =>
    [numeric && "numeric", grow && "grow", secondary && "secondary"].filter(Boolean).join(" "),
  );
  return html`<div class="table-scroll" tabindex="0" role="group" aria-label=${label}>
    <table class=${columns.some(column => column.width) ? "table fixed" : "table"} aria-label=${label}>
      <thead>
        <tr>
          ${columns.map(({ title, width }, at) => html`<th scope="col" class=${classes[at]} style=${{ width }}>${title}</th>`)}
        </tr>
      </thead>
      <tbody>
        ${rows.map(
          row =>
            html`<tr key=${rowKey(row)}>
              ${columns.map((column, at) => html`<td class=${classes[at]}>${column.cell(row)}</td>`)}
            </tr>`,
        )}
      </tbody>
    </table>
  </div>`;
}
