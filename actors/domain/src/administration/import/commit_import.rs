//! `CommitImport`: begins the transaction that decides a staged import. A repeat is refused only after an abort.

use onsale_core::change::Change;
use onsale_core::rejection::Rejection;

use super::Manifest;
use crate::command::Work;
use crate::command::service::{CommandResult, success};
use crate::protocol::Plan;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn commit_import(&mut self, manifest: &Manifest, changes: &mut Vec<Change>) -> CommandResult {
        if self.after_sale_header().imports.decision(manifest.id) == Some(true) {
            return success();
        }
        let mut events = manifest.parts.iter().map(|part| part.event);
        let coordinator = events.next().ok_or(Rejection::ImportAborted)?;
        manifest.check_staged(self, coordinator)?;
        if !self.is_staging(manifest.id) {
            return success();
        }
        self.extensions.protocol.check_capacity()?;

        let plan = Plan {
            coordinator,
            participants: events.filter(|event| *event != coordinator).collect(),
            work: Work::Import(Box::new(manifest.clone())),
        };
        self.begin_transaction(plan, changes);
        success()
    }
}
