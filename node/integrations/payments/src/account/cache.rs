//! A bounded cache of one provider ID or URL per payment. It only saves requests, so losing it is harmless.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Mutex;

use onsale_units::lock;

use crate::PaymentId;

const ENTRIES_MAX: usize = 100_000;

#[derive(Default)]
pub struct Cache(Mutex<Entries>);

#[derive(Default)]
struct Entries {
    texts: BTreeMap<PaymentId, String>,
    oldest_first: VecDeque<PaymentId>,
}

impl Cache {
    pub fn get(&self, payment: PaymentId) -> Option<String> {
        lock(&self.0).texts.get(&payment).cloned()
    }

    pub fn put(&self, payment: PaymentId, text: &str) {
        let Entries { texts, oldest_first } = &mut *lock(&self.0);
        if texts.insert(payment, text.to_owned()).is_none() {
            oldest_first.push_back(payment);
        }
        if oldest_first.len() > ENTRIES_MAX
            && let Some(oldest) = oldest_first.pop_front()
        {
            texts.remove(&oldest);
        }
    }
}
