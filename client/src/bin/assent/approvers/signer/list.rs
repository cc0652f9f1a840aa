//! `assent signer list`.

use assent_sdk::signing::ListedKey;
use assent_sdk::v1;
use serde_json::{Value, json};

use super::key::Target;
use crate::connection::context::Context;
use crate::terminal::lists;
use crate::terminal::output::{CliError, fields, table};

pub async fn show(context: &Context, Target { client, signers }: &Target) -> Result<(), CliError> {
    let v1::SignersResponse { tenant, environments, authorizations, warnings, .. } = &signers.response;
    let active = lists::all_bundles(context, client, tenant).await?.into_iter().map(|info| info.environment);
    let unprotected: Vec<_> = active.filter(|name| !environments.contains(name)).collect();
    let key = |ListedKey { fingerprint, key, info }: &ListedKey| {
        json!({
            "fingerprint": fingerprint.to_string(), "subject": key.subject, "kind": key.kind(), "enrolled": info.enrolled,
            "entry": info.enrolled.then(|| info.entry.to_string()), "confirmed_by": info.confirmed_by, "expires": info.expires,
        })
    };
    let open =
        authorizations.iter().map(|it| json!({"policy": it.policy, "expires": it.expires, "signed_by": it.signed_by}));
    let value = json!({
        "tenant": tenant, "keys": signers.keys.iter().map(key).collect::<Value>(), "environments": environments,
        "authorizations": open.collect::<Value>(), "warnings": warnings, "other_environments": unprotected,
    });
    context.out().emit(&value, || {
        let rows: Vec<_> = signers.keys.iter().map(row).collect();
        let keys = if rows.is_empty() {
            "no keys".to_owned()
        } else {
            table(&["SUBJECT", "KIND", "FINGERPRINT", "STATUS"], &rows)
        };
        let demand = if environments.is_empty() { "no environment".to_owned() } else { environments.join(", ") };
        let mut facts = vec![("demanded in", demand)];
        facts.extend((!unprotected.is_empty()).then(|| ("not demanded in", unprotected.join(", "))));
        let open = authorizations.iter().map(|it| format!("{}, by {} until {}", it.policy, it.signed_by, it.expires));
        facts.extend(open.map(|text| ("authorized", text)));
        facts.extend(warnings.iter().map(|text| ("warning", text.clone())));
        format!("{}\n\n{}", keys.trim_end(), fields(&facts))
    })
}

fn row(ListedKey { fingerprint, key, info }: &ListedKey) -> Vec<String> {
    let status = match (info.enrolled, info.confirmed_by.as_str()) {
        (false, _) => format!("requested, until {}", info.expires),
        (true, "") => format!("first or recovery key (entry {})", info.entry),
        (true, subject) => format!("confirmed by {subject} (entry {})", info.entry),
    };
    vec![key.subject.clone(), key.kind(), fingerprint.to_string(), status]
}
