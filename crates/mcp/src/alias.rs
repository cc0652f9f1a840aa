//! Gives a server request ids that the client cannot choose. With the client's own, a request could take the id of a call that is running,
//! cancelled or failed, and receive that call's result without its redactions.

use std::hash::{BuildHasher, RandomState};
use std::sync::LazyLock;
use std::sync::atomic::{AtomicI64, Ordering};

use serde_json::json;

use super::content::at;
use super::message::{Id, Kind, Message};

/// The member of `_meta` with the id of a `subscriptions/listen`.
pub const SUBSCRIPTION: &str = "io.modelcontextprotocol/subscriptionId";

/// The id under which a server knows a client's request.
#[derive(Debug, Clone)]
pub struct Alias {
    client: Id,
    number: i64,
    is_subscription: bool,
}

/// The next id of this process. The count starts at random, because gateway replicas share sessions.
fn next_number() -> i64 {
    static NEXT: LazyLock<AtomicI64> =
        LazyLock::new(|| AtomicI64::new(i64::from(RandomState::new().hash_one(()) as u32)));
    // Some servers read an id as a signed 32-bit integer, or take 0 for no id.
    NEXT.fetch_add(1, Ordering::Relaxed) % i64::from(i32::MAX) + 1
}

/// Replaces the value at a path if `is_meant` accepts it, and returns whether it did. All other bytes stay.
fn replace(text: &mut String, path: &[&str], is_meant: impl Fn(&str) -> bool, id: &Id) -> bool {
    let Some(old) = at(text, path).filter(|old| is_meant(old)) else { return false };
    let start = old.as_ptr().addr() - text.as_ptr().addr();
    text.replace_range(start..start + old.len(), &id.json().to_string());
    true
}

impl Alias {
    /// A new alias for a request.
    pub fn new(client: Id, method: &str) -> Alias {
        Alias { client, number: next_number(), is_subscription: method == "subscriptions/listen" }
    }

    /// The client's id.
    pub const fn client_id(&self) -> &Id {
        &self.client
    }

    /// The id for the server.
    pub const fn number(&self) -> i64 {
        self.number
    }

    /// The number that a server means by an id. Some return `14` as `"14"`.
    pub fn number_of(id: &Id) -> Option<i64> {
        match id {
            Id::Number(number) => Some(*number),
            Id::Text(text) => text.parse().ok(),
        }
    }

    /// Whether the server's notifications name the request.
    pub(super) const fn is_subscription(&self) -> bool {
        self.is_subscription
    }

    /// The request as the server gets it.
    pub fn request(&self, mut request: String) -> String {
        replace(&mut request, &["id"], |_| true, &Id::Number(self.number));
        request
    }

    /// The client's cancellation of the request as the server gets it.
    pub(super) fn forwarded_cancellation(&self, mut cancellation: String) -> String {
        replace(&mut cancellation, &["params", "requestId"], |_| true, &Id::Number(self.number));
        cancellation
    }

    /// A cancellation of the request.
    pub fn cancellation(&self, reason: &str) -> String {
        let params = json!({"requestId": self.number, "reason": reason});
        json!({"jsonrpc": "2.0", "method": "notifications/cancelled", "params": params}).to_string()
    }

    /// Writes the client's id wherever a server's message names the request. Returns whether the message is its response.
    pub fn restore(&self, text: &mut String) -> bool {
        let (is_response, is_cancellation) = match Message::read(text).map(|message| message.kind) {
            Ok(Kind::Answer { .. }) => (true, false),
            Ok(Kind::Notification { method, .. }) => (false, method == "notifications/cancelled"),
            // The id of a server's request is its own.
            _ => return false,
        };
        let is_meant = |id: &str| id.trim_matches('"').parse() == Ok(self.number);
        if self.is_subscription {
            replace(
                text,
                &[if is_response { "result" } else { "params" }, "_meta", SUBSCRIPTION],
                is_meant,
                &self.client,
            );
        }
        // A server ends a subscription in this way. Its other cancellations name its own requests.
        if self.is_subscription && is_cancellation {
            replace(text, &["params", "requestId"], is_meant, &self.client);
        }
        is_response && replace(text, &["id"], is_meant, &self.client)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn restored(alias: &Alias, text: &str) -> (bool, String) {
        let mut text = text.replace('N', &alias.number.to_string());
        (alias.restore(&mut text), text.replace(&alias.number.to_string(), "N"))
    }

    #[test]
    fn only_the_id_changes_and_it_is_new_each_time() {
        let alias = || Alias::new(Id::Text("a\"".to_owned()), "tools/call");
        let (first, second) = (alias(), alias());
        assert_ne!(first.number, second.number);
        let request = r#" {"params":{"id":1.50}, "\u0069d" : "a\"" ,"method":"tools/call"}"#;
        assert_eq!(first.request(request.to_owned()), request.replace(r#""a\"""#, &first.number.to_string()));
        for id in ["N", r#""N""#] {
            let response = restored(&first, &format!(r#"{{"result":{{"id":N}}, "id": {id} }}"#));
            assert_eq!(response, (true, r#"{"result":{"id":N}, "id": "a\"" }"#.to_owned()));
        }
    }

    #[test]
    fn other_messages_are_no_response_and_stay_as_they_are() {
        let alias = Alias::new(Id::Number(0), "tools/call");
        let cancellation = r#"{"method":"notifications/cancelled","params":{"requestId":N}}"#;
        for text in [r#"{"id":0,"result":{}}"#, r#"{"id":N,"method":"roots/list"}"#, cancellation, "N", ""] {
            assert_eq!(restored(&alias, text), (false, text.to_owned()));
        }
    }

    #[test]
    fn a_subscription_is_named_by_the_clients_id() {
        let alias = Alias::new(Id::Number(0), "subscriptions/listen");
        let meta = format!(r#""_meta":{{"{SUBSCRIPTION}":N}}"#);
        for (is_response, text) in [
            (false, format!(r#"{{"method":"notifications/tools/list_changed","params":{{{meta}}}}}"#)),
            (false, format!(r#"{{"method":"notifications/cancelled","params":{{"requestId":N,{meta}}}}}"#)),
            (true, format!(r#"{{"id":N,"result":{{{meta}}}}}"#)),
        ] {
            assert_eq!(restored(&alias, &text), (is_response, text.replace('N', "0")));
        }
    }
}
