//! The result of a search, for people.

use assent_export::erasure::{Finding, Findings, Reason};

use crate::terminal::output::{counted, plain, table};

pub fn to_text(findings: &Findings) -> String {
    let row = |(reason, finding): &(Reason, Finding)| {
        let found = match (reason, &finding.occurrence) {
            (Reason::Match, Some(found)) => &found.excerpt,
            (Reason::SameEntry, _) => "(same entry)",
            (Reason::SameRun, _) => "(same run)",
            _ => "(same call)",
        };
        let time = format!("{}Z", finding.time.to_string().split('.').next().unwrap_or_default());
        let what = if finding.tool.is_empty() { &finding.kind } else { &finding.tool };
        vec![finding.payload.seq.to_string(), time, what.clone(), finding.payload.role.clone(), found.to_owned()]
    };
    let rows: Vec<Vec<String>> = findings.selected.values().map(row).collect();
    if rows.is_empty() {
        return report(findings);
    }
    format!("{}\n{}", table(&["SEQ", "TIME", "TOOL OR TYPE", "PAYLOAD", "FOUND"], &rows), report(findings))
}

/// The totals, and what an erasure of the selected payloads leaves.
pub fn report(findings: &Findings) -> String {
    let matches = findings.selected.values().filter(|(reason, _)| *reason == Reason::Match).count();
    let (selected, since) = (findings.selected.len(), findings.since.map(|since| format!(" since {since}")));
    let mut lines = vec![format!(
        "{} selected: {matches} with the text, {} related. Searched {}{}; {} could not be opened{}.",
        counted(selected as u64, "payload"),
        selected - matches,
        findings.searched,
        since.unwrap_or_default(),
        findings.unopened,
        match (findings.erased, findings.unopened - findings.erased) {
            (0, 0) => String::new(),
            (_, 0) => " (already erased)".to_owned(),
            (erased, missing) =>
                format!(" ({erased} already erased, {missing} expired, off-boarded or MISSING on the node)"),
        }
    )];
    let permanent = findings.permanent.iter().map(|(field, (count, seq))| {
        format!("the permanent field {field} has the text, {}, first in entry {seq}", counted(*count, "time"))
    });
    let mut remains: Vec<String> = permanent.collect();
    remains.extend(
        findings.policies.iter().map(|seq| format!("the policy in entry {seq} has the text; nodes keep policies")),
    );
    remains.extend((findings.hashed_keys > 0).then(|| {
        let writes = counted(findings.hashed_keys, "memory write");
        format!("{writes} under other keys that an SDK hashed; to find one, give its whole key exactly, such as 'customer NAME'")
    }));
    remains.extend((findings.in_same_runs > 0).then(|| {
        let payloads = counted(findings.in_same_runs, "other payload");
        format!(
            "{payloads} in the same runs, such as the agent's replies; if each run concerns one person, use --scope run"
        )
    }));
    if findings.partial > 0 {
        let payloads = counted(findings.partial, "payload");
        remains.push(format!("{payloads} with the text only inside a longer word or number; --partial selects them"));
        remains.extend(findings.partial_examples.iter().filter_map(|finding| {
            Some(format!("  entry {}: {}", finding.payload.seq, plain(&finding.occurrence.as_ref()?.excerpt)))
        }));
    }
    lines.extend((!remains.is_empty()).then(|| "An erasure leaves:".to_owned()));
    lines.extend(remains.iter().map(|line| format!("  {line}")));
    lines.join("\n")
}
