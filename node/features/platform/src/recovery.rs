//! Takes a cluster from a restore, a recovery or a forced takeover back to selling.
//!
//! ```text
//! reinstating ──► comparing ──► resuming the backup ──► done
//! ```
//!
//! *Reinstating* brings back the orders that were lost, and *comparing* checks the payments against their providers.
//! A restore reinstates before it writes the data, and each group's leader does so after a takeover. The root group's
//! leader takes the other steps. All of them can be repeated, and the map records the progress, so neither a crash nor
//! an election interrupts them. Until the last, both transports refuse sales and scans.

mod leftovers;
mod lost_tail;
mod steps;

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, anyhow, bail};
use futures::FutureExt as _;
use onsale_admin::refusals::{conflict, map_change_failed};
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Refusal};
use onsale_api::operations::platform::recovery::{AcknowledgeRecovery, GetRecovery, ResumeRecovery};
use onsale_api::problem::{Problem, Reason};
use onsale_api::recovery::{LastRecovery, RecoveryKind, RecoveryReport};
use onsale_api::timestamp;
use onsale_cluster::node::MapFailure;
use onsale_core::ids::SaleId;
use onsale_log::v1::{Recovery, RecoveryNote, RecoveryStep};
use onsale_map::{MapRejection, ROOT_GROUP, add_recovery_notes};
use tokio::time::{Instant, sleep, timeout};

use self::lost_tail::OldBackup;
use crate::PlatformAdmin;

const POLL_INTERVAL: Duration = Duration::from_millis(100);
const IDLE_INTERVAL: Duration = Duration::from_millis(500);
/// A step that has failed for this long shows its error in the report.
const OBSTACLE_AFTER: Duration = Duration::from_secs(15);
const SLOW_AFTER: Duration = Duration::from_secs(120);
/// The leaders of all groups may change the record at the same time.
const UPDATE_ATTEMPTS: u32 = 50;

pub(crate) fn routes(routes: &mut Routes<'_, PlatformAdmin>) {
    routes.add(PlatformAdmin::get_recovery);
    routes.add(PlatformAdmin::continue_recovery);
    routes.add(PlatformAdmin::acknowledge_recovery);
}

/// What this node remembers while a step lasts.
struct Attempt {
    /// The recovery's start time, and the step.
    step_id: (u64, RecoveryStep),
    since: Instant,
    failing_since: Option<Instant>,
    old_backup: Option<OldBackup>,
}

impl PlatformAdmin {
    pub fn start_recoveries(self: &Arc<Self>) {
        tokio::spawn(Arc::clone(self).run_recoveries().boxed());
        tokio::spawn(Arc::clone(self).delete_leftovers().boxed());
    }

    async fn run_recoveries(self: Arc<Self>) {
        let mut last: Option<Attempt> = None;
        while !*self.node.parts.leaving.borrow() {
            let (cluster, map) = (&self.node.parts.cluster, self.node.map());
            let Some(recovery) = map.recovery.clone().filter(|_| map.is_recovering()) else {
                last = None;
                drop(map);
                sleep(IDLE_INTERVAL).await;
                continue;
            };
            // Another takeover replaces the record when it has finished.
            if cluster.ready() && cluster.takeover_term() == map.fencing.term {
                let step_id = (recovery.started_at_ms, recovery.step());
                last.take_if(|it| it.step_id != step_id);
                let attempt = last.get_or_insert_with(|| Attempt {
                    step_id,
                    since: Instant::now(),
                    failing_since: None,
                    old_backup: None,
                });
                match Box::pin(self.take_step_in_time(&recovery, attempt)).await {
                    Ok(()) => attempt.failing_since = None,
                    Err(error) => self.record_obstacle(&recovery, attempt, format!("{error:#}")).await,
                }
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Takes a step. One that hangs on a store or a provider goes on, until the operator skips it.
    async fn take_step_in_time(&self, recovery: &Recovery, attempt: &mut Attempt) -> anyhow::Result<()> {
        let mut step = Box::pin(self.take_step(recovery, attempt));
        if let Ok(result) = timeout(SLOW_AFTER, &mut step).await {
            return result;
        }
        let slow = async {
            let why = "the old backup or a payment provider is taking long to read";
            let _failed = self.update_recovery(recovery, |it| it.obstacle = why.into()).await;
            while self.node.map().recovery.as_deref().is_some_and(|it| is_same_step(it, recovery)) {
                sleep(IDLE_INTERVAL).await;
            }
        };
        tokio::select! {
            result = step => result,
            () = slow => Ok(()),
        }
    }

    async fn take_step(&self, recovery: &Recovery, attempt: &mut Attempt) -> anyhow::Result<()> {
        let is_takeover = RecoveryKind::from(recovery.kind()).is_takeover();
        match recovery.step() {
            RecoveryStep::Reinstating if is_takeover && recovery.surviving_logs.iter().any(|it| !it.is_checked) => {
                self.reinstate_lost_tail(recovery, &mut attempt.old_backup).await
            }
            _ if !self.leads_group(ROOT_GROUP) => Ok(()),
            RecoveryStep::Reinstating if is_takeover => self.advance_recovery(recovery, |_| ()).await,
            // The operator reinstates after `restore --review`.
            RecoveryStep::Unspecified | RecoveryStep::Reinstating | RecoveryStep::Done => Ok(()),
            RecoveryStep::Comparing => self.compare_recovered(recovery).await,
            RecoveryStep::ResumingBackup => self.resume_backup(recovery, attempt.since.elapsed()).await,
        }
    }

    async fn record_obstacle(&self, recovery: &Recovery, attempt: &mut Attempt, why: String) {
        let since = *attempt.failing_since.get_or_insert_with(Instant::now);
        if since.elapsed() >= OBSTACLE_AFTER {
            attempt.failing_since = None;
            tracing::error!(why, "the recovery cannot continue, so sales and doors stay closed");
            let why = String::from_iter(why.chars().take(500));
            // It is recorded again if the step keeps failing.
            let _failed = self.update_recovery(recovery, |it| it.obstacle.clone_from(&why)).await;
        }
        sleep(IDLE_INTERVAL).await;
    }

    /// Changes the record, if it is still in the step of `seen`.
    async fn update_recovery(&self, seen: &Recovery, edit: impl Fn(&mut Recovery) + Send + Sync) -> anyhow::Result<()> {
        for _ in 0..UPDATE_ATTEMPTS {
            let stored = self.node.map().recovery.clone().filter(|it| is_same_step(it, seen));
            let stored = stored.context("the recovery has reached another step")?;
            let mut next = Recovery::clone(&stored);
            edit(&mut next);
            if next == *stored {
                return Ok(());
            }
            match self.node.parts.cluster.put_recovery(next).await {
                Err(MapFailure::Rejected(MapRejection::EpochMoved)) => sleep(POLL_INTERVAL).await,
                result => return Ok(result?),
            }
        }
        bail!("cannot record the progress of the recovery, because this node's cluster map is behind")
    }

    /// Ends the step of `seen`, together with an edit of the report.
    async fn advance_recovery(
        &self,
        seen: &Recovery,
        edit: impl Fn(&mut Recovery) + Send + Sync,
    ) -> anyhow::Result<()> {
        let now_ms = self.node.confirmed_ms();
        let next = match seen.step() {
            RecoveryStep::Unspecified | RecoveryStep::Reinstating => RecoveryStep::Comparing,
            RecoveryStep::Comparing => RecoveryStep::ResumingBackup,
            RecoveryStep::ResumingBackup | RecoveryStep::Done => RecoveryStep::Done,
        };
        let advance = |it: &mut Recovery| {
            edit(it);
            it.set_step(next);
            it.obstacle.clear();
            it.finished_at_ms = if next == RecoveryStep::Done { now_ms } else { 0 };
        };
        self.update_recovery(seen, advance).await?;
        if next == RecoveryStep::Done {
            tracing::info!(
                "the recovery is finished, and sales are open. Read its report with `onsale ctl recovery show`"
            );
        }
        Ok(())
    }

    async fn get_recovery(&self, _: &Call, _: GetRecovery) -> Answer<LastRecovery> {
        Ok(self.last_recovery())
    }

    fn last_recovery(&self) -> LastRecovery {
        let map = self.node.map();
        let mut recovery = map.recovery.as_deref().map(RecoveryReport::new);
        let describe = |id: SaleId| {
            let event = map.sales.get(&id.0)?;
            let start = (event.starts_at_ms > 0).then(|| format!(", {}", timestamp::format(event.starts_at_ms)));
            Some(format!("{:?}{}", event.name, start.unwrap_or_default()))
        };
        if let Some(report) = &mut recovery {
            for line in report.notes.iter_mut().chain(&mut report.decisions) {
                line.text = name_events(&line.text, describe);
            }
        }
        LastRecovery { recovery }
    }

    /// Returns why sales, scans and changes are refused, if they are.
    pub fn recovery_notice(&self) -> Option<&'static str> {
        self.node.parts.cluster.is_recovering().then_some(
            "sales and doors are closed while the cluster recovers from a restore or a takeover. Run `onsale ctl \
             recovery show` to see the progress",
        )
    }

    /// Ends a step that waits for the operator, or cannot end by itself.
    async fn continue_recovery(&self, _: &Call, ResumeRecovery { body }: ResumeRecovery) -> Answer<LastRecovery> {
        let Some(recovery) = self.node.map().recovery.clone().filter(|it| !it.obstacle.is_empty()) else {
            return Ok(self.last_recovery());
        };
        let is_review =
            recovery.step() == RecoveryStep::Reinstating && !RecoveryKind::from(recovery.kind()).is_takeover();
        if !is_review && !body.accept_data_loss {
            let reason = format!(
                "nothing was changed. Without this step, lost orders may stay lost and their seats be sold again. It \
                 continues by itself once this is fixed: {}. To skip it, pass --accept-data-loss",
                recovery.obstacle
            );
            return Err(Problem::bad_request(reason).into());
        }
        let skipped = decision(format!("an operator skipped a step that had failed: {}", recovery.obstacle));
        let edit = |it: &mut Recovery| add_recovery_notes(it, (!is_review).then(|| skipped.clone()));
        self.advance_recovery(&recovery, edit).await.map_err(update_failed)?;
        Ok(self.last_recovery())
    }

    /// Records that an operator has dealt with the report, which lets the old data expire.
    async fn acknowledge_recovery(&self, _: &Call, _: AcknowledgeRecovery) -> Answer<()> {
        let Some(recovery) = self.node.map().recovery.clone() else { return Ok(()) };
        if recovery.step() != RecoveryStep::Done {
            return Err(conflict("the recovery has not finished, so its report may still grow"));
        }
        self.update_recovery(&recovery, |it| it.is_acknowledged = true).await.map_err(update_failed)
    }
}

/// Follows each `event ID` of a line with the event's description, if it has one.
fn name_events(text: &str, describe: impl Fn(SaleId) -> Option<String>) -> String {
    let mut named = String::new();
    for part in text.split_inclusive("event ") {
        let (id, rest) = part.split_at(part.bytes().take_while(u8::is_ascii_digit).count());
        match id.parse::<SaleId>().ok().filter(|_| !named.is_empty()).and_then(&describe) {
            Some(description) => named.extend([id, " (", description.as_str(), ")", rest]),
            None => named.push_str(part),
        }
    }
    named
}

fn is_same_step(one: &Recovery, other: &Recovery) -> bool {
    (one.started_at_ms, one.step) == (other.started_at_ms, other.step)
}

pub(crate) fn has_open_decisions(recovery: &Recovery) -> bool {
    !recovery.is_acknowledged && recovery.notes.iter().any(|it| it.needs_action)
}

fn note(text: String) -> RecoveryNote {
    RecoveryNote { sale_id: 0, text, needs_action: false }
}

fn decision(text: String) -> RecoveryNote {
    RecoveryNote { sale_id: 0, text, needs_action: true }
}

fn update_failed(error: anyhow::Error) -> Refusal {
    error
        .downcast::<MapFailure>()
        .map_or_else(|other| Problem::new(Reason::Busy, other.to_string()).into(), map_change_failed)
}

fn refusal_error(refusal: Refusal) -> anyhow::Error {
    match refusal {
        Refusal::Problem(problem) => problem.into(),
        Refusal::Elsewhere { node, .. } => anyhow!("node {node} has become the leader"),
    }
}

#[cfg(test)]
mod tests {
    use super::name_events;

    #[test]
    fn known_events_are_named_outside_commands() {
        let named = name_events("event 7 and event 71: run `events resume 7`", |id| (id.0 == 7).then(|| "Gala".into()));
        assert_eq!(named, "event 7 (Gala) and event 71: run `events resume 7`");
    }
}
