//! The section `[partner]` of a node's configuration, and the limits that the services take from it.

use std::sync::Arc;
use std::time::Duration;

use onsale_api::defaults::PARTNER_CALLS_PER_S;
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
    /// The maximum size of a request message.
    pub message_kib: usize,
    /// The maximum number of outstanding calls on one session stream.
    pub session_calls: usize,
    /// The timeout of a call that does not set a shorter one.
    pub timeout_ms: u64,
    /// Calls that take longer are logged. 0 disables the log.
    pub slow_call_ms: u64,
    /// The calls per second that one partner may make on this node. For all rate limits, 0 means unlimited.
    pub calls_per_s: u32,
    /// The reads of events, seats and queue positions that one partner may make per second.
    pub reports_per_s: u32,
    /// The refused session calls per partner and second above which the node reads that partner's sessions more slowly.
    pub refusals_per_s: u32,
    /// Limits on single waiting-room joins on this node: per minute for a visitor and for an address hash (which the
    /// partner supplies), and per second for an event and in total.
    pub joins_per_visitor_min: u32,
    pub joins_per_address_min: u32,
    pub joins_per_event_s: u32,
    pub joins_per_s: u32,
    /// The joins per minute from one address, or one device, above which visitors get a challenge. 0 disables this.
    pub welcome_per_address_min: u32,
    pub welcome_per_device_min: u32,
    /// Above this multiple of either threshold, a visitor is put in priority class 255. 0 disables this.
    pub slow_beyond: u32,
    /// A buyer gets a challenge once this many of their holds have expired or been released, if those also exceed the
    /// following percentage. 0 disables this.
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
            calls_per_s: PARTNER_CALLS_PER_S,
            reports_per_s: PARTNER_CALLS_PER_S,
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

/// The limits and integrations of the partner services. [`PartnerConfig`] describes the fields that come from it.
#[derive(Clone, Debug, PartialEq)]
pub struct Config {
    pub message_bytes_max: usize,
    pub session_calls: usize,
    pub timeout: Duration,
    pub slow_call: Duration,
    pub calls_per_s: u32,
    pub reports_per_s: u32,
    pub refusals_per_s: u32,
    pub joins: JoinLimits,
    /// The thresholds above which a joining visitor gets a challenge.
    pub risk: RiskLimits,
    /// The retry delay that is returned with BUSY.
    pub busy_retry_ms: u32,
    /// The maximum number of concurrent streams on one connection.
    pub streams_max: u32,
    /// How long streams may take to finish during shutdown.
    pub drain: Duration,
    pub providers: Providers,
    /// The services that replace proof of work at waiting rooms.
    pub captchas: Captchas,
    /// The operator's Apple Wallet and Google Wallet accounts.
    pub wallets: Arc<Wallets>,
    pub notifier: Notifier,
}

impl Default for Config {
    fn default() -> Self {
        Config::from(&PartnerConfig::default())
    }
}

impl From<&PartnerConfig> for Config {
    fn from(config: &PartnerConfig) -> Config {
        let PartnerConfig {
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
        } = *config;
        Config {
            message_bytes_max: message_kib << 10,
            session_calls,
            timeout: Duration::from_millis(timeout_ms),
            slow_call: Duration::from_millis(slow_call_ms),
            calls_per_s,
            reports_per_s,
            refusals_per_s,
            joins: JoinLimits {
                visitor_per_min: joins_per_visitor_min,
                address_per_min: joins_per_address_min,
                event_per_s: joins_per_event_s,
                node_per_s: joins_per_s,
            },
            risk: RiskLimits {
                address_per_min: welcome_per_address_min,
                device_per_min: welcome_per_device_min,
                slow_beyond,
                abandoned_least: holds_abandoned_least,
                abandoned_per_100: holds_abandoned_per_100,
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
