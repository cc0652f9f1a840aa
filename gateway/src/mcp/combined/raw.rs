//! Reads and edits JSON text. Whatever is not edited keeps its spelling, so that numbers and ambiguities reach the guards as they were written.

use assent_mcp::Id;
pub use assent_mcp::at;
use assent_sdk::json;
use serde_json::value::RawValue;

/// The string at a path.
pub fn string(text: &str, path: &[&str]) -> Option<String> {
    serde_json::from_str(at(text, path)?).ok()
}

/// The elements of an array; none for another value.
pub fn elements(array: &str) -> Vec<&str> {
    serde_json::from_str::<Vec<&RawValue>>(array).unwrap_or_default().into_iter().map(RawValue::get).collect()
}

/// The text with a value at a path, or without one. Missing objects are created, and members that a lenient parser takes for the same are removed.
pub fn with(text: &str, path: &[&str], value: Option<&str>) -> String {
    let Some((name, rest)) = path.split_first() else { return text.to_owned() };
    let inner = match (rest, at(text, &[name])) {
        (_, None) if value.is_none() => return text.to_owned(),
        ([], _) => None,
        (_, inner) => Some(with(inner.unwrap_or("{}"), rest, value)),
    };
    let (members, folded) = (json::members(text).unwrap_or_default(), json::fold(name));
    let others = members.iter().filter(|(member, _)| json::fold(member) != folded);
    let all = others.map(|(member, value)| (member.as_str(), value.get()));
    let all = all.chain(inner.as_deref().or(value).map(|value| (*name, value)));
    format!("{{{}}}", all.map(|(name, value)| format!("{}:{value}", json::quoted(name))).collect::<Vec<_>>().join(","))
}

/// The text with the string at a path replaced, where `*` stands for each element of an array; `None` if nothing was replaced.
pub fn replaced(text: &str, path: &[&str], replace: &dyn Fn(&str) -> Option<String>) -> Option<String> {
    match path.split_first() {
        None => Some(json::quoted(&replace(&serde_json::from_str::<String>(text).ok()?)?)),
        Some((&"*", rest)) => {
            let all: Vec<_> = elements(text).into_iter().map(|old| (replaced(old, rest, replace), old)).collect();
            let texts: Vec<&str> = all.iter().map(|(new, old)| new.as_deref().unwrap_or(old)).collect();
            all.iter().any(|(new, _)| new.is_some()).then(|| format!("[{}]", texts.join(",")))
        }
        Some((name, rest)) => Some(with(text, &[name], Some(&replaced(at(text, &[name])?, rest, replace)?))),
    }
}

/// A response with a result.
pub fn response(id: &Id, result: &str) -> String {
    format!(r#"{{"jsonrpc":"2.0","id":{},"result":{result}}}"#, id.json())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_edit_changes_nothing_else() {
        let text = r#"{"a":{"n":1.50,"n":2,"Uri":"x","uri":"y"},"list":[{"uri":"z"},7]}"#;
        let edited = with(text, &["a", "uri"], Some("1e2"));
        assert_eq!(edited, r#"{"list":[{"uri":"z"},7],"a":{"n":1.50,"n":2,"uri":1e2}}"#);
        assert_eq!(with(text, &["b", "c"], None), text);
        assert_eq!(with("{}", &["b", "c"], Some("1")), r#"{"b":{"c":1}}"#);
        let quote = |uri: &str| Some(format!("\"{uri}"));
        let edited = replaced(text, &["list", "*", "uri"], &quote).unwrap();
        assert_eq!(at(&edited, &["list"]), Some(r#"[{"uri":"\"z"},7]"#));
        assert_eq!(replaced(text, &["list", "*", "name"], &quote), None);
    }
}
