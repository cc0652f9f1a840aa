//! Texts with placeholders for arguments, such as `--to={format}`.

use crate::arguments::Arguments;

/// A part of a template.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Piece {
    /// Literal text.
    Text(String),
    /// A placeholder, by its name.
    Place(String),
}

/// A text with placeholders.
#[derive(Debug, Clone)]
pub struct Template(pub Vec<Piece>);

impl Template {
    /// Parses a text. `{name}` is a placeholder if `is_name` accepts the name. `{{` is a literal `{`, and the `}}` that closes it a literal `}`. Every
    /// other brace is literal, so that most awk and jq programs need no escapes.
    pub fn parse(text: &str, is_name: impl Fn(&str) -> bool) -> Template {
        // For each open brace, whether it was doubled.
        let (mut pieces, mut literal, mut open, mut rest) = (Vec::new(), String::new(), Vec::new(), text);
        while let Some(first) = rest.chars().next() {
            let after = rest.get(first.len_utf8()..).unwrap_or_default();
            let place = || {
                after
                    .find(['{', '}'])
                    .map(|end| after.split_at(end))
                    .filter(|(name, end)| end.starts_with('}') && is_name(name))
            };
            rest = match first {
                '{' if after.starts_with('{') => {
                    open.push(true);
                    after.get(1..).unwrap_or_default()
                }
                '{' => {
                    if let Some((name, end)) = place() {
                        pieces.extend([Piece::Text(std::mem::take(&mut literal)), Piece::Place(name.to_owned())]);
                        rest = end.get(1..).unwrap_or_default();
                        continue;
                    }
                    open.push(false);
                    after
                }
                '}' if open.pop() == Some(true) => after.strip_prefix('}').unwrap_or(after),
                _ => after,
            };
            literal.push(first);
        }
        pieces.push(Piece::Text(literal));
        pieces.retain(|piece| !matches!(piece, Piece::Text(text) if text.is_empty()));
        Template(pieces)
    }

    /// The names of its placeholders.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.0.iter().filter_map(|piece| if let Piece::Place(name) = piece { Some(name.as_str()) } else { None })
    }

    /// Whether an argument supplies its first character.
    pub fn starts_with_place(&self) -> bool {
        matches!(self.0.first(), Some(Piece::Place(_)))
    }

    /// The text with each argument in its place, unchanged.
    pub fn fill(&self, arguments: &Arguments) -> Result<String, String> {
        let text = |piece: &Piece| match piece {
            Piece::Text(text) => Ok(text.clone()),
            Piece::Place(name) => arguments.scalar(name),
        };
        self.0.iter().map(text).collect()
    }
}

/// Whether a text between braces is the name of an argument rather than code. `{3}` is a repetition in a regular expression, `{.a}` a JSONPath.
pub fn is_identifier(name: &str) -> bool {
    name.starts_with(|c: char| c.is_alphabetic() || c == '_')
        && name.chars().all(|c| c.is_alphanumeric() || "_-.".contains(c))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn arguments_take_their_places_and_other_braces_are_literal() {
        let arguments = Arguments::parse(r#"{"id": "a{line}", "line": 7.0, "list": []}"#).unwrap();
        let fill = |text: &str| Template::parse(text, is_identifier).fill(&arguments);
        for (template, filled) in [
            ("/orders/{id}/lines/{line}?all", "/orders/a{line}/lines/7?all"),
            ("{n += $1} END {print n}", "{n += $1} END {print n}"),
            ("{{print}}", "{print}"),
            ("{{n += $1}}", "{n += $1}"),
            ("{a: {b: {line}}}", "{a: {b: 7}}"),
            ("{{{line}}}", "{7}"),
            ("{{{{.Names}}}}", "{{.Names}}"),
            ("{} a{3} } {", "{} a{3} } {"),
        ] {
            assert_eq!(fill(template).unwrap(), filled);
        }
        assert!(
            fill("{list}").unwrap_err().contains("must be a string") && fill("{nope}").unwrap_err().contains("missing")
        );
    }
}
