// A subject with its person's display name. Names are erasable payloads, so they are read for what is on screen and never kept.

import { useData, useErasure } from "../lib/data.js";
import { NAMES_MAX } from "../lib/limits.js";
import { html, useEffect, useLayoutEffect } from "../lib/preact.js";
import { currentTenant } from "../lib/session.js";
import { Store, useStore } from "../lib/store.js";
import { Badge } from "./badge.js";
import { Text } from "./text.js";

/** The subjects on screen, once for each place that shows them. */
const shown = new Store(/** @type {{ subject: string }[]} */ ([]));
const names = new Store(/** @type {Map<string, string>} */ (new Map()));

/** Reads the names of all subjects on screen in one request. */
export function NameReader() {
  const subjects = [...new Set(useStore(shown).map(place => place.subject))].sort().slice(0, NAMES_MAX);
  /** @type {import("../lib/data.js").Resource<{ names: Record<string, string> }>} */
  const { data, error } = useData(
    subjects.length && currentTenant() ? "/api/people/names" : null,
    {},
    { ...useErasure(), keep: true, body: { subjects } },
  );
  useLayoutEffect(() => names.set(new Map(Object.entries((!error && data?.names) || {}))), [data, error]);
  return null;
}

/**
 * A name is chosen by its person or their provider, so the subject always stays beside it.
 * @param {{ subject: string, automated?: boolean }} props `automated` marks a reviewer
 */
export function Person({ subject, automated }) {
  useEffect(() => {
    const place = { subject };
    shown.set([...shown.value, place]);
    return () => shown.set(shown.value.filter(other => other !== place));
  }, [subject]);
  const name = useStore(names).get(subject);
  const text = html`<${Text} value=${subject} />`;
  if (automated) return html`${text} <${Badge} icon="zap">Automated<//>`;
  return name ? html`<${Text} value=${name} /> <span class="muted plain">(${text})</span>` : text;
}
