// Runs the demo's actions, and keeps their results while the visitor looks at other pages.

import { post } from "../../lib/api.js";
import { Store, useStore } from "../../lib/store.js";

/** @typedef {{ busy?: boolean, error?: Error, data?: any }} Progress */

const actions = new Store(/** @type {Record<string, Progress | undefined>} */ ({}));

/**
 * @param {string} name
 * @param {Progress} progress
 */
export function record(name, progress) {
  actions.set({ ...actions.value, [name]: progress });
}

/**
 * @param {string} name
 * @returns {Progress & { run: () => Promise<void> }}
 */
export function useDemoAction(name) {
  async function run() {
    if (actions.value[name]?.busy) return;
    record(name, { busy: true });
    record(
      name,
      await post(`/api/demo/actions/${name}`).then(
        data => ({ data }),
        error => ({ error }),
      ),
    );
  }
  return { ...useStore(actions)[name], run };
}
