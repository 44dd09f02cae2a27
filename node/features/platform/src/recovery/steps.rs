//! The steps of a recovery that the root group's leader takes. Neither waits long for an outside system, because both
//! continue in the background and raise their own problems.

use std::collections::BTreeSet;
use std::time::Duration;

use onsale_api::recovery::RecoveryKind;
use onsale_api::responses::ProviderFindingKind;
use onsale_core::ids::SaleId;
use onsale_log::v1::Recovery;
use onsale_map::add_recovery_notes;
use tokio::time::{Instant, sleep};

use super::{POLL_INTERVAL, decision, note};
use crate::PlatformAdmin;

/// Work that is stuck for longer raises its own problem.
const RESOLVER_WAIT_MAX: Duration = Duration::from_secs(20);
/// How far back the providers are asked if neither a standby nor a backup knows when the loss began.
const UNKNOWN_LOSS_MS: u64 = 7 * 86_400_000;
/// How long sales wait for the first snapshots, and for a store that reports an error.
const BACKUP_WAIT_MAX: Duration = Duration::from_secs(60);
const FAILING_BACKUP_WAIT_MAX: Duration = Duration::from_secs(8);

impl PlatformAdmin {
    pub(super) async fn compare_recovered(&self, recovery: &Recovery) -> anyhow::Result<()> {
        if RecoveryKind::from(recovery.kind()).is_takeover() {
            self.await_resolver(recovery).await;
        }
        let since_ms = match recovery.complete_until_ms {
            0 => recovery.started_at_ms.saturating_sub(UNKNOWN_LOSS_MS),
            known_ms => known_ms,
        };
        let (report, repairs) = self.money.compare_after_rewind(since_ms).await?;
        // After a guess, the buyer has what they paid for, so nothing has to be decided.
        let mut notes = Vec::from_iter(report.differences.iter().map(|it| match it.kind {
            ProviderFindingKind::GuessedTickets => note(format!(
                "{it}. The money is settled. If the buyer returned other tickets, exchange the remaining ones"
            )),
            _ => decision(it.to_string()),
        }));
        notes.extend(report.unread.iter().map(|it| note(format!("{it}. The comparison is repeated by itself"))));
        for account in &report.pending {
            notes.push(note(format!("account {account} is compared once its provider publishes the period")));
        }
        notes.extend(repairs.into_iter().map(note));
        let edit = |it: &mut Recovery| {
            it.repaired_payments = u64::from(report.repaired_count);
            add_recovery_notes(it, notes.clone());
        };
        self.advance_recovery(recovery, edit).await
    }

    /// Lets the resolver redo the lost halves of exchanges and season tickets, before anybody else can take their seats.
    async fn await_resolver(&self, recovery: &Recovery) {
        // A reinstated event does not know when all others are back.
        for event in BTreeSet::from_iter(recovery.notes.iter().map(|it| it.sale_id).filter(|id| *id > 0)) {
            // Without this, it starts the resolver after ten minutes.
            let _started = self.start_resolver(Some(SaleId(event))).await;
        }
        // The actors are read one by one, so a single round could miss a message that passes between them.
        let (deadline, mut quiet_rounds) = (Instant::now() + RESOLVER_WAIT_MAX, 0);
        while quiet_rounds < 3 && Instant::now() < deadline {
            sleep(POLL_INTERVAL).await;
            quiet_rounds = if self.has_resolved().await { quiet_rounds + 1 } else { 0 };
        }
    }

    /// Ends the step once the new generation has a restore point. `waited` is the time since the step began.
    pub(super) async fn resume_backup(&self, recovery: &Recovery, waited: Duration) -> anyhow::Result<()> {
        let Some(service) = self.node.backup_service().filter(|_| self.node.has_backup()) else {
            let off = note("this cluster has no backup. Set one up under Backup in the console".into());
            return self.advance_recovery(recovery, |it| add_recovery_notes(it, [off.clone()])).await;
        };
        if let Some(location) = service.complete_generation().map(|it| it.to_string()) {
            return self.advance_recovery(recovery, |it| it.new_backup.clone_from(&location)).await;
        }
        let failure = service.progress().last_failure;
        let late = match failure {
            Some(why) if waited > FAILING_BACKUP_WAIT_MAX => decision(format!("the backup has not resumed: {why}")),
            None if waited > BACKUP_WAIT_MAX => {
                note("sales opened before the backup's first snapshots were complete".into())
            }
            _ => return Ok(()),
        };
        self.advance_recovery(recovery, |it| add_recovery_notes(it, [late.clone()])).await
    }
}
