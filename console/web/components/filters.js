// Controls whose values are parameters of the address, so that a filtered view can be shared and reloaded.

import { plainText } from "../lib/invisible.js";
import { html, useEffect, useRef, useState } from "../lib/preact.js";
import { useQuery } from "../lib/router.js";
import { Button } from "./controls.js";
import { Icon } from "./icon.js";
import { Text } from "./text.js";

const TYPING_PAUSE_MS = 250;

/** Changing a filter returns to the first page. */
export function useFilters() {
  const [query, setQuery] = useQuery();
  /** @type {typeof setQuery} */
  const setFilters = (changes, options) => setQuery({ before: null, ...changes }, options);
  return /** @type {const} */ ([query, setFilters]);
}

/** @param {{ label: string }} props */
export function Search({ label }) {
  const [{ q = "" }, setFilters] = useFilters();
  /** @param {string} value */
  const change = value => setFilters({ q: value }, { replace: Boolean(q) });
  return html`<${SearchField} label=${label} value=${q} onChange=${change} />`;
}

/**
 * Reports its text after a pause in typing. Enter reports it immediately and leaves the field, so that shortcuts work.
 * @param {{ label: string, value: string, onChange: (value: string) => void }} props
 */
export function SearchField({ label, value, onChange }) {
  const [typed, setTyped] = useState(/** @type {string | null} */ (null));
  const timer = useRef(0);
  useEffect(() => () => clearTimeout(timer.current), []);
  /** @param {string} text */
  function report(text) {
    clearTimeout(timer.current);
    onChange(text);
    setTyped(null);
  }
  /** @param {Event & { currentTarget: HTMLInputElement }} event */
  function input({ currentTarget: { value } }) {
    setTyped(value);
    clearTimeout(timer.current);
    timer.current = setTimeout(() => report(value), TYPING_PAUSE_MS);
  }
  /** @param {KeyboardEvent & { currentTarget: HTMLInputElement }} event */
  function press({ key, isComposing, currentTarget: field }) {
    if (key !== "Enter" || isComposing) return;
    report(field.value);
    field.blur();
  }
  return html`<div class="search">
    <${Icon} name="search" />
    <input
      type="search"
      aria-label=${label}
      placeholder=${label}
      value=${typed ?? value}
      onInput=${input}
      onKeyDown=${press}
    />
  </div>`;
}

/** @param {{ name: string, label: string, unset?: string, options: [value: string, label: string][] }} props */
export function Choice({ name, label, unset, options }) {
  const [query, setFilters] = useFilters();
  /** @param {Event & { currentTarget: HTMLSelectElement }} event */
  const change = event => setFilters({ [name]: event.currentTarget.value });
  return html`<select aria-label=${label} value=${query[name] ?? ""} onChange=${change}>
    <option value="">${unset ?? `Any ${label.toLowerCase()}`}</option>
    ${options.map(([value, text]) => html`<option value=${value}>${text}</option>`)}
  </select>`;
}

/** @param {{ label: string, value: string, onRemove: () => void }} props */
export function Chip({ label, value, onRemove }) {
  return html`<span class="chip">
    <span class="muted">${label}</span><${Text} value=${value} clip />
    <${Button}
      kind="ghost"
      small
      icon="x"
      aria-label="Remove the filter ${label} ${plainText(value)}"
      onClick=${onRemove}
    />
  </span>`;
}

/**
 * A chip for each of the named parameters that is set.
 * @param {{ names: string[] }} props
 */
export function Chips({ names }) {
  const [query, setFilters] = useFilters();
  return names.map(
    name =>
      query[name] &&
      html`<${Chip} key=${name} label=${name} value=${query[name]} onRemove=${() => setFilters({ [name]: null })} />`,
  );
}

/**
 * Links to the newest and the next page of a list that `?before=` pages.
 * @param {{ next: string | number | null, children?: import("../lib/preact.js").Children }} props
 */
export function Pager({ next, children }) {
  const [{ before }, setQuery] = useQuery();
  if (!before && next === null && !children) return null;
  return html`<div class="card-foot">
    <span>${children}</span>
    <div class="row">
      ${before && html`<${Button} small onClick=${() => setQuery({ before: null })}>Newest<//>`}
      ${next !== null && html`<${Button} small onClick=${() => setQuery({ before: next })}>Older<${Icon} name="chevron-right" /><//>`}
    </div>
  </div>`;
}
