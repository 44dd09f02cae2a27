//! The record of the last restore, recovery or forced takeover: its kind, its progress and its report.
//!
//! `platform::recovery` takes the steps. They are recorded here, so that any node can continue them.

use std::sync::Arc;

use onsale_log::v1::{Recovery, RecoveryKind, RecoveryNote, RecoveryStep};

use super::{Map, MapRejection};

const NOTES_MAX: usize = 200;
const NOTE_BYTES_MAX: usize = 600;

impl Map {
    /// Returns whether this is a copy for testing, which must not reach the outside.
    pub fn is_copy(&self) -> bool {
        self.recovery.as_ref().is_some_and(|it| it.kind() == RecoveryKind::Copy)
    }

    /// Returns whether the cluster may lack a part of its history, and has not finished looking for it.
    pub fn is_recovering(&self) -> bool {
        self.recovery.as_ref().is_some_and(|it| it.step() != RecoveryStep::Done)
    }

    /// Records a new loss of history. An unfinished recovery becomes a part of it, and a test copy stays one.
    pub fn begin_recovery(&mut self, mut next: Recovery) {
        next.revision = 1;
        if let Some(previous) = self.recovery.as_deref() {
            next.revision = previous.revision.saturating_add(1);
            if previous.step() != RecoveryStep::Done {
                next.complete_until_ms = next.complete_until_ms.min(previous.complete_until_ms);
            }
            if previous.step() == RecoveryStep::Reinstating {
                let text = "an earlier takeover had not been compared with its backup. Orders that only that backup \
                    has are missing: reinstate them from a copy of it";
                add_recovery_notes(&mut next, [RecoveryNote { sale_id: 0, text: text.into(), needs_action: true }]);
            }
            if !previous.is_acknowledged {
                add_recovery_notes(&mut next, previous.notes.iter().filter(|it| it.needs_action).cloned());
            }
        }
        if self.is_copy() {
            next.set_kind(RecoveryKind::Copy);
        }
        // A test copy replaces no cluster, and must not contact payment providers.
        if next.kind() == RecoveryKind::Copy {
            next.set_step(RecoveryStep::Done);
        }
        self.recovery = Some(Arc::new(next));
    }

    /// Stores the progress of the current recovery. Only one of two concurrent changes is accepted.
    pub(super) fn put_recovery(&mut self, put: &Recovery) -> Result<(), MapRejection> {
        let stored = self.recovery.as_deref().ok_or(MapRejection::BadValue)?;
        if stored == put {
            return Ok(());
        }
        if stored.revision.checked_add(1) != Some(put.revision) {
            return Err(MapRejection::EpochMoved);
        }
        if put.kind != stored.kind || put.step < stored.step || put.notes.len() > NOTES_MAX {
            return Err(MapRejection::BadValue);
        }
        self.recovery = Some(Arc::new(put.clone()));
        Ok(())
    }
}

/// Adds the notes that a report lacks. When it is full, those that need action displace the others.
pub fn add_recovery_notes(recovery: &mut Recovery, notes: impl IntoIterator<Item = RecoveryNote>) {
    for mut note in notes {
        note.text.truncate(note.text.floor_char_boundary(NOTE_BYTES_MAX));
        if recovery.notes.contains(&note) {
            continue;
        }
        if recovery.notes.len() >= NOTES_MAX {
            recovery.omitted_notes = recovery.omitted_notes.saturating_add(1);
            let Some(position) = recovery.notes.iter().rposition(|it| note.needs_action && !it.needs_action) else {
                continue;
            };
            recovery.notes.remove(position);
        }
        recovery.notes.push(note);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn recovery(kind: RecoveryKind, complete_until_ms: u64) -> Recovery {
        Recovery { kind: kind.into(), step: RecoveryStep::Reinstating.into(), complete_until_ms, ..Recovery::default() }
    }

    #[test]
    fn copy_stays_a_copy() {
        let mut map = Map::default();
        map.begin_recovery(recovery(RecoveryKind::Copy, 5));
        map.begin_recovery(recovery(RecoveryKind::Takeover, 9));
        let relabelled =
            Recovery { revision: 3, step: RecoveryStep::Done.into(), ..recovery(RecoveryKind::Restore, 9) };
        assert_eq!(map.put_recovery(&relabelled), Err(MapRejection::BadValue));
        let map = Map::decode(map.encode()).unwrap();
        assert!(map.is_copy() && !map.is_recovering());
    }

    #[test]
    fn second_loss_covers_an_unfinished_recovery_and_refuses_its_progress() {
        let mut map = Map::default();
        map.begin_recovery(recovery(RecoveryKind::Restore, 5));
        map.begin_recovery(recovery(RecoveryKind::Restore, 9));
        let late = Recovery { revision: 2, step: RecoveryStep::Done.into(), ..recovery(RecoveryKind::Restore, 5) };
        assert_eq!(map.put_recovery(&late), Err(MapRejection::EpochMoved));
        assert!(map.is_recovering());
        assert_eq!(map.recovery.unwrap().complete_until_ms, 5);
    }

    #[test]
    fn full_report_keeps_what_needs_action() {
        let note = |sale_id, needs_action| RecoveryNote { sale_id, text: String::new(), needs_action };
        let mut report = Recovery::default();
        add_recovery_notes(&mut report, (0..=NOTES_MAX as u64).map(|it| note(it, false)).chain([note(0, true)]));
        assert_eq!((report.notes.len(), report.omitted_notes), (NOTES_MAX, 2));
        assert_eq!(report.notes.last(), Some(&note(0, true)));
    }
}
