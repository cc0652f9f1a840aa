//! Lines as programs really write them, made into what every reader of JSON takes for the same.

use std::borrow::Cow;

/// A server's line in which `NaN` and `Infinity`, which Python's `json` writes, are `null`, as clients read them.
pub fn without_nan(line: &[u8]) -> Vec<u8> {
    let words: [&[u8]; 3] = [b"NaN", b"Infinity", b"-Infinity"];
    let (mut mended, mut rest, mut in_text) = (Vec::with_capacity(line.len()), line, false);
    while let Some((first, more)) = rest.split_first() {
        let after = words.iter().find_map(|word| rest.strip_prefix(*word)).filter(|_| !in_text);
        if let Some(after) = after {
            mended.extend_from_slice(b"null");
            rest = after;
            continue;
        }
        mended.push(*first);
        rest = more;
        if *first == b'"' {
            in_text = !in_text;
        } else if *first == b'\\'
            && let Some((escaped, more)) = rest.split_first()
        {
            mended.push(*escaped);
            rest = more;
        }
    }
    mended
}

/// A client's line without halves of surrogate pairs, which a text has that JavaScript cut within an emoji: no UTF-8 can hold them. They become U+FFFD.
pub fn without_halves(line: Vec<u8>) -> Vec<u8> {
    let unit = |at: usize| {
        let digits = line.get(at..at + 6)?.strip_prefix(b"\\u")?;
        u16::from_str_radix(core::str::from_utf8(digits).ok()?, 16).ok()
    };
    let (mut mended, mut at) = (Cow::Borrowed(line.as_slice()), 0);
    while let Some(next) = line.get(at..).and_then(|rest| rest.iter().position(|byte| *byte == b'\\')) {
        at += next;
        at += match (unit(at), unit(at + 6)) {
            (Some(0xd800..=0xdbff), Some(0xdc00..=0xdfff)) => 12,
            (Some(0xd800..=0xdfff), _) => {
                if let Some(half) = mended.to_mut().get_mut(at..at + 6) {
                    half.copy_from_slice(b"\\ufffd");
                }
                6
            }
            _ => 2,
        };
    }
    match mended {
        Cow::Owned(mended) => mended,
        Cow::Borrowed(_) => line,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_that_are_no_json_become_null_and_texts_stay() {
        let line = br#"{"a":NaN,"b":[-Infinity,Infinity],"c":"NaN \" Infinity","d":"\\","e":NaN}"#;
        let mended = String::from_utf8(without_nan(line)).unwrap();
        assert_eq!(mended, r#"{"a":null,"b":[null,null],"c":"NaN \" Infinity","d":"\\","e":null}"#);
    }

    #[test]
    fn half_an_emoji_becomes_a_replacement_character() {
        for (line, mended) in [
            (r#""cut \ud83d""#, r#""cut \ufffd""#),
            (r#""\uDE00\ud83d\ude00\ud83d\n""#, r#""\ufffd\ud83d\ude00\ufffd\n""#),
            (r#""\\ud83d \u00e4 \""#, r#""\\ud83d \u00e4 \""#),
        ] {
            assert_eq!(String::from_utf8(without_halves(line.as_bytes().to_vec())).unwrap(), mended);
        }
    }
}
