// The only module that imports the vendored libraries.

import htm from "../vendor/htm.js";
import { h } from "../vendor/preact.js";

export { render } from "../vendor/preact.js";
export { useEffect, useErrorBoundary, useId, useLayoutEffect, useMemo, useRef, useState } from "../vendor/hooks.js";

/** @typedef {import("../vendor/preact.js").ComponentChildren} Children */

const build = htm.bind(h);

/** @type {WeakMap<TemplateStringsArray, any>} */
const spaced = new WeakMap();

/**
 * Markup from a tagged template. Interpolated strings become text nodes, never HTML.
 *
 * htm drops a line break between a word and a tag or value, so that a reformatted sentence would lose its spaces.
 * Here such a break is a space, as in HTML. A break with no word next to it is still dropped.
 * @param {TemplateStringsArray} strings
 * @param {unknown[]} values
 */
export function html(strings, ...values) {
  if (!spaced.has(strings)) {
    spaced.set(
      strings,
      strings.map(text => text.replace(/(?<=[^\s>])\s*\n\s*|\s*\n\s*(?=[^\s<])/g, " ")),
    );
  }
  return build(spaced.get(strings), ...values);
}
