//! `SeparateCustomer`: undoes the merges into a customer. Each key but the first becomes a customer of its own.

use super::{CHANGED, CustomerId, Customers};
use crate::command::service::{CommandResult, success};

impl Customers {
    pub(crate) fn separate_customer(&mut self, customer: CustomerId, now_ms: u64) -> CommandResult {
        if !self.has(customer) {
            return Err(CHANGED);
        }
        for (key, _) in Vec::from_iter(self.keys_of(customer).skip(1)) {
            self.add_customer(key, now_ms);
        }
        success()
    }
}
