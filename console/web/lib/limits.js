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
/** A longer argument starts collapsed, and the approver must open it. */
export const COLLAPSED_CHARACTERS = 1200;
export const COLLAPSED_LINES = 24;
/** Time for which a request that has ended stays in the inbox. */
export const ENDED_ROW_MS = 4000;
/** Time for which a list stays still after a touch, which has no hover. */
export const TOUCH_HOLD_MS = 8000;
/** Interval at which the ledger's state is read even without a live event. */
export const POLL_MS = 5000;
/** Rows of a list, and items of a timeline, on one page. */
export const PAGE_ROWS = 50;
export const TIMELINE_ITEMS = 200;
/** Bars in one chart. Further points are merged. */
export const BARS_MAX = 64;
/** Event streams of all tabs together. Browsers allow six HTTP/1.1 connections to a host, and requests need the rest. */
export const STREAMS_MAX = 3;
/** Code points that the warning about mixed scripts lists. */
export const STRAY_LETTERS_MAX = 3;
/** Requests that one bulk action covers. */
export const BULK_MAX = 50;
/** Rows of a CSV file, and of each page that is read for it. */
export const EXPORT_ROWS_MAX = 10_000;
export const EXPORT_PAGE_ROWS = 200;
/** Subjects on screen whose display names are read. */
export const NAMES_MAX = 200;
/** Rows of each table of the People page. */
export const PEOPLE_ROWS = 200;
