// Predicts which of an approver's conditions a call violates. It only warns: the kernel decides.

import { members, stringValue } from "../../lib/json.js";

/**
 * @param {string[]} conditions
 * @param {string} text the call's arguments
 */
export function unmet(conditions, text) {
  const given = new Map(members(text)?.map(member => [member.name, member.text]));
  const audiences = new Set(conditions.filter(condition => condition.startsWith("audience:")));
  return [...new Set(conditions)].filter(condition => {
    if (audiences.has(condition)) return audiences.size > 1;
    const [, kind, name, wanted] = /^(max|must_use)_([^:]+):(.+)$/.exec(condition) ?? [];
    const value = given.get(name);
    // The ledger does not count a vote with an unknown condition.
    if (value === undefined) return false;
    if (kind === "max") return !Number.isNaN(Number(wanted)) && !(Number(value) <= Number(wanted));
    return /^[[{n]/.test(value) || (stringValue(value) ?? value) !== wanted;
  });
}
