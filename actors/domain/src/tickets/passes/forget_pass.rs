//! `ForgetPass`: stops the updates of a pass that has left its wallet.
//!
//! The submitting node has checked that the caller holds the pass.

use std::sync::Arc;

use crate::command::service::{CommandResult, success};
use crate::orders::saved_passes::PassId;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn forget_pass(&mut self, id: PassId) -> CommandResult {
        self.checks_passed = true;
        if let Some(passes) = &mut self.extensions.saved_passes {
            Arc::make_mut(passes).remove(id);
        }
        success()
    }
}
