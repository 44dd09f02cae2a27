//! `MergeCustomers`: gives a duplicate's keys to another customer.

use onsale_core::rejection::Rejection;

use super::{CHANGED, CustomerId, Customers};
use crate::command::service::{CommandResult, success};

const KEYS_MAX: u32 = 50;

impl Customers {
    pub(crate) fn merge_customers(&mut self, customer: CustomerId, duplicate: CustomerId) -> CommandResult {
        if customer == duplicate || !self.has(customer) || !self.has(duplicate) {
            return Err(CHANGED);
        }
        if self.keys_of(customer).chain(self.keys_of(duplicate)).count() > KEYS_MAX as usize {
            return Err(Rejection::TooMuchToKeep { max: KEYS_MAX });
        }
        // An only key is the one that staff chose to keep, even if it once came from a duplicate.
        if let &[(key, _)] = Vec::from_iter(self.keys_of(customer)).as_slice() {
            self.link(key, customer, false);
        }
        for (key, _) in Vec::from_iter(self.keys_of(duplicate)) {
            self.link(key, customer, true);
        }
        success()
    }
}
