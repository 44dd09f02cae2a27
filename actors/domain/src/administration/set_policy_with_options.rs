//! `SetPolicyWithOptions`: sets a policy together with the options from the same file. `SetPolicy` resets them.

use std::sync::Arc;

use onsale_core::rejection::Rejection;

use crate::command::Service;
use crate::command::service::SeatsResult;
use crate::event::options::EventOptions;
use crate::event::policy::Policy;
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
    pub(crate) fn set_policy_with_options(&mut self, policy: &Arc<Policy>, options: &Arc<EventOptions>) -> SeatsResult {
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
