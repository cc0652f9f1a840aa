// Compiles a draft while it is being typed.

import { post } from "../../lib/api.js";
import { useEffect, useState } from "../../lib/preact.js";

/** @typedef {import("./types.js").Check} Check */

const TYPING_PAUSE_MS = 300;

/**
 * The newest result. `isCurrent` is false while it belongs to an earlier text or an earlier active bundle.
 * @param {import("./types.js").Policy} policy
 * @param {string | undefined} source
 */
export function useCheck({ environment, active }, source) {
  const [state, setState] = useState(
    /** @type {{ source?: string, seq?: number, check?: Check, error?: Error }} */ ({}),
  );
  const [attempt, setAttempt] = useState(0);
  const seq = active?.change.seq;
  useEffect(() => {
    if (!source?.trim()) return setState({});
    let isWanted = true;
    const request = () =>
      post("/api/policy/check", { environment, source }).then(
        check => isWanted && setState({ source, seq, check }),
        error => isWanted && setState({ source, seq, error }),
      );
    const timer = setTimeout(request, state.source === undefined ? 0 : TYPING_PAUSE_MS);
    return () => {
      isWanted = false;
      clearTimeout(timer);
    };
  }, [environment, source, seq, attempt]);
  const isCurrent = state.source === source && state.seq === seq;
  return { check: state.check, error: state.error, isCurrent, retry: () => setAttempt(attempt + 1) };
}
