//! Reads JSON-RPC messages. A message that two parsers could read differently is refused: the receiver could find something in it that was not
//! decided here.

use std::borrow::Cow;
use std::collections::BTreeMap;

use assent_sdk::json;
use serde::Deserialize;
use serde_json::json;
use serde_json::value::RawValue;

/// Numbers up to here are the same to every reader of JSON.
const INTEGER_MAX: u64 = 1 << 53;
/// Most messages in a batch.
const BATCH_MAX: usize = 1_000;
/// The members of a message.
const ENVELOPE: [&str; 6] = ["jsonrpc", "id", "method", "params", "result", "error"];
/// The parameters of `tools/call`.
const CALL_PARAMS: [&str; 6] = ["name", "arguments", "_meta", "task", "inputResponses", "requestState"];
/// Methods whose spelling decides how a message is governed.
const GOVERNED: [&str; 4] = ["tools/call", "tools/list", "sampling/createMessage", "elicitation/create"];

/// A message error: the reason why a line cannot be parsed, for standard error and for the client.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct MessageError(String);

/// A request's id, the same for each way to write it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Id {
    /// A number.
    Number(i64),
    /// A text.
    Text(String),
}

/// A line: one message, or a batch of them as protocol versions up to 2025-03-26 allow it.
#[derive(Debug)]
pub struct Line<'a> {
    /// Whether the messages stand in a list.
    pub is_batch: bool,
    /// What the line holds.
    pub messages: Vec<Message<'a>>,
}

/// One message.
#[derive(Debug)]
pub struct Message<'a> {
    /// As it was written.
    pub text: &'a str,
    /// What it is.
    pub kind: Kind<'a>,
}

/// What a message is.
#[derive(Debug)]
pub enum Kind<'a> {
    /// Wants an answer.
    Request {
        /// What the answer will be known by.
        id: Id,
        /// What is asked for.
        method: Cow<'a, str>,
        /// With what.
        params: Option<&'a str>,
    },
    /// Wants none.
    Notification {
        /// What it is about.
        method: Cow<'a, str>,
        /// With what.
        params: Option<&'a str>,
    },
    /// Answers a request.
    Answer {
        /// The request; an error may belong to none.
        id: Option<Id>,
        /// What came of it.
        result: Option<&'a str>,
        /// Or why nothing did.
        error: Option<&'a str>,
    },
}

impl MessageError {
    /// With a reason.
    pub fn new(why: impl std::fmt::Display) -> MessageError {
        MessageError(why.to_string())
    }
}

impl<'a> Line<'a> {
    /// Reads a line without its end.
    ///
    /// # Errors
    /// When readers could disagree about what it says.
    pub fn read(text: &'a str) -> Result<Line<'a>, MessageError> {
        // Some readers end a line here, and what follows would be a message of its own to them.
        if text.contains('\r') {
            return Err(MessageError::new("it contains a carriage return"));
        }
        if !text.trim_start().starts_with('[') {
            return Ok(Line { is_batch: false, messages: vec![Message::read(text)?] });
        }
        // Counting first allocates nothing.
        if serde_json::from_str::<Vec<serde::de::IgnoredAny>>(text).map_err(MessageError::new)?.len() > BATCH_MAX {
            return Err(MessageError::new(format!("a batch has more than {BATCH_MAX} messages")));
        }
        let elements: Vec<&'a RawValue> = serde_json::from_str(text).map_err(MessageError::new)?;
        let messages = elements.into_iter().map(|element| Message::read(element.get())).collect::<Result<_, _>>()?;
        Ok(Line { is_batch: true, messages })
    }
}

impl<'a> Message<'a> {
    /// Reads one message that is not framed by lines, such as an HTTP body.
    ///
    /// # Errors
    /// When parsers could disagree about what it says.
    pub fn read(text: &'a str) -> Result<Message<'a>, MessageError> {
        json::check_names(text, &ENVELOPE).map_err(MessageError::new)?;
        let members = json::members(text).map_err(MessageError::new)?;
        let member = |name: &str| members.iter().find(|(known, _)| known == name).map(|(_, value)| *value);
        let given = |name: &str| member(name).filter(|value| value.get() != "null");
        let id = given("id").map(Id::read).transpose()?;
        let [params, result, error] = ["params", "result", "error"].map(|name| given(name).map(RawValue::get));
        let Some(method) = given("method") else {
            let result = result.or(member("result").filter(|_| error.is_none()).map(RawValue::get));
            if result.is_some() == error.is_some() {
                return Err(MessageError::new("it must have a method, a result or an error, and only one of them"));
            }
            return Ok(Message { text, kind: Kind::Answer { id, result, error } });
        };
        if result.or(error).is_some() {
            return Err(MessageError::new("it has a method, and also a result or an error"));
        }
        let method: String = serde_json::from_str(method.get()).map_err(MessageError::new)?;
        check_method(&method, params)?;
        let kind = match id {
            Some(id) => Kind::Request { id, method: method.into(), params },
            None => Kind::Notification { method: method.into(), params },
        };
        Ok(Message { text, kind })
    }

    /// Whether this is a structured log line that only resembles a message: it has no `jsonrpc`, and members that no message has.
    pub fn is_log_line(&self) -> bool {
        let members = json::members(self.text).unwrap_or_default();
        let is_odd = |(name, value): &(String, &RawValue)| {
            !ENVELOPE.contains(&name.as_str()) || (name == "error" && value.get().starts_with('"'))
        };
        !members.iter().any(|(name, _)| name == "jsonrpc") && members.iter().any(is_odd)
    }
}

/// Refuses a method or parameter that a lenient server would take for another one.
fn check_method(method: &str, params: Option<&str>) -> Result<(), MessageError> {
    let folded = json::fold(method);
    if let Some(known) = GOVERNED.iter().find(|known| **known != method && known.eq_ignore_ascii_case(folded.trim())) {
        return Err(MessageError::new(format!("its method must be written exactly as {known}")));
    }
    let known: &[&str] = match method {
        "tools/call" => &CALL_PARAMS,
        "notifications/cancelled" => &["requestId"],
        _ => &["_meta"],
    };
    let object = params.filter(|params| params.starts_with('{'));
    object.map_or(Ok(()), |params| json::check_names(params, known)).map_err(MessageError::new)
}

impl Id {
    pub(super) fn read(value: &RawValue) -> Result<Id, MessageError> {
        #[derive(Deserialize)]
        #[serde(untagged)]
        enum RawId {
            Number(i64),
            Text(String),
        }
        match serde_json::from_str(value.get()) {
            Ok(RawId::Number(number)) if number.unsigned_abs() <= INTEGER_MAX => Ok(Id::Number(number)),
            Ok(RawId::Text(text)) => Ok(Id::Text(text)),
            _ => Err(MessageError::new("its id is neither a string nor an integer up to 2^53")),
        }
    }

    /// The id as JSON.
    pub fn json(&self) -> serde_json::Value {
        match self {
            Id::Number(number) => json!(number),
            Id::Text(text) => json!(text),
        }
    }
}

/// What a `tools/call` asks for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Call {
    /// The tool.
    pub tool: String,
    /// Its arguments, as they were written.
    pub arguments: String,
}

impl Call {
    /// Reads the parameters of a `tools/call`.
    ///
    /// # Errors
    /// When they name no tool, or something twice.
    pub fn read(params: Option<&str>) -> Result<Call, MessageError> {
        #[derive(Deserialize)]
        struct Params<'a> {
            name: String,
            #[serde(borrow)]
            arguments: Option<&'a RawValue>,
        }
        let params = params.unwrap_or("{}");
        json::check_names(params, &CALL_PARAMS).map_err(MessageError::new)?;
        let params: Params<'_> = serde_json::from_str(params).map_err(MessageError::new)?;
        let arguments = params.arguments.map_or("{}", RawValue::get).to_owned();
        Ok(Call { tool: params.name, arguments })
    }

    /// The same request with this call in the place of its own; everything else stays, such as what progress is reported under.
    ///
    /// # Errors
    /// When one of the two is no JSON.
    pub fn written_into(&self, request: &str) -> Result<String, MessageError> {
        let mut fields: BTreeMap<String, Box<RawValue>> = serde_json::from_str(request).map_err(MessageError::new)?;
        let params = fields.get("params").map_or("{}", |params| params.get());
        let mut params: BTreeMap<String, Box<RawValue>> = serde_json::from_str(params).map_err(MessageError::new)?;
        let raw = |text: String| RawValue::from_string(text).map_err(MessageError::new);
        params.insert("name".to_owned(), raw(json!(self.tool).to_string())?);
        params.insert("arguments".to_owned(), raw(self.arguments.clone())?);
        fields.insert("params".to_owned(), raw(serde_json::to_string(&params).map_err(MessageError::new)?)?);
        serde_json::to_string(&fields).map_err(MessageError::new)
    }
}

/// A line without its end.
///
/// # Errors
/// When it is not UTF-8.
pub fn text_of(line: &[u8]) -> Result<&str, MessageError> {
    let line = line.strip_suffix(b"\n").unwrap_or(line);
    let text = core::str::from_utf8(line.strip_suffix(b"\r").unwrap_or(line));
    text.map_err(MessageError::new)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn kinds(text: &str) -> Vec<String> {
        let line = Line::read(text).unwrap();
        let kind = |message: &Message<'_>| match &message.kind {
            Kind::Request { id, method, .. } => format!("{method} {id:?}"),
            Kind::Notification { method, .. } => method.clone().into_owned(),
            Kind::Answer { id, result, .. } => format!("answer {id:?} {result:?}"),
        };
        line.messages.iter().map(kind).collect()
    }

    #[test]
    fn messages_are_told_apart_however_they_are_written() {
        assert_eq!(kinds(r#"{"id":7,"method":"ping"}"#), ["ping Number(7)"]);
        assert_eq!(kinds(r#" { "m\u0065thod" : "tools\/call", "id" : "\u0061" } "#), [r#"tools/call Text("a")"#]);
        assert_eq!(kinds(r#"{"id":null,"method":"x"}"#), ["x"]);
        assert_eq!(
            kinds(r#"[{"method":"a"},{"id":-1,"result":{"b": 1.0}}]"#),
            ["a", r#"answer Some(Number(-1)) Some("{\"b\": 1.0}")"#]
        );
        assert_eq!(kinds("[]"), [""; 0]);
    }

    #[test]
    fn what_readers_could_disagree_about_is_not_read() {
        for text in [
            "",
            "null",
            "7",
            r#"{"method":"ping","method":"tools/call","id":1}"#,
            r#"{"id":1,"id":2,"result":{}}"#,
            r#"{"id":1.0,"method":"x"}"#,
            r#"{"id":9007199254740993,"method":"x"}"#,
            r#"{"id":[1],"method":"x"}"#,
            "{\"params\":\r{\"method\":\"tools/call\"}\r}",
            r#"[[{"method":"x"}]]"#,
            r#"[[1,"tools/call",{"name":"a"},null,null]]"#,
            r#"{"id":1,"method":"ping","Method":"tools/call"}"#,
            r#"{"id":1,"Method":"tools/call"}"#,
            r#"{"id":1,"method":"Tools/Call"}"#,
            r#"{"id":1,"method":"tools/call","params":{"name":"a","Name":"b"}}"#,
            r#"{"id":1,"method":"tools/call","params":{"name":"a","argument\u017f":{}}}"#,
            r#"{"id":1,"method":"ping","method\u0000":"tools/call"}"#,
            r#"{"id":1,"result":{},"error":{}}"#,
            r#"{"id":1,"result":{},"method":"x"}"#,
            r#"{"id":3,"level":"info"}"#,
            r#"{"method":"x"} {"method":"y"}"#,
        ] {
            assert!(Line::read(text).is_err(), "{text}");
        }
        assert!(Call::read(Some(r#"{"name":"a","name":"b"}"#)).is_err());
        assert!(Call::read(Some(r#"{"name":"a","arguments":{},"arguments":{"x":1}}"#)).is_err());
        assert!(Call::read(None).is_err() && Call::read(Some(r#"["a",{}]"#)).is_err());
    }

    #[test]
    fn a_log_line_is_no_message() {
        let is_log_line = |text| Message::read(text).unwrap().is_log_line();
        assert!(is_log_line(r#"{"level":"warn","id":3,"result":"ok"}"#) && is_log_line(r#"{"id":3,"error":"no"}"#));
        assert!(
            !is_log_line(r#"{"id":3,"result":null}"#) && !is_log_line(r#"{"jsonrpc":"2.0","id":3,"result":1,"x":1}"#)
        );
    }

    #[test]
    fn a_replaced_call_keeps_the_rest_of_its_request() {
        let request = r#"{"jsonrpc":"2.0","id":3,"method":"tools/call","params":{"_meta":{"progressToken":1e2},"name":"a","arguments":{"x":1.50}}}"#;
        let Kind::Request { params, .. } = &Line::read(request).unwrap().messages[0].kind else { panic!() };
        assert_eq!(Call::read(*params).unwrap(), Call { tool: "a".to_owned(), arguments: r#"{"x":1.50}"#.to_owned() });
        let call = Call { tool: "b\"".to_owned(), arguments: r#"{"y": 2.0}"#.to_owned() };
        assert_eq!(
            call.written_into(request).unwrap(),
            r#"{"id":3,"jsonrpc":"2.0","method":"tools/call","params":{"_meta":{"progressToken":1e2},"arguments":{"y": 2.0},"name":"b\""}}"#
        );
    }
}
