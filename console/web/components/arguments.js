// A call's arguments, exactly as recorded.

import { count, plural } from "../lib/format.js";
import { codePoints, plainText, splitInvisible, usesCrlf } from "../lib/invisible.js";
import { indent, members, stringValue, tokenize } from "../lib/json.js";
import { COLLAPSED_CHARACTERS, COLLAPSED_LINES, STRAY_LETTERS_MAX } from "../lib/limits.js";
import { html, useLayoutEffect, useMemo, useRef, useState } from "../lib/preact.js";
import { splitMixed, strayLetters } from "../lib/scripts.js";
import { Badge } from "./badge.js";
import { Button } from "./controls.js";
import { highlighted } from "./json.js";
import { Text, revealed } from "./text.js";

/**
 * @typedef {object} Argument
 * @property {string | null} name null if the text is not a JSON object
 * @property {string} text the value's JSON
 * @property {string | null} string the value, if it is a string
 * @property {string | null} start the part that is shown at first, if the value is long
 * @property {number} characters
 * @property {boolean} crlf whether its line breaks are CRLF, which `string` has as LF
 * @property {boolean} invisible
 * @property {string} stray the first letters that are foreign to their words
 */

/**
 * @param {string} text
 * @returns {Argument[]}
 */
function parse(text) {
  const found = members(text);
  return (found ?? [{ name: null, text }]).map(({ name, text }) => {
    const recorded = found && stringValue(text);
    const crlf = usesCrlf(recorded ?? "");
    const string = recorded && crlf ? recorded.replaceAll("\r", "") : recorded;
    const tokens = string === null ? tokenize(text) : null;
    const shown = string ?? (tokens ? indent(tokens).reduce((all, token) => all + token.text, "") : text);
    const characters = [...shown];
    const start = characters.slice(0, COLLAPSED_CHARACTERS).join("").split("\n", COLLAPSED_LINES).join("\n");
    return {
      name,
      text,
      string,
      crlf,
      start: start === shown ? null : start,
      characters: [...(recorded ?? text)].length,
      invisible: splitInvisible(shown, true).some(part => part.hidden),
      stray: [...new Set(splitMixed(shown).flatMap(part => (part.mixed ? [...strayLetters(part.text)] : [])))]
        .slice(0, STRAY_LETTERS_MAX)
        .join(""),
    };
  });
}

/** @param {{ argument: Argument, open: boolean, onOpen: () => void }} props */
function Value({ argument, open, onOpen }) {
  const { name, text, string, start, characters } = argument;
  const whole = useRef(/** @type {HTMLElement | null} */ (null));
  const opening = useRef(false);
  // The button that had the focus is gone.
  useLayoutEffect(() => void (opening.current && whole.current?.focus()), [open]);
  const cut = start !== null && !open;
  const content = useMemo(() => {
    if (cut) return html`<bdi class="value-cut">${revealed(start ?? "", true)}</bdi>`;
    return string === null ? highlighted(text) : html`<span class="quoted"><bdi>${revealed(string, true)}</bdi></span>`;
  }, [argument, cut]);

  if (start === null) return html`<div class="value">${content}</div>`;
  if (!cut) {
    return html`<div class="value code" ref=${whole} tabindex="0" role="group" aria-label=${plainText(name ?? "Text")}>
        ${content}
      </div>
      <p class="muted small">All ${plural(characters, "character")}. Scroll to the end.</p>`;
  }
  return html`<div class="value">${content}</div>
    <${Button} small icon="chevron-down" onClick=${() => ((opening.current = true), onOpen())}>
      Show all ${count(characters)} characters
    <//>`;
}

/**
 * The state of an `Arguments` view. `whole` is false while a value is cut short.
 * @param {string | null} text
 */
export function useArguments(text) {
  const list = useMemo(() => (text === null ? [] : parse(text)), [text]);
  const [opened, setOpened] = useState({ text, places: /** @type {Set<number>} */ (new Set()) });
  return useMemo(() => {
    const places = opened.text === text ? opened.places : new Set();
    return {
      list,
      whole: list.every((argument, at) => argument.start === null || places.has(at)),
      /** @param {number} at */
      isOpen: at => places.has(at),
      /** @param {number} at */
      open: at => setOpened({ text, places: new Set(places).add(at) }),
      openAll: () => setOpened({ text, places: new Set(list.keys()) }),
    };
  }, [list, opened]);
}

/** @param {{ view: ReturnType<typeof useArguments>, notes?: Map<string | null, string | undefined> }} props */
export function Arguments({ view, notes }) {
  if (!view.list.length) return html`<p class="arguments-none muted">The call has no arguments.</p>`;
  const value = (/** @type {number} */ at) =>
    html`<${Value} argument=${view.list[at]} open=${view.isOpen(at)} onOpen=${() => view.open(at)} />`;
  if (view.list[0].name === null) return html`<div class="arguments-none">${value(0)}</div>`;
  return html`<dl class="arguments">
    ${view.list.map(
      ({ name, crlf, invisible, stray }, at) =>
        html`<div>
          <dt><${Text} value=${name} mono /></dt>
          <dd>
            ${value(at)}${invisible && html`<${Badge} tone="warn" icon="eye-off">Contains invisible characters<//>`}
            ${crlf && html`<span class="argument-note">Lines end with CRLF</span>`}
            ${stray && html`<${Badge} tone="warn" icon="alert">Mixes scripts: ${codePoints(stray)}<//>`}
            ${notes?.get(name) && html`<span class="argument-note"><${Text} value=${notes.get(name)} /></span>`}
          </dd>
        </div>`,
    )}
  </dl>`;
}
