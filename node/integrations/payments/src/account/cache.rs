//! A bounded cache of one provider ID or URL per payment. It only saves requests, so losing it is harmless.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Mutex;

use onsale_units::lock;

use crate::PaymentId;

const ENTRIES_MAX: usize = 100_000;

/// The entries, and their keys from the oldest to the newest.
#[derive(Default)]
pub struct Cache(Mutex<(BTreeMap<PaymentId, String>, VecDeque<PaymentId>)>);

impl Cache {
    pub fn get(&self, payment: PaymentId) -> Option<String> {
        lock(&self.0).0.get(&payment).cloned()
    }

    pub fn put(&self, payment: PaymentId, text: &str) {
        let (entries, order) = &mut *lock(&self.0);
        if entries.insert(payment, text.to_owned()).is_none() {
            order.push_back(payment);
        }
        if order.len() > ENTRIES_MAX
            && let Some(oldest) = order.pop_front()
        {
            entries.remove(&oldest);
        }
    }
}
