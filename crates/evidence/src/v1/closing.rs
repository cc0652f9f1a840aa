//! The last sections of the page: the maker's unproven statements, attestations, verification and terms.

use assent_ledger::checkpoint::Checkpoint;
use assent_ledger::witness::{self, AttestationKind};

use super::html::{Facts, block, escape, time};
use crate::statement::{PageFormat, Statement};

const TERMS: &str = "<h2>How to read this page</h2>
<dl>
<dt>Ledger</dt><dd>A tamper-evident log of what AI agents asked to do and what was decided. It covers only calls that went through Assent. \
Times are from the ledger&#39;s own clocks.</dd>
<dt>Entry</dt><dd>One numbered record in the ledger. All tenants share the numbering, so the numbers on this page can skip.</dd>
<dt>Tenant, run</dt><dd>A tenant is an organization or team that uses the ledger. A run is one session of an agent&#39;s work.</dd>
<dt>Executor</dt><dd>The program that carries out an allowed call. The ledger proves what the executor reported, including what it says the \
agent was shown, but not that the report was true.</dd>
<dt>Fingerprint</dt><dd>A cryptographic hash that identifies content without revealing it. Content that is produced later can be checked \
against it.</dd>
<dt><code>Shaded text</code></dt><dd>A value exactly as it was recorded, not a statement by this page. Structured data (JSON) is indented \
and otherwise unchanged.</dd>
<dt><mark>U+200F</mark></dt><dd>A framed code stands for an invisible character, or one that would change the direction of the text.</dd>
</dl>
";

pub fn html(statement: &Statement, checkpoint: &Checkpoint) -> String {
    [preparer(statement), attestations(statement, checkpoint), verification(statement, checkpoint), TERMS.to_owned()]
        .concat()
}

fn preparer(statement: &Statement) -> String {
    // Not shaded, because shading marks values from the ledger.
    let quoted = |text: &str| format!("<q><bdi>{}</bdi></q>", escape(text));
    let mut facts = Facts::default();
    facts.add("Purpose", quoted(&statement.reason)).add("Prepared at", time(statement.made));
    facts.add("Prepared with", quoted(&statement.program));
    format!(
        "<h2>Statements by the preparer (not proven)</h2>\n<div class=\"box claim\">\n<p>The person who prepared this evidence chose what \
         to include and stated the following. The ledger does not confirm it.</p>\n{}</div>\n",
        facts.html()
    )
}

pub fn attestations(statement: &Statement, checkpoint: &Checkpoint) -> String {
    if statement.attestations.is_empty() {
        return "<h2>Third-party timestamps</h2>\n<p>None are included. The times on this page rest on the ledger&#39;s own clocks.</p>\n"
            .to_owned();
    }
    let mut out = "<h2>Third-party timestamps (check separately)</h2>\n<p>The files below claim that the entries existed at the stated \
                   times. They prove this only after you check who signed them: obtain the third party&#39;s key or certificate directly, \
                   and add <kbd>--witness KEY</kbd> or <kbd>--time-authority CERTIFICATE</kbd> to the verification command.</p>\n"
        .to_owned();
    for (name, claimed) in &statement.attestations {
        let path = format!("{}/{name}", witness::FOLDER);
        // `-attime` validates the certificates as of the timestamp, so the command keeps working after they expire.
        let (seconds, digest) = (claimed.unix_seconds(), checkpoint.digest());
        let command = format!("openssl ts -verify -in {path} -CAfile CERTIFICATE -attime {seconds} -digest {digest}");
        let (kind, detail) = match name.kind {
            AttestationKind::Timestamp => ("Timestamp", block(&command)),
            AttestationKind::Cosigned => ("Witness signature", format!("<p><small>{path}</small></p>\n")),
        };
        out.push_str(&format!("<h4>{kind} that claims {}</h4>\n{detail}", time(*claimed)));
    }
    out
}

fn verification(statement: &Statement, checkpoint: &Checkpoint) -> String {
    let option = if statement.format == PageFormat::EvidenceV4 { " --require-page" } else { "" };
    format!(
        "<h2 id=\"verify\">How to verify this page</h2>\n<p>You need the electronic directory that contains this page, and the \
         ledger&#39;s public root key. Obtain the key from the ledger&#39;s operator, not from the preparer. Then run:</p>\n{}\
         <p>The program checks each entry against the ledger&#39;s signatures, generates this page again and compares it byte for byte. \
         Rely on the page only if the answer begins with <kbd>VALID:</kbd>, including the colon. To check who prepared the directory, add \
         <kbd>--signer KEY</kbd> with that person&#39;s public key. A printout cannot be verified; compare it with the verified page.</p>\n\
         <p>The entries are proven against the ledger&#39;s signed checkpoint of {} entries, which has this fingerprint:</p>\n{}",
        block(&format!("assent-verify evidence DIRECTORY --root-key KEY{option}")),
        checkpoint.size,
        block(&checkpoint.root.to_string()),
    )
}
