// Limits that keep a page fast and its memory flat.

/** Time after which a read counts as failed. */
export const READ_TIMEOUT_MS = 20_000;
/** Shortest interval between two reloads that live events cause. */
export const RELOAD_GAP_MS = 1000;
/** Interval between retries of a read that failed for a temporary reason. */
export const RETRY_MS = 3000;
/** Longest wait before the event stream reconnects. */
export const RECONNECT_MAX_MS = 4000;
/** JSON with more tokens is shown without colours, which need an element for each token. */
export const COLOURED_TOKENS_MAX = 4000;
/** Deeper JSON is not indented further, so that the output grows linearly. */
export const INDENT_DEPTH_MAX = 16;
/** Toasts on screen at one time. */
export const TOASTS_MAX = 3;
