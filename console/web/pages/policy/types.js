// The shapes of the responses under /api/policy.

/**
 * @typedef {object} Change
 * @property {number} seq
 * @property {string} time
 * @property {string} actor
 * @property {"bundle" | "baseline" | "runtime" | "settings"} kind
 * @property {{ hash: string } | null} before
 * @property {{ hash: string } | null} after
 * @property {boolean} is_rollback
 * @property {{ name: string, before: string, after: string }[]} settings
 */

/** @typedef {{ id: string, decision: string, about: string | null, shadow: boolean }} Rule */
/** @typedef {{ tools: { name: string, template: string }[], subjects: string[], rules: Rule[] }} Outline */
/** @typedef {"erased" | "forbidden"} Absence */

/**
 * @typedef {object} Bundle
 * @property {string | null} name
 * @property {string | null} version
 * @property {boolean} observes
 * @property {Outline} outline
 * @property {Record<string, string>} files
 * @property {string | null} text null for an archive
 */

/**
 * @typedef {object} Policy
 * @property {string[]} environments
 * @property {string} environment
 * @property {{ change: Change, absence: Absence | null, bundle: Bundle | null } | null} active
 * @property {boolean} tenant_observes
 * @property {boolean} has_baseline
 * @property {boolean} has_runtime_rules
 * @property {number} changes
 * @property {Change[]} history newest first
 */

/** @typedef {{ before_line: number, after_line: number, section: string, lines: { kind: "add" | "remove" | "same", text: string }[] }} Hunk */
/** @typedef {{ files: { path: string, added: number, removed: number, hunks: Hunk[] }[], summary: string[] | null }} Comparison */
/** @typedef {{ level: "error" | "warning", line: number, column: number, message: string, hint?: string | null }} Problem */
/** @typedef {{ is_valid: boolean, problems: Problem[], note: string | null, outline: Outline | null, diff: Comparison | null }} Check */

/**
 * An unsaved policy. `base` is the position of the activation that it replaces.
 * @typedef {{ source: string, base: number | null }} Draft
 */

/**
 * The properties of each tab.
 * @typedef {object} TabProps
 * @property {Policy} policy
 * @property {import("../../lib/session.js").Session} session
 * @property {Draft | undefined} draft
 * @property {(draft: Draft | undefined) => void} setDraft
 * @property {(source: string) => void} edit opens a source in the editor
 * @property {() => void} reload
 */

export {};
