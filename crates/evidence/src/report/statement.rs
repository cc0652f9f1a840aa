//! The `about` lines of a report: those of evidence, then one line per assertion.

use super::assertion::Assertion;
use super::limits::ASSERTIONS_MAX;
use crate::error::EvidenceError;
use crate::scope::Subject;
use crate::statement::Statement;

const ASSERT: &str = "assert";

/// The maker's description of a report.
#[derive(Debug, Clone)]
pub struct ReportStatement {
    /// Tenant, period, purpose and attestations.
    pub common: Statement,
    /// The assertions, in the page's order.
    pub assertions: Vec<Assertion>,
}

impl ReportStatement {
    /// The `about` lines, as keys and values.
    pub fn to_lines(&self) -> Vec<(String, String)> {
        let assertions = self.assertions.iter().map(|assertion| (ASSERT.to_owned(), assertion.source().to_owned()));
        self.common.to_lines().into_iter().chain(assertions).collect()
    }

    /// Parses exactly what [`ReportStatement::to_lines`] writes. Returns `None` if the lines describe another kind of directory.
    pub fn parse(lines: &[(String, String)]) -> Result<Option<ReportStatement>, EvidenceError> {
        let (common, asserted) = lines.split_at(lines.iter().take_while(|(key, _)| key != ASSERT).count());
        let common = Statement::parse(common)?.filter(|common| common.format.is_report());
        let Some(common) = common else { return Ok(None) };
        let assertions = asserted.iter().take(ASSERTIONS_MAX).filter_map(|(_, text)| text.parse().ok()).collect();
        let statement = ReportStatement { common, assertions };
        if statement.to_lines() != lines || statement.common.selector.subject != Subject::Period {
            return Err(EvidenceError::Statement("the `about` lines are malformed"));
        }
        Ok(Some(statement))
    }
}
