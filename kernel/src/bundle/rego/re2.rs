//! Rewrites a pattern from OPA's dialect (RE2) to that of `regex-syntax`, which reads the same text differently in a few places.

/// The equivalent pattern: Perl classes are ASCII, `\Q…\E` quotes, and classes have no nesting or set operators.
pub(super) fn translate(pattern: &str) -> String {
    let (mut out, mut rest, mut in_class) = (String::new(), pattern, false);
    while let Some(c) = take(&mut rest) {
        match c {
            '\\' => escape(&mut rest, in_class, &mut out),
            '[' if !in_class => {
                in_class = true;
                out.push('[');
                for (prefix, written) in [('^', "^"), (']', r"\]")] {
                    if let Some(after) = rest.strip_prefix(prefix) {
                        out.push_str(written);
                        rest = after;
                    }
                }
            }
            '[' if rest.starts_with(':') && rest.contains(":]") => {
                out.push('[');
                copy_through(&mut rest, ":]", &mut out);
            }
            ']' if in_class => {
                in_class = false;
                out.push(']');
            }
            '[' | '&' | '~' if in_class => out.extend(['\\', c]),
            '-' if in_class && out.ends_with('-') => out.push_str(r"\-"),
            '{' if !in_class && !is_repetition(rest) => out.push_str(r"\{"),
            _ => out.push(c),
        }
    }
    out
}

/// Whether the pattern uses a class that is ASCII in OPA and Unicode in `regex-syntax`.
pub(super) fn has_perl_class(pattern: &str) -> bool {
    let mut chars = pattern.chars();
    while chars.any(|c| c == '\\') {
        if chars.next().is_some_and(|c| "wWdDsS".contains(c)) {
            return true;
        }
    }
    false
}

fn take(rest: &mut &str) -> Option<char> {
    let mut chars = rest.chars();
    let first = chars.next();
    *rest = chars.as_str();
    first
}

fn copy_through(rest: &mut &str, end: &str, out: &mut String) {
    if let Some((inside, after)) = rest.split_once(end) {
        out.extend([inside, end]);
        *rest = after;
    }
}

fn is_repetition(rest: &str) -> bool {
    let digit = |c: char| c.is_ascii_digit();
    let after = rest.trim_start_matches(digit);
    rest.starts_with(digit) && after.strip_prefix(',').unwrap_or(after).trim_start_matches(digit).starts_with('}')
}

fn escape(rest: &mut &str, in_class: bool, out: &mut String) {
    let Some(c) = take(rest) else { return out.push('\\') };
    match c {
        'd' | 'D' | 'w' | 'W' | 's' | 'S' => {
            let members = match c.to_ascii_lowercase() {
                'd' => "0-9",
                'w' => "0-9A-Za-z_",
                _ => r"\t\n\f\r ",
            };
            out.extend([if c.is_ascii_uppercase() { "[^" } else { "[" }, members, "]"]);
            if let Some(after) = rest.strip_prefix('-').filter(|_| in_class) {
                out.push_str(r"\-");
                *rest = after;
            }
        }
        'Q' if !in_class => {
            let (quoted, after) = rest.split_once(r"\E").unwrap_or((*rest, ""));
            out.push_str(&regex_syntax::escape(quoted));
            *rest = after;
        }
        '<' | '>' => out.push(c),
        'p' | 'P' | 'x' if rest.starts_with('{') => {
            out.extend(['\\', c]);
            copy_through(rest, "}", out);
        }
        '0'..='7' if c == '0' || rest.starts_with(|next: char| next.is_digit(8)) => {
            let mut code = c.to_digit(8).unwrap_or_default();
            for _ in 0..2 {
                let Some(digit) = rest.chars().next().and_then(|next| next.to_digit(8)) else { break };
                code = code * 8 + digit;
                take(rest);
            }
            out.push_str(&format!(r"\x{{{code:x}}}"));
        }
        _ => out.extend(['\\', c]),
    }
}
