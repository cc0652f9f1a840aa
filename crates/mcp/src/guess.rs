//! What a tool seems to do, by its name and its server's annotations. Where they leave a doubt, the more harmful reading wins.

use serde::{Deserialize, Serialize};

const READ: &str = "get list read search find fetch query describe show view count check echo lookup";
const WRITE: &str = "create add write update edit set move rename append insert put save replace modify change patch upsert mark tag \
                     assign copy import archive restore apply commit checkin make sync enable start toggle lock unlock register increment fix";
const DESTROY: &str = "delete remove drop destroy purge clear kill run exec execute eval reset rm rmdir del unlink erase wipe truncate \
                       overwrite prune flush shred trash discard cancel terminate revoke disable deactivate suspend ban uninstall install \
                       shutdown reboot restart stop rollback revert shell bash sudo chmod chown";
const SEND: &str = "send post publish email mail notify pay transfer deploy invite share charge wire refund purchase buy sell checkout \
                    withdraw deposit payout spend donate trade swap bid subscribe unsubscribe reserve submit upload push merge forward \
                    reply tweet sms approve grant sign";
/// Verbs that are more often nouns. They act unless a reading verb has them as its object, as in `get_order`.
const SEND_OR_NOUN: &str = "order book bill payment";
/// Words between two verbs.
const CONJUNCTIONS: &str = "and or then";

/// What a tool seems to do.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Guess {
    /// Changes nothing.
    Read,
    /// Changes what can be changed back.
    Write,
    /// Destroys, or runs whatever it is told.
    Destroy,
    /// Reaches others, or moves money.
    Send,
    /// Nothing hints at it.
    Nothing,
}

/// What a server says about a tool, none of it proven.
#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct Annotations {
    read_only_hint: Option<bool>,
    destructive_hint: Option<bool>,
}

/// The words of `sendMail`, `send-mail`, `SEND_MAIL` or `SMTPSend`, in lower case.
fn words(name: &str) -> Vec<String> {
    let (mut text, mut before, mut rest) = (String::new(), ' ', name.chars().peekable());
    while let Some(c) = rest.next() {
        if c.is_uppercase() && (!before.is_uppercase() || rest.peek().is_some_and(|next| next.is_lowercase())) {
            text.push(' ');
        }
        text.extend(if c.is_alphabetic() { c } else { ' ' }.to_lowercase());
        before = c;
    }
    let text = format!(" {} ", text.split_whitespace().collect::<Vec<_>>().join(" "));
    let text = text.replace(" check out ", " checkout ").replace(" check in ", " checkin ");
    text.split_whitespace().map(str::to_owned).collect()
}

fn has(words: &[String], list: &str) -> bool {
    words.iter().any(|word| list.split(' ').any(|known| known == word))
}

pub(super) fn guess(name: &str, annotations: &Annotations) -> Guess {
    if annotations.read_only_hint == Some(true) {
        return Guess::Read;
    }
    let words = words(name);
    // In `find_and_book` the second part does not read.
    let mut parts = words.split(|word| has(std::slice::from_ref(word), CONJUNCTIONS));
    let acts_by_noun = parts.clone().any(|part| has(part, SEND_OR_NOUN) && !has(part, READ));
    match (annotations.destructive_hint, annotations.read_only_hint) {
        _ if has(&words, SEND) => Guess::Send,
        _ if has(&words, DESTROY) => Guess::Destroy,
        _ if acts_by_noun => Guess::Send,
        _ if has(&words, WRITE) => Guess::Write,
        (Some(true), _) => Guess::Destroy,
        (_, None) if parts.all(|part| has(part, READ)) => Guess::Read,
        (Some(false), _) => Guess::Write,
        (None, _) => Guess::Nothing,
    }
}
