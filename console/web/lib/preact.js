// The only module that imports the vendored libraries.

import htm from "../vendor/htm.js";
import { h } from "../vendor/preact.js";
import { withBase } from "./base.js";

export { render } from "../vendor/preact.js";
export { useEffect, useErrorBoundary, useId, useLayoutEffect, useMemo, useRef, useState } from "../vendor/hooks.js";

/** @typedef {import("../vendor/preact.js").ComponentChildren} Children */

/**
 * Creates an element, and adds the console's base path to its address.
 * @param {any} type
 * @param {Record<string, any> | null} props
 * @param {any[]} children
 */
function element(type, props, ...children) {
  const name = type === "a" ? "href" : type === "img" ? "src" : "";
  const path = props?.[name];
  return h(type, typeof path === "string" ? { ...props, [name]: withBase(path) } : props, ...children);
}

const build = htm.bind(element);

/** @type {WeakMap<TemplateStringsArray, any>} */
const spaced = new WeakMap();

/**
 * htm drops a line break next to a tag or a value, but prettier wraps templates as HTML, where a break is a space. This
 * keeps the space, except at the start and end of an element's content or of the template.
 * @param {string} text
 * @param {number} at
 * @param {readonly string[]} all
 */
function keepSpaces(text, at, all) {
  return text.replace(/\s*\n\s*/g, (gap, start) => {
    const [before, after] = [text.slice(0, start), text.slice(start + gap.length)];
    const opens = before ? before.endsWith(">") && !/(\/|<\/\w+\s*)>$/.test(before) : at === 0;
    const closes = after ? after.startsWith("</") : at === all.length - 1;
    return opens || closes ? gap : " ";
  });
}

/**
 * Markup from a tagged template. Interpolated strings become text nodes, never HTML.
 * @param {TemplateStringsArray} strings
 * @param {unknown[]} values
 */
export function html(strings, ...values) {
  if (!spaced.has(strings)) spaced.set(strings, strings.map(keepSpaces));
  return build(spaced.get(strings), ...values);
}
