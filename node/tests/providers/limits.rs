//! Simulates Stripe's default rate limits: 25 requests a second per endpoint and 100 in total, as token buckets with a
//! burst of one second. An admitted request takes 150 ms.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering::Relaxed};
use std::time::{Duration, Instant};

use crate::providers::server::Request;

pub const PER_ENDPOINT: f64 = 25.0;
const TOTAL: f64 = 100.0;
const LATENCY: Duration = Duration::from_millis(150);

#[derive(Default)]
pub struct Limits {
    is_on: AtomicBool,
    refused: AtomicU32,
    /// Each endpoint's tokens, and when they were last refilled. The empty name is the overall bucket.
    buckets: Mutex<BTreeMap<String, (f64, Instant)>>,
}

impl Limits {
    pub fn enable(&self) {
        self.is_on.store(true, Relaxed);
    }

    pub fn refused(&self) -> u32 {
        self.refused.load(Relaxed)
    }

    pub fn admit(&self, request: &Request) -> bool {
        if !self.is_on.load(Relaxed) {
            return true;
        }
        // The mock's IDs differ only in their digits, so removing those leaves the endpoint.
        let endpoint = request.route().join("/").replace(char::is_numeric, "");
        let is_admitted = self.take(&endpoint, PER_ENDPOINT) && self.take("", TOTAL);
        if is_admitted {
            std::thread::sleep(LATENCY);
        } else {
            self.refused.fetch_add(1, Relaxed);
        }
        is_admitted
    }

    fn take(&self, name: &str, rate: f64) -> bool {
        let (mut buckets, now) = (self.buckets.lock().unwrap(), Instant::now());
        let (tokens, updated) = buckets.entry(name.into()).or_insert((rate, now));
        let filled = rate.min(*tokens + (now - *updated).as_secs_f64() * rate);
        let has_token = filled >= 1.0;
        (*tokens, *updated) = (filled - f64::from(has_token), now);
        has_token
    }
}
