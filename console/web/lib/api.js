// Requests to the console's JSON API.

import { withQuery } from "./address.js";
import { withBase } from "./base.js";
import { READ_TIMEOUT_MS } from "./limits.js";
import { currentTenant, endSession, session, sessionEnded, sessionKey } from "./session.js";

/** @typedef {import("./address.js").Query} Query */

/** A failed request. `status` is 0 if no response arrived. */
export class ApiError extends Error {
  /**
   * @param {number} status
   * @param {string} code
   * @param {string} message
   */
  constructor(status, code, message) {
    super(message);
    this.status = status;
    this.code = code;
  }

  /** Whether the same request may succeed later. */
  get temporary() {
    return this.status === 0 || this.status === 429 || this.status >= 500;
  }
}

const READ_FAILED = "The console is not responding. Check your connection, and that assent-console is running.";
const ACTION_UNKNOWN =
  "The console did not respond, so the action may or may not have happened. Check the page before you try again.";

/**
 * @param {string} method
 * @param {string} url
 * @param {unknown} [body]
 * @param {AbortSignal} [signal]
 */
async function send(method, url, body, signal) {
  // Only reads can be aborted.
  const [hasBody, reads] = [method !== "GET", method === "GET" || Boolean(signal)];
  const key = sessionKey.value;
  const headers = { "X-Assent-Console": key, ...(hasBody && { "Content-Type": "application/json" }) };
  let response;
  try {
    const text = hasBody ? JSON.stringify(body ?? {}) : undefined;
    response = await fetch(withBase(url), { method, headers, signal, body: text });
  } catch {
    throw new ApiError(0, "unreachable", reads ? READ_FAILED : ACTION_UNKNOWN);
  }
  if (response.ok) return response;
  // A late response to an earlier session must not end the present one.
  if (response.status === 401 && sessionKey.value === key) endSession();
  const error = (await response.json().catch(() => null))?.error;
  const fallback = `${reads ? READ_FAILED : ACTION_UNKNOWN} (HTTP ${response.status})`;
  throw new ApiError(response.status, error?.code ?? "unexpected", error?.message ?? fallback);
}

/**
 * @param {Response} response
 * @param {string} failure the message if the body is incomplete
 * @returns {Promise<any>}
 */
async function json(response, failure) {
  if (response.status === 204) return null;
  return response.json().catch(() => Promise.reject(new ApiError(0, "unreachable", failure)));
}

/**
 * The address of an API path for the current tenant.
 * @param {string} path
 * @param {Query} [query]
 */
export function apiUrl(path, query = {}) {
  return withQuery(path, { tenant: currentTenant(), ...query });
}

/**
 * @param {string} path
 * @param {Query} [query]
 * @param {AbortSignal} [signal]
 * @param {unknown} [body] conditions that must stay out of the address, which makes the read a POST
 */
export async function get(path, query, signal, body) {
  const limit = AbortSignal.any([AbortSignal.timeout(READ_TIMEOUT_MS), ...(signal ? [signal] : [])]);
  return json(await send(body ? "POST" : "GET", apiUrl(path, query), body, limit), READ_FAILED);
}

/**
 * @param {string} path
 * @param {unknown} [body]
 * @param {Query} [query]
 */
export async function post(path, body, query) {
  return json(await send("POST", apiUrl(path, query), body), ACTION_UNKNOWN);
}

/**
 * Saves a response as a file. Unlike a link, it reports a failure to the page.
 * @param {string} path
 * @param {Query} [query]
 * @param {unknown} [body] makes the request a POST
 * @returns {Promise<{ name: string, warnings: string[] }>} the file's name, and what the file lacks
 */
export async function download(path, query, body) {
  const response = await send(body ? "POST" : "GET", apiUrl(path, query), body);
  const link = document.createElement("a");
  link.download = /filename="([^"]+)"/.exec(response.headers.get("Content-Disposition") ?? "")?.[1] ?? "download";
  link.href = URL.createObjectURL(await response.blob());
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
  const warnings = decodeURIComponent(response.headers.get("X-Assent-Warnings") ?? "");
  return { name: link.download, warnings: warnings.split("\n").filter(Boolean) };
}

/** Reads the session again. It resolves, too, if nobody is signed in. */
export async function refreshSession() {
  try {
    const response = await send("GET", "/api/session", undefined, AbortSignal.timeout(READ_TIMEOUT_MS));
    const current = await json(response, READ_FAILED);
    if (JSON.stringify(current) !== JSON.stringify(session.value)) session.set(current);
  } catch (error) {
    if (!(error instanceof ApiError && error.status === 401)) throw error;
  }
}

/** @param {{ token: string } | { code: string }} proof */
export async function signIn(proof) {
  await adoptSession((await json(await send("POST", "/api/session", proof), READ_FAILED)).key);
}

/** @param {string} key the key of a session that has just begun */
export async function adoptSession(key) {
  sessionKey.set(key);
  await refreshSession();
  if (!session.value) throw new Error("The browser did not keep the session cookie. Allow cookies for this address.");
  sessionEnded.set(false);
}

export async function signOut() {
  await send("DELETE", "/api/session");
  sessionKey.set("1");
  session.set(null);
  sessionEnded.set(false);
}
