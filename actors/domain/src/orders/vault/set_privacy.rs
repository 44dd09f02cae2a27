//! `SetPrivacy`: sets the purposes and retention periods of personal data. A new retention also applies to existing
//! data.

use std::sync::Arc;

use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, check_len, success};
use crate::orders::vault::{KEEP_DAYS_MAX, Terms};
use crate::sale::Sale;

const VERSIONS_MAX: usize = 1_000;

impl Sale {
    pub(crate) fn set_privacy(&mut self, terms: &Arc<Terms>) -> CommandResult {
        if !terms.is_sound() {
            return Err(Rejection::TooMuchToKeep { max: KEEP_DAYS_MAX.into() });
        }
        // Each version applies from a vault entry number on. One under which nothing was stored is replaced.
        let from = self.vault.total_stored();
        let versions = self.vault.header().terms.iter();
        let used = versions.filter(|(first, _)| *first < from).count();
        check_len(used.saturating_add(1), VERSIONS_MAX)?;

        self.checks_passed = true;
        let versions = &mut self.vault.header_mut().terms;
        versions.truncate(used);
        versions.push((from, Arc::clone(terms)));
        success()
    }
}
