// The tab's one stream of live events.

import { apiUrl, refreshSession } from "./api.js";
import { RECONNECT_MAX_MS } from "./limits.js";
import { useEffect, useRef } from "./preact.js";
import { sessionKey } from "./session.js";
import { Store } from "./store.js";

/** A local event: the stream has opened, and events before it were missed. */
export const RECONNECTED = "open";

/** @typedef {"connecting" | "live" | "offline"} Connection */

export const connection = new Store(/** @type {Connection} */ ("connecting"));

/** @type {Map<string, Set<(data: any) => void>>} */
const listeners = new Map();
/** @type {EventSource | null} */
let source = null;

/** @param {Event} event */
function dispatch(event) {
  const data = event instanceof MessageEvent && event.data ? JSON.parse(event.data) : null;
  for (const listener of [...(listeners.get(event.type) ?? [])]) listener(data);
}

/**
 * @param {string} name
 * @param {(data: any) => void} listener
 * @returns {() => void} a function that stops listening
 */
export function listen(name, listener) {
  const named = listeners.get(name) ?? new Set();
  listeners.set(name, named.add(listener));
  source?.addEventListener(name, dispatch);
  return () => void named.delete(listener);
}

/**
 * Calls `listener` for each live event of this name while the component is mounted.
 * @param {string} name
 * @param {(data: any) => void} listener
 */
export function useEvent(name, listener) {
  const latest = useRef(listener);
  latest.current = listener;
  useEffect(() => listen(name, data => latest.current(data)), [name]);
}

/**
 * Opens the stream for the current tenant, and reopens it after failures.
 * @param {() => boolean} inBackground whether it stays open in a hidden tab. Browsers allow six HTTP/1.1 connections to
 *   a host, so streams of forgotten tabs would block the visible one.
 * @returns {() => void} a function that closes it
 */
export function connect(inBackground) {
  const abort = new AbortController();
  let [failures, timer] = [0, 0];

  const isWanted = () => !document.hidden || inBackground();
  function close() {
    clearTimeout(timer);
    source?.close();
    source = null;
  }
  function open() {
    close();
    if (!isWanted()) return;
    source = new EventSource(apiUrl("/api/events", { key: sessionKey.value }));
    for (const name of listeners.keys()) source.addEventListener(name, dispatch);
    source.onopen = () => {
      failures = 0;
      connection.set("live");
    };
    source.onerror = () => {
      close();
      connection.set(failures ? "offline" : "connecting");
      // The console ends the stream of a revoked credential, and EventSource does not expose the status.
      refreshSession().catch(() => {});
      timer = setTimeout(open, Math.min(RECONNECT_MAX_MS, 500 * 2 ** failures++));
    };
  }

  open();
  document.addEventListener("visibilitychange", () => (source && isWanted()) || open(), { signal: abort.signal });
  return () => {
    abort.abort();
    close();
    connection.set("connecting");
  };
}
