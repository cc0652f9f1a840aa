//! `assent policy explain` with assumptions about the time, the caller and the run.

use crate::home::Home;

const POLICY: &str = r#"
form: short
tools:
  - {name: get_order, remember: [{fact: order, key: result.id, value: result.status}]}
  - refund
rules:
  - tool: refund
    condition: >-
      time.getHours() == 8 && identity.issuer == "k8s" && "prod" in identity.claims.namespace
      && end_user == "ann" && facts.order[args.id] == "paid" && said(args.id)
    decision: allow
"#;

/// A flag, a value that satisfies the condition, one that does not, and the part of the condition that reads it.
const FLAGS: [(&str, &str, &str, &str); 6] = [
    ("--time", "2027-01-04T09:30+01:00", "2027-01-04T09:30Z", "time.getHours() == 8"),
    ("--issuer", "k8s", "ci", r#"identity.issuer == "k8s""#),
    ("--claim", "namespace=prod", "namespace=test", r#""prod" in identity.claims.namespace"#),
    ("--end-user", "ann", "bob", r#"end_user == "ann""#),
    ("--facts", r#"{"order":{"A-17":"paid"}}"#, r#"{"order":{"A-17":"open"}}"#, r#"facts.order[args.id] == "paid""#),
    ("--said", "Refund A-17", "Refund A-18", "said(args.id)"),
];

#[test]
fn explain_applies_each_assumption_and_names_the_part_that_is_false() {
    let home = Home::new();
    home.write("policy.yaml", POLICY);
    let explain = |wrong_flag: Option<&str>| {
        let mut args = vec!["policy", "explain", "policy.yaml", "--subject", "bot", "--tool", "refund"];
        args.extend(["--inputs", r#"{"id":"A-17"}"#]);
        for (flag, right, wrong, _) in FLAGS {
            args.extend([flag, if wrong_flag == Some(flag) { wrong } else { right }]);
        }
        home.succeeds(&args)
    };
    let output = explain(None);
    assert!(output.contains("verdict: allow"), "{output}");
    for (flag, _, _, part) in FLAGS {
        let output = explain(Some(flag));
        assert!(output.contains(&format!("does not match\n  `{part}` is false\n")), "{flag}: {output}");
        assert!(output.contains("verdict: deny (NO_MATCHING_RULE)"), "{flag}: {output}");
    }
}
