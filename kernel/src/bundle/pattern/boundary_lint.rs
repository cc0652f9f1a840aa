//! The lint for `\b` next to a letter that is not ASCII. `\b` treats such a letter as punctuation, so the pattern misses the word.

use regex_syntax::ast::parse::Parser;
use regex_syntax::ast::{
    AssertionKind, Ast, ClassPerlKind, ClassSet, ClassSetItem, ClassUnicode, ClassUnicodeKind, RepetitionKind,
};

use crate::bundle::error::{Diagnostics, LintKind, Position};

/// Warns about a pattern that has compiled, which limits its length and depth.
pub(in crate::bundle) fn lint_boundaries(pattern: &str, at: Position, d: &mut Diagnostics) {
    if misses_words(pattern) {
        let message = format!(
            "`\\b` is ASCII-only, so `{pattern}` misses words that start or end with another letter; \
             name the alphabet instead, as in `(?i)(^|[^a-zà-ÿ])café([^a-zà-ÿ]|$)`, or use no boundary in a script without spaces"
        );
        d.lint(at, LintKind::UnanchoredPattern, message);
    }
}

fn misses_words(pattern: &str) -> bool {
    if !["\\b", "\\<", "\\>"].iter().any(|boundary| pattern.contains(boundary)) {
        return false;
    }
    // In a pattern with such letters, `\w` is meant to match them too.
    let word = if pattern.chars().any(is_letter) { r"\pL" } else { r"\w" };
    Parser::new().parse(&pattern.replace(r"\w", word)).is_ok_and(|ast| has_boundary_at_letter(&ast))
}

fn has_boundary_at_letter(ast: &Ast) -> bool {
    match ast {
        Ast::Group(group) => has_boundary_at_letter(&group.ast),
        Ast::Repetition(repetition) => has_boundary_at_letter(&repetition.ast),
        Ast::Alternation(branches) => branches.asts.iter().any(has_boundary_at_letter),
        Ast::Concat(concat) => concat.asts.iter().enumerate().any(|(index, part)| {
            let (before, after) = (concat.asts.iter().take(index).rev(), concat.asts.iter().skip(index).skip(1));
            // The boundary may belong to an ASCII word on its other side.
            let is_free = !before.clone().take(1).chain(after.clone().take(1)).any(is_ascii_word);
            has_boundary_at_letter(part)
                || (is_boundary(part) && is_free && (reaches_letter(before, true) || reaches_letter(after, false)))
        }),
        _ => false,
    }
}

fn is_boundary(ast: &Ast) -> bool {
    use AssertionKind::{EndLine, EndText, NotWordBoundary, StartLine, StartText};
    matches!(ast, Ast::Assertion(it) if !matches!(it.kind, StartLine | EndLine | StartText | EndText | NotWordBoundary))
}

fn is_ascii_word(ast: &Ast) -> bool {
    match ast {
        Ast::Literal(literal) => literal.c.is_ascii_alphanumeric(),
        Ast::ClassPerl(class) => class.kind == ClassPerlKind::Digit && !class.negated,
        Ast::ClassBracketed(class) if !class.negated => {
            matches!(&class.kind, ClassSet::Item(item) if is_ascii_range(item))
        }
        Ast::Group(group) => is_ascii_word(&group.ast),
        Ast::Repetition(repetition) => !is_optional(ast) && is_ascii_word(&repetition.ast),
        _ => false,
    }
}

fn is_ascii_range(item: &ClassSetItem) -> bool {
    match item {
        ClassSetItem::Range(range) => range.end.c.is_ascii_alphanumeric(),
        ClassSetItem::Union(union) => union.items.iter().all(is_ascii_range),
        _ => false,
    }
}

fn is_optional(ast: &Ast) -> bool {
    matches!(ast, Ast::Repetition(it) if matches!(it.op.kind, RepetitionKind::ZeroOrOne | RepetitionKind::ZeroOrMore))
}

/// Whether these parts can start with a letter that is not ASCII. They are read from right to left if `is_reversed`.
fn reaches_letter<'a>(parts: impl Iterator<Item = &'a Ast>, is_reversed: bool) -> bool {
    for part in parts {
        match part {
            _ if starts_with_letter(part, is_reversed) => return true,
            Ast::Flags(_) => {}
            _ if is_optional(part) => {}
            _ => break,
        }
    }
    false
}

fn starts_with_letter(ast: &Ast, is_reversed: bool) -> bool {
    match ast {
        Ast::Literal(literal) => is_letter(literal.c),
        Ast::ClassUnicode(class) => names_letters(class),
        Ast::ClassBracketed(class) => !class.negated && matches!(&class.kind, ClassSet::Item(item) if has_letter(item)),
        Ast::Group(group) => starts_with_letter(&group.ast, is_reversed),
        Ast::Repetition(repetition) => starts_with_letter(&repetition.ast, is_reversed),
        Ast::Alternation(branches) => branches.asts.iter().any(|branch| starts_with_letter(branch, is_reversed)),
        Ast::Concat(concat) if is_reversed => reaches_letter(concat.asts.iter().rev(), true),
        Ast::Concat(concat) => reaches_letter(concat.asts.iter(), false),
        _ => false,
    }
}

fn has_letter(item: &ClassSetItem) -> bool {
    match item {
        ClassSetItem::Literal(literal) => is_letter(literal.c),
        ClassSetItem::Range(range) => is_letter(range.start.c) || is_letter(range.end.c),
        ClassSetItem::Unicode(class) => names_letters(class),
        ClassSetItem::Union(union) => union.items.iter().any(has_letter),
        _ => false,
    }
}

/// Of the short names, only those of the category `L` are letters. Longer ones are mostly scripts.
fn names_letters(class: &ClassUnicode) -> bool {
    !class.is_negated()
        && match &class.kind {
            ClassUnicodeKind::OneLetter(category) => *category == 'L',
            ClassUnicodeKind::Named(name) => name.len() > 2 || name.starts_with('L'),
            ClassUnicodeKind::NamedValue { .. } => true,
        }
}

fn is_letter(character: char) -> bool {
    !character.is_ascii() && regex_syntax::is_word_character(character)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_boundary_next_to_another_letter_is_reported() {
        let missing = r"\bпароль café\b \bcafés?\b \b(?i)é \b(password|密码)\b a|(\b[a-zа-я]+)+ \p{Greek}+\b \<\xe9 \b\w+ость é\s\w+\b";
        missing.split(' ').for_each(|pattern| assert!(misses_words(pattern), "{pattern}"));
        let sound = r"\bcontraseña\b \bcafé \b\d+\b€ \b\w+\b \\bé ^é$|\ba \b[^é] \b\p{P} é\ba [0-9]+\b元 (\d+)\b元 [a-zA-Z]\b元 (^|\W)пароль(\W|$)";
        sound.split(' ').for_each(|pattern| assert!(!misses_words(pattern), "{pattern}"));
    }
}
