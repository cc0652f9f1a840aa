//! In which of RocksDB's column families a row lies. Each column has one, and from kernel version 11 on the state has two more.
//!
//! Requests and outstanding decisions arrive in the order of their keys. Among the state's other records each flush would overlap all
//! earlier ones, and compaction would write them again and again. Older rows never move, so an activation copies nothing.
//!
//! From kernel version 13 on, [wrapped keys](super::wrapped_keys) have a family too.

use assent_kernel::codec::{CodecError, Reader, Writer};
use assent_kernel::state::StateKey;

use super::columns::Column;

const VERSION: u8 = 1;

/// A column family. The names are persisted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Family {
    Of(Column),
    Requests,
    Outstanding,
    WrappedKeys,
}

impl Family {
    /// Those that a database gets with its split. An older program cannot open a database that has one.
    pub const SPLIT_OFF: [Family; 2] = [Family::Requests, Family::Outstanding];
    pub const COUNT: usize = Column::ALL.len() + Self::SPLIT_OFF.len() + 1;

    pub fn all() -> impl Iterator<Item = Family> {
        Column::ALL.into_iter().map(Family::Of).chain(Self::SPLIT_OFF).chain([Family::WrappedKeys])
    }

    pub const fn name(self) -> &'static str {
        match self {
            Family::Of(column) => column.name(),
            Family::Requests => "requests",
            Family::Outstanding => "outstanding",
            Family::WrappedKeys => "wrapped_keys",
        }
    }

    /// Below [`Family::COUNT`].
    pub const fn number(self) -> usize {
        match self {
            Family::Of(column) => column as usize,
            Family::Requests => Column::ALL.len(),
            Family::Outstanding => Column::ALL.len() + 1,
            Family::WrappedKeys => Column::ALL.len() + 2,
        }
    }
}

/// From which minute on requests, and from which position on outstanding decisions, lie in their own families.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Split {
    minute: u64,
    seq: u64,
    /// Ascending. From each key on, up to the next, the state's rows lie in the family beside it.
    starts: [(Vec<u8>, Family); 5],
}

/// Keys that lie in one family: `from` is the first, `to` the first behind them.
pub(super) struct Stretch {
    pub family: Family,
    pub from: Vec<u8>,
    pub to: Option<Vec<u8>>,
}

impl Split {
    /// The database must not hold a request or decision from there on yet.
    pub fn at(minute: u64, seq: u64) -> Split {
        let (requests, decisions) = (StateKey::request_prefix(minute), StateKey::Outstanding(seq).encode());
        // A key's first byte is its kind.
        let [behind_requests, behind_decisions] =
            [&requests, &decisions].map(|key| key.iter().take(1).map(|kind| kind + 1).collect());
        let state = Family::Of(Column::State);
        let starts = [
            (Vec::new(), state),
            (requests, Family::Requests),
            (behind_requests, state),
            (decisions, Family::Outstanding),
            (behind_decisions, state),
        ];
        Split { minute, seq, starts }
    }

    pub fn encode(&self) -> Vec<u8> {
        let mut writer = Writer::versioned(VERSION);
        writer.u64(self.minute);
        writer.u64(self.seq);
        writer.finish()
    }

    pub fn decode(bytes: &[u8]) -> Result<Split, CodecError> {
        let mut reader = Reader::versioned(bytes, "the split of the state", VERSION)?;
        let split = Split::at(reader.u64("its minute")?, reader.u64("its position")?);
        reader.finish().map(|()| split)
    }

    /// Where a row of the state lies.
    pub fn family_of(&self, key: &[u8]) -> Family {
        let start = self.starts.iter().rfind(|(start, _)| start.as_slice() <= key);
        start.map_or(Family::Of(Column::State), |(_, family)| *family)
    }

    /// Where a range of the state's keys lies, in the order of the keys.
    pub fn stretches(&self, from: &[u8], to: Option<&[u8]>) -> Vec<Stretch> {
        let ends = self.starts.iter().skip(1).map(|(start, _)| Some(start.as_slice())).chain([None]);
        let within = |((start, family), end): (&(Vec<u8>, Family), Option<&[u8]>)| {
            let (from, to) = (from.max(start), to.into_iter().chain(end).min());
            let stretch = || Stretch { family: *family, from: from.to_vec(), to: to.map(<[u8]>::to_vec) };
            to.is_none_or(|to| from < to).then(stretch)
        };
        self.starts.iter().zip(ends).filter_map(within).collect()
    }
}
