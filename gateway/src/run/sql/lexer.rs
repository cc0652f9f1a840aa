//! Splits SQL into tokens, without recursion. The database parses the statement; the gateway only needs its outline.

/// The SQL dialect of a statement.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Dialect {
    /// PostgreSQL.
    Postgres,
    /// SQLite.
    Sqlite,
}

/// A word, a literal, a quoted name, a SQLite parameter or one punctuation character.
#[derive(Debug, Clone, Copy)]
pub struct Token<'a> {
    /// Its exact text, with any quotation marks.
    pub text: &'a str,
    /// Its byte offset.
    pub start: usize,
}

impl Token<'_> {
    /// Whether it is one of these keywords or punctuation characters.
    pub fn is(&self, any: &[&str]) -> bool {
        any.iter().any(|word| self.text.eq_ignore_ascii_case(word))
    }

    /// The byte offset after it.
    pub const fn end(&self) -> usize {
        self.start + self.text.len()
    }
}

/// The tokens of a text, without white space and comments. An unterminated literal or comment extends to the end.
pub fn tokens(text: &str, dialect: Dialect) -> impl Iterator<Item = Token<'_>> {
    let mut offset = 0;
    std::iter::from_fn(move || {
        loop {
            let rest = text.get(offset..)?.trim_ascii_start();
            let (start, comment) = (text.len() - rest.len(), comment_length(rest, dialect));
            offset = start + comment.or_else(|| token_length(rest, dialect))?;
            if comment.is_none() {
                return Some(Token { text: text.get(start..offset)?, start });
            }
        }
    })
}

fn comment_length(text: &str, dialect: Dialect) -> Option<usize> {
    let is_postgres = dialect == Dialect::Postgres;
    if text.starts_with("--") {
        return Some(text.find(|c| c == '\n' || (c == '\r' && is_postgres)).unwrap_or(text.len()));
    }
    text.strip_prefix("/*")?;
    let (mut depth, mut at) = (1, 2);
    while depth > 0 {
        match text.as_bytes().get(at..at + 2) {
            Some(b"*/") => (depth, at) = (depth - 1, at + 2),
            Some(b"/*") if is_postgres => (depth, at) = (depth + 1, at + 2),
            Some(_) => at += 1,
            None => return Some(text.len()),
        }
    }
    Some(at)
}

fn is_word(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_' || c == '$' || !c.is_ascii()
}

fn token_length(text: &str, dialect: Dialect) -> Option<usize> {
    let run = |accepts: fn(char) -> bool| {
        text.char_indices().skip(1).find(|(_, c)| !accepts(*c)).map_or(text.len(), |(at, _)| at)
    };
    Some(match (text.chars().next()?, dialect) {
        (quote @ ('\'' | '"'), _) | (quote @ '`', Dialect::Sqlite) => quoted_length(text, 1, quote, false),
        ('e' | 'E', Dialect::Postgres) if text.get(1..2) == Some("'") => quoted_length(text, 2, '\'', true),
        ('[', Dialect::Sqlite) => text.find(']').map_or(text.len(), |at| at + 1),
        ('?', Dialect::Sqlite) => run(|c| c.is_ascii_digit()),
        (':' | '@', Dialect::Sqlite) => run(is_word),
        ('$', Dialect::Postgres) => {
            let tag = run(|c| is_word(c) && c != '$');
            match text.split_at_checked(tag + 1) {
                Some((quote, body)) if quote.ends_with('$') => {
                    body.find(quote).map_or(text.len(), |at| at + 2 * quote.len())
                }
                _ => tag,
            }
        }
        (c, _) if is_word(c) => run(is_word),
        _ => 1,
    })
}

fn quoted_length(text: &str, opening: usize, quote: char, has_escapes: bool) -> usize {
    let mut chars = text.char_indices().skip(opening).peekable();
    while let Some((at, c)) = chars.next() {
        if c == '\\' && has_escapes {
            chars.next();
        } else if c == quote && chars.next_if(|(_, next)| *next == quote).is_none() {
            return at + 1;
        }
    }
    text.len()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn literals_and_comments_hide_their_content() {
        let split = |text, dialect| tokens(text, dialect).map(|token| token.text).collect::<Vec<_>>().join("|");
        for (text, expected) in [
            (r#"a'b'';' "c;" -- d"#, r#"a|'b'';'|"c;""#),
            (r"e'\';' '\' ä$$;", r"e'\';'|'\'|ä$$|;"),
            ("$1,$$;$$ $ä$ $$ $ä$ $", "$1|,|$$;$$|$ä$ $$ $ä$|$"),
            ("/* /* ; */ ; */ a --\rb /* c", "a|b"),
        ] {
            assert_eq!(split(text, Dialect::Postgres), expected);
        }
        assert_eq!(split("/* /* */ [a;] `b;` ?12 :c --\rd\n'e", Dialect::Sqlite), "[a;]|`b;`|?12|:c|'e");
    }
}
