//! `onsale ctl recovery`: shows the progress and the report of the last restore, recovery or forced takeover.
//!
//! After any of these, the cluster repairs its data in steps, and keeps sales and doors closed until it is done. A step
//! that needs the operator reports an `obstacle`.

use std::time::{Duration, Instant};

use anyhow::Result;
use onsale_api::recovery::{ContinueRecovery, LastRecovery, RecoveryKind, RecoveryReport, RecoveryStep};

use crate::client::Client;
use crate::standby::WATCH_TIMEOUT;
use crate::{Output, api};

const POLL_INTERVAL: Duration = Duration::from_millis(200);

#[derive(clap::Subcommand, Debug)]
pub enum Verb {
    /// Show the progress, what was repaired, and what is left for you to decide.
    Show {
        /// Wait until the recovery has finished or needs you.
        #[arg(long)]
        wait: bool,
    },
    /// End a step that waits for you: the review of a restore, or a step that keeps failing.
    Continue {
        /// Skip a failing step, although lost orders may then stay lost and their seats be sold again.
        #[arg(long)]
        accept_data_loss: bool,
    },
    /// Record that you have dealt with the report. The old data is then deleted when it is due.
    Acknowledge,
}

pub fn run(client: &Client, verb: Verb) -> Result<Output> {
    let last = match verb {
        Verb::Show { wait: false } => client.send(&api::GetRecovery {})?,
        Verb::Show { wait: true } => wait_until_stopped(client)?,
        Verb::Continue { accept_data_loss } => resume(client, ContinueRecovery { accept_data_loss })?,
        Verb::Acknowledge => {
            client.execute(&api::AcknowledgeRecovery {})?;
            return Ok(Output::done("the report is acknowledged"));
        }
    };
    Output::new(&last, describe(&last))
}

fn resume(client: &Client, body: ContinueRecovery) -> Result<LastRecovery> {
    client.send(&api::ResumeRecovery { body })?;
    wait_until_stopped(client)
}

/// Lets a restore with `--review` finish, if one is waiting.
pub(crate) fn end_review(client: &Client) -> Result<()> {
    let LastRecovery { recovery } = client.send(&api::GetRecovery {})?;
    if recovery.is_some_and(|it| it.step == RecoveryStep::Reinstating && !it.kind.is_takeover()) {
        resume(client, ContinueRecovery { accept_data_loss: false })?;
    }
    Ok(())
}

/// Waits for the recovery that a forced takeover has begun, and returns its report.
pub(crate) fn await_report(client: &Client) -> String {
    match wait_until_stopped(client) {
        Ok(last) if last.recovery.as_ref().is_some_and(|it| it.kind.is_takeover()) => describe(&last),
        // A test copy, or a cluster with an unfinished upgrade, runs no recovery steps.
        Ok(_) => "Sales have resumed. Nothing was compared with the backup or the payment providers.".into(),
        Err(error) => format!("Cannot read the report ({error:#}). Run `onsale ctl recovery show --wait`."),
    }
}

/// Polls until the recovery is done or needs the operator, but at most for `WATCH_TIMEOUT`.
fn wait_until_stopped(client: &Client) -> Result<LastRecovery> {
    let deadline = Instant::now() + WATCH_TIMEOUT;
    loop {
        let last = client.send(&api::GetRecovery {})?;
        let is_running =
            last.recovery.as_ref().is_some_and(|it| it.step != RecoveryStep::Done && it.obstacle.is_none());
        if !is_running || Instant::now() > deadline {
            return Ok(last);
        }
        std::thread::sleep(POLL_INTERVAL);
    }
}

fn describe(last: &LastRecovery) -> String {
    let Some(report) = &last.recovery else {
        return "This cluster has never been restored or taken over by force.".into();
    };
    let mut lines = vec![headline(report)];
    if let Some(obstacle) = &report.obstacle {
        lines.push(format!("It waits: {obstacle}. `onsale ctl recovery continue` ends this step."));
    }
    let facts = [
        ("settings restored to", report.restored_to.clone()),
        ("nothing is lost before", report.complete_until.clone()),
        ("old backup", report.old_backup.clone()),
        ("orders reinstated from it", Some(report.reinstated_orders.to_string())),
        ("repaired with the payment providers", Some(report.repaired_payments.to_string())),
        ("the backup continues at", report.new_backup.clone()),
    ];
    lines.extend(facts.into_iter().filter_map(|(label, value)| Some(format!("  {label}: {}", value?))));
    let decisions_title = if report.is_acknowledged {
        "Decisions, which were acknowledged:"
    } else {
        "Decide these, and then run `onsale ctl recovery acknowledge`:"
    };
    for (title, notes) in [("Notes:", &report.notes), (decisions_title, &report.decisions)] {
        lines.extend((!notes.is_empty()).then(|| title.to_owned()));
        lines.extend(notes.iter().map(|it| format!("  {}", it.text)));
    }
    if report.omitted_notes > 0 {
        lines.push(format!("{} more lines are not listed. Look for paused events.", report.omitted_notes));
    }
    lines.join("\n")
}

fn headline(report: &RecoveryReport) -> String {
    let kind = match report.kind {
        RecoveryKind::Copy => return format!("This is a test copy, made at {}.", report.started_at),
        RecoveryKind::Restore | RecoveryKind::RestoreInPlace => "restore",
        RecoveryKind::LostMajority => "recovery",
        RecoveryKind::Takeover => "takeover",
    };
    let state = match report.step {
        RecoveryStep::Reinstating => "is reinstating orders from the backup. Sales and doors are closed",
        RecoveryStep::Comparing => "is comparing with the payment providers. Sales and doors are closed",
        RecoveryStep::ResumingBackup => "is resuming the backup. Sales and doors are closed",
        RecoveryStep::Done => "is finished. Sales have resumed",
    };
    format!("The {kind} of {} {state}.", report.started_at)
}
