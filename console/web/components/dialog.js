// A modal dialog. The browser traps the focus and closes it on Escape.

import { html, useId, useLayoutEffect, useRef } from "../lib/preact.js";
import { Button } from "./controls.js";

/** @typedef {import("../lib/preact.js").Children} Children */

/**
 * The dialog is open while it is rendered. A button with `type="submit"` calls `onSubmit`.
 * @param {object} props
 * @param {Children} props.title
 * @param {() => void} props.onClose
 * @param {() => void} [props.onSubmit]
 * @param {Children} [props.footer]
 * @param {boolean} [props.wide]
 * @param {boolean} [props.drawer] a panel at the side, which a click outside closes
 * @param {Children} props.children
 */
export function Dialog({ title, onClose, onSubmit, footer, wide, drawer, children }) {
  const id = useId();
  const ref = useRef(/** @type {HTMLDialogElement | null} */ (null));
  useLayoutEffect(() => {
    const [dialog, opener] = [ref.current, document.activeElement];
    dialog?.showModal();
    /** @type {HTMLElement | null | undefined} */
    const first = dialog?.querySelector(".dialog-body :is(input, select, textarea):enabled");
    // On a touch screen, the focus opens a keyboard that covers the dialog.
    if (first?.matches(":required") || !matchMedia("(pointer: coarse)").matches) first?.focus();
    return () => {
      dialog?.close();
      // The action may have removed the button that opened the dialog.
      queueMicrotask(() => {
        const target = opener instanceof HTMLElement && opener.isConnected ? opener : document.querySelector("h1");
        if (!document.querySelector("dialog[open]")) target?.focus({ preventScroll: true });
      });
    };
  }, []);

  /** @param {Event} event */
  function submit(event) {
    event.preventDefault();
    onSubmit?.();
  }
  /** @param {Event} event */
  const outside = event => drawer && event.target === ref.current && onClose();
  // Escape fires `cancel` immediately, but `close` only with the next frame, after further keys. A file input's `cancel` bubbles.
  /** @param {Event} event */
  const cancelled = event => event.target === ref.current && onClose();
  const closed = () => ref.current?.isConnected && onClose();

  const classes = ["dialog", wide && "wide", drawer && "drawer"].filter(Boolean).join(" ");
  return html`<dialog
    ref=${ref}
    class=${classes}
    aria-labelledby=${id}
    onCancel=${cancelled}
    onClose=${closed}
    onMouseDown=${outside}
  >
    <form onSubmit=${submit}>
      <div class="dialog-head">
        <h2 id=${id}>${title}</h2>
        <${Button} kind="ghost" small icon="x" aria-label="Close" onClick=${onClose} />
      </div>
      <div class="dialog-body stack">${children}</div>
      ${footer && html`<div class="dialog-foot">${footer}</div>`}
    </form>
  </dialog>`;
}
