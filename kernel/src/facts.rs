//! Facts: what a run knows from the results of its calls and from its user. `evolve/facts.rs` writes them, and policies read them here.

mod reliance;
mod result;
mod said;
mod view;

pub(crate) use reliance::{FactsPayload, Read};
pub(crate) use result::{is_stand_in, result_of};
pub(crate) use said::occurs;
pub(crate) use view::{FactView, Lookup};
