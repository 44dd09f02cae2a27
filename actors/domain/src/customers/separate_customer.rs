//! `SeparateCustomer`: undoes the merges into a customer.

use std::sync::Arc;

use crate::command::service::{SeatsResult, no_seats};
use crate::customers::CustomerId;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn separate_customer(&mut self, customer: CustomerId) -> SeatsResult {
        let now_ms = self.now_ms;
        Arc::make_mut(&mut self.organiser_mut()?.customers).separate(customer, now_ms)?;
        no_seats()
    }
}
