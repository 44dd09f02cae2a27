//! The types of the cluster API, shared by the node and by `ctl`. This crate serves nothing and holds no state.
//!
//! [`requests`] are validated and converted to the types in [`operation`]. A call returns one of the [`responses`] or a
//! [`problem`]. Type names and doc comments appear in the OpenAPI document, so a renamed type needs
//! `#[schemars(rename)]`.

pub mod accounting;
pub mod agents;
pub mod attendance;
pub mod backup;
pub mod checklist;
pub mod customers;
pub mod debt_kind;
pub mod defaults;
pub mod feature_flags;
pub mod forecast;
pub mod former_routes;
pub mod gap;
pub mod gift_cards;
pub mod hall_move;
pub mod halls;
pub mod invitation;
pub mod ledger;
pub mod listing;
pub mod local_time;
pub mod mail_server;
pub mod mailings;
pub mod marketing;
pub mod master_key;
pub mod members;
pub mod operation;
pub mod pairing;
pub mod partner_webhooks;
pub mod performance;
pub mod platform_problems;
pub mod price_list;
pub mod price_preview;
pub mod prices;
pub mod privacy;
pub mod problem;
pub mod products;
pub mod profile;
pub mod promo_codes;
pub mod promotion;
pub mod rehearsal;
pub mod rejection;
pub mod reports;
pub mod requests;
pub mod responses;
pub mod revision;
pub mod safety;
pub mod section_status;
pub mod series;
pub mod setting;
pub mod shared_codes;
pub mod shedding;
pub mod sso;
pub mod stored_policy;
pub mod team;
pub mod team_security;
pub mod terms;
pub mod text;
pub mod time_zone;
pub mod timestamp;
pub mod transactions;
pub mod uploads;
pub mod voucher;
pub mod waitlist;
