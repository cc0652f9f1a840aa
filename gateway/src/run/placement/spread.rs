//! Objects in the style `repeat`. Their members become parameters, so each must be one that no other argument can set.

use std::collections::BTreeMap;

use super::names::Variables;
use super::styles::present;
use crate::arguments::{Argument, Arguments};
use crate::config::placement::{ArgumentSettings, Place, Style};

/// Checks a call's objects, and returns the parameters that their members may not set.
pub fn reserved(listed: &BTreeMap<String, ArgumentSettings>, arguments: &Arguments) -> Result<Variables, String> {
    let mut reserved = Variables::default();
    for (argument, settings) in listed.iter().filter(|(_, its)| matches!(its.place, Place::Query | Place::Field)) {
        match (arguments.get(argument), settings.style) {
            (Some(Argument::Object(_)), None) if settings.place == Place::Query => {
                return Err(format!("the argument {argument} is an object, but the tool gives it no `style`"));
            }
            (Some(Argument::Object(members)), Some(Style::Repeat)) => check((argument, settings), members, listed)?,
            _ => reserved.reserve(settings.name.as_ref().unwrap_or(argument), format!("the argument {argument}")),
        }
    }
    Ok(reserved)
}

/// A rule about another object would not see a member that is sent in this one.
fn check(
    (argument, settings): (&String, &ArgumentSettings),
    members: &Arguments,
    listed: &BTreeMap<String, ArgumentSettings>,
) -> Result<(), String> {
    let (is_open, mut taken) = (settings.members.is_empty(), Variables::default());
    for (other, its) in listed.iter().filter(|(other, _)| *other != argument) {
        if is_open && (its.place == Place::Body || (its.style == Some(Style::Repeat) && its.members.is_empty())) {
            return Err(format!(
                "{argument} could set a parameter of {other}; the tool must list the `members` of {argument}"
            ));
        }
        its.members
            .iter()
            .for_each(|member| taken.reserve(member, format!("a member of {other} (reserved even when omitted)")));
    }
    present(members).try_for_each(|(name, _)| match is_open || settings.members.contains(name) {
        true => taken.check(name).and_then(|()| taken.check_parents(name)),
        false => Err(format!("the argument {argument} has no member {name}, only {}", settings.members.join(", "))),
    })
}
