//! `SetPolicyWithOptions`: sets a policy together with the options from the same file. `SetPolicy` resets them.

use std::sync::Arc;

use onsale_core::rejection::Rejection;

use crate::command::Service;
use crate::command::service::CommandResult;
use crate::event::options::EventOptions;
use crate::event::policy::Policy;
use crate::sale::Sale;

impl Service {
    /// Returns the command for a policy file. Without options it is `SetPolicy`.
    pub fn for_policy(policy: Arc<Policy>, options: EventOptions) -> Service {
        if options == EventOptions::default() {
            Service::SetPolicy { policy }
        } else {
            Service::SetPolicyWithOptions { policy, options: Arc::new(options) }
        }
    }
}

impl Sale {
    pub(crate) fn set_policy_with_options(
        &mut self,
        policy: &Arc<Policy>,
        options: &Arc<EventOptions>,
    ) -> CommandResult {
        if !options.is_valid() {
            return Err(Rejection::RulesInvalid);
        }
        let done = self.set_policy(policy)?;
        if self.extensions.options != *options {
            self.checks_passed = true;
            self.extensions.options = Arc::clone(options);
        }
        Ok(done)
    }

    /// Carries out `SetPolicyWithOptions`. Unlike `SetPolicy`, it leaves unpaid orders the terms of their checkout.
    pub(crate) fn replace_policy(&mut self, policy: &Arc<Policy>, options: &Arc<EventOptions>) -> CommandResult {
        let replaced = Arc::clone(self.policy());
        let done = self.set_policy_with_options(policy, options)?;
        self.keep_checkout_terms(&replaced);
        Ok(done)
    }
}
