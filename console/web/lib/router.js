// Navigation without page loads.

import { address, withQuery } from "./address.js";
import { BASE, isUnderBase, withoutBase } from "./base.js";
import { currentTenant, session } from "./session.js";
import { useStore } from "./store.js";

/** @typedef {import("./address.js").Query} Query */

/**
 * @param {string} to a path on this console
 * @param {{ replace?: boolean }} [options]
 */
export function navigate(to, { replace = false } = {}) {
  const url = new URL(to, address.value);
  const shown = url.origin + BASE + url.pathname + url.search + url.hash;
  if (replace || shown === location.href) history.replaceState(null, "", shown);
  else history.pushState(null, "", shown);
  address.set(url);
}

/**
 * The address of a page. It names the tenant if the person spans tenants.
 * @param {string} path
 * @param {Query} [query]
 */
export function href(path, query = {}) {
  return withQuery(path, { tenant: session.value?.tenant ? null : currentTenant(), ...query });
}

/**
 * The address's query, and a function that merges changes into it. `null` removes a parameter.
 * @returns {[Record<string, string | undefined>, (changes: Query, options?: { replace?: boolean }) => void]}
 */
export function useQuery() {
  return [Object.fromEntries(useStore(address).searchParams), setQuery];
}

/**
 * @param {Query} changes
 * @param {{ replace?: boolean }} [options]
 */
function setQuery(changes, options) {
  const { pathname, searchParams } = address.value;
  navigate(withQuery(pathname, { ...Object.fromEntries(searchParams), ...changes }), options);
}

/** Routes plain clicks on links to pages. Downloads, fragments and new tabs stay with the browser. */
export function routeLinks() {
  addEventListener("click", event => {
    if (event.defaultPrevented || event.button || event.metaKey || event.ctrlKey || event.shiftKey || event.altKey)
      return;
    const link = event.target instanceof Element ? event.target.closest("a") : null;
    if (!link || link.origin !== location.origin || link.target || link.hash || link.hasAttribute("download")) return;
    const url = withoutBase(link.href);
    if (!isUnderBase(link) || /^\/(api|assets)\//.test(url.pathname)) return;
    event.preventDefault();
    navigate(url.href);
  });
}
