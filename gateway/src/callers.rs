//! Authenticates callers: the one agent beside the gateway, or the holder of a token.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use assent_ledger::hash::{Hash, sha256};

use crate::config::Config;
use crate::error::GatewayError;
use crate::secrets::{Secret, Secrets};

/// The subjects that may call.
pub enum Callers {
    /// Every client that reaches the gateway.
    One(String),
    /// The holders of tokens.
    Many(TokenHolders),
}

/// Subjects with the files of their tokens.
pub struct TokenHolders {
    holders: Vec<(String, Secret)>,
    /// Positions in `holders` by the hash of their token, whose comparison reveals nothing. A token that two of them have names nobody.
    index: Mutex<BTreeMap<Hash, Option<usize>>>,
}

impl Callers {
    /// The callers of a configuration.
    pub fn new(config: &Config, secrets: &Secrets) -> Result<Callers, GatewayError> {
        if let Some(subject) = &config.subject {
            return Ok(Callers::One(subject.clone()));
        }
        let holders = config
            .callers
            .iter()
            .map(|caller| Ok((caller.subject.clone(), secrets.open(config.path(&caller.token_file))?)));
        let holders = TokenHolders { holders: holders.collect::<Result<_, GatewayError>>()?, index: Mutex::default() };
        if holders.read_index().values().any(Option::is_none) {
            return Err(GatewayError("two callers have the same token".to_owned()));
        }
        Ok(Callers::Many(holders))
    }

    /// The subject that sends this `authorization` header.
    pub fn of(&self, authorization: Option<&str>) -> Option<&str> {
        match self {
            Callers::One(subject) => Some(subject),
            Callers::Many(holders) => {
                let (_, token) =
                    authorization?.split_once(' ').filter(|(scheme, _)| scheme.eq_ignore_ascii_case("bearer"))?;
                holders.subject_of(digest(token.trim()))
            }
        }
    }
}

impl TokenHolders {
    fn read_index(&self) -> BTreeMap<Hash, Option<usize>> {
        let mut index = BTreeMap::new();
        for (position, (_, secret)) in self.holders.iter().enumerate() {
            if let Ok(token) = secret.read() {
                index.entry(digest(&token)).and_modify(|shared| *shared = None).or_insert(Some(position));
            }
        }
        index
    }

    /// A known token is checked against its file, so a replaced or deleted one stops working immediately.
    fn subject_of(&self, token: Hash) -> Option<&str> {
        let current = |index: &BTreeMap<Hash, Option<usize>>| {
            let (subject, secret) = self.holders.get((*index.get(&token)?)?)?;
            secret.read().is_ok_and(|now| digest(&now) == token).then_some(subject.as_str())
        };
        let mut index = self.index.lock().unwrap_or_else(PoisonError::into_inner);
        current(&index).or_else(|| {
            *index = self.read_index();
            current(&index)
        })
    }
}

fn digest(token: &str) -> Hash {
    sha256(&[token.as_bytes()])
}
