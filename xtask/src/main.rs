//! `cargo xtask tidy | deps`: what clippy cannot say about this repository. Exit code 1 on findings, 2 when it cannot run.

mod cargo;
mod cycles;
mod dead;
mod deps;
mod files;
mod kinds;
mod layers;
mod links;
mod plumbing;
mod text;

use std::error::Error;
use std::process::ExitCode;

const USAGE: &str = "usage: cargo xtask <command>

  tidy    headers, long files, dead files, markers, white space, links, JSON, entry types as strings, copies of shared plumbing
  deps    dependency rules between crates, forbidden dependencies of the pure crates, import cycles, the node's layers
          (also spelled walls)";

/// Findings, each with its place and what is wrong there.
type Findings = Result<Vec<String>, Box<dyn Error>>;

fn main() -> ExitCode {
    let findings = match std::env::args().nth(1).as_deref() {
        Some("tidy") => tidy(),
        Some("deps" | "walls") => deps(),
        _ => Err(USAGE.into()),
    };
    match findings {
        Ok(findings) if findings.is_empty() => ExitCode::SUCCESS,
        Ok(findings) => {
            println!("{}", findings.join("\n"));
            ExitCode::FAILURE
        }
        Err(error) => {
            eprintln!("{error}");
            ExitCode::from(2)
        }
    }
}

fn tidy() -> Findings {
    let root = files::root()?;
    let files = files::read(&root)?;
    let targets = cargo::targets(&root, &files)?;
    Ok([
        text::check(&files),
        links::check(&files),
        kinds::check(&files),
        plumbing::check(&files),
        dead::check(&files, &targets),
    ]
    .concat())
}

fn deps() -> Findings {
    let root = files::root()?;
    let mut findings = deps::declared(&cargo::packages(&root, "Cargo.toml")?);
    for (package, families) in deps::GUARDED {
        findings.extend(deps::linked(package, families, &cargo::tree(&root, package)?));
    }
    let files = files::read(&root)?;
    findings.extend(deps::waiting(&files));
    findings.extend(cycles::check(&files));
    findings.extend(layers::check(&files));
    Ok(findings)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_repository_is_tidy_and_follows_its_dependency_rules() {
        assert_eq!(tidy().unwrap(), [""; 0]);
        assert_eq!(deps().unwrap(), [""; 0]);
    }
}
