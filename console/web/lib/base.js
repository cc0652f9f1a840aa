// The path under which a proxy serves the console. Pages write every path without it.

/** Empty, or a path such as `/assent`. */
export const BASE = new URL("../..", import.meta.url).pathname.slice(0, -1);

/**
 * The address that the browser needs for a path of the console. Other addresses stay as they are.
 * @param {string} path
 */
export const withBase = path => (/^\/(?!\/)/.test(path) ? BASE + path : path);

/** @param {{ pathname: string }} url */
export const isUnderBase = ({ pathname }) => `${pathname}/`.startsWith(`${BASE}/`);

/**
 * One of the browser's addresses as the pages see it.
 * @param {string} href
 */
export function withoutBase(href) {
  const url = new URL(href);
  if (isUnderBase(url)) url.pathname = url.pathname.slice(BASE.length);
  return url;
}
