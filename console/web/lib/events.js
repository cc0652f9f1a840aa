// Live events. Tabs share few streams, because browsers allow only six HTTP/1.1 connections to a host.

import { apiUrl, refreshSession } from "./api.js";
import { withBase } from "./base.js";
import { POLL_MS, RECONNECT_MAX_MS, STREAMS_MAX } from "./limits.js";
import { useEffect, useRef } from "./preact.js";
import { sessionKey } from "./session.js";
import { Store } from "./store.js";

/** A local event: the stream has opened, and events before it were missed. */
export const RECONNECTED = "open";

/** @typedef {"connecting" | "live" | "polling" | "offline"} Connection */

export const connection = new Store(/** @type {Connection} */ ("connecting"));

/** @type {Map<string, Set<(data: any) => void>>} */
const listeners = new Map();

/** The events of the stream. A tab relays all of them, whichever it needs itself. */
const NAMES = [
  RECONNECTED,
  "hello",
  "index",
  "calls",
  "approvals",
  "erased",
  "policy",
  "switches",
  "reset",
  "notice",
  "signed_out",
];

/** @typedef {{ state?: Connection, name?: string, data?: unknown, joined?: boolean }} Message */

/** @param {Message} message */
function receive({ state, name, data }) {
  if (state) connection.set(state);
  for (const listener of [...(listeners.get(name ?? "") ?? [])]) listener(data);
}

/**
 * @param {string} name
 * @param {(data: any) => void} listener
 * @returns {() => void} a function that stops listening
 */
export function listen(name, listener) {
  const named = listeners.get(name) ?? new Set();
  listeners.set(name, named.add(listener));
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
 * Keeps a stream open, also after failures, until the signal aborts.
 * @param {string} url
 * @param {(message: Message) => void} emit
 * @param {AbortSignal} signal
 */
async function stream(url, emit, signal) {
  for (let failures = 0; !signal.aborted; failures++) {
    const source = new EventSource(url);
    source.onopen = () => ((failures = 0), emit({ state: "live" }));
    for (const name of NAMES) {
      source.addEventListener(name, event => emit({ name, data: event.data ? JSON.parse(event.data) : null }));
    }
    await until(done => (source.onerror = done), signal);
    source.close();
    if (signal.aborted) return;
    emit({ state: failures ? "offline" : "connecting" });
    // The console ends the stream of a revoked credential, and EventSource does not expose the status.
    refreshSession().catch(() => {});
    await until(done => setTimeout(done, Math.min(RECONNECT_MAX_MS, 500 * 2 ** failures)), signal);
  }
}

/**
 * Resolves when `start` calls its argument or the signal aborts.
 * @param {(done: () => void) => unknown} start
 * @param {AbortSignal} signal
 * @returns {Promise<void>}
 */
function until(start, signal) {
  return new Promise(resolve => {
    const done = () => (signal.removeEventListener("abort", done), resolve());
    signal.addEventListener("abort", done);
    if (signal.aborted) done();
    else start(done);
  });
}

/**
 * One interval without a stream, after which pages read their data again.
 * @param {(message: Message) => void} emit
 * @param {AbortSignal} signal
 */
async function poll(emit, signal) {
  if (!signal.aborted) emit({ state: "polling" });
  await until(done => setTimeout(done, POLL_MS), signal);
  if (!signal.aborted) emit({ name: RECONNECTED });
}

/**
 * Joins the tabs with the same session and tenant. The one with the lock streams, if a slot is free, and relays.
 * @param {string} url
 * @param {AbortSignal} signal
 */
function share(url, signal) {
  const channel = new BroadcastChannel(url);
  signal.addEventListener("abort", () => channel.close());
  let leads = false;
  /** @param {Message} message */
  const emit = message => (signal.aborted || channel.postMessage(message), receive(message));
  channel.onmessage = ({ data }) => {
    if (data.joined) return void (leads && channel.postMessage({ state: connection.value }));
    // This tab missed the events before it joined.
    const isFirst = connection.value === "connecting" && data.state === "live";
    receive(isFirst ? { ...data, name: RECONNECTED } : data);
  };
  channel.postMessage({ joined: true });

  async function lead() {
    leads = true;
    while (!signal.aborted) {
      for (let slot = 0; slot < STREAMS_MAX; slot++) {
        await navigator.locks.request(
          `stream ${slot}`,
          { ifAvailable: true },
          lock => lock && stream(url, emit, signal),
        );
      }
      await poll(emit, signal);
    }
  }
  navigator.locks.request(url, { signal }, lead).catch(() => alone(url, signal));
}

/**
 * Without locks, as over plain HTTP to another host, only the tab with the focus streams.
 * @param {string} url
 * @param {AbortSignal} signal
 */
async function alone(url, signal) {
  while (!signal.aborted) {
    const [change, focused] = [new AbortController(), document.hasFocus()];
    const period = AbortSignal.any([signal, change.signal]);
    addEventListener(focused ? "blur" : "focus", () => change.abort(), { signal: period });
    await (focused ? stream(url, receive, period) : poll(receive, period));
    change.abort();
  }
}

/**
 * Receives the current tenant's events.
 * @param {() => boolean} inBackground whether a hidden tab receives them too
 * @returns {() => void} a function that stops it
 */
export function connect(inBackground) {
  const url = withBase(apiUrl("/api/events", { key: sessionKey.value }));
  /** @type {AbortController | null} */
  let active = null;

  function stop() {
    active?.abort();
    active = null;
    connection.set("connecting");
  }
  function update() {
    if (document.hidden && !inBackground()) return stop();
    if (active) return;
    active = new AbortController();
    (navigator.locks ? share : alone)(url, active.signal);
  }

  update();
  document.addEventListener("visibilitychange", update);
  return () => {
    document.removeEventListener("visibilitychange", update);
    stop();
  };
}
