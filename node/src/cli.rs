//! The command line: one subcommand, one module.

use std::io::Write as _;
use std::process::ExitCode;

use clap::{CommandFactory as _, FromArgMatches as _, Parser, Subcommand};

#[derive(Parser, Debug)]
#[command(
    name = "onsale",
    version,
    about = "A replicated on-sale engine for tickets"
)]
pub struct Cli {
    #[command(subcommand)]
    pub command: Command,
}

#[derive(Subcommand, Debug)]
pub enum Command {
    /// Run a node.
    Serve(onsale::commands::serve::Args),
    /// Manage a cluster from a shell.
    Ctl(Box<ctl::Args>),
    /// Scan tickets at a door, with or without a network: one code a line.
    Gate(ctl::check_in::Args),
    /// Watch three real nodes sell out a venue while their leader is killed.
    Demo(tools::demo::Args),
    /// Make and look at the certificates of a cluster's nodes and callers.
    Certs(onsale::commands::certs::Args),
    /// Make one node's data folder from a backup, as it was at any moment.
    Restore(onsale::commands::restore::Args),
    /// Check a backup: no hole, checksums, and a replay that comes to the cluster's digests.
    VerifyBackup(onsale::commands::verify_backup::Args),
    /// Restore a backup into a temporary folder: prints the orders, the seconds taken and the seconds lost.
    BackupDrill(onsale::commands::backup_drill::Args),
    /// Check an export of the audit trails against checkpoints that you kept.
    VerifyAudit(onsale_audit::command::Args),
    /// Check a lobby's shuffle from its published evidence.
    VerifyQueue(ctl::verify_queue::Args),
    /// Measure the speed of three real nodes.
    Bench(tools::bench::Args),
    /// Show which share of the tickets touts get under each setting of a waiting room.
    SimulateCrowd(tools::crowd::Args),
    /// Play a finished on-sale again from a backup, and show what other settings would have changed.
    Replay(tools::replay::Args),
    /// Be a payment provider for trials: no money moves.
    SandboxPay(tools::sandbox::Args),
    /// Be a CAPTCHA service for trials: a token says whether it passes.
    SandboxCaptcha(tools::sandbox_captcha::Args),
    /// Make one payment and refund it at a real provider, to check an account.
    TryProvider(tools::try_provider::Args),
    /// Download a day's statement from a payment provider.
    FetchStatement(tools::try_provider::StatementArgs),
    /// Print the script that lets a shell complete these commands: `source <(onsale completion bash)`.
    Completion {
        /// The shell that is to read the script.
        #[arg(ignore_case = true)]
        shell: clap_complete::Shell,
    },
}

impl Cli {
    /// Reads the command line and does what it says. Whatever is wrong, with a flag, a file or the
    /// work itself, ends as one line on standard error and a status that is not zero.
    pub fn run(arguments: impl IntoIterator<Item = std::ffi::OsString>) -> ExitCode {
        let parsed = with_one_line_errors(Cli::command())
            .try_get_matches_from(arguments)
            .and_then(|matches| Cli::from_arg_matches(&matches));
        match parsed {
            Ok(cli) => match cli.command.run() {
                Ok(()) => ExitCode::SUCCESS,
                Err(error) => {
                    eprintln!("onsale: {}", one_line(&said(&error)));
                    ExitCode::FAILURE
                }
            },
            Err(told) if !told.use_stderr() => {
                // Help or the version; a reader that closed the pipe has seen enough.
                let _ = told.print();
                ExitCode::SUCCESS
            }
            Err(wrong) => {
                eprintln!("onsale: {}", usage_line(&wrong.to_string()));
                ExitCode::from(USAGE)
            }
        }
    }
}

/// The error and its causes; a cause that the words before it end in is not said again.
fn said(error: &anyhow::Error) -> String {
    let mut causes = error.chain().map(|cause| cause.to_string());
    let first = causes.next().unwrap_or_default();
    causes.fold(first, |said, cause| match said.ends_with(&cause) {
        true => said,
        false => format!("{said}: {cause}"),
    })
}

/// The status of a command line that cannot be understood, as most programs have it.
const USAGE: u8 = 2;

/// A missing subcommand is an error like any other, not a page of help.
fn with_one_line_errors(command: clap::Command) -> clap::Command {
    command
        .arg_required_else_help(false)
        .mut_subcommands(with_one_line_errors)
}

/// What is wrong, without the usage and the pointers to the help that come after it.
fn usage_line(text: &str) -> String {
    let text = text.strip_prefix("error: ").unwrap_or(text);
    let end = ["\nUsage:", "\nFor more information"]
        .iter()
        .filter_map(|mark| text.find(mark))
        .min();
    let what = one_line(&text[..end.unwrap_or(text.len())]);
    format!("{what} (--help tells more)")
}

/// Messages of libraries may go over lines.
fn one_line(text: &str) -> String {
    let words: Vec<&str> = text.split_whitespace().collect();
    words.join(" ")
}

impl Command {
    fn run(self) -> anyhow::Result<()> {
        match self {
            Command::Serve(args) => onsale::commands::serve::run(args),
            Command::Ctl(args) => ctl::run(*args),
            Command::Gate(args) => ctl::check_in::run(args),
            Command::Demo(args) => tools::demo::run(args),
            Command::Certs(args) => onsale::commands::certs::run(args),
            Command::Restore(args) => onsale::commands::restore::run(args),
            Command::VerifyBackup(args) => onsale::commands::verify_backup::run(args),
            Command::BackupDrill(args) => onsale::commands::backup_drill::run(args),
            Command::VerifyAudit(args) => onsale_audit::command::run(args),
            Command::VerifyQueue(args) => ctl::verify_queue::run(args),
            Command::Bench(args) => tools::bench::run(args),
            Command::SimulateCrowd(args) => tools::crowd::run(args),
            Command::Replay(args) => tools::replay::run(args),
            Command::SandboxPay(args) => tools::sandbox::run(args),
            Command::SandboxCaptcha(args) => tools::sandbox_captcha::run(args),
            Command::TryProvider(args) => tools::try_provider::run(args),
            Command::FetchStatement(args) => tools::try_provider::fetch_statement(args),
            Command::Completion { shell } => print_completion(shell),
        }
    }
}

fn print_completion(shell: clap_complete::Shell) -> anyhow::Result<()> {
    // The generator panics when a reader closes the pipe.
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut Cli::command(), "onsale", &mut script);
    match std::io::stdout().write_all(&script) {
        Err(error) if error.kind() == std::io::ErrorKind::BrokenPipe => Ok(()),
        written => Ok(written?),
    }
}

#[cfg(test)]
mod tests {
    use anyhow::Context as _;

    use super::*;

    #[derive(Debug, thiserror::Error)]
    #[error("the log cannot be opened: {0}")]
    struct Repeats(#[source] std::io::Error);

    #[test]
    fn no_cause_is_said_twice() {
        let cause = || std::io::Error::other("the mark is missing");
        let repeats = anyhow::Error::from(Repeats(cause())).context("node 1");
        assert_eq!(
            said(&repeats),
            "node 1: the log cannot be opened: the mark is missing"
        );
        let plain = Err::<(), _>(cause()).context("node 1").unwrap_err();
        assert_eq!(said(&plain), "node 1: the mark is missing");
    }
}
