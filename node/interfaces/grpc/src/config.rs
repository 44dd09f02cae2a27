//! The section `[partner]` of a node's configuration, and the limits that the services take from it.

use std::sync::Arc;
use std::time::Duration;

use onsale_auth::JoinLimits;
use onsale_auth::captcha::Captchas;
use onsale_auth::risk::RiskLimits;
use onsale_engine::notifier::Notifier;
use onsale_engine::providers::Providers;
use onsale_engine::wallets::Wallets;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct PartnerConfig {
    /// Largest message of a partner.
    pub message_kib: usize,
    /// Calls outstanding on one session stream.
    pub session_calls: usize,
    /// Deadline of a call that brings none, milliseconds.
    pub timeout_ms: u64,
    /// A call that takes longer is logged, milliseconds; 0 is never.
    pub slow_call_ms: u64,
    /// Calls one partner may make per second on this node; 0 is no limit.
    pub calls_per_s: u32,
    /// Reads of events, seats and places that one partner may make per second; 0 is no limit.
    pub reports_per_s: u32,
    /// Calls of one partner's sessions that this node refuses per second; it reads no faster than that from
    /// who is refused more; 0 is no limit.
    pub refusals_per_s: u32,
    /// Single joins to waiting rooms on this node, by visitor and by the address hash that partners
    /// tell, a minute; by event and all, a second; 0 is no limit.
    pub joins_per_visitor_min: u32,
    pub joins_per_address_min: u32,
    pub joins_per_event_s: u32,
    pub joins_per_s: u32,
    /// Joins from one address, and with one device, in a minute beyond which a challenge is asked for,
    /// and beyond how many times of that a visitor is put into class 255; 0 is never.
    pub welcome_per_address_min: u32,
    pub welcome_per_device_min: u32,
    pub slow_beyond: u32,
    /// A challenge is asked from buyers who let at least so many holds go, by expiry or release, when
    /// those were more than so many of a hundred; 0 is never.
    pub holds_abandoned_least: u32,
    pub holds_abandoned_per_100: u32,
}

impl Default for PartnerConfig {
    fn default() -> Self {
        PartnerConfig {
            message_kib: 1024,
            session_calls: 16_384,
            timeout_ms: 5000,
            slow_call_ms: 1000,
            calls_per_s: 0,
            reports_per_s: 0,
            refusals_per_s: 100_000,
            joins_per_visitor_min: 60,
            joins_per_address_min: 600,
            joins_per_event_s: 0,
            joins_per_s: 0,
            welcome_per_address_min: 20,
            welcome_per_device_min: 10,
            slow_beyond: 8,
            holds_abandoned_least: 10,
            holds_abandoned_per_100: 80,
        }
    }
}

/// Bounds of the partners' services.
#[derive(Clone, Debug, PartialEq)]
pub struct Config {
    pub message_bytes_max: usize,
    /// Calls outstanding on one session stream.
    pub session_calls: usize,
    /// How long a call is tried whose caller does not say.
    pub timeout: Duration,
    /// A call that takes longer is logged; zero is never.
    pub slow_call: Duration,
    /// Calls one partner may make per second on this node; 0 is no limit.
    pub calls_per_s: u32,
    /// Reads of events, seats and places that one partner may make per second; 0 is no limit.
    pub reports_per_s: u32,
    /// Calls of one partner's sessions that are refused per second before it is read more slowly; 0 is no
    /// limit.
    pub refusals_per_s: u32,
    /// How often anybody may come to a waiting room.
    pub joins: JoinLimits,
    /// When a join is asked for a challenge.
    pub risk: RiskLimits,
    /// How long a call that finds no room should wait, milliseconds.
    pub busy_retry_ms: u32,
    /// Streams one connection may have open.
    pub streams_max: u32,
    /// How long streams may take to end when the node goes down.
    pub drain: Duration,
    /// Where buyers can pay.
    pub providers: Providers,
    /// The services that replace proof of work at waiting rooms.
    pub captchas: Captchas,
    /// The operator's accounts for passes in wallets.
    pub wallets: Arc<Wallets>,
    pub notifier: Notifier,
}

impl Default for Config {
    fn default() -> Self {
        Config::from(&crate::PartnerConfig::default())
    }
}

impl From<&crate::PartnerConfig> for Config {
    fn from(config: &crate::PartnerConfig) -> Config {
        let crate::PartnerConfig {
            message_kib,
            session_calls,
            timeout_ms,
            slow_call_ms,
            calls_per_s,
            reports_per_s,
            refusals_per_s,
            joins_per_visitor_min,
            joins_per_address_min,
            joins_per_event_s,
            joins_per_s,
            welcome_per_address_min,
            welcome_per_device_min,
            slow_beyond,
            holds_abandoned_least,
            holds_abandoned_per_100,
        } = config;
        Config {
            message_bytes_max: message_kib << 10,
            session_calls: *session_calls,
            timeout: Duration::from_millis(*timeout_ms),
            slow_call: Duration::from_millis(*slow_call_ms),
            calls_per_s: *calls_per_s,
            reports_per_s: *reports_per_s,
            refusals_per_s: *refusals_per_s,
            joins: JoinLimits {
                visitor_per_min: *joins_per_visitor_min,
                address_per_min: *joins_per_address_min,
                event_per_s: *joins_per_event_s,
                node_per_s: *joins_per_s,
            },
            risk: RiskLimits {
                address_per_min: *welcome_per_address_min,
                device_per_min: *welcome_per_device_min,
                slow_beyond: *slow_beyond,
                abandoned_least: *holds_abandoned_least,
                abandoned_per_100: *holds_abandoned_per_100,
            },
            busy_retry_ms: 50,
            streams_max: 1024,
            drain: Duration::from_secs(5),
            providers: Providers::default(),
            captchas: Captchas::default(),
            wallets: Arc::default(),
            notifier: Notifier::default(),
        }
    }
}
