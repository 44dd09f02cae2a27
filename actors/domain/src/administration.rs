//! What an organiser's staff change in an event: its dates, policy and prices, its plan and hall, its series, and
//! imports. It also repairs an event after a loss of data.

mod adopt_records;
mod cancel_event;
mod change_memberships;
mod changed_tickets;
pub mod halls;
pub mod import;
mod issue_gift_cards;
mod leave_test_mode;
pub mod plan;
pub mod policy_query;
mod postpone_event;
mod reopen_sale;
mod reschedule;
mod resolve;
mod resolve_takeover;
pub mod series;
mod set_default_email;
mod set_donation_terms;
mod set_goods_terms;
mod set_policy;
mod set_policy_with_options;
mod set_prices;
mod set_schedule;
mod skip_gap;
mod sweep_orders;
