// Keeps a live list from moving while a person is about to click in it.

import { TOUCH_HOLD_MS } from "./limits.js";
import { useEffect, useRef, useState } from "./preact.js";

/**
 * Whether the pointer or the keyboard focus is in an element, and the attributes to put on that element.
 * @returns {[boolean, object]}
 */
export function useHeld() {
  const [pointer, setPointer] = useState(false);
  const [focus, setFocus] = useState(false);
  const timer = useRef(0);
  useEffect(() => () => clearTimeout(timer.current), []);
  const attributes = {
    onPointerMove() {
      clearTimeout(timer.current);
      setPointer(true);
    },
    onPointerDown: () => attributes.onPointerMove(),
    /** @param {PointerEvent} event */
    onPointerLeave(event) {
      timer.current = setTimeout(() => setPointer(false), event.pointerType === "touch" ? TOUCH_HOLD_MS : 0);
    },
    /** @param {FocusEvent & { target: Element }} event */
    onFocusIn: event => setFocus(event.target.matches(":focus-visible")),
    onFocusOut: () => setFocus(false),
  };
  return [pointer || focus, attributes];
}

/**
 * Follows `value`, except while `held`. A change of `identity` takes effect immediately.
 * @template T
 * @param {T | undefined} value
 * @param {boolean} held
 * @param {string} identity
 */
export function useStill(value, held, identity) {
  const still = useRef({ value, identity });
  const stale = still.current.identity !== identity || still.current.value === undefined;
  if (!held || stale || value === undefined) still.current = { value, identity };
  return still.current.value;
}
