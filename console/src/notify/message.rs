//! The body of a notification in each format. Text from agents goes only into fields that are not interpreted as markup.

use std::time::{Duration, UNIX_EPOCH};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use super::config::Format;
use super::smtp::Mail;
use crate::feed::notice::Notice;

const LINK_TEXT: &str = "Open in the Assent console";

/// The HTTP request body for a notice. `console` is the console's public address.
pub(super) fn body(format: Format, notice: &Notice, console: &str) -> Value {
    let link = format!("{console}{}", notice.path());
    match format {
        Format::Slack => slack(notice, &link),
        Format::Teams => teams(notice, &link),
        _ => webhook(notice, &link),
    }
}

/// The mail for a notice. Its headers contain no text from an agent, and its body is plain text.
pub(super) fn mail(Mail { from, to, .. }: &Mail, endpoint: &str, notice: &Notice, console: &str) -> String {
    // Mail programs make links of addresses in plain text, so the console's comes first and the others are broken.
    let inert = |value: &str| {
        value.replace(char::is_control, " ").replace("://", ":\u{200b}//").replace("www.", "www\u{200b}.")
    };
    let facts: String = notice.facts().iter().map(|(label, value)| format!("{label}: {}\r\n", inert(value))).collect();
    let text = STANDARD.encode(format!(
        "{}.\r\n\r\n{LINK_TEXT}:\r\n{console}{}\r\n\r\n{facts}",
        notice.title(),
        notice.path()
    ));
    let body: String = text.as_bytes().chunks(76).map(|line| String::from_utf8_lossy(line) + "\r\n").collect();
    let date = httpdate::fmt_http_date(UNIX_EPOCH + Duration::from_micros(notice.time.0)).replace("GMT", "+0000");
    let domain = from.rsplit('@').next().unwrap_or_default();
    let mut headers = vec![
        format!("From: Assent <{from}>"),
        format!("To: {}", to.join(",\r\n ")),
        format!("Subject: [{}] {}", if notice.tenant.is_empty() { "Assent" } else { &notice.tenant }, notice.title()),
        format!("Date: {date}"),
        format!("Message-ID: <{}.{endpoint}@{domain}>", notice.id),
        "Auto-Submitted: auto-generated\r\nMIME-Version: 1.0".to_owned(),
        "Content-Type: text/plain; charset=utf-8\r\nContent-Transfer-Encoding: base64".to_owned(),
    ];
    headers.extend(notice.request_id().map(|request| format!("References: <{request}.{endpoint}@{domain}>")));
    format!("{}\r\n\r\n{body}", headers.join("\r\n"))
}

fn webhook(notice: &Notice, link: &str) -> Value {
    let mut data = json!({
        "tenant": Some(&notice.tenant).filter(|tenant| !tenant.is_empty()),
        "seq": notice.seq,
        "agent": notice.agent,
        "tool": notice.tool,
        "run": notice.run,
        "rules": notice.rules,
        "approval": notice.approval,
        "expires": notice.expires.map(|time| time.to_string()),
        "roles": Some(notice.people_roles()).filter(|roles| !roles.is_empty()),
        "reviewers": Some(notice.reviewers()).filter(|reviewers| !reviewers.is_empty()),
        "automated_vote": notice.automated_vote,
        "required": notice.required,
        "votes": notice.votes,
        "outcome": notice.outcome,
        "trigger": notice.trigger,
        "target": notice.target,
        "actor": notice.actor,
        "url": link,
    });
    if let Some(fields) = data.as_object_mut() {
        fields.retain(|_, value| !value.is_null());
    }
    json!({"type": notice.kind, "timestamp": notice.time.to_string(), "data": data})
}

fn slack(notice: &Notice, link: &str) -> Value {
    let plain = |text: &str| {
        let text = text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
        json!({"type": "plain_text", "text": text, "emoji": false})
    };
    let mut blocks = vec![json!({"type": "header", "text": plain(notice.title())})];
    // A block per fact: an escaped subject can be longer than a field may be.
    let fact =
        |(label, value): &(&str, String)| json!({"type": "section", "text": plain(&format!("{label}: {value}"))});
    blocks.extend(notice.facts().iter().map(fact));
    // A link, because Slack expects the app to acknowledge a click on a button.
    blocks.push(json!({"type": "section", "text": {"type": "mrkdwn", "text": format!("<{link}|{LINK_TEXT}>")}}));
    json!({"text": notice.title(), "blocks": blocks, "unfurl_links": false, "unfurl_media": false})
}

fn teams(notice: &Notice, link: &str) -> Value {
    let mut body =
        vec![json!({"type": "TextBlock", "text": notice.title(), "weight": "Bolder", "size": "Medium", "wrap": true})];
    // TextBlock and FactSet interpret Markdown. TextRun does not, but it expands {{DATE(..)}} and {{TIME(..)}}.
    body.extend(notice.facts().iter().map(|(label, value)| {
        json!({"type": "RichTextBlock", "spacing": "Small", "inlines": [
            {"type": "TextRun", "text": format!("{label}: "), "weight": "Bolder"},
            {"type": "TextRun", "text": value.replace('{', "{\u{200b}")},
        ]})
    }));
    json!({"type": "message", "attachments": [{
        "contentType": "application/vnd.microsoft.card.adaptive",
        "content": {
            "$schema": "http://adaptivecards.io/schemas/adaptive-card.json",
            "type": "AdaptiveCard",
            "version": "1.4",
            "body": body,
            "actions": [{"type": "Action.OpenUrl", "title": LINK_TEXT, "url": link}],
        },
    }]})
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::feed::notice::NoticeType;

    const HOSTILE: &str = "MARK<!channel>|<https://evil.example|x>[x](https://evil.example){{DATE(2020)}}";

    /// Each object whose text contains the hostile string.
    fn carriers(value: &Value) -> Vec<&Value> {
        match value {
            Value::Array(items) => items.iter().flat_map(carriers).collect(),
            Value::Object(fields) if fields.values().filter_map(Value::as_str).any(|text| text.contains("MARK")) => {
                vec![value]
            }
            Value::Object(fields) => fields.values().flat_map(carriers).collect(),
            _ => Vec::new(),
        }
    }

    #[test]
    fn agents_text_is_inert_in_chats() {
        let text = || Some(HOSTILE.to_owned());
        let kind = NoticeType::RunQuarantined;
        let notice = Notice { kind, agent: text(), tool: text(), run: text(), ..Notice::default() };
        let link = format!("https://console.example{}", notice.path());
        assert!(!link.contains(['<', '>', '|', '(', ')', '{', '!']), "{link}");
        for (format, plain, live) in [(Format::Slack, "plain_text", "<"), (Format::Teams, "TextRun", "{{")] {
            let body = body(format, &notice, "https://console.example");
            let (links, texts): (Vec<_>, Vec<_>) =
                carriers(&body).into_iter().partition(|carrier| carrier.to_string().contains(&link));
            assert_eq!((links.len(), texts.len()), (1, 3), "{body}");
            for carrier in texts {
                assert_eq!(carrier["type"], plain);
                assert!(!carrier["text"].as_str().unwrap().contains(live), "{carrier}");
            }
        }
    }
}
