//! `MergeCustomers`: makes a duplicate part of another customer.

use std::sync::Arc;

use crate::command::service::{SeatsResult, no_seats};
use crate::customers::CustomerId;
use crate::sale::organiser::Organiser;

impl Organiser {
    pub(crate) fn merge_customers(&mut self, customer: CustomerId, duplicate: CustomerId) -> SeatsResult {
        Arc::make_mut(&mut self.customers).merge(customer, duplicate)?;
        no_seats()
    }
}
