//! Records how an evaluation uses its values, which shows the types that the policy expects.

use core::ops::Range;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use regorus::Value as Rego;
use regorus::rvm::Program;
use regorus::rvm::instructions::{Instruction, LiteralOrRegister};

use super::builtins;

/// A JSON type that can be converted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Type {
    String,
    Number,
    Boolean,
    Array,
}

impl Type {
    pub(super) const ALL: [Type; 4] = [Type::String, Type::Number, Type::Boolean, Type::Array];

    pub(super) const fn of(value: &Rego) -> Option<Type> {
        Some(match value {
            Rego::String(_) => Type::String,
            Rego::Number(_) => Type::Number,
            Rego::Bool(_) => Type::Boolean,
            Rego::Array(_) => Type::Array,
            _ => return None,
        })
    }

    /// Its names in JSON Schema.
    pub(super) const fn names(self) -> &'static [&'static str] {
        match self {
            Type::String => &["string"],
            Type::Number => &["number", "integer"],
            Type::Boolean => &["boolean"],
            Type::Array => &["array"],
        }
    }
}

/// An instruction's use of an operand.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Use {
    /// It is compared with the other operand.
    Equality,
    /// It is looked up in the other operand, as an element or a key.
    Lookup,
    /// The other operand is looked up in it.
    Collection,
    /// The instruction works only on this type.
    Needs(Type),
}

/// The origin of a value. regorus shares strings and collections, so their address tells an argument from an equal constant.
///
/// Addresses are only compared for equality, and never determine an order.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Origin {
    Address(usize),
    Scalar(Rego),
}

impl Origin {
    fn of(value: &Rego) -> Origin {
        match value {
            Rego::String(text) => Origin::Address(Arc::as_ptr(text).addr()),
            Rego::Array(items) => Origin::Address(Arc::as_ptr(items).addr()),
            Rego::Set(items) => Origin::Address(Arc::as_ptr(items).addr()),
            Rego::Object(members) => Origin::Address(Arc::as_ptr(members).addr()),
            scalar => Origin::Scalar(scalar.clone()),
        }
    }
}

/// The arguments of an evaluation, and the uses of its operands.
#[derive(Default)]
pub(super) struct Operands {
    /// `input.args`. The first evaluation converts the call's arguments.
    pub(super) args: Option<Rego>,
    /// Each operand, whose address stays in use this way, and its uses with their other operands.
    uses: BTreeMap<Origin, (Rego, Vec<(Use, Rego)>)>,
    seen: BTreeSet<(Origin, Use, Origin)>,
    /// The objects in the arguments, once a loop needs them.
    objects: Option<BTreeSet<Origin>>,
    /// The call depth of the current instruction.
    depth: usize,
    /// The loops over an object in the arguments, and the rules that they call, each with the call depth at its start. Such a loop meets
    /// members of every type, so its operations show no expected type. A rule has no body here, and is evaluated once for all callers.
    scans: Vec<(usize, Option<Range<usize>>)>,
}

/// The objects in a value, including itself.
fn objects(value: Option<&Rego>) -> BTreeSet<Origin> {
    let (mut found, mut open) = (BTreeSet::new(), Vec::from_iter(value));
    while let Some(value) = open.pop() {
        match value {
            Rego::Array(items) => open.extend(items.iter()),
            Rego::Object(members) => {
                found.insert(Origin::of(value));
                open.extend(members.values());
            }
            _ => {}
        }
    }
    found
}

impl Operands {
    /// The uses of a value, in the order of the evaluation.
    pub(super) fn uses(&self, value: &Rego) -> &[(Use, Rego)] {
        self.uses.get(&Origin::of(value)).map_or(&[], |(_, uses)| uses)
    }

    fn add(&mut self, operand: &Rego, usage: Use, other: &Rego) {
        let Some(actual) = Type::of(operand) else { return };
        let fits = match usage {
            Use::Equality => Type::of(other).is_none_or(|it| it == actual),
            Use::Needs(expected) => expected == actual,
            Use::Lookup | Use::Collection => false,
        };
        let is_scanning = matches!(self.scans.last(), Some((_, Some(_))));
        if !fits && !is_scanning && self.seen.insert((Origin::of(operand), usage, Origin::of(other))) {
            let (_, uses) = self.uses.entry(Origin::of(operand)).or_insert_with(|| (operand.clone(), Vec::new()));
            uses.push((usage, other.clone()));
        }
    }

    pub(super) fn needs(&mut self, operand: &Rego, expected: Type) {
        self.add(operand, Use::Needs(expected), &Rego::Null);
    }

    fn index(&mut self, container: &Rego, key: &Rego) {
        match (container, key) {
            (Rego::Object(_) | Rego::Set(_), _) => self.add(key, Use::Lookup, container),
            (_, Rego::Number(_)) => self.needs(container, Type::Array),
            _ => {}
        }
    }

    /// Advances to the stop at `pc`.
    pub(super) fn advance(&mut self, pc: usize, depth: usize) {
        self.depth = depth;
        let runs = |(start, body): &(usize, Option<Range<usize>>)| {
            depth > *start || (depth == *start && body.as_ref().is_some_and(|body| body.contains(&pc)))
        };
        while self.scans.pop_if(|scan| !runs(scan)).is_some() {}
    }

    /// Records the operands of the instruction that is about to run.
    pub(super) fn record(&mut self, program: &Program, instruction: &Instruction, registers: &[Rego]) {
        use Instruction as I;
        let register = |index: u8| registers.get(usize::from(index)).unwrap_or(&Rego::Undefined);
        let both = |left, right| [(register(left), register(right)), (register(right), register(left))];
        let tables = &program.instruction_data;
        match *instruction {
            I::Eq { left, right, .. } | I::Ne { left, right, .. } | I::AssertEq { left, right } => {
                both(left, right).into_iter().for_each(|(one, other)| self.add(one, Use::Equality, other));
            }
            I::Lt { left, right, .. }
            | I::Le { left, right, .. }
            | I::Gt { left, right, .. }
            | I::Ge { left, right, .. } => {
                // Of a number and a string, only the string is converted.
                let is_kept = |one, other| (Type::of(one), Type::of(other)) == (Some(Type::Number), Some(Type::String));
                for (one, other) in both(left, right).into_iter().filter(|(one, other)| !is_kept(one, other)) {
                    Type::of(other).into_iter().for_each(|expected| self.needs(one, expected));
                }
            }
            I::Add { left, right, .. }
            | I::Sub { left, right, .. }
            | I::Mul { left, right, .. }
            | I::Div { left, right, .. }
            | I::Mod { left, right, .. } => {
                [left, right].into_iter().for_each(|operand| self.needs(register(operand), Type::Number));
            }
            I::Contains { collection, value, .. } => {
                self.add(register(value), Use::Lookup, register(collection));
                self.add(register(collection), Use::Collection, register(value));
            }
            I::Index { container, key, .. } => self.index(register(container), register(key)),
            I::ChainedIndex { params_index } => {
                let Some(params) = tables.chained_index_params.get(usize::from(params_index)) else { return };
                let mut container = register(params.root);
                for step in &params.path_components {
                    let key = match *step {
                        LiteralOrRegister::Register(key) => register(key),
                        LiteralOrRegister::Literal(at) => program.literals.get(usize::from(at)).unwrap_or(&Rego::Null),
                    };
                    if matches!(step, LiteralOrRegister::Register(_)) || !matches!(container, Rego::Object(_)) {
                        self.index(container, key);
                    }
                    container = &container[key];
                }
            }
            I::LoopStart { params_index } => {
                let Some(params) = tables.loop_params.get(usize::from(params_index)) else { return };
                let collection = register(params.collection);
                self.needs(collection, Type::Array);
                if matches!(collection, Rego::Object(_))
                    && self.objects.get_or_insert_with(|| objects(self.args.as_ref())).contains(&Origin::of(collection))
                {
                    self.scans.push((self.depth, Some(usize::from(params.body_start)..usize::from(params.loop_end))));
                }
            }
            I::CallRule { .. } if !self.scans.is_empty() => self.scans.push((self.depth, None)),
            _ => {
                if let Some((name, arguments)) = builtins::called(program, instruction, registers) {
                    self.builtin(name, &arguments);
                }
            }
        }
    }

    fn builtin(&mut self, name: &str, arguments: &[&Rego]) {
        use Type::{Array, Number, String};
        let expected: &[Type] = match (name, arguments) {
            ("object.get", [object, key, _]) => return self.index(object, key),
            ("concat", [_, Rego::Array(items)]) => return items.iter().for_each(|item| self.needs(item, String)),
            ("sum" | "max" | "min", [Rego::Array(items)]) if items.iter().any(|item| item.as_string().is_ok()) => {
                return items.iter().for_each(|item| self.needs(item, Number));
            }
            ("__builtin_sets.intersection", [one @ Rego::Set(left), other @ Rego::Set(right)]) => {
                left.iter_sorted().for_each(|item| self.add(item, Use::Lookup, other));
                return right.iter_sorted().for_each(|item| self.add(item, Use::Lookup, one));
            }
            ("to_number", [Rego::Array(_)]) => &[String],
            ("concat", _) => &[String, Array],
            ("substring", _) => &[String, Number, Number],
            ("array.slice", _) => &[Array, Number, Number],
            ("array.concat" | "array.reverse" | "max" | "min" | "sort" | "sum", _) => &[Array; 2],
            ("abs" | "ceil" | "floor" | "numbers.range" | "round", _) => &[Number; 2],
            ("contains" | "endswith" | "indexof" | "json.unmarshal" | "lower" | "replace" | "split", _)
            | ("startswith" | "upper", _) => &[String; 3],
            _ if name.starts_with("bits.") => &[Number; 2],
            _ if ["base64.", "hex.", "semver.", "strings.", "trim"].iter().any(|it| name.starts_with(it)) => {
                &[String; 2]
            }
            _ => &[],
        };
        arguments.iter().zip(expected).for_each(|(argument, expected)| self.needs(argument, *expected));
    }
}
