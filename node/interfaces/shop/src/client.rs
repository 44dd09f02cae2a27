//! The shop's settings for the client library: how long it waits, and what it retries.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use onsale_client::Client;

use crate::config::Config;
use crate::error::Refusal;
use crate::metrics::Metrics;

/// How long a call is retried. It covers the election of a new leader.
const RETRY_FOR: Duration = Duration::from_secs(8);
/// A little longer than a node's default deadline.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(6);

pub fn build(config: &Config, metrics: Arc<Metrics>) -> Result<Client, String> {
    Client::builder()
        .channels(config.nodes.clone())
        .api_key(&config.api_key)
        .multiplexing(true)
        .timeout(RETRY_FOR)
        .attempt_timeout(ATTEMPT_TIMEOUT)
        .retry_if(|error| is_worth_retrying(&error.clone().into()))
        .on_attempt(move |method| metrics.count_call(method))
        .build()
        .map_err(|error| format!("cannot start the shop: {error}"))
}

/// Reads that the engine sheds under load are not retried, because the caches can serve stale copies. Neither are calls
/// that hit an open circuit breaker or a stopped group, or that have a rejected API key.
fn is_worth_retrying(refusal: &Refusal) -> bool {
    refusal.is_unavailable()
        && !matches!(refusal.get("shed"), "browsing" | "watching" | "polls")
        && refusal.get("breaker").is_empty()
        && refusal.get("stopped_group").is_empty()
        && !refusal.reason.starts_with("API_KEY_")
}

pub fn decode<T: prost::Message + Default>(bytes: Bytes) -> Result<T, Refusal> {
    T::decode(bytes).map_err(|error| Refusal { message: error.to_string(), ..Refusal::new("INTERNAL") })
}
