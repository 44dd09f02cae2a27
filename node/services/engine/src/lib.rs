//! The services behind both the gRPC and HTTP APIs: routing commands to an event's leader, reads, and external calls.
//!
//! ```text
//! commands    input ── gateway ── answers, with routing, shedding and feature_flags
//! reads       query, account, catalogue, timeline, summary, seat_names, privacy_search, wait_times, forecast,
//!             recommend, outages
//! external    providers, wallets, notifier, forward
//! background  archive, clock, clock_sync, hold_outcomes, moves, season
//! telemetry   monitoring, trace
//! ```
//!
//! It decides nothing about seats; the sale actors do.

pub mod account;
pub mod answers;
pub mod archive;
pub mod attention;
pub mod catalogue;
pub mod clock;
pub mod clock_sync;
pub mod customers;
pub mod directory;
pub mod duties;
pub mod example;
pub mod exchanges;
pub mod feature_flag_watch;
pub mod feature_flags;
pub mod forecast;
pub mod forward;
pub mod gateway;
pub mod hold_outcomes;
pub mod input;
pub mod invoices;
pub mod master_key;
pub mod monitoring;
pub mod moves;
pub mod notifier;
pub mod offer;
pub mod order_message;
pub mod organisers;
pub mod outages;
pub mod output;
pub mod performance;
pub mod privacy;
pub mod privacy_search;
pub mod profile;
pub mod providers;
pub mod query;
pub mod query_handlers;
mod readable;
pub mod recommend;
pub mod resolver;
pub mod revocations;
pub mod routing;
pub mod season;
pub mod seat_names;
pub mod sellers;
pub mod shared_codes;
pub mod shedding;
pub mod shops;
pub mod slots;
pub mod summary;
pub mod throttle;
pub mod timeline;
pub mod trace;
pub mod wait_times;
pub mod wallets;
pub mod webhooks;

/// Makes a node answer the engine's own queries.
pub fn register_queries(router: &std::sync::Arc<routing::ClusterRouter>) {
    query::register(router);
    account::register(router);
    privacy_search::register(router);
}
