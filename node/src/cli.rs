//! Parses the command line, and dispatches each subcommand to its module.

use std::ffi::OsString;
use std::io::Write as _;
use std::process::ExitCode;

use clap::{CommandFactory as _, FromArgMatches as _, Parser, Subcommand};
use onsale_server::commands;
// The feature needs these only for the features that they turn on. This keeps Cargo from reporting them as unused.
#[cfg(feature = "dev")]
use {criterion as _, proptest as _, stateright as _, turmoil as _};

#[derive(Parser, Debug)]
#[command(name = "onsale", version, about = "A ticketing backend for high-demand on-sales")]
pub struct Cli {
    #[command(subcommand)]
    pub command: Command,
}

#[derive(Subcommand, Debug)]
pub enum Command {
    /// Run a node.
    Serve(commands::serve::Args),
    /// Run the ticket shop without a node, for example behind a CDN.
    Shop(commands::shop::Args),
    /// Manage events, orders and the cluster.
    Ctl(Box<onsale_ctl::Args>),
    /// Check tickets in at a gate, online or offline. Reads one code per line.
    Gate(onsale_ctl::check_in::Args),
    /// Sell out a venue on three local nodes while their leader is killed.
    Demo(onsale_tools::demo::Args),
    /// Create and inspect TLS certificates for nodes and clients.
    Certs(commands::certs::Args),
    /// Restore a node's data directory from a backup, to any point in time.
    Restore(commands::restore::Args),
    /// Verify a backup: check for gaps and bad checksums, then replay it and compare digests.
    VerifyBackup(commands::verify_backup::Args),
    /// Test a restore in a temporary directory, and report the recovery time and data loss.
    BackupDrill(commands::backup_drill::Args),
    /// Verify an audit log export against saved checkpoints.
    VerifyAudit(onsale_audit::command::Args),
    /// Verify a waiting room's shuffle from its published evidence.
    VerifyQueue(onsale_ctl::verify_queue::Args),
    /// Benchmark a local cluster.
    Bench(onsale_tools::bench::Args),
    /// Simulate the share of tickets that touts get under different waiting-room settings.
    SimulateCrowd(onsale_tools::crowd::Args),
    /// Replay a finished on-sale from a backup, and compare the effect of other settings.
    Replay(onsale_tools::replay::Args),
    /// Run a sandbox payment provider. No real money moves.
    SandboxPay(onsale_tools::sandbox::Args),
    /// Run a sandbox CAPTCHA service. Each token determines its own result.
    SandboxCaptcha(onsale_tools::sandbox_captcha::Args),
    /// Test a payment provider account by making one payment and refunding it.
    TryProvider(commands::try_provider::Args),
    /// Download a day's statement from a payment provider.
    FetchStatement(commands::try_provider::StatementArgs),
    /// Print a shell completion script, for example `source <(onsale completion bash)`.
    Completion {
        /// Shell to generate the script for.
        #[arg(ignore_case = true)]
        shell: clap_complete::Shell,
    },
    /// Set up this server under a domain, with HTTPS. Needs root and the Debian package.
    #[command(display_order = 0)]
    Setup(commands::setup::Args),
    /// Let a node without cluster.founders or cluster.join create a new cluster. Not needed on loopback.
    NewCluster(commands::new_cluster::Args),
    /// Let a restored node stop the old cluster for good, although that may still be selling.
    ConfirmReplacement(commands::confirm_replacement::Args),
    /// Print the first operator key of a cluster that did not start in a terminal.
    FirstKey(commands::first_key::Args),
    /// Print a link for choosing a new password, and remove the account's second factor. Run it on the server.
    ResetSignIn(commands::setup::ResetArgs),
    /// Print a template for a language file, or check language files.
    Languages(commands::languages::Args),
}

impl Cli {
    /// Parses the arguments and runs the command. Any error becomes one line on standard error and a non-zero exit
    /// status.
    pub fn run(arguments: impl IntoIterator<Item = OsString>) -> ExitCode {
        let arguments: Vec<_> = arguments.into_iter().collect();
        let names = onsale_ctl::EventNames::default();
        let parse = || Cli::parse_with(&names, &arguments);
        let run = |cli: Cli| -> anyhow::Result<()> {
            match &cli.command {
                Command::Ctl(args) => args.look_up(&names)?,
                Command::VerifyQueue(args) => args.look_up(&names)?,
                _ => return cli.command.run(),
            }
            // Parse again, now that event names can be resolved to IDs.
            parse()?.command.run()
        };
        match parse() {
            Ok(cli) => match run(cli) {
                Ok(()) => ExitCode::SUCCESS,
                Err(error) => {
                    eprintln!("onsale: {}", one_line(&error_chain(&error)));
                    ExitCode::FAILURE
                }
            },
            Err(help) if !help.use_stderr() => {
                // This is the help or the version. Ignore a closed pipe.
                let _ = help.print();
                ExitCode::SUCCESS
            }
            Err(error) => {
                eprintln!("onsale: {}", usage_line(&error.to_string()));
                ExitCode::from(EXIT_USAGE)
            }
        }
    }

    fn parse_with(names: &onsale_ctl::EventNames, arguments: &[OsString]) -> Result<Cli, clap::Error> {
        let command = with_one_line_errors(Cli::command()).mut_subcommands(|command| {
            if matches!(command.get_name(), "ctl" | "verify-queue") { names.accept(command) } else { command }
        });
        Cli::from_arg_matches(&command.try_get_matches_from(arguments)?)
    }
}

/// Joins an error and its causes, skipping a cause that the text already ends with.
fn error_chain(error: &anyhow::Error) -> String {
    let mut text = error.to_string();
    for cause in error.chain().skip(1).map(|cause| cause.to_string()) {
        if !text.ends_with(&cause) {
            text = format!("{text}: {cause}");
        }
    }
    text
}

/// The conventional exit status for a usage error.
const EXIT_USAGE: u8 = 2;

/// Makes a missing subcommand an ordinary error instead of a help page.
fn with_one_line_errors(command: clap::Command) -> clap::Command {
    command.arg_required_else_help(false).mut_subcommands(with_one_line_errors)
}

/// Reduces a clap error to one line, without the usage text that follows it.
fn usage_line(text: &str) -> String {
    let text = text.strip_prefix("error: ").unwrap_or(text);
    let end = ["\nUsage:", "\nFor more information"].iter().filter_map(|marker| text.find(marker)).min();
    let message = one_line(&text[..end.unwrap_or(text.len())]);
    format!("{message} (see --help)")
}

/// Joins the lines of a message, because libraries may produce several.
fn one_line(text: &str) -> String {
    let text = onsale_units::text::safe_line(text);
    let words: Vec<&str> = text.split_whitespace().collect();
    words.join(" ")
}

impl Command {
    fn run(self) -> anyhow::Result<()> {
        match self {
            Command::Serve(args) => commands::serve::run(args),
            Command::Setup(args) => commands::setup::run(args),
            Command::NewCluster(args) => commands::new_cluster::run(args),
            Command::ConfirmReplacement(args) => commands::confirm_replacement::run(args),
            Command::FirstKey(args) => commands::first_key::run(args),
            Command::ResetSignIn(args) => commands::setup::reset_sign_in(args),
            Command::Languages(args) => commands::languages::run(args),
            Command::Shop(args) => commands::shop::run(args),
            Command::Ctl(args) => onsale_ctl::run(*args),
            Command::Gate(args) => onsale_ctl::check_in::run(args),
            Command::Demo(args) => onsale_tools::demo::run(args),
            Command::Certs(args) => commands::certs::run(args),
            Command::Restore(args) => commands::restore::run(args),
            Command::VerifyBackup(args) => commands::verify_backup::run(args),
            Command::BackupDrill(args) => commands::backup_drill::run(args),
            Command::VerifyAudit(args) => onsale_audit::command::run(args),
            Command::VerifyQueue(args) => onsale_ctl::verify_queue::run(args),
            Command::Bench(args) => onsale_tools::bench::run(args),
            Command::SimulateCrowd(args) => onsale_tools::crowd::run(args),
            Command::Replay(args) => onsale_tools::replay::run(args),
            Command::SandboxPay(args) => onsale_tools::sandbox::run(args),
            Command::SandboxCaptcha(args) => onsale_tools::sandbox_captcha::run(args),
            Command::TryProvider(args) => commands::try_provider::run(args),
            Command::FetchStatement(args) => commands::try_provider::fetch_statement(args),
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
    struct QuotesCause(#[source] std::io::Error);

    #[test]
    fn cause_is_not_printed_twice() {
        let cause = || std::io::Error::other("the mark is missing");
        let quoting = anyhow::Error::from(QuotesCause(cause())).context("node 1");
        assert_eq!(error_chain(&quoting), "node 1: the log cannot be opened: the mark is missing");
        let plain = Err::<(), _>(cause()).context("node 1").unwrap_err();
        assert_eq!(error_chain(&plain), "node 1: the mark is missing");
    }
}
