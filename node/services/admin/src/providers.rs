//! Gives access to the payment providers, and limits the tests of their accounts.

use onsale_api::problem::{Problem, Reason};
use onsale_engine::providers::Providers;

use crate::LocalNode;

impl LocalNode {
    pub fn providers(&self) -> &Providers {
        &self.provider_client.providers
    }

    /// Returns `http.public_url`, which may be empty.
    pub fn public_url(&self) -> &str {
        &self.parts.settings.console_url
    }

    pub fn admit_account_test(&self, organiser: &str) -> Result<(), Problem> {
        let result = self.account_tests.check(organiser.into(), 1);
        let reason = "there were too many connection tests. Try again in a minute";
        result.map(drop).map_err(|_| Problem::new(Reason::Busy, reason))
    }
}
