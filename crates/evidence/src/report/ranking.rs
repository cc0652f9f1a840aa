//! Totals by name in bounded memory. Agents choose many of the names, so their number has no natural limit.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::limits::{NAMES_MAX, RANKED_ROWS_MAX};

/// The totals of one row.
pub trait Totals: Default {
    fn merge(&mut self, other: &Self);
    /// The number by which rows are ranked.
    fn weight(&self) -> u64;
}

impl<const N: usize> Totals for [u64; N]
where
    [u64; N]: Default,
{
    fn merge(&mut self, other: &Self) {
        self.iter_mut().zip(other).for_each(|(sum, more)| *sum = sum.saturating_add(*more));
    }

    fn weight(&self) -> u64 {
        self.iter().fold(0, |sum, count| sum.saturating_add(*count))
    }
}

/// Totals by a row's labels. A name is counted separately from its first appearance or never, so every row is exact.
#[derive(Debug, Default)]
pub struct Ranking<T> {
    rows: BTreeMap<Vec<String>, T>,
    /// The totals of names that appeared after the limit was reached.
    pub overflow: Option<T>,
    pub total: T,
}

impl<T: Totals> Ranking<T> {
    pub fn add(&mut self, labels: &[&str], totals: &T) {
        let key: Vec<String> = labels.iter().map(|label| (*label).to_owned()).collect();
        self.total.merge(totals);
        if self.rows.len() < NAMES_MAX || self.rows.contains_key(&key) {
            self.rows.entry(key).or_default().merge(totals);
        } else {
            self.overflow.get_or_insert_default().merge(totals);
        }
    }

    /// Number of names that are counted separately.
    pub fn names(&self) -> usize {
        self.rows.len()
    }

    /// The largest rows, and the totals of all others if there are any.
    pub fn top(&self) -> (Vec<(&Vec<String>, &T)>, Option<T>) {
        let mut rows: Vec<_> = self.rows.iter().collect();
        rows.sort_by_key(|(_, totals)| Reverse(totals.weight()));
        let rest = rows.split_off(rows.len().min(RANKED_ROWS_MAX));
        let mut others: Option<T> = None;
        for totals in rest.into_iter().map(|(_, totals)| totals).chain(&self.overflow) {
            others.get_or_insert_default().merge(totals);
        }
        (rows, others)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_and_others_are_exact_past_both_limits() {
        let mut ranking = Ranking::<[u64; 1]>::default();
        for name in 0..NAMES_MAX + 500 {
            ranking.add(&[&name.to_string()], &[1]);
        }
        ranking.add(&["7"], &[4]);
        let (rows, others) = ranking.top();
        assert_eq!((ranking.names(), rows.len()), (NAMES_MAX, RANKED_ROWS_MAX));
        assert_eq!(rows[0], (&vec!["7".to_owned()], &[5]));
        assert_eq!(others, Some([(NAMES_MAX + 500 - RANKED_ROWS_MAX) as u64]));
        assert_eq!(ranking.total, [NAMES_MAX as u64 + 504]);
    }
}
