//! `MergeCustomers`: gives a duplicate customer's keys (hashed addresses) to another customer.

use super::{CHANGED, CustomerId, Customers};
use crate::command::service::{CommandResult, check_len, success};

const KEYS_MAX: usize = 50;

impl Customers {
    pub(crate) fn merge_customers(&mut self, customer: CustomerId, duplicate: CustomerId) -> CommandResult {
        if customer == duplicate || !self.has(customer) || !self.has(duplicate) {
            return Err(CHANGED);
        }
        check_len(self.keys_of(customer).chain(self.keys_of(duplicate)).count(), KEYS_MAX)?;
        // An only key is the one that staff chose to keep, even if it once came from a duplicate.
        if let &[(key, _)] = Vec::from_iter(self.keys_of(customer)).as_slice() {
            self.keys.link(key, (customer, false));
        }
        for (key, _) in Vec::from_iter(self.keys_of(duplicate)) {
            self.keys.link(key, (customer, true));
        }
        success()
    }
}
