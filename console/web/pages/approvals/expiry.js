// The time that is left to decide, by the console's clock: the browser's may be wrong.

import { Icon } from "../../components/icon.js";
import { useNow } from "../../components/time.js";
import { duration } from "../../lib/format.js";
import { html, useMemo } from "../../lib/preact.js";

const URGENT_MS = 5 * 60_000;

/**
 * The console's time in milliseconds, updated every second.
 * @param {string | undefined} reported the time in its latest response
 */
export function useConsoleTime(reported) {
  const offset = useMemo(() => (reported ? Date.parse(reported) - Date.now() : 0), [reported]);
  return useNow() + offset;
}

/** @param {{ expires: string, now: number }} props */
export function TimeLeft({ expires, now }) {
  const left = Date.parse(expires) - now;
  return html`<time
    class="time-left ${left < URGENT_MS ? "tone-danger" : "muted"}"
    datetime=${expires}
    title="Expires ${expires}"
  >
    <${Icon} name="clock" />${left > 0 ? `${duration(Math.max(1000, left))} left` : "Expired"}
  </time>`;
}
