// Loading, empty and error states.

import { ApiError } from "../lib/api.js";
import { sentence } from "../lib/format.js";
import { html } from "../lib/preact.js";
import { Button } from "./controls.js";
import { Icon } from "./icon.js";
import { Text } from "./text.js";

/** @typedef {import("../lib/preact.js").Children} Children */

const ICONS = { ok: "check-circle", warn: "alert", danger: "alert", info: "info", neutral: "info" };

/**
 * @param {{
 *   tone?: import("./badge.js").Tone, icon?: string, title?: Children, actions?: Children, children?: Children
 * }} props
 */
export function Notice({ tone = "info", icon, title, actions, children }) {
  return html`<div class="notice ${tone}" role=${tone === "danger" ? "alert" : "status"}>
    <${Icon} name=${icon ?? ICONS[tone]} />
    <div class="notice-text">
      ${title && html`<strong>${title}</strong>`}${children && html`<div>${children}</div>`}
    </div>
    ${actions && html`<div class="row">${actions}</div>`}
  </div>`;
}

/** @param {{ error: Error | null | undefined }} props */
export function ErrorNotice({ error }) {
  return error && html`<${Notice} tone="danger"><${Text} value=${sentence(error.message)} block /><//>`;
}

/** @param {{ saved: { name: string, warnings: string[] } | null }} props the result of `download` */
export function DownloadWarnings({ saved }) {
  if (!saved?.warnings.length) return null;
  return html`<${Notice} tone="warn" title=${`Saved ${saved.name} with warnings`}>
    ${saved.warnings.map(warning => html`<${Text} value=${sentence(warning)} block />`)}
  <//>`;
}

/** @param {{ icon?: string, title: Children, actions?: Children, children?: Children }} props */
export function Empty({ icon = "inbox", title, actions, children }) {
  return html`<div class="empty">
    <span class="empty-icon"><${Icon} name=${icon} /></span>
    <p class="empty-title">${title}</p>
    <div class="muted">${children}</div>
    ${actions && html`<div class="row">${actions}</div>`}
  </div>`;
}

export function Loading() {
  return html`<div class="skeleton" role="status"><span class="sr-only">Loading…</span><i /><i /><i /></div>`;
}

/** @param {{ error: Error, retry: () => void }} props */
export function Failure({ error, retry }) {
  const status = error instanceof ApiError ? error.status : 0;
  const [icon, title] =
    status === 403
      ? ["lock", "You do not have access"]
      : status === 404
        ? ["search", "Not found"]
        : ["alert", "Could not load this"];
  const actions = status !== 403 && html`<${Button} icon="refresh" onClick=${retry}>Try again<//>`;
  return html`<div role="alert">
    <${Empty} icon=${icon} title=${title} actions=${actions}><${Text} value=${sentence(error.message)} block /><//>
  </div>`;
}

/**
 * Renders a resource's data, or its loading or error state. Data that could not be refreshed stays, with a warning.
 * @template T
 * @param {{ resource: import("../lib/data.js").Resource<T>, children: (data: T) => Children }} props
 */
export function Loaded({ resource: { data, error, reload }, children }) {
  if (data === undefined) return error ? html`<${Failure} error=${error} retry=${reload} />` : html`<${Loading} />`;
  const outdated =
    error &&
    html`<${Notice} tone="warn" title="This may be out of date">
      <${Text} value=${sentence(error.message)} /> The page keeps trying.
    <//>`;
  return [outdated, children(data)];
}
