//! Spellings of a URL that servers read differently from a policy, and the one spelling that they do not.

use url::Url;

/// Headers by which frameworks replace the method or the path.
pub const OVERRIDES: [&str; 5] =
    ["x-http-method-override", "x-http-method", "x-method-override", "x-original-url", "x-rewrite-url"];

/// Whether a byte means the same in a URL whether it is percent-encoded or not.
pub fn is_unreserved(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || b"-._~".contains(&byte)
}

/// Percent-encodes every byte that is neither unreserved nor in `kept`.
pub fn encode(text: &str, kept: &[u8]) -> String {
    let written = |byte: u8| {
        if is_unreserved(byte) || kept.contains(&byte) { char::from(byte).to_string() } else { format!("%{byte:02X}") }
    };
    text.bytes().map(written).collect()
}

/// Decodes the escapes of the ASCII bytes that `decodes` accepts, and writes all others in upper case.
fn decode(text: &str, decodes: impl Fn(u8) -> bool) -> String {
    let mut parts = text.split('%');
    let mut decoded = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let escape =
            part.split_at_checked(2).filter(|(digits, _)| digits.bytes().all(|digit| digit.is_ascii_hexdigit()));
        match escape.and_then(|(digits, rest)| Some((u8::from_str_radix(digits, 16).ok()?, rest))) {
            Some((byte, rest)) if byte.is_ascii() && decodes(byte) => {
                decoded.push_str(&format!("{}{rest}", char::from(byte)))
            }
            Some((byte, rest)) => decoded.push_str(&format!("%{byte:02X}{rest}")),
            None => decoded.push_str(&format!("%{part}")),
        }
    }
    decoded
}

/// A path, query or form with its escapes in upper case and with non-ASCII characters encoded. Clients differ in both, and no server does.
pub fn with_uniform_escapes(text: &str) -> String {
    let ascii: Vec<u8> = (0..=127).collect();
    encode(&decode(text, |_| false), &ascii)
}

/// Encodes each `%` that starts no escape: decoding its neighbours could complete one.
fn encode_stray_percent(text: &str) -> String {
    let is_escape =
        |part: &str| part.get(..2).is_some_and(|digits| digits.bytes().all(|digit| digit.is_ascii_hexdigit()));
    let mut parts = text.split('%');
    let first = parts.next().unwrap_or_default().to_owned();
    parts.fold(first, |encoded, part| encoded + if is_escape(part) { "%" } else { "%25" } + part)
}

/// Whether a text has a `.` or `..` segment for any server: one that decodes up to twice, splits at backslashes, or drops `;` parameters.
pub fn has_dot_segment(text: &str) -> bool {
    let decoded = decode(&decode(text, |_| true), |_| true);
    decoded.split(['/', '\\']).any(|segment| matches!(segment.split([';', '\0']).next(), Some("." | "..")))
}

/// Checks that every server reads a path as it is written. `is_lenient` accepts encoded slashes, empty segments and `;`, which some APIs need.
pub fn check_path(path: &str, is_lenient: bool) -> Result<(), String> {
    let upper = decode(path, |_| false);
    let cause = if !path.starts_with('/')
        || path.contains(|c: char| c.is_control() || "\\# ".contains(c))
        || upper.contains("%00")
    {
        "does not start with a slash, or has a backslash, a space, a # or a control character"
    } else if encode_stray_percent(path) != path {
        "has a % that does not start an escape"
    } else if has_dot_segment(path) {
        "has a . or .. segment"
    } else if decode(path, is_unreserved) != upper {
        "percent-encodes a character that needs no encoding"
    } else if !is_lenient && ["%2F", "%5C", "//", ";"].iter().any(|spelling| upper.contains(spelling)) {
        "has %2F, %5C, // or ; (`lenient_paths` in the gateway's configuration accepts them)"
    } else {
        return Ok(());
    };
    Err(format!("the path is ambiguous: it {cause}"))
}

/// Checks that a query or form does not hide letters or digits from a policy's patterns.
pub fn check_query(query: &str) -> Result<(), String> {
    if decode(query, |byte| byte.is_ascii_alphanumeric()) == decode(query, |_| false) && !query.contains('#') {
        return Ok(());
    }
    Err("the query or form is ambiguous: it has a #, or percent-encodes a letter or digit".to_owned())
}

/// Parses an `http` or `https` URL without user name or password. Errors do not quote it, since it may contain a key.
pub fn parse(text: &str) -> Result<Url, String> {
    let form = "the URL must begin with http:// or https://";
    let url = Url::parse(text).map_err(|error| format!("{form} and name a host: {error}"))?;
    if !["http", "https"].contains(&url.scheme()) || !url.username().is_empty() || url.password().is_some() {
        return Err(format!("{form} and contain no user name"));
    }
    Ok(url)
}

/// The one spelling of a URL: exactly what is requested, with nothing left for a server to resolve.
pub fn normalize(text: &str, is_lenient: bool) -> Result<String, String> {
    let mut url = parse(text)?;
    url.set_fragment(None);
    if let Some(host) =
        url.domain().filter(|host| host.ends_with('.')).map(|host| host.trim_end_matches('.').to_owned())
    {
        url.set_host(Some(&host)).map_err(|error| format!("the URL's host is invalid: {error}"))?;
    }
    url.set_path(&decode(&encode_stray_percent(url.path()), is_unreserved));
    url.set_query(url.query().map(|query| decode(&encode_stray_percent(query), is_unreserved)).as_deref());
    check_path(url.path(), is_lenient)?;
    check_query(url.query().unwrap_or_default())?;
    // An empty path has only one reading, too.
    Ok(if url.as_str().strip_suffix('/') == Some(text) { text.to_owned() } else { url.into() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_has_one_spelling() {
        for (text, normal) in [
            ("https://a.example", "https://a.example"),
            ("https://a.example/x?to=http://b.example/&q=a+b%26", "https://a.example/x?to=http://b.example/&q=a+b%26"),
            ("HTTPS://A.example.:443/public/../%61dmin#top", "https://a.example/admin"),
            ("https://a.example\\public/%2e%2E/ad\tmin?%61ll=%c3%a4", "https://a.example/admin?all=%C3%A4"),
            ("http://a.example/100%/%%365", "http://a.example/100%25/%2565"),
            ("http://0x7f.1/", "http://127.0.0.1/"),
        ] {
            assert_eq!(normalize(text, false).unwrap(), normal);
            assert_eq!(normalize(normal, false).unwrap(), normal);
        }
        for text in [
            "file:///etc/hostname",
            "http://user@a.example/",
            "a.example/x",
            "http://a.example/x/..%2Fadmin",
            "http://a.example/x/..;/admin",
            "http://a.example/%252e%252e/admin",
        ] {
            assert!(normalize(text, true).is_err(), "{text}");
        }
    }

    #[test]
    fn paths_that_servers_resolve_differently_are_refused() {
        for path in ["/", "/a/b.txt", "/a/", "/K%C3%b6ln/a%20b", "/.well-known/x", "/a..b/..."] {
            assert_eq!(check_path(path, false), Ok(()), "{path}");
        }
        for path in
            ["", "admin", "/x/../admin", "/./admin", "/%61dmin", "/%u0061dmin", "/x\\admin", "/admin%00", "/admin#"]
        {
            assert!(check_path(path, true).is_err(), "{path}");
        }
        for path in ["//admin", "/admin%2fusers", "/admin;x/users"] {
            assert!(check_path(path, false).is_err() && check_path(path, true).is_ok(), "{path}");
        }
    }
}
