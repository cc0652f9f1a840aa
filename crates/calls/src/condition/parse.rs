//! Parses a condition.
//!
//! ```text
//! any     = all { "or" all }
//! all     = operand { "and" operand }
//! operand = ( "not" | "!" ) operand | "(" any ")" | "has" path | path [ test ] | value ( "in" | compare ) path
//! test    = ( "contains" | compare ) value | "in" "[" value { "," value } "]" | "." method "(" string ")"
//! compare = "=" | "!=" | "<" | "<=" | ">" | ">="
//! path    = ( name | "[" string "]" ) { "." name | "[" ( string | index | "*" ) "]" }
//! ```

use super::decimal::Decimal;
use super::syntax::{Expression, Literal, Operator, Path, Step, Test, continues_name, starts_name, starts_with_args};
use super::text::Reading;
use crate::limits::{COMPARISONS_MAX, CONDITION_BYTES_MAX, EXPONENT_DIGITS_MAX, NESTING_MAX, PATH_STEPS_MAX};

/// Longer operators precede their prefixes.
const OPERATORS: [(&str, Operator); 8] = [
    ("==", Operator::Equal),
    ("!=", Operator::NotEqual),
    ("<>", Operator::NotEqual),
    ("<=", Operator::LessOrEqual),
    (">=", Operator::GreaterOrEqual),
    ("=", Operator::Equal),
    ("<", Operator::Less),
    (">", Operator::Greater),
];

const EXPECTED_NAME: &str = r#"expected an argument's name, such as amount, customer.id or ["first name"]"#;

/// A syntax error in a condition.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("column {column}: {message}")]
pub struct ConditionError {
    /// The place, in characters from 1.
    pub column: usize,
    /// The problem.
    pub message: String,
}

impl ConditionError {
    /// Two lines: the condition around the place, and a caret under it.
    pub fn pointer(&self, source: &str) -> String {
        const CONTEXT_CHARS: usize = 60;
        let before = self.column.saturating_sub(1);
        let skipped = before.saturating_sub(CONTEXT_CHARS);
        let shown = source.chars().skip(skipped).take(2 * CONTEXT_CHARS).map(|c| if c.is_control() { ' ' } else { c });
        format!("{}\n{}^", shown.collect::<String>(), " ".repeat(before - skipped))
    }
}

pub fn parse(source: &str, reading: Reading) -> Result<Expression, ConditionError> {
    let mut parser = Parser { source, rest: source, comparisons: 0, reading, has_escapes: false };
    if source.len() > CONDITION_BYTES_MAX {
        return Err(parser.error(format!("the condition is longer than {CONDITION_BYTES_MAX} bytes")));
    }
    let expression = parser.any(0)?;
    parser.skip_space();
    if parser.rest.is_empty() { Ok(expression) } else { Err(parser.error("expected `and`, `or` or the end")) }
}

/// Parses a path to one value.
pub fn parse_path(source: &str) -> Result<Path, ConditionError> {
    let mut parser = Parser { source, rest: source, comparisons: 0, reading: Reading::Literal, has_escapes: false };
    let path = parser.path()?;
    let is_single = parser.rest.is_empty() && !path.0.contains(&Step::Each);
    if is_single { Ok(path) } else { Err(parser.error("expected the path of one value, without [*]")) }
}

struct Parser<'a> {
    source: &'a str,
    rest: &'a str,
    comparisons: usize,
    reading: Reading,
    /// Whether the current test is spelled as in a policy, where single quotes take escapes too.
    has_escapes: bool,
}

impl<'a> Parser<'a> {
    fn error(&self, message: impl Into<String>) -> ConditionError {
        let read = self.source.strip_suffix(self.rest).unwrap_or_default();
        ConditionError { column: read.chars().count() + 1, message: message.into() }
    }

    fn skip_space(&mut self) {
        self.rest = self.rest.trim_start();
    }

    fn symbol(&mut self, symbol: &str) -> bool {
        self.skip_space();
        self.rest.strip_prefix(symbol).map(|rest| self.rest = rest).is_some()
    }

    fn expect(&mut self, symbol: &str) -> Result<(), ConditionError> {
        if self.symbol(symbol) { Ok(()) } else { Err(self.error(format!("expected `{symbol}`"))) }
    }

    /// The leading characters that `accepts` accepts, and the text after them.
    fn peek(&self, accepts: impl Fn(char) -> bool) -> (&'a str, &'a str) {
        self.rest.split_at(self.rest.find(|c| !accepts(c)).unwrap_or(self.rest.len()))
    }

    fn keyword(&mut self, keyword: &str) -> bool {
        self.skip_space();
        let (word, rest) = self.peek(continues_name);
        word.eq_ignore_ascii_case(keyword).then(|| self.rest = rest).is_some()
    }

    fn any(&mut self, depth: usize) -> Result<Expression, ConditionError> {
        let mut parts = vec![self.all(depth)?];
        while self.keyword("or") || self.symbol("||") {
            parts.push(self.all(depth)?);
        }
        Ok(Expression::Any(parts))
    }

    fn all(&mut self, depth: usize) -> Result<Expression, ConditionError> {
        let mut parts = vec![self.operand(depth)?];
        while self.keyword("and") || self.symbol("&&") {
            parts.push(self.operand(depth)?);
        }
        Ok(Expression::All(parts))
    }

    fn operand(&mut self, depth: usize) -> Result<Expression, ConditionError> {
        self.skip_space();
        if depth > NESTING_MAX {
            return Err(self.error(format!("the condition is nested more than {NESTING_MAX} levels deep")));
        }
        if self.keyword("not") || self.symbol("!") {
            return Ok(Expression::Not(Box::new(self.operand(depth + 1)?)));
        }
        if self.symbol("(") {
            let inner = self.any(depth + 1)?;
            return self.expect(")").map(|()| inner);
        }
        (self.comparisons, self.has_escapes) = (self.comparisons + 1, false);
        if self.comparisons > COMPARISONS_MAX {
            return Err(self.error(format!("the condition has more than {COMPARISONS_MAX} comparisons")));
        }
        if self.keyword("has") {
            let is_enclosed = self.symbol("(");
            let path = self.path()?;
            if is_enclosed {
                self.expect(")")?;
            }
            return Ok(Expression::Test(path, Test::Has));
        }
        if self.rest.starts_with(|c: char| c.is_ascii_digit() || "\"'-".contains(c)) {
            return self.value_first();
        }
        let mut path = self.path()?;
        self.has_escapes &= starts_with_args(&path.0);
        let test = if self.rest.starts_with('(') { self.method(&mut path)? } else { self.test(&path)? };
        Ok(Expression::Test(path, test))
    }

    /// A test whose value precedes its path, as in `"admin" in args.roles`.
    fn value_first(&mut self) -> Result<Expression, ConditionError> {
        let at_value = self.error(EXPECTED_NAME);
        self.has_escapes = self.reading == Reading::Policy;
        let literal = self.literal().map_err(|_| at_value.clone())?;
        let test = match (self.keyword("in"), self.operator()) {
            (true, None) => Test::Includes(literal),
            (false, Some(operator)) => Test::Compare(operator.mirrored(), literal),
            _ => return Err(at_value),
        };
        let Path(mut steps) = self.path().map_err(|_| at_value)?;
        if let (Test::Includes(Literal::Text(key)), [Step::Key(name)]) = (&test, steps.as_slice())
            && name == "args"
        {
            steps.push(Step::Key(key.clone()));
            return Ok(Expression::Test(Path(steps), Test::Has));
        }
        Ok(Expression::Test(Path(steps), test))
    }

    /// A call of the method that is the path's last step.
    fn method(&mut self, path: &mut Path) -> Result<Test, ConditionError> {
        let test: fn(String) -> Test = match path.0.pop().filter(|_| !path.0.is_empty()) {
            Some(Step::Key(name)) if name == "contains" => |text| Test::Contains(Literal::Text(text)),
            Some(Step::Key(name)) if name == "startsWith" => Test::StartsWith,
            Some(Step::Key(name)) if name == "endsWith" => Test::EndsWith,
            _ => return Err(self.error("the only functions are has, contains, startsWith and endsWith")),
        };
        self.expect("(")?;
        let at_value = self.error("expected a quoted string");
        let Literal::Text(text) = self.literal()? else { return Err(at_value) };
        self.expect(")").map(|()| test(text))
    }

    fn list(&mut self) -> Result<Vec<Literal>, ConditionError> {
        self.expect("[")?;
        let mut literals = vec![self.literal_before("()&|,]")?];
        while self.symbol(",") {
            literals.push(self.literal_before("()&|,]")?);
        }
        self.expect("]").map(|()| literals)
    }

    fn operator(&mut self) -> Option<Operator> {
        OPERATORS.into_iter().find(|(symbol, _)| self.symbol(symbol)).map(|(_, operator)| operator)
    }

    fn test(&mut self, path: &Path) -> Result<Test, ConditionError> {
        if self.keyword("contains") {
            return Ok(Test::Contains(self.literal()?));
        }
        if self.keyword("in") {
            return self.list().map(Test::In);
        }
        // A policy tests a boolean by its name alone.
        if starts_with_args(&path.0) && self.rest.chars().next().is_none_or(|next| "&|)".contains(next)) {
            return Ok(Test::Compare(Operator::Equal, Literal::Boolean(true)));
        }
        let at_operator = self.error("true and false can only be compared with = and !=");
        let operator = self.operator().ok_or_else(|| self.error("expected =, !=, <, <=, >, >=, in or contains"))?;
        match self.literal()? {
            Literal::Boolean(_) if !matches!(operator, Operator::Equal | Operator::NotEqual) => Err(at_operator),
            literal => Ok(Test::Compare(operator, literal)),
        }
    }

    fn path(&mut self) -> Result<Path, ConditionError> {
        let first = if self.symbol("[") {
            let key = self.string()?;
            self.expect("]")?;
            Step::Key(key)
        } else {
            self.name()?
        };
        self.has_escapes = self.reading == Reading::Policy && first == Step::Key("args".to_owned());
        let mut steps = vec![first];
        while steps.len() <= PATH_STEPS_MAX {
            if self.symbol(".") {
                steps.push(self.name()?);
            } else if self.symbol("[") {
                steps.push(self.subscript()?);
                self.expect("]")?;
            } else {
                return Ok(Path(steps));
            }
        }
        Err(self.error(format!("the path has more than {PATH_STEPS_MAX} parts")))
    }

    fn name(&mut self) -> Result<Step, ConditionError> {
        let (name, rest) = self.peek(continues_name);
        if !name.starts_with(starts_name) {
            return Err(self.error(EXPECTED_NAME));
        }
        self.rest = rest;
        Ok(Step::Key(name.to_owned()))
    }

    fn subscript(&mut self) -> Result<Step, ConditionError> {
        if self.symbol("*") {
            return Ok(Step::Each);
        }
        if self.rest.starts_with(['"', '\'']) {
            return self.string().map(Step::Key);
        }
        let (digits, rest) = self.peek(|c| c.is_ascii_digit());
        let index = digits.parse().map_err(|_| self.error("expected an index, * or a quoted key"))?;
        self.rest = rest;
        Ok(Step::Index(index))
    }

    fn literal(&mut self) -> Result<Literal, ConditionError> {
        self.literal_before("()&|<>=!")
    }

    fn literal_before(&mut self, delimiters: &str) -> Result<Literal, ConditionError> {
        self.skip_space();
        if self.rest.starts_with(['"', '\'']) {
            return self.string().map(Literal::Text);
        }
        let (word, rest) = self.peek(|c| !c.is_whitespace() && !delimiters.contains(c));
        let exponent = word.split_once(['e', 'E']).map_or("", |(_, digits)| digits.trim_start_matches(['+', '-']));
        let literal = match (word.to_ascii_lowercase().as_str(), Decimal::parse(word)) {
            (_, Some(_)) if exponent.len() > EXPONENT_DIGITS_MAX => {
                return Err(self.error(format!("the exponent has more than {EXPONENT_DIGITS_MAX} digits")));
            }
            (_, Some(number)) => Literal::Number(number),
            ("true" | "false", _) => Literal::Boolean(word.eq_ignore_ascii_case("true")),
            ("null", _) => return Err(self.error("null counts as missing; write `has NAME` or `not has NAME`")),
            _ if word.starts_with(|c: char| c.is_ascii_digit() || "+-.".contains(c)) => {
                return Err(self.error("expected a number such as 10000 or 0.5, without separators; quote a string"));
            }
            _ => return Err(self.error(r#"expected a number, true, false or a quoted string such as "EUR""#)),
        };
        self.rest = rest;
        Ok(literal)
    }

    /// A string in double quotes with JSON's escapes, or in single quotes.
    fn string(&mut self) -> Result<String, ConditionError> {
        self.skip_space();
        let (text, rest) = if let Some(inner) = self.rest.strip_prefix('\'').filter(|_| self.has_escapes) {
            unescape(inner).ok_or_else(|| self.error("the string has no closing quote, or an unknown escape"))?
        } else if let Some(inner) = self.rest.strip_prefix('\'') {
            let (text, rest) = inner.split_once('\'').ok_or_else(|| self.error("the string has no closing quote"))?;
            (text.to_owned(), rest)
        } else if self.rest.starts_with('"') {
            let mut stream = serde_json::Deserializer::from_str(self.rest).into_iter::<String>();
            let text = match stream.next() {
                Some(Ok(text)) => text,
                Some(Err(error)) if !error.is_eof() => {
                    return Err(
                        self.error(r"the string is not valid JSON; write a backslash as \\, or use single quotes")
                    );
                }
                _ => return Err(self.error("the string has no closing quote")),
            };
            (text, self.rest.get(stream.byte_offset()..).unwrap_or_default())
        } else {
            return Err(self.error("expected a quoted key"));
        };
        self.rest = rest;
        Ok(text)
    }
}

/// A policy's string after its opening single quote, and the text after the closing one.
fn unescape(inner: &str) -> Option<(String, &str)> {
    let (mut json, mut chars) = (String::from('"'), inner.chars());
    loop {
        match chars.next()? {
            '\'' => return Some((serde_json::from_str(&(json + "\"")).ok()?, chars.as_str())),
            '"' => json.push_str("\\\""),
            '\\' => match chars.next().filter(|c| "\\\"'/nrtu".contains(*c))? {
                '\'' => json.push('\''),
                c => json.extend(['\\', c]),
            },
            c => json.push(c),
        }
    }
}
