// Single-key shortcuts. A person can turn them off, because speech input triggers them by accident.

import { useLayoutEffect, useRef } from "./preact.js";
import { preference } from "./store.js";

export const shortcuts = preference("shortcuts", "on");

/**
 * Binds keys while no dialog is open and no field has the focus. A held key acts once.
 * @param {Record<string, (() => unknown) | false | undefined>} keys by character; an upper-case letter needs Shift
 */
export function useShortcuts(keys) {
  const current = useRef(keys);
  current.current = keys;
  useLayoutEffect(() => {
    /** @param {KeyboardEvent} event */
    function press(event) {
      const typing = document.activeElement?.matches("input:not([type=checkbox]), textarea, select");
      if (typing || event.ctrlKey || event.metaKey || event.altKey || event.repeat || event.key.length > 1) return;
      // Caps Lock must not turn an action on one call into an action on many.
      const action = current.current[event.shiftKey ? event.key.toUpperCase() : event.key.toLowerCase()];
      if (!action || shortcuts.value !== "on" || document.querySelector("dialog[open]")) return;
      event.preventDefault();
      action();
    }
    addEventListener("keydown", press);
    return () => removeEventListener("keydown", press);
  }, []);
}
