//! A URL template and two arguments, apart at zero bytes: no argument changes a fixed origin, adds a segment or a parameter, or has a second spelling.
#![no_main]
#![allow(dead_code, reason = "modules of other crates")]

// The gateway's modules import `assent_sdk::json`.
extern crate self as assent_sdk;

#[path = "../../../gateway/src/arguments.rs"]
mod arguments;
#[path = "../../../sdk/rust/src/json.rs"]
mod json;
#[path = "../../../gateway/src/template.rs"]
mod template;
#[path = "../../../gateway/src/url_syntax.rs"]
mod url_syntax;
#[path = "../../../gateway/src/url_template.rs"]
mod url_template;

use arguments::{Argument, Arguments};
use libfuzzer_sys::fuzz_target;
use url_template::UrlTemplate;

fuzz_target!(|text: &str| {
    let mut parts = text.split('\0');
    let Some(template) = parts.next() else { return };
    if let Ok(normal) = url_syntax::normalize(template, false) {
        assert_eq!(url_syntax::normalize(&normal, false), Ok(normal));
    }
    let Ok(template) = UrlTemplate::parse(template) else { return };
    let values = parts.map(|value| Argument::Text(value.to_owned()));
    let arguments = Arguments(["a", "b"].map(str::to_owned).into_iter().zip(values).collect());
    let Ok(url) = template.fill(&arguments, false, |_| Ok("key".to_owned())) else { return };
    assert!(url.username().is_empty() && url.password().is_none());
    if let Some(sample) = template.sample() {
        assert!(!template.has_fixed_origin() || url.origin() == sample.origin());
        assert_eq!(url.path().matches('/').count(), sample.path().matches('/').count());
        assert_eq!(
            url.query().map(|query| query.matches('&').count()),
            sample.query().map(|query| query.matches('&').count())
        );
        assert_eq!(url.fragment().is_some(), sample.fragment().is_some());
    }
});
