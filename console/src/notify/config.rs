//! The operator's list of notification endpoints. Errors never quote an address or a secret.

use std::path::{Path, PathBuf};

use assent_ledger::ids::TenantId;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::{Deserialize, Serialize};
use url::Url;
use zeroize::Zeroizing;

use super::limits::{
    ADDRESS_BYTES_MAX, CHAT_PER_MINUTE, ENDPOINTS_MAX, NAME_BYTES_MAX, PER_MINUTE, QUEUE, QUEUE_DEFAULT,
    RECIPIENTS_MAX, SECRET_BYTES, WEBHOOK_PER_MINUTE,
};
use super::smtp::Mail;
use crate::feed::notice::{Notice, NoticeType};

/// The value of `tenants` that selects every tenant.
const ALL_TENANTS: &str = "*";
/// The role of a request that needs a person and names no role.
const DEFAULT_ROLE: &str = "approver";
/// The types that an endpoint gets by default.
const EVENTS: [NoticeType; 3] =
    [NoticeType::ApprovalRequested, NoticeType::RunQuarantined, NoticeType::KillSwitchEngaged];
/// The types that only e-mail gets by default, because existing receivers do not expect them.
const FOLLOW_UPS: [NoticeType; 3] = [NoticeType::VoteNeeded, NoticeType::ApprovalExpiring, NoticeType::ApprovalEnded];

/// The message format of an endpoint.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Format {
    Webhook,
    Slack,
    Teams,
    Email,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    #[serde(default)]
    notify: Vec<Section>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Section {
    name: String,
    kind: Format,
    url: Option<String>,
    url_file: Option<PathBuf>,
    secret_file: Option<PathBuf>,
    tenants: Vec<String>,
    events: Option<Vec<NoticeType>>,
    per_minute: Option<u32>,
    queue: Option<u32>,
    ca: Option<PathBuf>,
    proxy: Option<String>,
    #[serde(default)]
    allow_http: bool,
    roles: Option<Vec<String>>,
    from: Option<String>,
    to: Option<Vec<String>>,
    username: Option<String>,
    password_file: Option<PathBuf>,
    starttls: Option<bool>,
}

/// A validated endpoint. It has no `Debug`, because its address may be a secret.
pub(super) struct Endpoint {
    pub(super) name: String,
    pub(super) format: Format,
    pub(super) url: Url,
    /// Signing secrets: more than one during a rotation.
    pub(super) secrets: Vec<Zeroizing<Vec<u8>>>,
    pub(super) tenants: Vec<String>,
    pub(super) events: Vec<NoticeType>,
    /// The roles whose requests it gets; `None` for all requests.
    pub(super) roles: Option<Vec<String>>,
    /// `None` unless the format is e-mail.
    pub(super) mail: Option<Mail>,
    pub(super) per_minute: u32,
    pub(super) queue: u32,
    /// Certificate authorities in PEM, trusted instead of the system's.
    pub(super) ca: Option<Zeroizing<String>>,
    pub(super) proxy: Option<Url>,
}

impl Endpoint {
    /// Whether the endpoint receives this tenant's notifications.
    pub(super) fn serves(&self, tenant: &str) -> bool {
        self.tenants.iter().any(|listed| listed == ALL_TENANTS || listed == tenant)
    }

    /// Whether the endpoint receives this notice. Roles select only among the notices about requests.
    pub(super) fn wants(&self, notice: &Notice) -> bool {
        let needs_any_person = notice.required != Some(0) && notice.people_roles().is_empty();
        let is_needed = |role: &String| notice.roles.contains(role) || (needs_any_person && role == DEFAULT_ROLE);
        let has_role = notice.approval.is_none() || self.roles.as_ref().is_none_or(|roles| roles.iter().any(is_needed));
        has_role && self.serves(&notice.tenant) && self.events.contains(&notice.kind)
    }
}

/// Reads the file. Its relative paths are relative to its directory.
pub(super) fn read(path: &Path) -> Result<Vec<Endpoint>, String> {
    let text = read_text(path)?;
    parse(&text, path.parent().unwrap_or(Path::new("."))).map_err(|error| format!("{}: {error}", path.display()))
}

fn parse(text: &str, directory: &Path) -> Result<Vec<Endpoint>, String> {
    let file: File = toml::from_str(text).map_err(|error| {
        // The error's own rendering quotes the line, and its message may quote a misplaced address.
        let before = error.span().and_then(|span| text.get(..span.start)).unwrap_or_default();
        let words = error.message().split(' ').map(|word| if word.contains("://") { "(address)" } else { word });
        format!("line {}: {}", before.matches('\n').count() + 1, words.collect::<Vec<_>>().join(" "))
    })?;
    if !(1..=ENDPOINTS_MAX).contains(&file.notify.len()) {
        return Err(format!("list 1 to {ENDPOINTS_MAX} endpoints, each in a [[notify]] section"));
    }
    let mut endpoints: Vec<Endpoint> = Vec::new();
    for (section, number) in file.notify.into_iter().zip(1..) {
        let name = section.name.clone();
        let is_plain = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte));
        if !is_plain || !(1..=NAME_BYTES_MAX).contains(&name.len()) {
            return Err(format!("endpoint {number}: name must be 1 to {NAME_BYTES_MAX} letters, digits, `-` or `_`"));
        }
        if endpoints.iter().any(|endpoint| endpoint.name == name) {
            return Err(format!("two endpoints are named {name}; rename one"));
        }
        endpoints.push(section.validate(directory).map_err(|error| format!("endpoint {name}: {error}"))?);
    }
    Ok(endpoints)
}

impl Section {
    fn validate(self, directory: &Path) -> Result<Endpoint, String> {
        let schemes = if self.kind == Format::Email { ["smtps", "smtp"] } else { WEB };
        let url = match (&self.url, &self.url_file) {
            (Some(url), None) => address("url", url, schemes)?,
            (None, Some(path)) => address("the content of url_file", &read_text(&directory.join(path))?, schemes)?,
            _ => return Err("set either url or url_file".to_owned()),
        };
        if url.scheme() == "http" && !self.allow_http && !assent_platform::http::is_loopback(&url) {
            return Err("the address is not encrypted; use https, or set allow_http = true".to_owned());
        }
        let secrets = match (self.kind, &self.secret_file) {
            (Format::Webhook, Some(path)) => secrets(&read_text(&directory.join(path))?)?,
            (Format::Webhook, None) => {
                return Err("set secret_file; create the file with `echo whsec_$(openssl rand -base64 32)`".to_owned());
            }
            (_, Some(_)) => return Err("only webhooks are signed; remove secret_file".to_owned()),
            (_, None) => Vec::new(),
        };
        let is_tenant = |name: &String| name == ALL_TENANTS || TenantId::check(name).is_ok();
        if self.tenants.is_empty() || !self.tenants.iter().all(is_tenant) {
            return Err(r#"tenants must list tenant names, or "*" for all tenants"#.to_owned());
        }
        let (mail, all) = (self.mail(&url, directory)?, [EVENTS, FOLLOW_UPS].concat());
        let events = self.events.unwrap_or_else(|| if mail.is_some() { all.clone() } else { EVENTS.to_vec() });
        if events.is_empty() || !events.iter().all(|event| all.contains(event)) {
            return Err(format!("events must list some of {}", serde_json::json!(all)));
        }
        if self
            .roles
            .as_ref()
            .is_some_and(|roles| roles.is_empty() || roles.iter().any(|role| role.is_empty() || role == "*"))
        {
            return Err("roles must list role names; remove it to get all requests".to_owned());
        }
        let default_rate = if self.kind == Format::Webhook { WEBHOOK_PER_MINUTE } else { CHAT_PER_MINUTE };
        let (per_minute, queue) = (self.per_minute.unwrap_or(default_rate), self.queue.unwrap_or(QUEUE_DEFAULT));
        for (key, value, range) in [("per_minute", per_minute, PER_MINUTE), ("queue", queue, QUEUE)] {
            if !range.contains(&value) {
                return Err(format!("{key} must be {} to {}", range.start(), range.end()));
            }
        }
        let ca = self.ca.map(|path| read_text(&directory.join(path))).transpose()?;
        let proxy = self.proxy.map(|proxy| address("proxy", &proxy, WEB)).transpose()?;
        let Section { name, kind: format, tenants, roles, .. } = self;
        Ok(Endpoint { name, format, url, secrets, tenants, events, roles, mail, per_minute, queue, ca, proxy })
    }

    fn mail(&self, url: &Url, directory: &Path) -> Result<Option<Mail>, String> {
        let Section { from, to, username, password_file, starttls, .. } = self;
        if self.kind != Format::Email {
            let is_set =
                from.is_some() || to.is_some() || username.is_some() || password_file.is_some() || starttls.is_some();
            let message = r#"from, to, username, password_file and starttls need kind = "email""#;
            return if is_set { Err(message.to_owned()) } else { Ok(None) };
        }
        let has_more =
            !url.username().is_empty() || url.password().is_some() || url.path().len() > 1 || url.query().is_some();
        if has_more || url.host_str().is_none_or(str::is_empty) || self.proxy.is_some() {
            return Err("e-mail takes a url such as smtp://HOST:587 or smtps://HOST:465, and no proxy".to_owned());
        }
        let from =
            from.clone().filter(|from| is_mailbox(from)).ok_or("from must be an address such as assent@example.com")?;
        let to = to.clone().filter(|to| (1..=RECIPIENTS_MAX).contains(&to.len()) && to.iter().all(|to| is_mailbox(to)));
        let to =
            to.ok_or_else(|| format!("to must list 1 to {RECIPIENTS_MAX} ASCII addresses such as ada@example.com"))?;
        let starttls = starttls.unwrap_or(true);
        let account = match (username, password_file) {
            (None, None) => None,
            (Some(_), Some(_)) if !starttls && url.scheme() == "smtp" => {
                return Err("a password is sent only over TLS; remove starttls = false".to_owned());
            }
            (Some(user), Some(path)) => {
                let text = read_text(&directory.join(path))?;
                let password = text.trim_start_matches('\u{feff}').trim_end_matches(['\r', '\n']);
                Some((user.clone(), Zeroizing::new(password.to_owned())))
            }
            _ => return Err("set both username and password_file, or neither".to_owned()),
        };
        Ok(Some(Mail { from, to, account, starttls }))
    }
}

/// Whether an address can go into a command and a header without quoting.
fn is_mailbox(text: &str) -> bool {
    let consists = |part: &str, others: &[u8]| {
        part.split('.')
            .all(|atom| !atom.is_empty() && atom.bytes().all(|b| b.is_ascii_alphanumeric() || others.contains(&b)))
    };
    let is_valid = |(local, domain)| consists(local, b"!#$%&'*+-/=?^_`{|}~") && consists(domain, b"-");
    text.len() <= ADDRESS_BYTES_MAX && text.split_once('@').is_some_and(is_valid)
}

fn read_text(path: &Path) -> Result<Zeroizing<String>, String> {
    std::fs::read_to_string(path).map(Zeroizing::new).map_err(|error| match path.to_string_lossy() {
        name if name.contains("://") || name.contains("whsec_") => {
            "a key that names a file contains an address or a secret; move that value into a file".to_owned()
        }
        name => format!("cannot read {name}: {error}"),
    })
}

const WEB: [&str; 2] = ["https", "http"];

/// A URL with one of the schemes, the first of which is recommended.
fn address(what: &str, text: &str, schemes @ [best, _]: [&str; 2]) -> Result<Url, String> {
    let url = Url::parse(text.trim()).map_err(|error| format!("{what} is not a URL: {error}"))?;
    // The parser drops an empty port, which usually comes from an unset variable.
    let authority = text.trim().split(['/', '\\', '?', '#']).skip(1).find(|part| !part.is_empty());
    if authority.is_some_and(|authority| authority.ends_with(':')) {
        return Err(format!("{what} has an empty port; add the number, or remove the colon"));
    }
    if schemes.contains(&url.scheme()) { Ok(url) } else { Err(format!("{what} must start with {best}://")) }
}

fn secrets(text: &str) -> Result<Vec<Zeroizing<Vec<u8>>>, String> {
    let decode = |line: &str| {
        let bytes = Zeroizing::new(STANDARD.decode(line.strip_prefix("whsec_")?).ok()?);
        SECRET_BYTES.contains(&bytes.len()).then_some(bytes)
    };
    let secrets: Option<Vec<_>> = text.split_whitespace().map(decode).collect();
    secrets.filter(|secrets| !secrets.is_empty()).ok_or_else(|| {
        let (least, most) = (SECRET_BYTES.start(), SECRET_BYTES.end());
        format!("each line of secret_file must be whsec_ followed by {least} to {most} bytes in base64")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const SLACK: &str = "[[notify]]\nname = 'chat'\nkind = 'slack'\ntenants = ['acme']\n";
    const MAIL: &str = "[[notify]]\nname = 'mail'\nkind = 'email'\ntenants = ['acme']\nurl = 'smtp://mail.example'\n\
                        from = 'assent@example.com'\nto = [\"o'brien+x@example.com\"]\n";
    const URL: &str = "url = 'https://hooks.example/SECRET'\n";

    #[test]
    fn mistakes_are_named_without_quoting_an_address() {
        for (text, expected) in [
            (String::new(), "list 1 to 256 endpoints"),
            (SLACK.to_owned(), "endpoint chat: set either url or url_file"),
            (format!("{SLACK}url = 'https://hooks.example/SECRET"), "line 5: "),
            (format!("{SLACK}{URL}queue = 'https://hooks.example/SECRET'"), "line 6: "),
            (format!("{SLACK}url_file = 'https://hooks.example/SECRET'"), "move that value into a file"),
            (format!("{SLACK}url = 'http://hooks.example/SECRET'"), "allow_http"),
            (format!("{SLACK}url = 'http://127.0.0.1:/SECRET'"), "url has an empty port"),
            (format!("{SLACK}{URL}proxy = 'http://[::1]:'"), "proxy has an empty port"),
            (format!("{SLACK}url = 'file:///SECRET'"), "must start with https://"),
            (format!("{SLACK}{URL}{SLACK}{URL}"), "two endpoints are named chat"),
            (format!("{SLACK}{URL}events = ['test']"), "events must list"),
            (format!("{SLACK}{URL}roles = []"), "roles must list"),
            (format!("{SLACK}{URL}to = ['ada@example.com']"), "need kind = \"email\""),
            (MAIL.replace("smtp:", "https:"), "must start with smtps://"),
            (MAIL.replace("//", "//ada:SECRET@"), "e-mail takes a url"),
            (MAIL.replace("+x", "\\r\\nDATA"), "to must list"),
            (MAIL.replace("assent@", "Assent <assent@"), "from must be"),
            (format!("{MAIL}username = 'ada'"), "set both username and password_file"),
            (format!("{MAIL}username = 'ada'\npassword_file = 'p'\nstarttls = false"), "only over TLS"),
            (format!("{SLACK}{URL}per_minute = 0"), "per_minute must be 1 to"),
            (format!("{SLACK}{URL}tenant = 'acme'"), "unknown field `tenant`"),
            (format!("{SLACK}{URL}").replace("'acme'", ""), "tenants must list"),
            (format!("{SLACK}{URL}").replace("slack", "webhook"), "set secret_file"),
        ] {
            let error = parse(&text, Path::new("")).err().unwrap();
            assert!(error.contains(expected) && !error.contains("SECRET"), "{text}: {error}");
        }
    }

    #[test]
    fn a_secret_has_the_standard_prefix_and_length() {
        let secret = |bytes: usize| format!("whsec_{}\n", STANDARD.encode(vec![7; bytes]));
        assert_eq!(secrets(&(secret(24) + &secret(64))).unwrap().len(), 2);
        for wrong in [String::new(), secret(23), secret(65), secret(32).replace("whsec_", "")] {
            assert!(secrets(&wrong).is_err(), "{wrong}");
        }
    }
}
