// Single sign-on: leaving for the identity provider, and returning from it. Only the tab that left can complete the sign-in.

import { adoptSession, post } from "./api.js";

const PENDING = "assent.login";

/**
 * @typedef {object} Intent
 * @property {string} tenant
 * @property {string} role empty for the first role that the person has
 * @property {string} page the address to show afterwards
 */

/** @typedef {Intent & { roles: string[], lacksVerifiedEmail: boolean }} Arrival */

/** @param {Intent} intent */
export async function startLogin(intent) {
  leave(intent, await post("/api/login"));
}

/**
 * @param {Intent} intent
 * @param {{ url: string, handle: string }} departure
 */
function leave({ tenant, role, page }, { url, handle }) {
  sessionStorage.setItem(PENDING, JSON.stringify({ tenant, role, page, handle }));
  location.assign(url);
}

/**
 * @param {string} query the query of the provider's redirect
 * @returns {Promise<Arrival>}
 */
export async function finishLogin(query) {
  const pending = sessionStorage.getItem(PENDING);
  sessionStorage.removeItem(PENDING);
  if (!pending) throw new Error("This sign-in was already used, or began in another tab. Sign in again.");
  const { tenant, role, page, handle } = JSON.parse(pending);
  const result = await post("/api/login/finish", { handle, query, tenant, role });
  if (result.url) {
    // The provider refused an optional scope. The page stays busy until it has left for the next attempt.
    leave({ tenant, role, page }, result);
    return new Promise(() => {});
  }
  await adoptSession(result.key);
  return { tenant, role, page, roles: result.roles, lacksVerifiedEmail: result.lacks_verified_email };
}
