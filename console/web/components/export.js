// Saving a list as CSV. No file contains payload text, because an erasure could not reach it.

import { csv } from "../lib/csv.js";
import { useAction } from "../lib/data.js";
import { count, plural, sentence } from "../lib/format.js";
import { EXPORT_PAGE_ROWS, EXPORT_ROWS_MAX } from "../lib/limits.js";
import { html, useEffect } from "../lib/preact.js";
import { Button } from "./controls.js";
import { toast } from "./toast.js";

/**
 * The rows of all pages of a list.
 * @param {string} field the name of the rows in a page
 * @param {(page: { before: string | number | null, limit: number }) => Promise<any>} read
 */
export async function allPages(field, read) {
  const rows = [];
  let before = null;
  do {
    const page = await read({ before, limit: EXPORT_PAGE_ROWS });
    rows.push(...page[field]);
    before = page.next;
    if (rows.length > EXPORT_ROWS_MAX)
      throw new Error(`The list has more than ${count(EXPORT_ROWS_MAX)} rows. Narrow the filters, then export it.`);
  } while (before !== null);
  return rows;
}

/**
 * @param {{ name: string, columns: string[], rows: () => any[] | Promise<any[]> }} props `columns` are fields of a row
 */
export function ExportButton({ name, columns, rows }) {
  const save = useAction(async () => {
    const all = await rows();
    const cells = all.map(row =>
      columns.map(field => (Array.isArray(row[field]) ? row[field].join(", ") : row[field])),
    );
    const link = document.createElement("a");
    link.download = `assent-${name}.csv`;
    link.href = URL.createObjectURL(new Blob([csv([columns, ...cells])], { type: "text/csv" }));
    link.click();
    setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
    toast(`Saved ${plural(all.length, "row")} as ${link.download}`);
  });
  useEffect(() => void (save.error && toast(sentence(save.error.message), "danger")), [save.error]);
  return html`<${Button} icon="download" busy=${save.busy} onClick=${() => save.run()}>Export CSV<//>`;
}
