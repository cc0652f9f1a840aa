// The signed-in person, and the tenant whose data the pages show.

import { address } from "./address.js";
import { BASE } from "./base.js";
import { Store, preference } from "./store.js";

/**
 * @typedef {object} Session
 * @property {string} name the credential's name
 * @property {string | null} subject
 * @property {string} role
 * @property {string[]} roles the roles of all credentials in the session
 * @property {string | null} tenant null for a person who spans tenants
 * @property {string[]} tenants
 * @property {string} origin the ledger's origin
 * @property {string | null} root_key
 * @property {boolean} demo
 * @property {boolean} index whether the console has an index
 * @property {string} expires
 * @property {Record<string, boolean>} can
 */

/**
 * `undefined` until the console has responded; `null` when signed out.
 * @type {Store<Session | null | undefined>}
 */
export const session = new Store(/** @type {Session | null | undefined} */ (undefined));

/** Whether the last session ended without the person signing out. */
export const sessionEnded = new Store(false);

/** The second half of the session. Browsers send a cookie to every port of its host, but keep storage per origin. */
export const sessionKey = preference(`session-key${BASE}`, "1");

export const lastTenant = preference("tenant", "");

/** The person's own tenant, else the one in the address, else the last one used. */
export function currentTenant() {
  if (!session.value) return null;
  const { tenant, tenants } = session.value;
  const remembered = tenants.includes(lastTenant.value) ? lastTenant.value : tenants[0];
  return tenant ?? (address.value.searchParams.get("tenant") || remembered) ?? null;
}

/** Drops the session, and with it every page and all data on screen. */
export function endSession() {
  if (session.value) sessionEnded.set(true);
  session.set(null);
}
