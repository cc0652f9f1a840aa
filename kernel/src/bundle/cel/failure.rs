//! Why a condition is not true. Its parts are evaluated again to find out, so that a decision records nothing for this purpose.

use core::cell::OnceCell;
use std::borrow::Cow;
use std::collections::BTreeSet;

use super::eval::{Evaluated, Evaluation, ODD};
use super::functions::Function;
use super::values::{Items, Val};
use super::{Arithmetic, Cel, Expr, Kind, Name, Quantifier};
use crate::bundle::call::Call;
use crate::bundle::error::nearest_hint;
use crate::bundle::facts::Situation;
use crate::bundle::limits::CONDITION_STEPS_MAX;
use crate::bundle::work::Work;
use crate::reason::ReasonCode;
use crate::value::Object;

const BOOLEAN: &str = "a boolean";
const NUMBER: &str = "a number";
const STRING: &str = "a string";
const OBJECT: &str = "an object";

impl Cel {
    /// The first operand of the condition's `&&` that is not true, and why; `None` if the condition holds.
    pub(in crate::bundle) fn failing_part(
        &self,
        call: &Call<'_>,
        situation: &Situation<'_>,
        work: &Work,
    ) -> Option<String> {
        let claims = OnceCell::new();
        let mut evaluation = Evaluation::of_call(call, situation, work, &claims);
        let mut open = vec![&self.root];
        while let Some(part) = open.pop() {
            if let Kind::And(a, b) = &part.kind {
                open.extend([&**b, &**a]);
                continue;
            }
            let why = match evaluation.boolean(part) {
                Ok(true) => continue,
                Ok(false) => "is false".to_owned(),
                Err(ReasonCode::FactMissing) => "needs a fact that is not known".to_owned(),
                Err(ReasonCode::PolicyBudget) => "takes too many steps".to_owned(),
                Err(_) => {
                    let cause = Search { cel: self, evaluation }.operand(part, Some(BOOLEAN)).err();
                    let cause = cause.map(|cause| format!(": {cause}")).unwrap_or_default();
                    return Some(format!("{} fails{cause}", self.quote(part)));
                }
            };
            return Some(format!("{} {why}", self.quote(part)));
        }
        None
    }
}

/// A search for the innermost part that fails. Causes name types and members, and no values.
struct Search<'a> {
    cel: &'a Cel,
    evaluation: Evaluation<'a>,
}

impl<'a> Search<'a> {
    /// The cause if an expression fails or is not of the wanted type. Otherwise its value, if that is known.
    fn operand(&mut self, expr: &'a Expr, wanted: Option<&str>) -> Result<Option<Val<'a>>, String> {
        // Each level of the search repeats work that the whole condition did within one budget.
        self.evaluation.work.steps.set(CONDITION_STEPS_MAX);
        match (self.evaluation.value(expr), wanted) {
            (Err(ODD), _) => Err(self.parts(expr).map_or_else(|cause| cause, |values| self.own_cause(expr, &values))),
            (Ok(value), Some(wanted)) if type_name(&value) != wanted => {
                Err(format!("{} is {}, not {wanted}", self.cel.quote(expr), type_name(&value)))
            }
            (value, _) => Ok(value.ok()),
        }
    }

    /// The values of the parts of a failing expression, or the cause in one of them.
    fn parts(&mut self, expr: &'a Expr) -> Result<Vec<Val<'a>>, String> {
        match &expr.kind {
            Kind::If(condition, yes, no) => {
                let holds = matches!(self.operand(condition, Some(BOOLEAN))?, Some(Val::Bool(true)));
                self.operand(if holds { yes } else { no }, None).map(|_| Vec::new())
            }
            Kind::Quantified(quantifier, list, body) => {
                let value = self.operand(list, None)?.unwrap_or(Val::Null);
                let elements = self
                    .elements(&value)
                    .map_err(|_| format!("{} is {}, not a list", self.cel.quote(list), type_name(&value)))?;
                for (index, element) in elements.into_iter().enumerate() {
                    self.evaluation.bound.push(Some(element));
                    let result = self.operand(body, (*quantifier != Quantifier::Map).then_some(BOOLEAN));
                    self.evaluation.bound.pop();
                    if result
                        .map_err(|cause| format!("at index {index} of {}, {cause}", self.cel.quote(list)))?
                        .is_none()
                    {
                        break;
                    }
                }
                Ok(Vec::new())
            }
            kind => {
                expr.parts().into_iter().filter_map(|part| self.operand(part, operand_type(kind)).transpose()).collect()
            }
        }
    }

    fn elements(&self, value: &Val<'a>) -> Evaluated<Vec<Val<'a>>> {
        let keys = match *value {
            Val::Map(object) => object.iter().map(|(name, _)| name).collect(),
            Val::Table(name) => self.evaluation.keys(name)?.0,
            _ => return Ok(Items::of(value).ok_or(ODD)?.iter().map(Cow::into_owned).collect()),
        };
        Ok(keys.into_iter().map(|key| Val::Text(Cow::Borrowed(key))).collect())
    }

    /// Why an expression fails although its parts have these values.
    fn own_cause(&self, expr: &Expr, values: &[Val<'a>]) -> String {
        let (whole, parts) = (self.cel.quote(expr), expr.parts());
        let [first, second] = [0, 1].map(|place| parts.get(place).map(|part| self.cel.quote(part)).unwrap_or_default());
        let missing = |object: &Object, name: &str| {
            let hint = nearest_hint(name, object.iter().map(|(known, _)| known));
            format!("{first} has no member `{name}`{}", hint.map(|hint| format!(" ({hint})")).unwrap_or_default())
        };
        let because = |rule: &str| {
            let each =
                [&first, &second].into_iter().zip(values).map(|(part, value)| format!("{part} is {}", describe(value)));
            format!("{} ({rule})", each.collect::<Vec<_>>().join(" and "))
        };
        match (&expr.kind, values) {
            (Kind::Name(Name::Action), _) => "the tool has several actions (use `actions`)".to_owned(),
            (Kind::Member(_, name), [Val::Map(object)]) => missing(object, name),
            (Kind::Index(_, index), [Val::Map(object), Val::Text(_)]) => match index.literal() {
                Some(name) => missing(object, name),
                None => format!("{first} has no member named by {second}"),
            },
            (Kind::Index(..), [Val::List(_) | Val::Array(_), Val::Number(_)]) => {
                format!("{first} has no element at index {second}")
            }
            (Kind::Index(..), [Val::Table(_), _]) | (Kind::In(..), [_, Val::Table(_)]) => {
                because("a fact's key is a string or a whole number")
            }
            (Kind::Index(..), _) => because("a list takes a number as index, and an object a string"),
            (Kind::In(..), _) => because("`in` needs a list of the value's type, or a string and an object"),
            (Kind::Compare(..), _) => because("both must have one type, and only numbers and strings are ordered"),
            (Kind::Arithmetic(..), [Val::Number(_), Val::Number(_)]) => format!("{whole} has more than 38 digits"),
            (Kind::Arithmetic(..), [Val::Text(_), Val::Text(_)]) => format!("{whole} is too long"),
            (Kind::Arithmetic(..), _) => because("`+` needs two numbers or two strings"),
            (Kind::Size(_), _) => because("only strings, lists and objects have a size"),
            (Kind::Matches(..), _) => format!("{first} is too long to match a pattern"),
            (Kind::Call(Function::Timestamp(_), _), _) => format!("{first} is not an RFC 3339 time or a date"),
            (Kind::Call(Function::Duration, _), _) => format!("{first} is not a duration such as 1h30m"),
            (Kind::Call(Function::Clock(..), _), _) => format!("{first} is not a time in whole Unix microseconds"),
            (Kind::Call(Function::Split, _), _) => format!("the separator {second} is empty"),
            (Kind::Call(Function::Sum, _), _) => {
                because("`sum` needs a list of numbers whose sum has at most 38 digits")
            }
            (Kind::Call(Function::Said, _), _) => because("`said` needs a string or a number"),
            (Kind::Call(Function::Text, _), _) => because("`string` needs a string or a whole number"),
            _ => format!("{whole} has no value"),
        }
    }
}

/// The type of every operand, if there is only one.
const fn operand_type(kind: &Kind) -> Option<&'static str> {
    match kind {
        Kind::Not(_) | Kind::And(..) | Kind::Or(..) => Some(BOOLEAN),
        Kind::Member(..) | Kind::Has(..) => Some(OBJECT),
        Kind::Negative(_)
        | Kind::Arithmetic(Arithmetic::Subtract | Arithmetic::Multiply, ..)
        | Kind::Call(Function::Clock(..), _) => Some(NUMBER),
        Kind::LowerAscii(_)
        | Kind::TextTest(..)
        | Kind::Matches(..)
        | Kind::Call(Function::Timestamp(_) | Function::Duration | Function::Split, _) => Some(STRING),
        _ => None,
    }
}

const fn type_name(value: &Val<'_>) -> &'static str {
    match value {
        Val::Null => "null",
        Val::Bool(_) => BOOLEAN,
        Val::Number(_) => NUMBER,
        Val::Text(_) => STRING,
        Val::List(_) | Val::Array(_) => "a list",
        Val::Map(_) | Val::Table(_) => OBJECT,
    }
}

/// The type of a value, and those of a list's elements.
fn describe(value: &Val<'_>) -> String {
    let items = Items::of(value);
    let types: BTreeSet<&str> = items.iter().flat_map(Items::iter).map(|item| type_name(&item)).collect();
    if types.is_empty() {
        return type_name(value).to_owned();
    }
    format!("a list with {}", types.into_iter().collect::<Vec<_>>().join(" and "))
}
