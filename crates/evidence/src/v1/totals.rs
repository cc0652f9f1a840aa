//! The amounts and approvers in the summary of `evidence/4`.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use assent_calls::{Amount, Amounts, CallRecord, PayloadRef};

use super::html::{count, value, values};
use super::payloads::{Payloads, Presence};
use super::summary::ROWS_MAX;

/// `None` if the arguments are absent.
fn read(arguments: Option<&PayloadRef>, payloads: &Payloads<'_>) -> Option<Amounts> {
    let Presence::Included(bytes) = payloads.presence(&arguments?.commitment) else { return None };
    Some(Amounts::of(bytes))
}

/// The additions to a call's row: the amounts with which it ran or would run, and its approvers.
pub fn of_call(call: &CallRecord, payloads: &Payloads<'_>) -> (String, String) {
    let text = |arguments| {
        let Amounts { values, currency, .. } = read(arguments, payloads).unwrap_or_default();
        let currency = if currency.is_empty() { currency } else { format!(" {}", value(&currency)) };
        let values = values.iter().map(|(name, amount)| format!("{} {amount}{currency}", value(name)));
        values.collect::<Vec<_>>().join(", ")
    };
    let amounts = match (text(call.arguments()), text(call.requested_arguments())) {
        (final_amounts, _) if final_amounts.is_empty() => final_amounts,
        (same, requested) if requested.is_empty() || same == requested => format!("<br>{same}"),
        (changed, requested) => format!("<br>{changed} (requested: {requested})"),
    };
    let approvers = values(call.approvers());
    (amounts, if approvers.is_empty() { approvers } else { format!("<br>Approvers: {approvers}") })
}

/// The sums by tool, argument and currency.
pub fn amounts(calls: &[&CallRecord], payloads: &Payloads<'_>) -> String {
    let (mut rows, mut omitted) = (BTreeMap::<[String; 3], [(usize, Amount); 3]>::new(), 0);
    for call in calls {
        let is_allowed = matches!(call.decision.effective.as_str(), "allow" | "compute");
        let (requested, ran) =
            ((call.decision.tool.as_str(), call.requested_arguments()), (call.effective_tool(), call.arguments()));
        let stages = [Some(requested), is_allowed.then_some(ran), call.has_started().then_some(ran)];
        let mut is_complete = true;
        for (stage, (tool, arguments)) in stages.into_iter().enumerate().filter_map(|(at, it)| Some((at, it?))) {
            let amounts = read(arguments, payloads).unwrap_or_default();
            is_complete &= amounts.is_complete;
            for (name, amount) in amounts.values {
                let row = rows.entry([tool.to_owned(), name, amounts.currency.clone()]).or_default();
                row.iter_mut()
                    .skip(stage)
                    .take(1)
                    .for_each(|(calls, sum)| (*calls, *sum) = (*calls + 1, sum.plus(amount)));
            }
        }
        omitted += usize::from(!is_complete);
    }
    if rows.is_empty() && omitted == 0 {
        return String::new();
    }
    let cell = |(calls, sum): &(usize, Amount)| format!("<strong>{sum}</strong><br>{}", count(*calls, "call", "calls"));
    let row = |(names, sums @ [.., (started, _)]): (&[String; 3], &[(usize, Amount); 3])| {
        let names = values(names.iter().map(String::as_str).filter(|name| !name.is_empty()));
        (*started, [names].into_iter().chain(sums.iter().map(cell)).collect())
    };
    let warning = match omitted {
        0 => String::new(),
        _ => format!(
            " <strong>The sums may be incomplete:</strong> the arguments of {} are absent, or have an amount that cannot be added.",
            count(omitted, "call", "calls")
        ),
    };
    format!(
        "<h2>Amounts</h2>\n{}<p>These are the sums of the top-level arguments with &ldquo;amount&rdquo; in their name, in the tool&#39;s own \
         unit. Allowed and started calls count with any change by an approver or the policy, whatever their outcome.{warning}</p>\n",
        table(&["Tool, argument and currency", "Requested", "Allowed", "Started"], rows.iter().map(row))
    )
}

/// The people on whose votes the calls' approvals rest.
pub fn approvers(calls: &[&CallRecord]) -> String {
    let mut rows = BTreeMap::<&str, (usize, usize)>::new();
    for call in calls {
        for approver in call.approvers() {
            let (approved, started) = rows.entry(approver).or_default();
            (*approved, *started) = (*approved + 1, *started + usize::from(call.has_started()));
        }
    }
    if rows.is_empty() {
        return String::new();
    }
    let rows = rows
        .iter()
        .map(|(name, (approved, started))| (*started, vec![value(name), approved.to_string(), started.to_string()]));
    format!(
        "<h2>Approvers</h2>\n{}<p>Only votes that still counted when an approval was granted are included, unless it was withdrawn.</p>\n",
        table(&["Approver", "Calls approved", "Of these, started"], rows)
    )
}

/// Each row is its number of started calls and its cells. The rows with the most started calls come first.
fn table(titles: &[&str], rows: impl Iterator<Item = (usize, Vec<String>)>) -> String {
    let mut rows: Vec<_> = rows.collect();
    if rows.is_empty() {
        return String::new();
    }
    rows.sort_by_key(|(started, _)| Reverse(*started));
    let more = match rows.len().saturating_sub(ROWS_MAX) {
        0 => String::new(),
        more => format!("<p><strong>Not listed: {}.</strong></p>\n", count(more, "more row", "more rows")),
    };
    let rows: String = rows
        .iter()
        .take(ROWS_MAX)
        .map(|(_, cells)| format!("<tr><td>{}</td></tr>\n", cells.join("</td><td>")))
        .collect();
    format!("<table>\n<thead><tr><th>{}</th></tr></thead>\n{rows}</table>\n{more}", titles.join("</th><th>"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_table_keeps_the_rows_with_the_most_started_calls() {
        let html = table(&["Tool"], (0..=ROWS_MAX).map(|started| (started, vec![started.to_string()])));
        assert!(html.contains("<td>40</td>") && !html.contains("<td>0</td>") && html.contains("1 more row"), "{html}");
    }
}
