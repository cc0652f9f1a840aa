//! How conditions read facts and the user's words. What is unknown is the error `FACT_MISSING`, unless the rest of the condition decides without it.

use std::borrow::Cow;

use super::Expr;
use super::eval::{Evaluated, Evaluation, ODD};
use super::values::{BYTES_PER_STEP, Val, of_value};
use crate::bundle::knowledge::Gap;
use crate::facts::Lookup;
use crate::reason::ReasonCode;
use crate::value::Value;

const UNKNOWN: ReasonCode = ReasonCode::FactMissing;

impl<'a> Evaluation<'a> {
    /// `a || b` if `decisive` is true, and otherwise `a && b`. It keeps only the gaps that have led to the result.
    pub(super) fn logic(&mut self, a: &'a Expr, b: &'a Expr, decisive: bool) -> Evaluated<bool> {
        let start = self.gaps.len();
        let left = self.boolean(a);
        if left != Ok(!decisive) && left != Err(UNKNOWN) {
            return left;
        }
        let middle = self.gaps.len();
        let right = self.boolean(b);
        if right == Ok(decisive) {
            self.gaps.drain(start..middle);
            return right;
        }
        left.and(right)
    }

    /// A string, or a whole number in digits.
    pub(super) fn key<'v>(&self, value: &'v Val<'a>) -> Evaluated<Cow<'v, str>> {
        match value {
            Val::Text(text) => self.spend_text(text).map(|()| Cow::Borrowed(&**text)),
            Val::Number(number) => Ok(Cow::Owned(number.whole().ok_or(ODD)?.to_string())),
            _ => Err(ODD),
        }
    }

    /// `facts.name`: a table, or the value of a fact without keys.
    pub(super) fn fact(&mut self, name: &'a str) -> Evaluated<Val<'a>> {
        if self.work.knowledge.view.has_keys(name) { Ok(Val::Table(name)) } else { self.row(name, "") }
    }

    /// `has(facts.name)`.
    pub(super) fn has_fact(&mut self, name: &'a str) -> Evaluated<bool> {
        if !self.work.knowledge.view.has_keys(name) {
            return Ok(self.find(name, "")?.is_some());
        }
        let (keys, is_whole) = self.keys(name)?;
        self.rely_on_pass(name, keys.first().copied(), is_whole, true).map(|()| !keys.is_empty())
    }

    pub(super) fn row(&mut self, name: &'a str, key: &str) -> Evaluated<Val<'a>> {
        self.find(name, key)?.map(of_value).ok_or(UNKNOWN)
    }

    pub(super) fn find(&mut self, name: &'a str, key: &str) -> Evaluated<Option<&'a Value>> {
        self.spend(1)?;
        match self.work.knowledge.read(name, key) {
            Lookup::Known(_, value) => Ok(Some(value)),
            Lookup::Absent => {
                self.gaps.push(Gap::Absent(name));
                Ok(None)
            }
            Lookup::Unknown => self.unknown(Gap::Unknown(name)),
        }
    }

    /// The known keys of a table in their order, and whether there can be no others.
    pub(super) fn keys(&self, name: &str) -> Evaluated<(Vec<&'a str>, bool)> {
        let view = &self.work.knowledge.view;
        self.spend(view.size(name))?;
        let (rows, is_whole) = view.rows(name);
        Ok((rows.into_iter().map(|(row, _)| row.key.as_str()).collect(), is_whole))
    }

    /// Notes what a pass over a table relies on: the key that has decided it, or else the whole table. `seeks` is whether it looked for a row.
    pub(super) fn rely_on_pass(
        &mut self,
        name: &'a str,
        decisive: Option<&str>,
        is_whole: bool,
        seeks: bool,
    ) -> Evaluated<()> {
        match decisive {
            Some(key) => self.find(name, key).map(drop),
            None if is_whole => {
                self.work.knowledge.read_whole(name);
                self.gaps.extend(seeks.then_some(Gap::Absent(name)));
                Ok(())
            }
            None => self.unknown(Gap::Unknown(name)),
        }
    }

    pub(super) fn said(&mut self, value: &str) -> Evaluated<bool> {
        self.spend(self.work.knowledge.input_bytes() / BYTES_PER_STEP)?;
        self.work.knowledge.said(value).map_or_else(|| self.unknown(Gap::UserInput), Ok)
    }

    fn unknown<T>(&mut self, gap: Gap<'a>) -> Evaluated<T> {
        self.gaps.push(gap);
        Err(UNKNOWN)
    }
}
