//! Finding texts in payloads.

use assent_calls::{SearchError, TextSearch};

fn find(text: &str, payload: &[u8]) -> Option<bool> {
    TextSearch::new(&[text]).unwrap().find(payload).map(|found| found.is_whole)
}

#[test]
fn a_name_is_found_in_every_spelling() {
    let utf16: Vec<u8> = "Jürgen Müller".encode_utf16().flat_map(u16::to_le_bytes).collect();
    let payloads: [&[u8]; 15] = [
        br#"{"a": "Dear\nJ\u00fcrgen M\u00FCller\n"}"#,
        br#"{"text": "{\"a\": \"{\\\"b\\\": \\\"J\\\\u00fcrgen M\\\\u00fcller\\\"}\"}"}"#,
        "JÜRGEN\r\n  MÜLLER".as_bytes(),
        "Ju\u{308}rgen\u{a0}Mu\u{308}l\u{ad}ler".as_bytes(),
        "Ｊürgen Mül\u{200b}ler".as_bytes(),
        b"https://x/?q=J%C3%BCrgen+M%c3%bcller&a=100%",
        b"next=%3Fq%3DJ%25C3%25BCrgen%2520M%25C3%25BCller",
        b"<b>J&uuml;rgen&nbsp;M&#xFC;ller</b>",
        br"b'J\xc3\xbcrgen M\xc3\xbcller'",
        b"J\xfcrgen M\xfcller",
        br#"{"as": "base64", "file": {"base64": "SGkgSvxyZ2VuIE38bGxlcg=="}}"#,
        br#""{\"base64\":\"SGkgSvxyZ2VuIE38bGxlcg==\"}""#,
        &utf16,
        "\x01\0\0\0AJürgen Müller".as_bytes(),
        br#"{"cut": "\ud83d J\u00fcrgen M\u00fcller \u00"#,
    ];
    for payload in payloads {
        assert_eq!(find("jürgen  Müller", payload), Some(true), "{}", String::from_utf8_lossy(payload));
    }
    for (text, payload) in [
        ("Strauß", "STRAUSS"),
        ("ΟΔΥΣΣΕΥΣ", "οδυσσευς"),
        ("ismail", "İSMAİL"),
        ("𠮷田", r#""\ud842\udfb7\u7530さん""#),
        ("O'Brien", "O’Brien"),
        ("O'Brien-Weiß", "name = 'O''Brien\u{2011}Weiß'"),
        ("zoe@example.org", r"Write to zoe@example.org.\nThanks"),
        (r"CORP\nancy", r#""CORP\\nancy""#),
        ("a+b@x.com", "to=a%2Bb%40x.com"),
        ("müller", "müller2024_final.pdf"),
    ] {
        assert_eq!(find(text, payload.as_bytes()), Some(true), "{text}");
    }
}

#[test]
fn other_people_are_not_whole_matches() {
    for (text, payload, expected) in [
        ("C-1001", "C-10012", Some(false)),
        ("C-1001", "C-1001-2", Some(false)),
        ("zoe@example.org", "not.zoe@example.org zoe@example.org.uk", Some(false)),
        ("Ann", "planning", Some(false)),
        ("Ann", r#""Ann\u00e9e" "Ann\\u00e9e""#, Some(false)),
        ("Ann", "planning with Ann.", Some(true)),
        ("Jose", "Jose\u{301}", None),
        ("Müller", "Muller", None),
    ] {
        assert_eq!(find(text, payload.as_bytes()), expected, "{text} in {payload}");
    }
    assert_eq!(TextSearch::new(&["a", " \u{200b}"]).unwrap_err(), SearchError::Empty);
}

#[test]
fn an_excerpt_is_short_and_decoded() {
    let payload = format!(r"{} M\u00fcller \u00e4", "é".repeat(99));
    let found = TextSearch::new(&["other", "Müller"]).unwrap().find(payload.as_bytes()).unwrap();
    assert_eq!(found.excerpt, format!("…{} müller ä", "é".repeat(23)));
}

#[test]
fn a_memory_key_that_an_sdk_hashed_is_found() {
    let key = |text: &str| format!("sha256:{}", assent_ledger::hash::sha256(&[text.as_bytes()]));
    for stored in ["Jürgen Müller", "Ju\u{308}rgen Mu\u{308}ller", "jürgen müller"] {
        assert_eq!(find(" JÜRGEN MÜLLER", key(stored).as_bytes()), Some(true), "{stored}");
    }
    assert_eq!(find("Jürgen Müller", key("Jürgen Möller").as_bytes()), None);
}
