// Hooks that load data and run actions.

import { ApiError, apiUrl, get } from "./api.js";
import { RECONNECTED, connection, listen } from "./events.js";
import { POLL_MS, RELOAD_GAP_MS, RETRY_MS } from "./limits.js";
import { useEffect, useRef, useState } from "./preact.js";
import { useStore } from "./store.js";

/**
 * @template T
 * @typedef {object} Resource
 * @property {T | undefined} data the last response, which is kept while a temporary error lasts
 * @property {Error | null} error
 * @property {boolean} loading whether the first response for this address is outstanding
 * @property {() => void} reload
 */

/**
 * @typedef {object} Refresh
 * @property {number} [every] reload at this interval in milliseconds while the tab is visible
 * @property {string[]} [on] reload after these live events
 * @property {(event: any) => boolean} [when] restricts `on` to the events that concern this data
 * @property {boolean} [keep] show the previous address's data until the new data arrives
 * @property {object} [body] read with POST, for a query that must not appear in an address
 */

/**
 * Loads `path` and keeps it current. At most one request is in flight, however many events arrive.
 * @template [T=any]
 * @param {string | null} path null loads nothing
 * @param {import("./address.js").Query} [query]
 * @param {Refresh} [refresh]
 * @returns {Resource<T>}
 */
export function useData(path, query = {}, { every, on = [], when, keep = false, body } = {}) {
  const url = path && `${apiUrl(path, query)} ${JSON.stringify(body)}`;
  const [state, setState] = useState(/** @type {{ url?: string | null, data?: T, error?: Error }} */ ({}));
  const reload = useRef(() => {});
  const concerns = useRef(when);
  concerns.current = when;

  useEffect(() => {
    if (!path) return;
    const abort = new AbortController();
    let [inFlight, outdated, restedAt, timer, dueAt] = [false, false, 0, 0, Infinity];

    /** @param {number} delay */
    function schedule(delay) {
      if (performance.now() + delay >= dueAt) return;
      clearTimeout(timer);
      dueAt = performance.now() + delay;
      timer = setTimeout(() => ((dueAt = Infinity), document.hidden || load()), delay);
    }
    function soon() {
      if (inFlight) outdated = true;
      else schedule(Math.max(0, restedAt - performance.now()));
    }
    async function load() {
      if (inFlight) return void (outdated = true);
      clearTimeout(timer);
      [inFlight, outdated, dueAt] = [true, false, Infinity];
      const startedAt = performance.now();
      const target = /** @type {string} */ (path);
      const result = await get(target, query, abort.signal, body).then(
        data => ({ data, error: undefined }),
        (/** @type {Error} */ error) => ({ data: undefined, error }),
      );
      if (abort.signal.aborted) return;
      inFlight = false;
      // A slow query is repeated less often, so that open tabs do not keep the console busy.
      restedAt = startedAt + Math.min(POLL_MS, Math.max(RELOAD_GAP_MS, 4 * (performance.now() - startedAt)));
      const temporary = result.error instanceof ApiError && result.error.temporary;
      setState(old => ({ url, error: result.error, data: temporary && old.url === url ? old.data : result.data }));
      if (temporary) schedule(RETRY_MS);
      else if (outdated) soon();
      else if (every) schedule(every);
    }

    reload.current = load;
    load();
    const stops = on.map(name => listen(name, event => (concerns.current?.(event) ?? true) && soon()));
    if (every || on.length) stops.push(listen(RECONNECTED, soon));
    const shown = () => !document.hidden && (every || on.length) && soon();
    document.addEventListener("visibilitychange", shown, { signal: abort.signal });
    return () => {
      abort.abort();
      clearTimeout(timer);
      reload.current = () => {};
      for (const stop of stops) stop();
    };
  }, [url, every, on.join()]);

  const current = state.url === url;
  return {
    data: url && (current || keep) ? state.data : undefined,
    error: (current && state.error) || null,
    loading: Boolean(url) && !current,
    reload: () => reload.current(),
  };
}

/**
 * The refresh of data with payload text, which must leave the page when it is erased. The ledger records each read, so
 * the text is polled only while there are no live events.
 * @param {string[]} [events] further events after which to reload
 * @returns {Refresh}
 */
export function useErasure(events = []) {
  return { on: ["erased", "reset", ...events], every: useStore(connection) === "offline" ? POLL_MS : undefined };
}

/**
 * Wraps an action so that it runs once at a time, and tracks its progress and its error.
 * @template {unknown[]} A
 * @template R
 * @param {(...args: A) => Promise<R>} action
 * @returns {{ run: (...args: A) => Promise<R | undefined>, busy: boolean, error: Error | null, reset: () => void }}
 */
export function useAction(action) {
  const [state, setState] = useState({ busy: false, error: /** @type {Error | null} */ (null) });
  // A ref, because a second click can arrive before the next render.
  const running = useRef(false);

  /** @param {A} args */
  async function run(...args) {
    if (running.current) return undefined;
    running.current = true;
    setState({ busy: true, error: null });
    try {
      const result = await action(...args);
      setState({ busy: false, error: null });
      return result;
    } catch (error) {
      setState({ busy: false, error: error instanceof Error ? error : new Error(String(error)) });
      return undefined;
    } finally {
      running.current = false;
    }
  }

  return { ...state, run, reset: () => setState(old => ({ ...old, error: null })) };
}
