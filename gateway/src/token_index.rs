//! Finds access tokens in text. There are thousands and they change all the time, so an automaton would have to be rebuilt too often.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::{Arc, Weak};

use assent_ledger::hash::{Hash, sha256};

use crate::workloads::claims;

/// `{"` in base64.
const JWT_START: &str = "eyJ";
/// The claims in which providers name the client or the audience of an access token.
const CLIENT_CLAIMS: [&str; 5] = ["client_id", "azp", "appid", "cid", "aud"];
/// The bytes by which a token is looked up. They are its last, because all JWTs of an issuer begin alike.
pub const TAIL_BYTES: usize = 6;
/// The latest tokens that are found even if the gateway has dropped them. At most twice as many are kept.
const RECENT_TOKENS: u64 = 10_000;
/// The filter has 2 to the power of this many bits, of which a full index sets about 4 %.
const FILTER_BITS_LOG2: u32 = 22;

/// The last `TAIL_BYTES` of a text.
type Tail = u64;

fn shifted(tail: Tail, byte: u8) -> Tail {
    (tail << 8 | Tail::from(byte)) & ((1 << (8 * TAIL_BYTES)) - 1)
}

/// The word and the mask of a tail in the filter, by Fibonacci hashing.
fn filter_bit(tail: Tail) -> (usize, u64) {
    let bit = tail.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> (u64::BITS - FILTER_BITS_LOG2);
    ((bit / 64) as usize, 1 << (bit % 64))
}

/// The digests of tokens, in each of their encodings.
#[derive(Default)]
pub struct TokenIndex {
    /// The gateway's client ids, and the audiences that it requests.
    pub clients: BTreeSet<String>,
    spellings: BTreeMap<Hash, Spelling>,
    tails: Tails,
    added: u64,
}

/// The tails of spellings with their lengths, behind a Bloom filter that rules out most places in a text.
#[derive(Default)]
struct Tails {
    lengths: BTreeSet<(Tail, usize)>,
    filter: Vec<u64>,
}

impl Tails {
    fn insert(&mut self, spelling: &Spelling) {
        self.lengths.insert((spelling.tail, spelling.length));
        self.filter.resize(1 << (FILTER_BITS_LOG2 - 6), 0);
        let (word, mask) = filter_bit(spelling.tail);
        self.filter.get_mut(word).into_iter().for_each(|word| *word |= mask);
    }

    fn may_contain(&self, tail: Tail) -> bool {
        let (word, mask) = filter_bit(tail);
        self.filter.get(word).is_some_and(|word| word & mask != 0)
    }
}

struct Spelling {
    tail: Tail,
    length: usize,
    serial: u64,
    token: Weak<String>,
}

impl TokenIndex {
    /// Whether there is no token to find.
    pub fn is_empty(&self) -> bool {
        self.spellings.is_empty() && self.clients.is_empty()
    }

    /// The places of JWTs that were issued to one of the clients, whether or not this process has obtained them.
    pub fn find_issued(&self, text: &str) -> Vec<Range<usize>> {
        let is_issued = |token: &str| {
            let claims = claims(token).unwrap_or_default();
            let values = CLIENT_CLAIMS.iter().filter_map(|name| claims.get(name));
            let values = values.flat_map(|value| value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice));
            values.filter_map(|value| value.as_str()).any(|id| self.clients.contains(id))
        };
        // The end of the base64url text that starts at a position.
        let end_of = |start: usize| {
            let rest = text.get(start..).unwrap_or_default().bytes();
            start + rest.take_while(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(byte)).count()
        };
        let next_part = |end: usize| (text.as_bytes().get(end) == Some(&b'.')).then(|| end_of(end + 1));
        let (mut found, mut end) = (Vec::new(), 0);
        while let Some(start) = text.get(end..).and_then(|rest| Some(end + rest.find(JWT_START)?)) {
            end = end_of(start);
            let whole = next_part(end).and_then(next_part).filter(|end| text.get(start..*end).is_some_and(is_issued));
            found.extend(whole.map(|end| start..end));
            end = whole.unwrap_or(end);
        }
        found
    }

    /// Adds the spellings of a token, which stay for at least as long as the token exists.
    pub fn add(&mut self, token: &Arc<String>, spellings: &[String]) {
        self.added += 1;
        for text in spellings.iter().map(String::as_bytes).filter(|text| text.len() >= TAIL_BYTES) {
            let tail = text.iter().copied().fold(0, shifted);
            let spelling = Spelling { tail, length: text.len(), serial: self.added, token: Arc::downgrade(token) };
            self.tails.insert(&spelling);
            self.spellings.insert(sha256(&[text]), spelling);
        }
        if self.added.is_multiple_of(RECENT_TOKENS) {
            self.spellings.retain(|_, it| it.serial + RECENT_TOKENS > self.added || it.token.strong_count() > 0);
            self.tails = Tails::default();
            self.spellings.values().for_each(|spelling| self.tails.insert(spelling));
        }
    }

    /// The places of tokens, in order and without overlaps.
    pub fn find(&self, text: &str) -> Vec<Range<usize>> {
        let (mut found, mut tail) = (Vec::<Range<usize>>::new(), 0);
        for (end, byte) in (1..).zip(text.bytes()) {
            tail = shifted(tail, byte);
            if !self.tails.may_contain(tail) {
                continue;
            }
            let longest_first = self.tails.lengths.range((tail, 0)..=(tail, end)).rev();
            let is_token = |start: &usize| {
                text.get(*start..end).is_some_and(|it| self.spellings.contains_key(&sha256(&[it.as_bytes()])))
            };
            if let Some(mut start) = longest_first.map(|(_, length)| end - length).find(is_token) {
                while let Some(overlapped) = found.pop_if(|last| last.end > start) {
                    start = start.min(overlapped.start);
                }
                found.push(start..end);
            }
        }
        found
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn add(index: &mut TokenIndex, text: &str) -> Arc<String> {
        let token = Arc::new(text.to_owned());
        index.add(&token, &[text.to_owned()]);
        token
    }

    #[test]
    fn tokens_that_overlap_or_end_alike_are_found_whole() {
        let mut index = TokenIndex::default();
        for text in ["a-token", "longer-a-token", "token-b", "c-token"] {
            add(&mut index, text);
        }
        assert_eq!(index.find("é-token longer-a-token-b c-tokenc-token"), [9..25, 26..33, 33..40]);
    }

    #[test]
    fn a_jwt_of_a_known_client_is_found_without_being_added() {
        let index = TokenIndex { clients: ["gateway".to_owned()].into(), ..TokenIndex::default() };
        let (own, other) = ("eyJhIjoxfQ.eyJhenAiOiJnYXRld2F5In0.c2ln", "eyJhIjoxfQ.eyJhenAiOiJvdGhlciJ9.c2ln");
        let text = format!("é eyJ eyJ.{other} token={own}. eyJ.{own}");
        assert_eq!(index.find_issued(&text).into_iter().map(|it| &text[it]).collect::<Vec<_>>(), [own, own]);
    }

    #[test]
    fn only_old_tokens_that_are_not_in_use_are_forgotten() {
        let mut index = TokenIndex::default();
        let _in_use = add(&mut index, "in-use");
        (2..=2 * RECENT_TOKENS).for_each(|number| drop(add(&mut index, &format!("token-{number}."))));
        let found = ["in-use", "token-10000.", "token-10001."].map(|text| index.find(text).len());
        assert_eq!((found, index.spellings.len()), ([1, 0, 1], 10_001));
    }
}
