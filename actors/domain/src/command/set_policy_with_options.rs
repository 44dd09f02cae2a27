//! `SetPolicyWithOptions`: sets a policy together with the options from the same file. `SetPolicy` resets them.

use std::sync::Arc;

use super::Service;
use super::service::SeatsResult;
use crate::options::EventOptions;
use crate::policy::Policy;
use crate::rejection::Rejection;
use crate::sale::Sale;

impl Service {
    /// Returns the command for a policy file. Without options it is `SetPolicy`.
    pub fn for_policy(policy: Arc<Policy>, options: EventOptions) -> Service {
        if options == EventOptions::default() {
            Service::SetPolicy { policy }
        } else {
            let options = Arc::new(options);
            Service::SetPolicyWithOptions { policy, options }
        }
    }
}

impl Sale {
    pub(super) fn set_policy_with_options(&mut self, policy: &Arc<Policy>, options: &Arc<EventOptions>) -> SeatsResult {
        if !options.is_valid() {
            return Err(Rejection::RulesInvalid);
        }
        let done = self.set_policy(policy)?;
        if self.extensions.options != *options {
            self.changing = true;
            self.extensions.options = Arc::clone(options);
        }
        Ok(done)
    }
}
