//! The page of a report. It runs no script and loads nothing.

mod activity;
mod closing;
mod content;
mod layout;
mod records;
mod style;
mod summary;

pub use content::Content;

use super::period::calendar_name;
use crate::FORMAT_ELEMENT;
use crate::v1::html::{Facts, escape, exact_time, value};

pub fn render(content: &Content<'_>) -> String {
    let Content { figures, .. } = content;
    [
        head(content),
        summary::html(content),
        summary::assertions(content.results, content.losses),
        activity::calls(figures),
        activity::oversight(figures),
        activity::executions(&figures.executions),
        activity::memory(figures),
        activity::events(figures),
        records::policy(figures),
        records::access(figures),
        records::refusals(figures),
        records::interventions(figures),
        records::content(figures),
        records::retention(content),
        records::entry_types(figures),
        closing::html(content),
    ]
    .concat()
}

fn head(content: &Content<'_>) -> String {
    let selector = &content.statement.selector;
    let name = selector.since.zip(selector.until).and_then(|(since, until)| calendar_name(since, until));
    let suffix = name.map(|name| format!(", {name}")).unwrap_or_default();
    let start = selector.since.map_or("the creation of the tenant".to_owned(), exact_time);
    let end =
        selector.until.map_or(", with no end".to_owned(), |until| format!(" until just before {}", exact_time(until)));
    let mut facts = Facts::default();
    facts.add("Tenant", value(&selector.tenant)).add("Period", format!("From {start}{end}"));
    facts.add("Ledger", value(content.checkpoint.origin.as_str()));
    // The footer is a CSS string, which has other escapes than HTML.
    let footer = selector.tenant.replace(|c: char| !c.is_ascii_alphanumeric() && !"-_.".contains(c), "?");
    format!(
        "<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n{FORMAT_ELEMENT} content=\"assent {}\">\n\
         <meta name=\"viewport\" content=\"width=device-width\">\n\
         <meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; style-src 'unsafe-inline'\">\n\
         <title>AI agent activity report: {}{suffix}</title>\n\
         <style>{}@page {{ @bottom-left {{ content: \"AI agent activity report: {footer}{suffix}\" }} }}\n</style>\n\
         <header>\n<p class=\"eyebrow\">Assent ledger</p>\n<h1>AI agent activity report{suffix}</h1>\n{}</header>\n\
         <p class=\"lead\">This report covers the tool calls that went through Assent, and no others. Its figures are computed from \
         signed ledger entries. Anyone can edit a page, so <a href=\"#verify\">verify this one</a> before you rely on it.</p>\n",
        content.statement.format.name(),
        escape(&selector.tenant),
        style::STYLE,
        facts.html(),
    )
}
