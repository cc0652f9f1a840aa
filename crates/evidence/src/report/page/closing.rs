//! The last sections of a report: its limits, the maker's unproven statements, attestations and verification.

use super::content::Content;
use crate::v1::closing::attestations;
use crate::v1::html::{Facts, block, escape, time};

const LIMITS: &str = "<h2>Scope and limits</h2>
<ul>
<li>The ledger records calls that went through Assent. It cannot show an action that bypassed Assent, or a denied call that an agent ran \
anyway.</li>
<li>Agents and approvers are the subjects that their credentials name or state. The ledger cannot tell whether two subjects are one \
person. Outcomes are as executors reported them.</li>
<li>The sections list changes in the period. A credential, kill switch, quarantine or open intent from before it is not shown.</li>
<li>Ledger-wide credentials, the operator&#39;s baseline policy and restores from a backup are recorded outside the tenant&#39;s chain. \
Only the full archive shows all of them.</li>
<li>Times are in UTC, from the ledger&#39;s own clocks. All tenants share the numbering of entries, so the numbers can skip.</li>
<li>&ldquo;Evidence for&rdquo; names provisions to which a section may be relevant. This report is not an audit opinion, and does not \
assess whether a provision applies or is met.</li>
<li><code>Shaded text</code> is a recorded value or a part of an assertion. A framed code such as <mark>U+200F</mark> stands for an \
invisible character.</li>
</ul>
";

pub fn html(content: &Content<'_>) -> String {
    [LIMITS.to_owned(), preparer(content), attestations(content.statement, content.checkpoint), verification(content)]
        .concat()
}

fn preparer(content: &Content<'_>) -> String {
    let statement = content.statement;
    let quoted =
        |text: &str| if text.is_empty() { String::new() } else { format!("<q><bdi>{}</bdi></q>", escape(text)) };
    let mut facts = Facts::default();
    facts.add("Purpose", quoted(&statement.reason)).add("Prepared at", time(statement.made));
    facts.add("Prepared with", quoted(&statement.program));
    format!("<h2>Statements by the preparer (not proven)</h2>\n<div class=\"box claim\">\n{}</div>\n", facts.html())
}

fn verification(content: &Content<'_>) -> String {
    let reads_arguments = content.results.iter().any(|result| result.assertion.reads_arguments());
    let (option, payloads) = if reads_arguments {
        let text = " The assertions also require the payloads, which a tenant&#39;s auditor obtains with <kbd>assent export --payloads</kbd>.";
        (" --payloads FILE", text)
    } else {
        ("", "")
    };
    format!(
        "<h2 id=\"verify\">How to verify this report</h2>\n<p>You need the electronic directory that contains this page, and the \
         ledger&#39;s public root key. Obtain the key from the ledger&#39;s operator, not from the preparer.{payloads} Then run:</p>\n{}\
         <p>The program works offline. It checks the entries against the ledger&#39;s signatures, computes every figure again and \
         compares this page byte for byte. Rely on the whole page only if the answer begins with <kbd>VALID:</kbd>, including the colon. \
         A printout cannot be verified; compare it with the verified page.</p>\n\
         <p>The entries are proven against the ledger&#39;s signed checkpoint of size {}, which has this fingerprint:</p>\n{}",
        block(&format!("assent-verify report DIRECTORY --root-key KEY{option}")),
        content.checkpoint.size,
        block(&content.checkpoint.root.to_string()),
    )
}
