// Receipts, against the vectors that every implementation is tested with.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { Trust } from "../dist/trust.js";

const folder = process.env.ASSENT_VECTORS ?? "../../testdata/vectors";
const read = name => JSON.parse(readFileSync(`${folder}/${name}.json`, "utf8"));
const { created, endorsed, origin } = read("endorsement/endorsement");
const { receipts, refused } = read("receipt/receipt");
const { root_key: rootKey } = JSON.parse(created);
const keys = endorsed.map(({ body }) => JSON.parse(body));
const stated = { entry: { type: "assent.run.started" }, body: {} };

function trust(pinned = {}, endorsements = keys) {
  return new Trust({ origin, rootKey, ...pinned }, async () => ({ endorsed: endorsements, retired: [] }));
}

test("receipts are proven from the root key alone", async () => {
  for (const receipt of receipts) await trust().prove(receipt, stated);
});

test("nothing else is", async () => {
  for (const { text, why } of refused) await assert.rejects(trust().prove(text, stated), undefined, why);
  const [receipt] = receipts;
  await assert.rejects(trust().prove(undefined, stated), /no receipt/);
  await assert.rejects(trust().prove(receipt, { entry: { seq: "41" }, body: {} }), /seq is 41 in the response, but 40/);
  await assert.rejects(trust().prove(receipt, { entry: {}, body: { verdict: "allow" } }), /verdict is allow/);
  await assert.rejects(trust({ origin: "another" }).prove(receipt, stated), /root key's signature does not verify/);
  await assert.rejects(
    trust({ rootKey: JSON.parse(endorsed[0].body).public_key }).prove(receipt, stated),
    /root key's signature does not verify/,
  );
  await assert.rejects(trust({}, []).prove(receipt, stated), /has not endorsed/);
});
