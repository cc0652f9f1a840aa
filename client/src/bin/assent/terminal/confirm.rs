//! Confirmation at the terminal, before a credential that the CLI picked lets an agent do more.
//!
//! Models read the commands that denials print, and may have a shell. The question therefore goes to the controlling terminal, which a pipe
//! cannot answer. This stops an eager model, not a hostile program with the user's rights: that can read the token files.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Write};

use assent_sdk::Client;

use crate::connection::context::Context;
use crate::connection::credentials::LocalRole;
use crate::terminal::output::{CliError, plain, plain_lines};

/// Bytes of an answer that are read.
const ANSWER_BYTES_MAX: u64 = 256;

/// The controlling terminal.
struct Terminal(File);

impl Terminal {
    /// Opens the terminal, or refuses the command. The refusal names no flag that skips the question, because a model may read it.
    fn open(credential: &str) -> Result<Terminal, CliError> {
        File::options().read(true).write(true).open("/dev/tty").map(Terminal).map_err(|_| {
            CliError::Failed(format!(
                "a person must confirm this command before it uses the local {credential}, and there is no terminal; nothing was changed. \
                 Ask the user to run the same command in a terminal"
            ))
        })
    }

    /// Shows `facts` and asks; every answer but yes is an error.
    fn confirm(&self, facts: &str, question: &str) -> Result<(), CliError> {
        let mut answer = Vec::new();
        let mut ask = || -> io::Result<usize> {
            write!(&self.0, "{}\n\n{} [y/N] ", plain_lines(facts.trim_end()), plain(question))?;
            BufReader::new((&self.0).take(ANSWER_BYTES_MAX)).read_until(b'\n', &mut answer)
        };
        ask().map_err(|e| CliError::Failed(format!("cannot prompt at the terminal: {e}; nothing was changed")))?;
        match answer.trim_ascii().to_ascii_lowercase().as_slice() {
            b"y" | b"yes" => Ok(()),
            _ => Err(CliError::Failed("not confirmed; nothing was changed".to_owned())),
        }
    }
}

/// Shows `facts` and asks at the terminal, whichever credential is used. `no_terminal` is the error if there is none.
pub fn ask(facts: &str, question: &str, no_terminal: &str) -> Result<(), CliError> {
    let terminal = Terminal::open("").map_err(|_| CliError::Failed(format!("{no_terminal}; nothing was changed")))?;
    terminal.confirm(facts, question)
}

impl Context {
    /// Like [`Context::client_as`], but a credential that the CLI picks is used only after a person has seen `facts` and agreed.
    pub async fn confirmed_client(
        &self,
        (role, tenant): (LocalRole, &str),
        facts: impl Future<Output = Result<String, CliError>>,
        question: &str,
    ) -> Result<Client, CliError> {
        if self.picking_node(tenant).is_some() {
            let terminal = Terminal::open(role.file())?;
            terminal.confirm(&facts.await?, question)?;
        }
        // After the question: the node may have exited while the person was away.
        self.client_as(role, tenant)
    }

    /// The tenant of a command that widens what agents may do with the local operator's credential. The short form without `--tenant`, which
    /// messages print, asks first; scripts that name the tenant run unattended, as they always could.
    pub fn confirmed_tenant(&self, named: String, facts: &str, question: &str) -> Result<String, CliError> {
        if named.is_empty() && self.picking_node(&named).is_some() {
            Terminal::open("operator credential")?.confirm(facts, question)?;
        }
        self.tenant(named)
    }
}
