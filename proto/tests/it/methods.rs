//! Writes the methods that are commands as lists for macros: node and client make of each what they need, so that a new method is named in its .proto
//! file only.

use std::error::Error;
use std::fmt::Write;

use protox::prost_reflect::prost_types::FileDescriptorSet;

use crate::tables::{comment, comments};

/// Commands that the node cannot make of the request alone: they are written out there.
const BY_HAND: [&str; 8] = [
    "Admin.OfferBundle",
    "Admin.SealNow",
    "Control.ActivateKernelVersion",
    "Control.ExchangeToken",
    "Control.OffboardTenant",
    "Control.RecoverOperator",
    "Execution.Redeem",
    "Memory.Read",
];

/// Two macros with an arm for each service: all of its commands, and those that are made of their requests alone.
pub fn write(files: &FileDescriptorSet) -> Result<String, Box<dyn Error>> {
    let (mut all, mut plain) = (String::new(), String::new());
    for file in &files.file {
        let has_id = |name: &str| {
            let message = files.file.iter().flat_map(|any| &any.message_type).find(|message| message.name() == name);
            message.is_some_and(|message| message.field.iter().any(|field| field.name() == "request_id"))
        };
        let comments = comments(file);
        for (at, service) in (0..).zip(&file.service) {
            let (mut rows, mut plain_rows) = (String::new(), String::new());
            for (place, method) in (0..).zip(&service.method) {
                let message = |name: &str| name.trim_start_matches(".assent.v1.").to_owned();
                let (input, output) = (message(method.input_type()), message(method.output_type()));
                if method.client_streaming() || !has_id(&input) || service.name() == "Ledger" {
                    continue;
                }
                let doc = comment(&comments, &[6, at, 2, place]);
                let row = format!("#[doc = {doc:?}] {}: {input} -> {output}; ", snake(method.name()));
                rows.push_str(&row);
                if !BY_HAND.contains(&format!("{}.{}", service.name(), method.name()).as_str()) {
                    plain_rows.push_str(&row);
                }
            }
            let arm = |rows: &str| {
                format!(
                    "({}, $with:ident, {{ $($more:tt)* }}) => {{ $with! {{ $($more)* [ {rows}] }} }};",
                    service.name()
                )
            };
            writeln!(all, "    {}", arm(&rows))?;
            writeln!(plain, "    {}", arm(&plain_rows))?;
        }
    }
    Ok(format!(
        "/// Hands a macro the commands of a service, after what it is given besides.\n\
         #[macro_export]\nmacro_rules! commands_of {{\n{all}}}\n\n\
         /// The same for those that are made of their requests alone.\n\
         #[macro_export]\nmacro_rules! plain_commands_of {{\n{plain}}}\n"
    ))
}

/// `SetMode` as `set_mode`.
fn snake(name: &str) -> String {
    let mut out = String::new();
    for (i, c) in name.chars().enumerate() {
        if c.is_ascii_uppercase() && i > 0 {
            out.push('_');
        }
        out.push(c.to_ascii_lowercase());
    }
    out
}
