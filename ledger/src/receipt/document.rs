//! A receipt's JSON document.

use super::{Receipt, ReceiptError};
use crate::hash::Hash;
use crate::json::{Value, field, write_key, write_string};
use crate::limits;
use crate::seal::BodyError;
use crate::seal::fields::Fields;

const VERSION: &str = "assent/receipt/1";

pub(super) fn to_bytes(receipt: &Receipt) -> Vec<u8> {
    // A leaf's quotes are escaped.
    let mut out = Vec::with_capacity(receipt.leaf.len() * 5 / 4 + 67 * receipt.path.len() + 512);
    out.push(b'{');
    write_key("@v", &mut out);
    write_string(VERSION, &mut out);
    field::decimal("count", receipt.count, &mut out);
    field::decimal("first_seq", receipt.first_seq.0, &mut out);
    field::decimal("index", receipt.index, &mut out);
    field::text("key_name", &receipt.key_name, &mut out);
    field::text("leaf", &receipt.leaf, &mut out);
    field::text("origin", receipt.origin.as_str(), &mut out);
    field::next_key("path", &mut out);
    out.push(b'[');
    for (i, hash) in receipt.path.iter().enumerate() {
        if i > 0 {
            out.push(b',');
        }
        field::quoted_hex(&hash.0, &mut out);
    }
    out.push(b']');
    field::hex("root", &receipt.root.0, &mut out);
    field::hex("signature", &receipt.signature, &mut out);
    out.push(b'}');
    out
}

pub(super) fn from_value(value: &Value) -> Result<Receipt, ReceiptError> {
    let mut fields = Fields::of(value, "the receipt")?;
    if fields.text("@v")? != VERSION {
        return Err(BodyError::Invalid { field: "@v", expected: VERSION }.into());
    }
    let receipt = Receipt {
        count: fields.decimal("count")?,
        first_seq: fields.parse("first_seq", "a decimal string without leading zeros, below 2^64")?,
        index: fields.decimal("index")?,
        key_name: fields.text("key_name")?.to_owned(),
        leaf: fields.text("leaf")?.to_owned(),
        origin: fields.parse("origin", "a ledger origin")?,
        path: path(fields.list("path")?)?,
        root: fields.hash("root")?,
        signature: fields.signature("signature")?,
    };
    fields.finish()?;
    Ok(receipt)
}

fn path(items: &[Value]) -> Result<Vec<Hash>, BodyError> {
    let expected = "at most 64 hashes in lower-case hexadecimal";
    let invalid = BodyError::Invalid { field: "path", expected };
    if items.len() > limits::PROOF_HASHES_MAX {
        return Err(invalid);
    }
    let hash = |item: &Value| match item {
        Value::Str(text) => text.parse().ok(),
        _ => None,
    };
    items.iter().map(hash).collect::<Option<Vec<Hash>>>().ok_or(invalid)
}

const _: () = assert!(limits::PROOF_HASHES_MAX == 64, "the message above names the cap");
