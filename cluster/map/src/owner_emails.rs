//! The outbox of the security emails that report a change to where money or email goes. The root group's leader sends
//! them.
//!
//! Emails are *prepared* before the change, so that no crash can separate the two, and are then confirmed or cancelled.
//! A change to a series shares one entry among its events: `undecided` counts them, and is 0 once one is confirmed.

use std::sync::Arc;

use onsale_log::v1::change_owner_emails::Step;
use onsale_log::v1::{ChangeOwnerEmails, OwnerEmails};
use prost::Message as _;

use super::{Map, MapRejection};

const ORGANISER_BYTES_MAX: usize = 512 << 10;
const BYTES_MAX: usize = 16 << 20;

impl Map {
    pub(super) fn change_owner_emails(&mut self, change: &ChangeOwnerEmails) -> Result<(), MapRejection> {
        let step = change.step.as_ref().ok_or(MapRejection::Empty)?;
        let id = match step {
            Step::Prepare(emails) | Step::Update(emails) => emails.id,
            Step::Confirm(id) | Step::Cancel(id) | Step::Remove(id) => *id,
        };
        let Some(stored) = self.owner_emails.get_mut(&id).map(Arc::make_mut) else {
            return match step {
                Step::Prepare(emails) => self.add_owner_emails(emails),
                _ => Ok(()),
            };
        };
        match (step, stored.undecided) {
            (Step::Update(emails), _) => stored.clone_from(emails),
            (Step::Remove(_), _) | (Step::Cancel(_), 1) => drop(self.owner_emails.remove(&id)),
            // Another event of the series has confirmed them.
            (_, 0) => {}
            (Step::Prepare(_), count) => stored.undecided = count.saturating_add(1),
            (Step::Cancel(_), count) => stored.undecided = count - 1,
            (Step::Confirm(_), _) => (stored.undecided, stored.due_ms) = (0, 0),
        }
        Ok(())
    }

    fn add_owner_emails(&mut self, emails: &OwnerEmails) -> Result<(), MapRejection> {
        let (mut organiser_bytes, mut total_bytes) = (0, 0);
        for entry in self.owner_emails.values().map(|it| &**it).chain([emails]) {
            total_bytes += entry.encoded_len();
            if entry.organiser == emails.organiser {
                organiser_bytes += entry.encoded_len();
            }
        }
        if organiser_bytes > ORGANISER_BYTES_MAX || total_bytes > BYTES_MAX {
            return Err(MapRejection::TooLarge);
        }
        self.owner_emails.insert(emails.id, Arc::new(emails.clone()));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn prepare(organiser: String) -> Step {
        Step::Prepare(OwnerEmails { id: 7, organiser, due_ms: 60, undecided: 1, ..Default::default() })
    }

    /// Returns when the emails are due after these steps, a snapshot and a restore to an earlier point.
    fn due_after(steps: &[&Step]) -> Option<u64> {
        let (mut map, mut restored) = (Map::default(), Map::default());
        for &step in steps {
            let step = Some(step.clone());
            map.change_owner_emails(&ChangeOwnerEmails { step }).unwrap();
        }
        restored.rewind(&Map::decode(map.encode()).unwrap(), &Default::default());
        restored.owner_emails.get(&7).map(|it| it.due_ms)
    }

    #[test]
    fn owner_emails_remain_unless_every_change_was_refused() {
        let (prepare, confirm, cancel) = (&prepare(String::new()), &Step::Confirm(7), &Step::Cancel(7));
        assert_eq!(due_after(&[prepare]), Some(60));
        assert_eq!(due_after(&[prepare, prepare, cancel]), Some(60));
        assert_eq!(due_after(&[prepare, prepare, cancel, cancel]), None);
        assert_eq!(due_after(&[prepare, confirm, prepare, cancel]), Some(0));
    }

    #[test]
    fn owner_emails_are_bounded() {
        let step = Some(prepare("a".repeat(ORGANISER_BYTES_MAX)));
        let result = Map::default().change_owner_emails(&ChangeOwnerEmails { step });
        assert_eq!(result, Err(MapRejection::TooLarge));
    }
}
