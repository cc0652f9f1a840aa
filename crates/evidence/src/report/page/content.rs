//! The inputs of a report's page.

use assent_ledger::checkpoint::Checkpoint;

use crate::loss::Loss;
use crate::report::assertion::AssertionResult;
use crate::report::chain::Chain;
use crate::report::figures::Figures;
use crate::report::supporting::Supporting;
use crate::statement::Statement;

pub struct Content<'a> {
    pub statement: &'a Statement,
    pub checkpoint: &'a Checkpoint,
    pub chain: &'a Chain,
    pub figures: &'a Figures,
    pub supporting: &'a Supporting<'a>,
    pub losses: &'a [Loss],
    pub results: &'a [AssertionResult],
}
