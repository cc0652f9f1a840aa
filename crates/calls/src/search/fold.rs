//! The form in which texts are compared.

use unicode_normalization::UnicodeNormalization;

/// A text in lower case and NFKC, without invisible characters, and with one space for each run of white space. A plus sign counts as white
/// space, which it is in a query string.
pub fn fold(text: &str) -> String {
    let lower = if text.is_ascii() {
        text.to_ascii_lowercase()
    } else {
        // By way of upper case, so that ß equals ss and the two lower-case sigmas are equal.
        let decomposed = text.chars().filter(|c| !is_invisible(*c)).nfkd();
        let cased = decomposed.flat_map(char::to_lowercase).flat_map(char::to_uppercase).flat_map(char::to_lowercase);
        // The dot of the Turkish İ.
        cased.nfc().map(plain_punctuation).collect::<String>().replace("i\u{307}", "i")
    };
    let mut folded = String::with_capacity(lower.len());
    for c in lower.chars() {
        match c {
            // Without the zero bytes, Latin text in UTF-16 is readable.
            '\0' => {}
            // SQL doubles an apostrophe.
            '\'' if folded.ends_with('\'') => {}
            _ if !c.is_whitespace() && c != '+' => folded.push(c),
            _ if !folded.ends_with(' ') => folded.push(' '),
            _ => {}
        }
    }
    folded
}

/// The ASCII form of the apostrophes and dashes that word processors insert.
fn plain_punctuation(c: char) -> char {
    match c {
        '‘' | '’' | '\u{2bc}' => '\'',
        '\u{2010}'..='\u{2015}' | '\u{2212}' => '-',
        _ => c,
    }
}

fn is_invisible(c: char) -> bool {
    matches!(c, '\u{ad}' | '\u{34f}' | '\u{61c}' | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}'..='\u{206f}')
        || matches!(c, '\u{fe00}'..='\u{fe0f}' | '\u{feff}' | '\u{e0000}'..='\u{e007f}')
}
