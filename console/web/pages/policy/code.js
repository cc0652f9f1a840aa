// Policy text with line numbers and colours: a listing, and an editor.

import { revealed } from "../../components/text.js";
import { html, useMemo } from "../../lib/preact.js";

/** Longer text gets no colours or line numbers, which need elements for every line. */
const DECORATED_LINES_MAX = 3000;

/** A comment, a quoted string or a key. Each alternative is bounded, so that a long line takes linear time. */
const TOKEN = /((?<=^|\s)#.*|"[^"]{0,500}"(?!:)|(?<=^|[\s{,])"?[A-Za-z_][\w.-]{0,100}"?(?=:))/;

/**
 * @param {string} line
 * @param {(text: string) => unknown} show
 */
function coloured(line, show) {
  return line.split(TOKEN).map((part, at) => {
    const kind = part.startsWith("#") ? "comment" : /^"[^"]*"$/.test(part) ? "string" : "key";
    return at % 2 ? html`<span class="yaml-${kind}">${show(part)}</span>` : show(part);
  });
}

/** @param {{ text: string, level?: string, editable?: boolean }} props */
function Line({ text, level, editable }) {
  // In the editor every character must keep its width, or the colours would drift from the text area above them.
  return useMemo(
    () => html`<div class="yaml-line ${level ?? ""}">${coloured(text, editable ? String : revealed)}</div>`,
    [text, level],
  );
}

/** @param {{ text: string, label: string }} props */
export function Listing({ text, label }) {
  const lines = text.replace(/\r?\n$/, "").split(/\r?\n/);
  return html`<div class="yaml" tabindex="0" role="group" aria-label=${label}>
    <div class="yaml-lines">
      ${lines.length > DECORATED_LINES_MAX ? revealed(text, true) : lines.map(text => html`<${Line} text=${text} />`)}
    </div>
  </div>`;
}

/**
 * A transparent text area over its coloured text. Tab moves the focus, as everywhere else.
 * @param {object} props
 * @param {string} props.value
 * @param {import("./types.js").Problem[]} props.problems
 * @param {(value: string) => void} props.onInput
 * @param {{ current: HTMLTextAreaElement | null }} props.area
 */
export function Editor({ value, problems, onInput, area }) {
  const lines = value.split(/\r?\n/);
  const isPlain = lines.length > DECORATED_LINES_MAX;
  const levels = new Map(problems.toReversed().map(problem => [problem.line, problem.level]));
  return html`<div class="yaml editor ${isPlain ? "plain" : ""}">
    <div class="yaml-stack">
      <div class="yaml-lines" aria-hidden="true">
        ${!isPlain && lines.map((text, at) => html`<${Line} text=${text} level=${levels.get(at + 1)} editable />`)}
      </div>
      <textarea
        ref=${area}
        aria-label="Draft policy"
        aria-describedby="draft-status"
        placeholder="Paste or write a policy in YAML"
        wrap="off"
        spellcheck=${false}
        autocapitalize="off"
        autocomplete="off"
        value=${value}
        onInput=${(/** @type {{ currentTarget: HTMLTextAreaElement }} */ event) => onInput(event.currentTarget.value)}
      />
    </div>
  </div>`;
}

/**
 * Puts the cursor at a position that the compiler reported.
 * @param {HTMLTextAreaElement} area
 * @param {{ line: number, column: number }} position both count from 1, columns in characters
 */
export function moveCursor(area, { line, column }) {
  const lines = area.value.split("\n");
  const start = lines.slice(0, Math.max(0, line - 1)).reduce((sum, text) => sum + text.length + 1, 0);
  const offset = start + [...(lines[line - 1] ?? "")].slice(0, Math.max(0, column - 1)).join("").length;
  area.setSelectionRange(offset, offset);
  area.focus({ preventScroll: true });
  area.previousElementSibling?.children[line - 1]?.scrollIntoView({ block: "nearest" });
}
