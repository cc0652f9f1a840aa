//! The completion script, in a real bash.

use std::process::Command;

/// What bash offers for the last word of a line.
fn offered(line: &str) -> Vec<String> {
    let script = r#"eval "$("$0" completions bash)"
        COMP_WORDS=("$@") COMP_CWORD=$(($# - 1))
        _assent assent "${COMP_WORDS[COMP_CWORD]}" "${COMP_WORDS[COMP_CWORD - 1]}"
        echo "${COMPREPLY[@]}""#;
    let output = Command::new("bash").args(["-c", script, env!("CARGO_BIN_EXE_assent")]).args(line.split(' ')).output();
    String::from_utf8(output.unwrap().stdout).unwrap().split_whitespace().map(str::to_owned).collect()
}

#[test]
fn bash_completes_commands_flags_and_values_but_no_former_spelling() {
    assert_eq!(offered("assent cred"), ["credential"]);
    assert_eq!(offered("assent kill-switch e"), ["engage"]);
    assert_eq!(offered("assent keys genesis --root"), ["--root-secret", "--root-key"]);
    assert_eq!(offered("assent credential issue --role a"), ["agent", "approver", "auditor"]);
    for former in ["assent bun", "assent seals --led", "assent keys operator --valid"] {
        assert_eq!(offered(former), [""; 0], "{former}");
    }
}

#[test]
fn every_shell_gets_a_script() {
    for shell in ["zsh", "fish", "elvish", "powershell"] {
        let output = Command::new(env!("CARGO_BIN_EXE_assent")).args(["completions", shell]).output().unwrap();
        assert!(String::from_utf8(output.stdout).unwrap().contains("root-secret"), "{shell}");
    }
}
