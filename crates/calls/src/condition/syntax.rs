//! The syntax tree of a condition.

use std::cmp::Ordering;
use std::fmt;

use super::decimal::Decimal;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Expression {
    Any(Vec<Expression>),
    All(Vec<Expression>),
    Not(Box<Expression>),
    Test(Path, Test),
}

/// A test of one value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Test {
    Has,
    Contains(Literal),
    Compare(Operator, Literal),
    In(Vec<Literal>),
    /// An element of a list, or a key of an object.
    Includes(Literal),
    StartsWith(String),
    EndsWith(String),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Operator {
    Equal,
    NotEqual,
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Literal {
    Number(Decimal),
    Text(String),
    Boolean(bool),
}

/// The way from the arguments' object to a value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Path(pub Vec<Step>);

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Step {
    Key(String),
    Index(usize),
    /// `[*]`: any element.
    Each,
}

impl Expression {
    pub fn tests_presence(&self, path: &Path) -> bool {
        match self {
            Expression::Any(parts) | Expression::All(parts) => parts.iter().any(|part| part.tests_presence(path)),
            Expression::Not(inner) => inner.tests_presence(path),
            Expression::Test(tested, test) => tested == path && *test == Test::Has,
        }
    }

    pub fn collect_paths<'a>(&'a self, paths: &mut Vec<&'a Path>) {
        match self {
            Expression::Any(parts) | Expression::All(parts) => parts.iter().for_each(|part| part.collect_paths(paths)),
            Expression::Not(inner) => inner.collect_paths(paths),
            Expression::Test(path, _) if !paths.contains(&path) => paths.push(path),
            Expression::Test(..) => {}
        }
    }
}

impl Operator {
    /// The operator for swapped operands.
    pub const fn mirrored(self) -> Operator {
        match self {
            Operator::Less => Operator::Greater,
            Operator::LessOrEqual => Operator::GreaterOrEqual,
            Operator::Greater => Operator::Less,
            Operator::GreaterOrEqual => Operator::LessOrEqual,
            Operator::Equal | Operator::NotEqual => self,
        }
    }

    pub fn accepts(self, order: Ordering) -> bool {
        match self {
            Operator::Equal => order.is_eq(),
            Operator::NotEqual => order.is_ne(),
            Operator::Less => order.is_lt(),
            Operator::LessOrEqual => order.is_le(),
            Operator::Greater => order.is_gt(),
            Operator::GreaterOrEqual => order.is_ge(),
        }
    }
}

/// Whether a path is spelled as in a policy's condition.
pub fn starts_with_args(path: &[Step]) -> bool {
    matches!(path, [Step::Key(first), Step::Key(_), ..] if first == "args")
}

/// The characters that start a name that needs no quotes.
pub fn starts_name(c: char) -> bool {
    c.is_alphabetic() || matches!(c, '_' | '$' | '@')
}

/// The characters that continue it.
pub fn continues_name(c: char) -> bool {
    starts_name(c) || c.is_ascii_digit() || c == '-'
}

/// Steps as a condition writes them.
pub fn describe(steps: &[Step]) -> String {
    let part = |(index, step): (usize, &Step)| match step {
        Step::Key(key) if key.starts_with(starts_name) && key.chars().all(continues_name) => {
            format!("{}{key}", if index == 0 { "" } else { "." })
        }
        Step::Key(key) => format!("[{}]", serde_json::Value::from(key.as_str())),
        Step::Index(index) => format!("[{index}]"),
        Step::Each => "[*]".to_owned(),
    };
    steps.iter().enumerate().map(part).collect()
}

impl fmt::Display for Path {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&describe(&self.0))
    }
}
