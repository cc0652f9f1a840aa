//! `${NAME}` in a configuration: what differs between nodes comes from the environment, so that one file serves them all.

/// Fills in the variables of a file. What stands in a comment is left alone.
pub fn filled_in(text: &str, variable: impl Fn(&str) -> Option<String>) -> Result<String, String> {
    let lines = text.split_inclusive('\n').enumerate();
    lines.map(|(index, line)| filled_in_line(line, &variable).map_err(|e| format!("line {}: {e}", index + 1))).collect()
}

fn filled_in_line(line: &str, variable: &impl Fn(&str) -> Option<String>) -> Result<String, String> {
    if line.trim_start().starts_with('#') {
        return Ok(line.to_owned());
    }
    let (mut filled, mut rest) = (String::new(), line);
    while let Some((before, after)) = rest.split_once("${") {
        filled.push_str(before);
        let Some((name, behind)) = after.split_once('}').filter(|(name, _)| is_name(name)) else {
            filled.push_str("${");
            rest = after;
            continue;
        };
        let value = variable(name).ok_or_else(|| format!("the environment variable {name} is not set"))?;
        // The value stands between quotation marks of either kind: it must not end the text.
        if value.chars().any(|c| c.is_control() || matches!(c, '"' | '\'' | '\\')) {
            return Err(format!("the variable {name} contains a quotation mark, a backslash or a control character"));
        }
        filled.push_str(&value);
        rest = behind;
    }
    filled.push_str(rest);
    Ok(filled)
}

fn is_name(text: &str) -> bool {
    !text.is_empty()
        && !text.starts_with(|c: char| c.is_ascii_digit())
        && text.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'_')
}

#[cfg(test)]
mod tests {
    use super::filled_in;

    fn variable(name: &str) -> Option<String> {
        let value = match name {
            "POD" => "assent-0",
            "BAD" => "x\"\nname = \"y",
            _ => return None,
        };
        Some(value.to_owned())
    }

    #[test]
    fn variables_are_filled_in_where_they_stand() {
        let text =
            "# ${UNKNOWN}\nname = \"${POD}\"\nclient = \"${POD}.peers:7410\" # ${POD}\nodd = '$POD ${ ${1} ${a-b}'\n";
        let filled = filled_in(text, variable).unwrap();
        assert_eq!(
            filled,
            "# ${UNKNOWN}\nname = \"assent-0\"\nclient = \"assent-0.peers:7410\" # assent-0\nodd = '$POD ${ ${1} ${a-b}'\n"
        );
    }

    #[test]
    fn what_cannot_be_filled_in_is_named() {
        let error = filled_in("\nname = \"${NOBODY}\"", variable).unwrap_err();
        assert!(error.contains("line 2") && error.contains("NOBODY"), "{error}");
        assert!(filled_in("name = \"${BAD}\"", variable).unwrap_err().contains("BAD"));
    }
}
