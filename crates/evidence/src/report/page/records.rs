//! The sections on administration: policy, access, interventions, recorded content and retention.

use assent_ledger::ids::Time;

use super::activity::call_table;
use super::content::Content;
use super::layout::{Table, changes, figures, name, note, nothing, ranked, section};
use crate::record::Record;
use crate::report::figures::Figures;
use crate::report::wording::counted;
use crate::v1::html::time;

pub fn policy(all: &Figures) -> String {
    let mut html =
        section("policy", "Policy changes", &["EU AI Act Art. 12", "ISO/IEC 42001 A.6.2.8, A.9.4", "SOC 2 CC8.1"]);
    html.push_str(&changes(&all.changes.policy, "Neither the policy nor the tenant&#39;s settings were changed."));
    if all.by_policy.names() > 0 {
        html.push_str("<h3>Policy versions that decided calls</h3>\n");
        html.push_str(&call_table(&["Version", "Environment"], &all.by_policy));
        html.push_str(&note("A version is the start of the policy&#39;s hash. A call that is denied before any policy is read has none."));
    }
    html
}

pub fn access(all: &Figures) -> String {
    [
        section("access", "Credential and role changes", &["EU AI Act Art. 26(2)", "SOC 2 CC6.1 to CC6.3"]),
        changes(&all.changes.access, "No credential or principal was changed."),
        note(
            "A credential keeps its role until it is revoked. Roles that a policy grants change with the policy, whose text this report \
             does not contain; <kbd>assent policy history</kbd> shows the differences.",
        ),
    ]
    .concat()
}

pub fn refusals(all: &Figures) -> String {
    if all.refusals.names() == 0 {
        return String::new();
    }
    [
        section("refusals", "Refused requests", &["SOC 2 CC6.1, CC7.2"]),
        ranked(Table::new(&["Credential", "Role", "Method", "Reason"], &["Requests"]), &all.refusals, figures),
        note(
            "Requests that a known credential was not permitted to make, or made when it was no longer valid. Nodes record them about a \
             minute later, so a crash can lose some. Requests with an unknown credential are not recorded.",
        ),
    ]
    .concat()
}

pub fn interventions(all: &Figures) -> String {
    let references = ["EU AI Act Art. 14(4), 26(5)", "ISO/IEC 42001 A.8.4", "SOC 2 CC7.3, CC7.4"];
    format!(
        "{}<h3>Kill switches</h3>\n{}<h3>Restricted and quarantined runs</h3>\n{}",
        section("interventions", "Kill switches and quarantines", &references),
        changes(&all.changes.switches, "No kill switch was engaged or released."),
        changes(&all.changes.runs, "No run was restricted, quarantined or released."),
    )
}

pub fn content(all: &Figures) -> String {
    let mut html = section("content", "Payload reads and erasures", &["EU AI Act Art. 19, 26(6)", "SOC 2 CC6.1"]);
    html.push_str(
        "<p>Payloads are the recorded arguments, results and reasons. This report contains none.</p>\n<h3>Reads</h3>\n",
    );
    let table = Table::new(&["Credential", "Subject", "Role", "Scope"], &["Payloads", "Keys", "Pending calls"]);
    html.push_str(&if all.reads.names() == 0 {
        nothing("No read was recorded.")
    } else {
        ranked(table, &all.reads, figures)
    });
    html.push_str(&note(
        "Nodes record reads about a minute later. Reads are not counted before kernel version 12, just before a node crashes, or when an \
         exported key decrypts the archive.",
    ));
    html.push_str("<h3>Erasures</h3>\n");
    html.push_str(&changes(&all.changes.erasures, "No payload was erased."));
    if all.changes.erasures.total() > all.changes.erasures.listed.len() as u64 {
        html.push_str(&ranked(Table::new(&["Erased by"], &["Payloads"]), &all.erasers, figures));
    }
    html
}

pub fn retention(content: &Content<'_>) -> String {
    let references = ["EU AI Act Art. 19, 26(6)", "ISO/IEC 42001 A.6.2.8"];
    let mut html = section("retention", "Retention and lock dates", &references);
    html.push_str(&format!("<p>{}</p>\n", initial_retention(content)));
    html.push_str(&changes(&content.figures.changes.retention, "The retention period was not changed in the period."));
    html.push_str(&note(
        "With 0 days or no setting, the nodes&#39; default lock applies, which the ledger does not record.",
    ));
    html.push_str("<h3>Archive locks</h3>\n");
    let mut table = Table::new(&["Entry", "Archived", "Up to entry", "Location", "Locked until"], &[]);
    for anchor in &content.supporting.anchors {
        let last = anchor.body.get("size").and_then(|size| size.as_decimal()).unwrap_or_default().saturating_sub(1);
        let lock =
            Time::parse(anchor.text("retain_until").as_bytes()).map_or("<b>No lock recorded</b>".to_owned(), time);
        table.row([anchor.seq.to_string(), time(anchor.time), last.to_string(), name(anchor.text("sink_uri")), lock]);
    }
    if content.supporting.anchors.is_empty() {
        html.push_str(&nothing("The report includes no record of an upload to the archive."));
    } else {
        html.push_str(&table.html());
        html.push_str(&note(
            "Each row is a proven upload, with the earliest expiry among the locks that the storage reported for it. The preparer \
             selected the rows, normally the uploads of the period&#39;s first and last entries; other uploads have their own locks.",
        ));
    }
    html.extend(content.supporting.restores.iter().map(|restore| {
        format!(
            "<p class=\"box bad\"><strong>The ledger was restored from a backup at {} (entry {}).</strong> Entries that were recorded \
             after the backup may have been lost, and this report cannot show them.</p>\n",
            time(restore.time),
            restore.seq
        )
    }));
    html
}

fn initial_retention(content: &Content<'_>) -> String {
    let setting = |record: &Record| {
        let days = counted(record.number("days"), "day", "days");
        format!("<b>{days}</b>, set at {} (entry {})", time(record.time), record.seq)
    };
    let is_from_creation = content.chain.first.is_some_and(|first| first.tseq == 0);
    match (&content.figures.earlier_retention, content.supporting.retention) {
        (Some(record), _) => {
            format!("At the start of the period, the tenant&#39;s retention period was {}.", setting(record))
        }
        (None, Some(record)) => format!(
            "Before the period, the tenant&#39;s retention period was {}. That this was the last setting before the period is the \
             preparer&#39;s statement (not proven).",
            setting(record)
        ),
        (None, None) if is_from_creation => {
            "At the start of the period, the tenant had no retention setting.".to_owned()
        }
        (None, None) => {
            "The preparer states that the tenant had no retention setting before the period (not proven).".to_owned()
        }
    }
}

pub fn entry_types(all: &Figures) -> String {
    let heading = section("types", "Recorded events", &["EU AI Act Art. 12", "ISO/IEC 42001 A.6.2.8"]);
    if all.kinds.names() == 0 {
        return heading + &nothing("No entry was recorded.");
    }
    let list = note(
        "The <kbd>chain</kbd> directory next to this page contains every one of these entries, one per line, for sampling.",
    );
    [heading, ranked(Table::new(&["Entry type"], &["Entries"]), &all.kinds, figures), list].concat()
}
