//! `Reschedule`: changes an event's date, place or sales window, with the prices and entry rules that depend on them.

use std::sync::Arc;

use onsale_core::change::Change;
use onsale_core::features::Feature;
use onsale_core::rejection::Rejection;

use super::set_policy::VERSIONS_MAX;
use crate::command::service::{CommandResult, check_len, success};
use crate::event::directory::{DirectoryEntry, NewSchedule, RuleSlots};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn reschedule(&mut self, new: &NewSchedule, changes: &mut Vec<Change>) -> CommandResult {
        if self.organiser().is_some() {
            return Err(Rejection::PhaseForbids { phase: self.phase });
        }
        if self.directory_version() != new.replaces {
            return success();
        }
        self.extensions.protocol.check_capacity()?;
        if let Some(policy) = &new.policy {
            let current = &self.policy().inventory;
            let keeps_inventory = policy.inventory == *current
                || self.has(Feature::LocalStopTimes) && policy.inventory.differs_only_in_stop_times(current);
            if !policy.is_sound() || !keeps_inventory {
                return Err(Rejection::RulesInvalid);
            }
            check_len(self.after_sale_header().policies.len(), VERSIONS_MAX)?;
        }
        // This is the last step that can refuse, and the first that changes anything.
        if let Some((_, prices)) = self.price_list() {
            self.set_prices(&Arc::new(RuleSlots::apply(&new.price_slots, &prices)))?;
        }

        self.checks_passed = true;
        if let Some(policy) = &new.policy {
            self.put_policy(Arc::clone(policy));
        }
        self.put_directory_entry(new, changes)
    }

    pub(crate) fn directory_version(&self) -> u64 {
        self.extensions.directory_entry.as_ref().map_or(0, |it| it.version)
    }

    pub(crate) fn put_directory_entry(&mut self, new: &NewSchedule, changes: &mut Vec<Change>) -> CommandResult {
        let version = self.directory_version();
        self.extensions.directory_entry = Some(DirectoryEntry {
            version: version.saturating_add(1).max(new.entry.version).max(self.now_ms),
            details: Arc::clone(&new.entry.details),
        });
        self.send_directory_entry();
        self.put_schedule(new.schedule, changes)
    }
}
