// Where data came from, as policy weighs it.

import type { TaintLabel } from "./wire.js";

export const NAME = /^[A-Za-z0-9._:/@#-]{1,128}$/;
export const NAME_RULE = "1 to 128 letters, digits or . _ : / @ # -";
const SOURCES = ["web", "rag", "email", "retrieved-doc", "model-generated", "user-provided", "tool-output"] as const;

/** Source and origin, such as `web:example.com`. An origin names a host or a collection and never quotes the data. */
export type Label = `${(typeof SOURCES)[number]}:${string}`;

/** A label as it is sent. */
export function taintLabel(label: Label): TaintLabel {
  const [, source, origin] = /^([^:]*):(.+)$/s.exec(label) ?? [];
  if (!source || !origin || !NAME.test(origin) || !SOURCES.some(known => known === source)) {
    throw new TypeError(
      `${JSON.stringify(label)} is not a valid label; write SOURCE:ORIGIN, with a source among ${SOURCES.join(", ")} and an origin of ${NAME_RULE}`,
    );
  }
  return { source, origin };
}
