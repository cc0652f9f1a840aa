//! Moves the imports that follow a rule to the top of their module. In OPA they apply to the whole module, and regorus rejects them.

use core::ops::Range;

use super::depth::{Token, next_token};

/// Words that continue a statement, or need a continuation. Removing an import next to one would join two invalid parts to a valid rule.
const JOINING: [&str; 8] = ["as", "contains", "else", "every", "if", "not", "some", "with"];

/// A position between two tokens.
#[derive(Clone, Copy)]
struct Cursor<'a> {
    source: &'a str,
    rest: &'a str,
}

impl<'a> Cursor<'a> {
    const fn offset(self) -> usize {
        self.source.len() - self.rest.len()
    }

    /// Consumes a token. Its text is empty unless it is a name.
    fn take(&mut self) -> Option<(Token, &'a str)> {
        let (token, after) = next_token(self.rest)?;
        let read = self.rest.strip_suffix(after).filter(|_| token == Token::Name).unwrap_or_default();
        self.rest = after;
        Some((token, read.rsplit(|c: char| !c.is_alphanumeric() && c != '_').next().unwrap_or_default()))
    }

    fn peek(mut self) -> Option<(Token, &'a str)> {
        self.take()
    }

    /// Consumes the path and the alias after `package` or `import`. regorus checks them.
    fn take_path(&mut self) {
        self.take();
        loop {
            let tokens = match self.peek() {
                Some((Token::Operator('.'), _) | (_, "as")) => 2,
                Some((Token::Open('['), _)) => 3,
                _ => return,
            };
            for _ in 0..tokens {
                self.take();
            }
        }
    }
}

/// The module with all imports before its rules, which keep their lines. `None` if no import follows a rule.
pub(super) fn hoist(source: &str) -> Option<String> {
    let mut cursor = Cursor { source, rest: source };
    while matches!(cursor.peek()?, (_, "package" | "import")) {
        cursor.take();
        cursor.take_path();
    }
    let (header, late) = (cursor.offset(), late_imports(cursor));
    let mut out = source.get(..header).filter(|_| !late.is_empty())?.to_owned();
    for import in &late {
        out.extend([" ", source.get(import.clone())?]);
    }
    let mut copied = header;
    for import in late {
        out.push_str(source.get(copied..import.start)?);
        copied = import.end;
        out.extend(source.get(import)?.chars().map(|c| if c == '\n' { c } else { ' ' }));
    }
    out.push_str(source.get(copied..)?);
    Some(out)
}

/// The imports that are between two complete statements.
fn late_imports(mut cursor: Cursor<'_>) -> Vec<Range<usize>> {
    let (mut found, mut depth, mut is_complete, mut follows_dot) = (Vec::new(), 0usize, false, false);
    while let Some((token, word)) = cursor.take() {
        if word == "import" && depth == 0 && is_complete {
            let start = cursor.offset() - word.len();
            cursor.take_path();
            if cursor.peek().is_none_or(|(token, word)| token == Token::Name && !JOINING.contains(&word)) {
                found.push(start..cursor.offset());
            }
            continue;
        }
        match token {
            Token::Open(_) => depth += 1,
            Token::Close => depth = depth.saturating_sub(1),
            _ => {}
        }
        let is_keyword = !follows_dot && (token == Token::Membership || word == "default" || JOINING.contains(&word));
        is_complete = !is_keyword && matches!(token, Token::Name | Token::Membership | Token::Operand | Token::Close);
        follows_dot = token == Token::Operator('.');
    }
    found
}
