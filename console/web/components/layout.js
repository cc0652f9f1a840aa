// The building blocks of a page.

import { count } from "../lib/format.js";
import { plainText } from "../lib/invisible.js";
import { html, useEffect, useId } from "../lib/preact.js";
import { Icon } from "./icon.js";
import { Text } from "./text.js";

/** @typedef {import("../lib/preact.js").Children} Children */

/**
 * A page's heading and content. It also sets the document's title.
 * @param {object} props
 * @param {string} props.title
 * @param {Children} [props.badges] shown after the title
 * @param {Children} [props.subtitle]
 * @param {Children} [props.actions]
 * @param {{ href: string, label: string }} [props.back]
 * @param {Children} props.children
 */
export function Page({ title, badges, subtitle, actions, back, children }) {
  useEffect(() => void (document.title = `${plainText(title)} · Assent`), [title]);
  return html`<div class="page">
    <div class="page-head">
      <div class="page-title">
        ${back && html`<a class="back" href=${back.href}><${Icon} name="arrow-left" />${back.label}</a>`}
        <div class="row">
          <h1 tabindex="-1"><${Text} value=${title} /></h1>
          ${badges}
        </div>
        ${subtitle && html`<div class="muted">${subtitle}</div>`}
      </div>
      ${actions && html`<div class="row">${actions}</div>`}
    </div>
    ${children}
  </div>`;
}

/** @param {{ title?: Children, hint?: Children, actions?: Children, flush?: boolean, children: Children }} props */
export function Card({ title, hint, actions, flush, children }) {
  const id = useId();
  const head = html`<div class="card-head">
    <div>
      <h2 id=${id}>${title}</h2>
      ${hint && html`<div class="muted small">${hint}</div>`}
    </div>
    ${actions && html`<div class="row">${actions}</div>`}
  </div>`;
  return html`<section class="card" aria-labelledby=${title ? id : undefined}>
    ${title && head}
    <div class=${flush ? "card-body flush" : "card-body"}>${children}</div>
  </section>`;
}

/**
 * Labelled values. Items that are not pairs are skipped, so that callers can write `condition && [label, value]`.
 * @param {{ items: unknown[] }} props
 */
export function Facts({ items }) {
  return html`<dl class="facts">
    ${items.map(
      item =>
        Array.isArray(item) &&
        html`<div>
          <dt>${item[0]}</dt>
          <dd>${item[1]}</dd>
        </div>`,
    )}
  </dl>`;
}

/** @param {{ label: Children, value: Children, hint?: Children, tone?: import("./badge.js").Tone }} props */
export function Stat({ label, value, hint, tone = "neutral" }) {
  return html`<div class="stat">
    <div class="muted small">${label}</div>
    <div class="stat-value tone-${tone}">${value}</div>
    ${hint && html`<div class="muted small">${hint}</div>`}
  </div>`;
}

/**
 * A segmented control that selects one view.
 * @param {{
 *   label: string, value: string, onChange: (value: string) => void,
 *   options: { value: string, label: string, count?: number, icon?: string }[]
 * }} props An option with an icon shows only the icon.
 */
export function Tabs({ label, value, options, onChange }) {
  return html`<div class="tabs" role="group" aria-label=${label}>
    ${options.map(
      option =>
        html`<button
          type="button"
          aria-pressed=${option.value === value}
          aria-label=${option.icon && option.label}
          title=${option.icon && option.label}
          onClick=${() => onChange(option.value)}
        >
          ${option.icon ? html`<${Icon} name=${option.icon} />` : option.label}
          ${option.count !== undefined && html`<span class="tab-count">${count(option.count)}</span>`}
        </button>`,
    )}
  </div>`;
}
