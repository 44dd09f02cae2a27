//! `Import`: one step of a file import. `import` describes the protocol, and `items` what happens to each row.

mod items;

use std::sync::Arc;

use onsale_core::change::Change;
use onsale_core::ids::SaleId;
use onsale_core::rejection::Rejection;

use super::{Import, Item, Step};
use crate::command::service::{CommandResult, check_len, success};
use crate::sale::Sale;

const BATCHES_MAX: usize = 20_000;
/// The most batches that one command applies, so that buyers' commands are not delayed.
const APPLY_MAX: usize = 4;
/// The number of finished imports whose outcome is remembered.
const ENDED_MAX: usize = 1_000;

impl Sale {
    pub(crate) fn import(&mut self, id: u128, step: &Step, changes: &mut Vec<Change>) -> CommandResult {
        let imports = &self.after_sale_header().imports;
        let current = imports.current.as_ref().filter(|import| import.id == id);
        let decision = imports.decision(id);
        let staged_batches = current.map(|import| import.batches.len());
        match (step, decision, staged_batches) {
            (Step::Apply, Some(is_committed), Some(_)) => self.apply_import(is_committed, changes),
            (Step::Begin { event, home }, None, None) => self.begin_import(id, *event, *home)?,
            // A repeated `Begin` is a heartbeat.
            (Step::Begin { .. }, None, Some(_)) => self.change_import(|_| {}),
            (Step::Stage { batch, items }, None, Some(staged)) => {
                // Reject a gap in the batch numbers, and ignore a batch that is already staged.
                check_len(*batch as usize, staged.min(BATCHES_MAX))?;
                if *batch as usize == staged && self.is_staging(id) {
                    self.stage_batch(items, changes);
                }
            }
            (Step::Decide { is_committed }, ..) => self.decide_import(id, *is_committed)?,
            (Step::Check, ..) => self.after_sale.header.check_import_committed(id)?,
            // Repeated steps of a committed import succeed, as does an `Apply` with nothing to do.
            (_, Some(true), _) | (Step::Apply, ..) => {}
            _ => return Err(Rejection::ImportAborted),
        }
        success()
    }

    /// Stages items in this copy of a sale, and returns the index and rejection of each item that fails.
    pub fn dry_run_import<'a>(mut self, items: impl Iterator<Item = &'a Item>) -> Vec<(usize, Rejection)> {
        let failure = |(at, item)| Some((at, self.stage_item(item, &mut Vec::new()).err()?));
        items.enumerate().filter_map(failure).collect()
    }

    fn begin_import(&mut self, id: u128, event: SaleId, home: SaleId) -> Result<(), Rejection> {
        self.check_no_import()?;
        self.after_sale.header.check_not_cancelled()?;

        self.checks_passed = true;
        self.after_sale.header.imports.current =
            Some(Import { id, event, home, heard_at_ms: self.now_ms, is_committed: None, batches: Vec::new() });
        self.guard_import();
        Ok(())
    }

    /// Updates the current import, and restarts its timeout.
    pub(crate) fn change_import(&mut self, change: impl FnOnce(&mut Import)) {
        self.checks_passed = true;
        if let Some(import) = &mut self.after_sale.header.imports.current {
            import.heard_at_ms = self.now_ms;
            change(import);
        }
    }

    fn stage_batch(&mut self, items: &Arc<Vec<Item>>, changes: &mut Vec<Change>) {
        self.checks_passed = true;
        let failed_at = items.iter().position(|item| self.stage_item(item, changes).is_err());
        self.change_import(|import| match failed_at {
            None => import.batches.push(Arc::clone(items)),
            Some(at) => {
                // Abort, but keep the items that were staged so that they can be undone.
                let staged = items.iter().take(at).cloned().collect();
                import.batches.push(Arc::new(staged));
                import.is_committed = Some(false);
            }
        });
    }

    /// Records the decision about an undecided import, and carries it out for the first batches.
    pub(crate) fn settle_import(&mut self, id: u128, is_committed: bool, changes: &mut Vec<Change>) {
        if self.after_sale_header().imports.undecided(id).is_some() {
            self.change_import(|import| import.is_committed = Some(is_committed));
            self.apply_import(is_committed, changes);
        }
    }

    fn apply_import(&mut self, is_committed: bool, changes: &mut Vec<Change>) {
        let (mut batches, mut event) = (Vec::new(), SaleId(0));
        self.change_import(|import| {
            let count = import.batches.len().min(APPLY_MAX);
            batches.extend(import.batches.drain(..count));
            event = import.event;
        });
        for item in batches.iter().flat_map(|batch| batch.iter()) {
            if !is_committed || self.commit_item(item, event, changes).is_err() {
                self.undo_item(item, changes);
            }
        }
        let imports = &mut self.after_sale.header.imports;
        if let Some(ended) = imports.current.take_if(|import| import.batches.is_empty()) {
            if imports.ended.len() >= ENDED_MAX {
                imports.ended.remove(0);
            }
            imports.ended.push((ended.id, is_committed));
            self.guard_import();
            self.retry_lost_trade_ins(changes);
        }
    }
}
