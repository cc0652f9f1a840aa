// The browser's address, without the console's base path, as a store, and query strings.

import { withoutBase } from "./base.js";
import { Store } from "./store.js";

/** @typedef {Record<string, string | number | boolean | null | undefined>} Query */

export const address = new Store(withoutBase(location.href));

addEventListener("popstate", () => address.set(withoutBase(location.href)));

/**
 * Appends a query to a path, without its empty values.
 * @param {string} path
 * @param {Query} query
 */
export function withQuery(path, query) {
  const present = Object.entries(query).filter(([, value]) => value !== null && value !== undefined && value !== "");
  const text = new URLSearchParams(present.map(([name, value]) => [name, String(value)])).toString();
  return text ? `${path}${path.includes("?") ? "&" : "?"}${text}` : path;
}
