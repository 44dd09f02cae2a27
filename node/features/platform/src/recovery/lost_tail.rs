//! After a forced takeover, restores the *lost tail*: the last log entries, which only the old backup has.
//! Each node repairs the groups that it leads.
//!
//! A repaired event is in another group afterwards, which may have been checked already. So everything else about it,
//! including its lines in the report, comes before that move.

use std::sync::Arc;

use anyhow::Context as _;
use onsale_admin::type_erased::blocking;
use onsale_api::call::{Answer, Refusal};
use onsale_api::problem::{Problem, Reason};
use onsale_backup::gap::TAKEOVER_GAP_FILE;
use onsale_backup::generations::Lineage;
use onsale_backup::lost_tail::{LostChanges, LostTail};
use onsale_cluster::node::MapFailure;
use onsale_core::ids::SaleId;
use onsale_domain::Sale;
use onsale_domain::command::Command;
use onsale_domain::sale::SaleImage;
use onsale_log::v1::map_change::Change;
use onsale_log::v1::{PutGroup, Recovery, RecoveryKind, RecoveryNote};
use onsale_map::{GroupId, ROOT_GROUP, SaleState, add_recovery_notes};

use super::{decision, note, refusal_error};
use crate::PlatformAdmin;

/// The backup of the lost nodes, as this node has read it.
#[derive(Clone)]
pub(super) enum OldBackup {
    /// This node has no location, or one that the lost nodes did not use.
    Absent,
    Read {
        location: String,
        tail: Arc<LostTail>,
    },
}

impl PlatformAdmin {
    pub(super) async fn reinstate_lost_tail(
        &self,
        recovery: &Recovery,
        cached: &mut Option<OldBackup>,
    ) -> anyhow::Result<()> {
        let unchecked = recovery.surviving_logs.iter().filter(|it| !it.is_checked);
        for group in Vec::from_iter(unchecked.map(|it| it.group_id).filter(|group| self.leads_group(*group))) {
            let old = match cached.clone() {
                Some(old) => old,
                None => {
                    cached.insert(self.read_old_backup(recovery).await.context("cannot read the old backup")?).clone()
                }
            };
            match &old {
                OldBackup::Absent => {}
                OldBackup::Read { tail, .. } if group == ROOT_GROUP => self.repair_map(recovery, tail).await?,
                OldBackup::Read { tail, .. } => self.repair_group(recovery, tail, group).await?,
            }
            let edit = |it: &mut Recovery| {
                it.surviving_logs.iter_mut().for_each(|log| log.is_checked |= log.group_id == group);
                match &old {
                    OldBackup::Absent => add_recovery_notes(it, [without_backup(recovery.kind())]),
                    OldBackup::Read { location, tail } => {
                        it.old_backup.clone_from(location);
                        it.complete_until_ms = it.complete_until_ms.max(tail.complete_until_ms);
                    }
                }
            };
            self.update_recovery(recovery, edit).await?;
        }
        Ok(())
    }

    async fn read_old_backup(&self, recovery: &Recovery) -> anyhow::Result<OldBackup> {
        let Some(service) = self.node.backup_service().filter(|_| self.node.has_backup()) else {
            return Ok(OldBackup::Absent);
        };
        let (store, _) = service.location().context("its settings are not open yet. See `onsale ctl backup show`")?;
        let (lineage, logs) = (Lineage::of(&self.node.parts.cluster).await, recovery.surviving_logs.clone());
        let read = move || {
            let Some(old) = lineage.predecessor(&store)? else { return anyhow::Ok(OldBackup::Absent) };
            let location = old.to_string();
            Ok(OldBackup::Read { location, tail: Arc::new(LostTail::read(old, &logs, &service.data_dir)?) })
        };
        blocking(read).await?
    }

    async fn repair_map(&self, recovery: &Recovery, tail: &Arc<LostTail>) -> anyhow::Result<()> {
        let (map, shared_tail) = (self.node.map(), Arc::clone(tail));
        let mut repair = blocking(move || shared_tail.repair_map(&map)).await??;
        if repair.needs_gap_file {
            repair.notes.push(self.write_gap_file(recovery, tail).await?);
        }
        self.update_recovery(recovery, |it| add_recovery_notes(it, repair.notes.clone())).await?;
        for change in std::mem::take(&mut repair.changes) {
            match self.node.parts.cluster.change_map(change).await {
                // An operator has changed the same thing since.
                Ok(_) | Err(MapFailure::Rejected(_)) => {}
                Err(failure) => return Err(failure.into()),
            }
        }
        for event in repair.pauses {
            let key = self.node.fresh_key()?;
            ignore_rejection(self.node.command(event, key, Command::PauseSale).await)?;
        }
        Ok(())
    }

    async fn repair_group(&self, recovery: &Recovery, tail: &Arc<LostTail>, group: GroupId) -> anyhow::Result<()> {
        let map = self.node.map();
        let is_here =
            |id: &SaleId| map.actor(id.0).is_some_and(|it| it.group == group && it.state != SaleState::Reserved);
        let actors = Vec::from_iter(tail.actors().filter(is_here));
        if actors.is_empty() {
            return Ok(());
        }
        let in_no_group = self.node.parts.mover.lost().await;
        for id in actors {
            let unreachable = if in_no_group.contains(&id) {
                "is in no group"
            } else {
                match self.repair_actor(recovery, tail, id, group).await {
                    Err(error) if is_frozen(&error) => "is frozen",
                    result => {
                        result.with_context(|| format!("cannot repair event {id}"))?;
                        continue;
                    }
                }
            };
            let text = format!("event {id} {unreachable}, so its lost orders are only in {TAKEOVER_GAP_FILE}");
            let notes = [RecoveryNote { sale_id: id.0, ..decision(text) }, self.write_gap_file(recovery, tail).await?];
            self.update_recovery(recovery, |it| add_recovery_notes(it, notes.clone())).await?;
        }
        Ok(())
    }

    async fn repair_actor(
        &self,
        recovery: &Recovery,
        tail: &Arc<LostTail>,
        id: SaleId,
        group: GroupId,
    ) -> anyhow::Result<()> {
        let shared_tail = Arc::clone(tail);
        let lost = blocking(move || shared_tail.changes_of(id, group)).await??;
        let (erasures, is_event) = (lost.erasures(), lost.is_event());
        let erased = note("the erasures and withdrawals of consent that were lost have been repeated".into());
        let erased = (!erasures.is_empty()).then_some(erased);
        for command in erasures {
            let key = self.node.fresh_key()?;
            ignore_rejection(self.node.run_for_actor(id, key, command).await)?;
        }
        self.update_recovery(recovery, |it| add_recovery_notes(it, erased.clone())).await?;
        if !is_event {
            return Ok(());
        }

        let (image, now_ms) =
            (self.node.query(id, |sale, _| sale.image()).await.map_err(refusal_error)?, self.node.confirmed_ms());
        let (lost, repair) = blocking(move || {
            let repair = lost.repair(&image.state(), now_ms);
            (lost, repair)
        })
        .await?;
        let repair = repair?;
        let (is_changed, orders, has_conflicts) = (repair.sale.is_some(), repair.orders as u64, repair.has_conflicts);
        let mut notes = repair.notes;
        if has_conflicts {
            notes.push(self.write_gap_file(recovery, tail).await?);
        }
        let edit = |it: &mut Recovery| {
            // An earlier attempt may have counted them, and then failed to move the event.
            if it.notes.iter().all(|known| known.sale_id != id.0 || known.needs_action) {
                it.reinstated_orders += orders;
            }
            add_recovery_notes(it, notes.clone());
        };
        self.update_recovery(recovery, edit).await?;
        if is_changed {
            self.install_repair(id, lost, now_ms).await?;
        }
        Ok(())
    }

    async fn install_repair(&self, event_id: SaleId, lost: LostChanges, now_ms: u64) -> anyhow::Result<()> {
        // An event is rewritten while it moves to another group.
        let map = self.node.map();
        if let Some((group, only)) = map.groups.first_key_value().filter(|_| map.groups.len() == 1) {
            let put = PutGroup { group_id: group + 1, replicas: only.replicas.clone(), expected_epoch: 0 };
            self.node.parts.cluster.change_map(Change::PutGroup(put)).await?;
        }
        // The event may have changed since the first repair.
        let rewrite = move |image: &SaleImage| {
            let state = image.state();
            let repair = lost.repair(&state, now_ms).map_err(|error| format!("{error:#}"))?;
            repair.sale.map_or_else(|| Sale::restore(state).map_err(|error| error.to_string()), Ok)
        };
        self.rewrite_event(event_id, Box::new(rewrite)).await.map_err(refusal_error)
    }

    /// Returns the note that says where the file is.
    async fn write_gap_file(&self, recovery: &Recovery, tail: &Arc<LostTail>) -> anyhow::Result<RecoveryNote> {
        let service = self.node.backup_service().context("the backup service has not started")?;
        let (tail, map, since_ms) = (Arc::clone(tail), self.node.map(), recovery.complete_until_ms);
        let path = blocking(move || tail.write_gap_file(&service.data_dir, &map, since_ms)).await??;
        Ok(note(format!("node {} has written {}", self.node.parts.cluster.node_id(), path.display())))
    }
}

fn without_backup(kind: RecoveryKind) -> RecoveryNote {
    let text = "the surviving nodes know no backup of the lost ones. If there is one, reinstate its last orders from a \
        copy of it, as the restore reference describes";
    // Two sites often have separate stores, whereas the nodes of one site share theirs.
    RecoveryNote { sale_id: 0, text: text.into(), needs_action: kind == RecoveryKind::Takeover }
}

fn is_frozen(error: &anyhow::Error) -> bool {
    error.downcast_ref::<Problem>().is_some_and(|it| it.is(Reason::SaleFrozen))
}

/// Accepts that the actor refuses a command, as it does if it is not on sale or has nothing to withdraw.
fn ignore_rejection<T>(result: Answer<T>) -> anyhow::Result<()> {
    match result {
        Err(Refusal::Problem(it)) if it.is(Reason::SaleFrozen) || (it.status < 500 && !it.is_transient()) => Ok(()),
        result => result.map(drop).map_err(refusal_error),
    }
}
