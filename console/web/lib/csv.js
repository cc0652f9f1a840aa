// CSV (RFC 4180) that a spreadsheet reads as text and numbers, never as formulas.

/** @typedef {string | number | boolean | null | undefined} Cell */

// A spreadsheet that expects another separator also starts a cell after a semicolon, a tab or a line break.
const FORMULA = /(^|[;\t\r\n])(?=[\s"]*[=+\-@\uFF1D\uFF0B\uFF0D\uFF20])/g;

/** @param {Cell} value */
function cell(value) {
  return typeof value === "string" ? `"${value.replace(FORMULA, "$1'").replaceAll('"', '""')}"` : String(value ?? "");
}

/**
 * The text starts with a byte order mark, without which Excel does not assume UTF-8.
 * @param {Cell[][]} rows
 */
export function csv(rows) {
  return `\uFEFF${rows.map(row => `${row.map(cell).join(",")}\r\n`).join("")}`;
}
