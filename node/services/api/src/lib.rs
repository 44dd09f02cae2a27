//! The types of the cluster API, shared by the node and by `ctl`. This crate serves nothing and holds no state.
//!
//! [`requests`] are validated and converted to the types in [`operation`]. A call returns one of the [`responses`] or a
//! [`problem`]. Type names and doc comments appear in the OpenAPI document, so a renamed type needs
//! `#[schemars(rename)]`.

pub mod accounting;
#[doc(hidden)]
pub mod agents;
pub mod aliases;
pub mod attendance;
#[doc(hidden)]
pub mod backup;
pub mod checklist;
#[doc(hidden)]
pub mod customers;
pub mod feature_flags;
pub mod forecast;
pub mod gap;
#[doc(hidden)]
pub mod gift_cards;
#[doc(hidden)]
pub mod hall_move;
pub mod halls;
pub mod invitation;
pub mod ledger;
pub mod listing;
pub mod local_time;
pub mod mail_server;
#[doc(hidden)]
pub mod mailings;
#[doc(hidden)]
pub mod marketing;
#[doc(hidden)]
pub mod master_key;
#[doc(hidden)]
pub mod members;
pub mod operation;
pub mod pairing;
#[doc(hidden)]
pub mod partner_webhooks;
pub mod performance;
#[doc(hidden)]
pub mod platform_problems;
pub mod price_list;
pub mod price_preview;
pub mod prices;
pub mod privacy;
pub mod problem;
#[doc(hidden)]
pub mod products;
pub mod profile;
pub mod promo_codes;
#[doc(hidden)]
pub mod promotion;
#[doc(hidden)]
pub mod rehearsal;
pub mod rejection;
pub mod reports;
pub mod requests;
pub mod responses;
#[doc(hidden)]
pub mod revision;
#[doc(hidden)]
pub mod section_status;
pub mod series;
pub mod setting;
#[doc(hidden)]
pub mod shared_codes;
pub mod shedding;
pub mod sso;
pub mod team;
#[doc(hidden)]
pub mod team_security;
pub mod terms;
pub mod text;
pub mod time_zone;
pub mod timestamp;
#[doc(hidden)]
pub mod transactions;
pub mod uploads;
pub mod voucher;
#[doc(hidden)]
pub mod waitlist;
