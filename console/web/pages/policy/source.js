// The files of the active bundle.

import { Button, CopyButton } from "../../components/controls.js";
import { Card } from "../../components/layout.js";
import { Text } from "../../components/text.js";
import { html } from "../../lib/preact.js";
import { useQuery } from "../../lib/router.js";
import { Listing } from "./code.js";
import { NoSource } from "./parts.js";

/** @param {import("./types.js").TabProps} props */
export function Source({ policy: { active } }) {
  const [, setQuery] = useQuery();
  const bundle = active?.bundle;
  if (!bundle) return html`<${Card}><${NoSource} absence=${active?.absence} /><//>`;
  return Object.entries(bundle.files).map(([path, text]) => {
    const actions = html`<${CopyButton} value=${text} label="source" />
      ${bundle.text !== null && html`<${Button} small icon="pencil" onClick=${() => setQuery({ tab: "draft" })}>Edit a draft<//>`}`;
    return html`<${Card} key=${path} title=${html`<${Text} value=${path} mono />`} actions=${actions} flush>
      <${Listing} text=${text} label="Source" />
    <//>`;
  });
}
