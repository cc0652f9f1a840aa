//! The requests of tools with and without `arguments`.

use super::*;

const FORM: &str = "method = 'POST'\nheaders.content-type = 'application/x-www-form-urlencoded'\n";

/// The target, headers and body of a call, separated by spaces.
fn sent(settings: &str, arguments: &str) -> Result<String, String> {
    let url = if settings.contains("url =") { "" } else { "url = 'http://a.test/'\n" };
    let settings: HttpSettings = toml::from_str(&format!("{url}{settings}")).map_err(|error| error.to_string())?;
    let (placement, arguments) = (Placement::new(&settings)?, Arguments::parse(arguments).unwrap());
    let url = UrlTemplate::parse(&settings.url)?.fill(&*placement.for_url(&arguments)?, false, |_| Ok("s".into()))?;
    let Request { url, headers, body } = placement.request(url, &arguments)?;
    let headers = headers.iter().map(|(name, value)| format!(" {name}:{}", value.to_str().unwrap()));
    let body = body.map(|body| format!(" {}", String::from_utf8_lossy(&body))).unwrap_or_default();
    let target = url[url::Position::BeforePath..].to_owned();
    Ok(format!("{target}{}{body}", headers.collect::<String>()).replace("%5B", "[").replace("%5D", "]"))
}

#[track_caller]
fn fails(settings: &str, arguments: &str, cause: &str) {
    let result = sent(settings, arguments);
    assert!(result.as_ref().is_err_and(|error| error.contains(cause)), "{settings} {arguments}: {result:?}");
}

#[test]
fn without_a_list_the_method_decides() {
    let arguments = r#"{"a":[1,"x y*~"],"b[c]":true,"b[d]":1,"e[]":2,"n":null}"#;
    let pairs = "a=1&a=x+y*%7E&b[c]=true&b[d]=1&e[]=2";
    assert_eq!(sent("url = 'http://a.test/?v=1&v=2'", arguments).unwrap(), format!("/?v=1&v=2&{pairs}"));
    assert_eq!(sent(FORM, arguments).unwrap(), format!("/ {pairs}"));
    assert_eq!(sent("method = 'DELETE'", arguments).unwrap(), format!("/ {arguments}"));
    assert_eq!(sent("method = 'PUT'\nheaders.content-type = 'text/plain'\nheaders.k = '{k}'", "{}").unwrap(), "/ {}");
    assert_eq!(sent("method = 'PUT'", r#"{"a.b":1,"a_b":2}"#).unwrap(), r#"/ {"a.b":1,"a_b":2}"#);
}

#[test]
fn each_style_is_written_as_openapi_defines_it() {
    let (list, object) = (r#"{"a":[1,"x&y"]}"#, r#"{"a":{"r":1,"s":"t","u":null}}"#);
    for (place, style, of_list, of_object) in [
        ("query", "repeat", "/?a=1&a=x%26y", "/?r=1&s=t"),
        ("query", "comma", "/?a=1,x%26y", "/?a=r,1,s,t"),
        ("query", "space", "/?a=1%20x%26y", "/?a=r%201%20s%20t"),
        ("query", "pipe", "/?a=1%7Cx%26y", "/?a=r%7C1%7Cs%7Ct"),
        ("query", "deep", "/?a[]=1&a[]=x%26y", "/?a[r]=1&a[s]=t"),
        ("header", "comma", "/ a:1,x&y", "/ a:r,1,s,t"),
        ("header", "pairs", "/ a:1,x&y", "/ a:r=1,s=t"),
        ("header", "json", r#"/ a:[1,"x&y"]"#, r#"/ a:{"r":1,"s":"t","u":null}"#),
    ] {
        let settings = format!("method = 'DELETE'\narguments.a = {{ in = '{place}', style = '{style}' }}");
        assert_eq!([list, object].map(|arguments| sent(&settings, arguments).unwrap()), [of_list, of_object]);
        assert_eq!(["{}", r#"{"a":null}"#].map(|arguments| sent(&settings, arguments).unwrap()), ["/", "/"]);
    }
    let deep = "arguments.a = { in = 'query', style = 'deep', name = 'items' }";
    assert_eq!(sent(deep, r#"{"a":[{"p":{"q":1}},{"r":[2]}]}"#).unwrap(), "/?items[0][p][q]=1&items[1][r][]=2");
    assert_eq!(sent("url = 'http://a.test/{a}'\narguments.a = 'path'", list).unwrap(), "/1%2Cx%26y");
}

#[test]
fn a_body_is_one_argument_or_several() {
    let whole = "arguments = { b = 'body', why = 'none' }";
    for body in ["[1.50,null]", r#""text""#, "7", "false", r#"{"a":null}"#] {
        let arguments = format!(r#"{{"b":{body},"why":"x"}}"#);
        assert_eq!(sent(&format!("method = 'PUT'\n{whole}"), &arguments).unwrap(), format!("/ {body}"));
    }
    assert_eq!(sent(&format!("method = 'PUT'\n{whole}"), "{}").unwrap(), "/");
    let text = format!("method = 'PUT'\nheaders.Content-Type = 'text/csv'\n{whole}");
    assert_eq!(sent(&text, r#"{"b":"ä,\"b\"\n"}"#).unwrap(), "/ ä,\"b\"\n");
    fails(&text, r#"{"b":{}}"#, "must be a string");
    let form = format!("{FORM}arguments.b = {{ in = 'body', fields = {{ m = 'deep', 't[]' = 'repeat' }} }}");
    assert_eq!(
        sent(&form, r#"{"b":{"j":{},"m":{"k":"v w"},"t[]":[1,2]}}"#).unwrap(),
        "/ j=%7B%7D&m[k]=v+w&t[]=1&t[]=2"
    );
    fails(&form, r#"{"b":"amount=5000"}"#, "must be an object");
    let fields = "arguments = { a = 'field', b = { in = 'field', name = 'c' }, q = 'query' }";
    let arguments = r#"{"a":null,"b":[1,2],"q":3}"#;
    assert_eq!(sent(&format!("method = 'PUT'\n{fields}"), arguments).unwrap(), r#"/?q=3 {"a":null,"c":[1,2]}"#);
    assert_eq!(sent(&format!("{FORM}{fields}"), arguments).unwrap(), "/?q=3 c=1&c=2");
}

#[test]
fn no_second_spelling_sets_a_parameter() {
    let whole = format!("{FORM}arguments.b = 'body'");
    for other in [
        "a_b[]",
        "a_b[0]",
        "a_b[x][y]",
        "A_B[]",
        "a.b",
        "a b",
        "a[b",
        "[a_b]",
        "a_b]",
        "!a_b",
        ".a_b",
        " a_b",
        "a_b\\u0000",
        "_method",
    ] {
        let arguments = format!(r#"{{"a_b":1,"{other}":5000}}"#);
        assert!(sent("", &arguments).is_err() && sent(FORM, &arguments).is_err(), "{other}");
        assert!(sent(&whole, &format!(r#"{{"b":{arguments}}}"#)).is_err(), "{other}");
        assert!(sent("url = 'http://a.test/{a_b}'", &arguments).is_err(), "{other}");
        assert!(sent("url = 'http://a.test/?a_b=1'", &format!(r#"{{"{other}":5000}}"#)).is_err(), "{other}");
    }
    fails("url = 'http://a.test/?account=1'", r#"{"account.id":2}"#, "part of the tool's URL");
    assert!(sent("url = 'http://a.test/?format=json'", r#"{"_format":1}"#).is_ok());
    let declared = "arguments = { type = 'query', q = { in = 'query', style = 'repeat', members = ['_type'] } }";
    assert_eq!(sent(declared, r#"{"q":{"_type":1}}"#).unwrap(), "/?_type=1");
    fails(FORM, r#"{"a[b]":1,"a[b][]":5000}"#, "already set");
    fails(&whole, r#"{"b":{"amount[]":5000}}"#, "bracket");
    fails("method = 'POST'", r#"{"_method":"DELETE"}"#, "method");
    let tool = "method = 'POST'\nurl = 'http://a.test/{id}?key=1'\n\
                arguments = { n = 'query', o = { in = 'query', style = 'repeat', members = ['N', 'id', 'key', 'D.x', 'd.x'] }, d = { in = 'query', style = 'deep' }, \
                c = { in = 'query', style = 'comma' }, h = 'header', b = 'body' }";
    for (more, cause) in [
        (r#""n[]":5000"#, "no argument n[]"),
        (r#""o":{"N":5000}"#, "already set by the argument n"),
        (r#""o":{"id":2}"#, "already set by the argument id"),
        (r#""o":{"key":2}"#, "already set by the tool's URL"),
        (r#""o":{"D.x":2}"#, "part of the argument d"),
        (r#""o":{"d.x":2},"d":{"y":1}"#, "part of the argument d"),
        (r#""n":{"force":true}"#, "no `style`"),
        (r#""d":{"x][y":1}"#, "bracket"),
        (r#""d":{"x":1,"X":2}"#, "already set"),
        (r#""n":1,"b":{"n":5000}"#, "already set"),
        (r#""b":{"C":5000}"#, "use that instead"),
        (r#""b":{"d.x":5000}"#, "that argument's `members`"),
        (r#""c":["public,private"]"#, "delimiter"),
        (r#""c":[]"#, "empty list"),
        (r#""h":"a\r\nhost: b""#, "printable ASCII"),
        (r#""h":"admin ""#, "printable ASCII"),
    ] {
        fails(tool, &format!(r#"{{"id":1,{more}}}"#), cause);
    }
    fails("", &format!(r#"{{"{}":[{}1]}}"#, "n".repeat(10_000), "1,".repeat(1_000)), "would exceed");
    let padded = format!(r#"{{"a":[{}1],"dry_run":true}}"#, "1,".repeat(998));
    fails("url = 'http://a.test/?key=1'", &padded, "after the first 1000");
}

#[test]
fn a_parameter_belongs_to_one_object() {
    let spread = |name, more| format!("arguments.{name} = {{ in = 'query', style = 'repeat'{more} }}\n");
    let tool = spread("f", ", members = ['status']") + &spread("o", "");
    assert_eq!(sent(&tool, r#"{"f":{"status":1},"o":{"page.size":2}}"#).unwrap(), "/?status=1&page.size=2");
    fails(&tool, r#"{"f":{"force":1}}"#, "no member force");
    fails(&tool, r#"{"o":{"Status":1}}"#, "a member of f");
    assert_eq!(sent(&tool, r#"{"o":{"_":1,"_o":2}}"#).unwrap(), "/?_=1&_o=2");
    fails(&tool, r#"{"o":{"_status":1}}"#, "clear status");
    fails(&tool, r#"{"o":{"_Status.x":1}}"#, "clear Status.x");
    fails(&tool, r#"{"o":{"status.0":1}}"#, "a member of f");
    fails(&(spread("f", "") + &spread("o", "")), r#"{"o":{"status":1}}"#, "list the `members`");
    fails(&(tool.clone() + &spread("g", ", members = ['status']")), r#"{"g":{"status":1}}"#, "a member of f");
    let with_body = format!("method = 'POST'\narguments.b = 'body'\n{tool}");
    fails(&with_body, r#"{"o":{"amount":1}}"#, "list the `members`");
    fails(&with_body, r#"{"b":{"status":1}}"#, "that argument's `members`");
    fails("arguments.f = { in = 'query', members = ['a'] }", "{}", "no effect");
    let form =
        format!("{FORM}arguments = {{ q = 'query', b = {{ in = 'body', fields = {{ m = 'repeat', d = 'deep' }} }} }}");
    fails(&form, r#"{"b":{"m":{"amount":5000}}}"#, "put them in b");
    fails(&form, r#"{"b":{"d":{"y":1},"d.admin":1}}"#, "part of the field d");
    fails(&form, r#"{"b":{"q.status":1}}"#, "part of the argument q");
}

#[test]
fn settings_that_cannot_work_are_rejected() {
    for name in [
        "Authorization",
        "HOST",
        "cookie",
        "Content_Length",
        "X-HTTP-Method-Override",
        "X-Forwarded-Host",
        "X-Original-Method",
    ] {
        fails(&format!("arguments.a = {{ in = 'header', name = '{name}' }}"), "{}", "no argument may set");
    }
    for (settings, cause) in [
        ("headers.X-Team = 'a'\narguments.x_team = 'header'", "already configured"),
        ("secret_headers.x-key = 'file'\narguments.X-Key = 'header'", "already configured"),
        ("url = 'http://a.test/?key={secret:k}'\narguments.KEY = 'query'", "already set"),
        ("arguments.a = 'body'", "no body"),
        ("arguments.a = 'path'", "placeholder"),
        ("arguments.a = 'cookie'", "unknown variant"),
        ("arguments.a = { in = 'header', style = 'deep' }", "style"),
        ("method = 'PUT'\narguments = { a = 'body', b = 'field' }", "whole body"),
        ("method = 'PUT'\nheaders.content-type = 'text/plain; charset=utf-7'\narguments.a = 'body'", "UTF-8"),
    ] {
        fails(settings, "{}", cause);
    }
}
