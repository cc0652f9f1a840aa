//! HTML fragments. Recorded text enters the page only through [`value`], [`escape`] and [`escape_lines`].

use assent_ledger::ids::Time;

use crate::is_hidden;

/// Rows of a description list: a label and its content, both HTML.
#[derive(Default)]
pub struct Facts(Vec<(String, String)>);

impl Facts {
    /// Adds a row, unless its content is empty.
    pub fn add(&mut self, label: &str, content: impl Into<String>) -> &mut Self {
        let content = content.into();
        if !content.is_empty() {
            self.0.push((label.to_owned(), content));
        }
        self
    }

    pub fn html(&self) -> String {
        let rows = self.0.iter().map(|(label, content)| format!("<dt>{label}</dt><dd>{content}</dd>\n"));
        if self.0.is_empty() { String::new() } else { format!("<dl>\n{}</dl>\n", rows.collect::<String>()) }
    }
}

/// A recorded value. It is set off from the page's own words, so that it cannot pass for them.
pub fn value(text: &str) -> String {
    format!("<code>{}</code>", escape(text))
}

/// Recorded values, separated by commas.
pub fn values<'a>(texts: impl IntoIterator<Item = &'a str>) -> String {
    texts.into_iter().map(value).collect::<Vec<_>>().join(", ")
}

/// Text on one line.
pub fn escape(text: &str) -> String {
    escape_except(text, &[])
}

/// Text that keeps its line breaks and tabs.
pub fn escape_lines(text: &str) -> String {
    escape_except(text, &['\n', '\t'])
}

fn escape_except(text: &str, kept: &[char]) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '&' => out.push_str("&amp;"),
            '<' => out.push_str("&lt;"),
            '>' => out.push_str("&gt;"),
            '"' => out.push_str("&quot;"),
            '\'' => out.push_str("&#39;"),
            c if is_hidden(c) && !kept.contains(&c) => out.push_str(&format!("<mark>U+{:04X}</mark>", u32::from(c))),
            c => out.push(c),
        }
    }
    out
}

/// A preformatted block. Browsers drop one newline after the start tag, so the content's own first newline survives.
pub fn block(html: &str) -> String {
    format!("<pre>\n{html}</pre>\n")
}

/// A time, truncated to the second.
pub fn time(time: Time) -> String {
    exact_time(Time(time.unix_seconds().saturating_mul(1_000_000)))
}

/// A time, with its fraction of a second if it has one.
pub fn exact_time(time: Time) -> String {
    format!("<time>{} UTC</time>", time.to_string().replace(".000000", "").replace('T', " ").replace('Z', ""))
}

/// A link to an entry in the timeline.
pub fn entry_link(seq: u64) -> String {
    format!("<a href=\"#entry-{seq}\">entry {seq}</a>")
}

/// A number with the matching form of a noun.
pub fn count(number: usize, singular: &str, plural: &str) -> String {
    format!("{number} {}", if number == 1 { singular } else { plural })
}
