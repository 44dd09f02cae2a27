//! `MergeCustomers`: makes a duplicate part of another customer.

use std::sync::Arc;

use super::service::{SeatsResult, no_seats};
use crate::organiser::customers::CustomerId;
use crate::sale::Sale;

impl Sale {
    pub(super) fn merge_customers(&mut self, customer: CustomerId, duplicate: CustomerId) -> SeatsResult {
        Arc::make_mut(&mut self.organiser_mut()?.customers).merge(customer, duplicate)?;
        no_seats()
    }
}
