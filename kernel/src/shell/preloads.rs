//! Variables such as `NODE_OPTIONS`, which make an interpreter load code whenever a later program starts it.

use core::net::Ipv4Addr;

use super::text::listed;

/// The endings of their names, which also cover `npm_config_node_options` and `--node-options`.
const VARIABLES: [&str; 4] = ["node_options", "bun_options", "rubyopt", "jruby_opts"];

/// Programs whose arguments are messages or patterns.
const TEXT_PROGRAMS: &str = "echo printf grep egrep fgrep rg ag sed awk jq git gh";

fn consists_of(word: &str, signs: &str) -> bool {
    word.chars().all(|c| c.is_ascii_alphanumeric() || signs.contains(c))
}

fn is_address(word: &str) -> bool {
    word.rsplit_once(':').is_some_and(|(host, port)| {
        port.parse::<u16>().is_ok() && (host == "localhost" || host.parse::<Ipv4Addr>().is_ok())
    })
}

/// Whether the value may load other code than an installed package. The file may be written later, so any path counts.
pub(super) fn loads_code(variable: &str, value: &str) -> bool {
    let variable = variable.to_lowercase().replace('-', "_");
    let is_plain = |word: &str| match word.strip_prefix("-r").unwrap_or(word) {
        // Ruby's `-I` changes where packages are found. It needs no dash, and may follow other letters.
        word if word.contains('I') && variable.contains("ruby") => false,
        word if word.starts_with('-') => consists_of(word, "-_:"),
        word => is_address(word) || (consists_of(word, "-_@/") && !word.starts_with('/')),
    };
    VARIABLES.iter().any(|name| variable.ends_with(name))
        && !value.split([' ', '=']).map(|word| word.trim_matches('"')).all(is_plain)
}

/// Whether a program's arguments set such a value, as in `docker run --env=NODE_OPTIONS=…` and `npm --node-options …`.
pub(super) fn arguments_load_code(program: &str, arguments: &[String]) -> bool {
    if listed(TEXT_PROGRAMS, program) {
        return false;
    }
    let assigns = |word: &String| {
        let mut settings = word.match_indices('=').take(2).filter_map(|(at, _)| word.get(..at).zip(word.get(at + 1..)));
        settings.any(|(name, value)| !name.contains(' ') && loads_code(name, value))
    };
    let mut pairs = arguments.iter().zip(arguments.iter().skip(1));
    arguments.iter().any(assigns)
        || pairs.any(|(option, value)| option == "--node-options" && loads_code(option, value))
}
