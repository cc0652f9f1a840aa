// State that several components share.

import { useLayoutEffect, useState } from "./preact.js";

/** @template T */
export class Store {
  /** @type {Set<() => void>} */
  #listeners = new Set();

  /** @param {T} value */
  constructor(value) {
    this.value = value;
  }

  /** @param {T} value */
  set(value) {
    if (value === this.value) return;
    this.value = value;
    for (const listener of [...this.#listeners]) listener();
  }

  /**
   * @param {() => void} listener
   * @returns {() => void} a function that unsubscribes
   */
  subscribe(listener) {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }
}

/**
 * The store's value. The component renders again when it changes.
 * @template T
 * @param {Store<T>} store
 */
export function useStore(store) {
  const [, refresh] = useState({});
  const rendered = store.value;
  useLayoutEffect(() => {
    if (store.value !== rendered) refresh({});
    return store.subscribe(() => refresh({}));
  }, [store]);
  return rendered;
}

/**
 * A setting that all tabs share and that survives a reload, where the browser allows storage.
 * @param {string} name
 * @param {string} initial
 */
export function preference(name, initial) {
  const key = `assent.${name}`;
  const store = new Store(initial);
  try {
    const storage = localStorage;
    store.set(storage.getItem(key) ?? initial);
    store.subscribe(() => storage.setItem(key, store.value));
    addEventListener("storage", event => event.key === key && store.set(event.newValue ?? initial));
  } catch {
    // Storage is blocked, so the preference lasts until the tab closes.
  }
  return store;
}
