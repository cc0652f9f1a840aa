//! `docs/reference/programs.md` is the help of the programs other than `assent`. `ASSENT_BLESS=1` rewrites it.
//!
//! The test is in this crate because only its tests have all of those programs.

use std::fs;
use std::path::Path;
use std::process::Command;

use assent_testkit::binaries::Binaries;

const INTRODUCTION: &str = "# Other programs

The `--help` of `assentd`, `assent-verify`, `assent-gateway` and `assent-console`. For `assent`, see the [command line reference](cli.md).
";

fn section(program: &Path, subcommand: &str) -> String {
    let output = Command::new(program).args(subcommand.split_whitespace()).arg("-h").output().unwrap();
    assert!(output.status.success(), "{output:?}");
    let help: String =
        String::from_utf8(output.stdout).unwrap().lines().map(|line| line.trim_end().to_owned() + "\n").collect();
    let title = format!("{} {subcommand}", program.file_name().unwrap().display());
    format!("\n## {}\n\n```text\n{}\n```\n", title.trim_end(), help.trim_end())
}

#[test]
fn the_reference_page_is_current() {
    let Binaries { assentd, assent_verify, .. } = Binaries::find().unwrap();
    let programs: [(&Path, &[&str]); 4] = [
        (&assentd, &["", "run", "init", "restore", "rehearse", "config check"]),
        (&assent_verify, &["", "show", "evidence", "report", "replay"]),
        (Path::new(env!("CARGO_BIN_EXE_assent-gateway")), &["run", "check", "import openapi"]),
        (&assentd.with_file_name("assent-console"), &[""]),
    ];
    let mut page = INTRODUCTION.to_owned();
    for (program, subcommands) in programs {
        page.extend(subcommands.iter().map(|subcommand| section(program, subcommand)));
    }
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/reference/programs.md");
    if std::env::var_os("ASSENT_BLESS").is_some() {
        fs::write(&path, &page).unwrap();
    }
    assert!(
        fs::read_to_string(&path).unwrap() == page,
        "docs/reference/programs.md is stale: rerun with ASSENT_BLESS=1"
    );
}
