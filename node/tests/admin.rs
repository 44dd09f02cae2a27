//! Tests of the admin HTTP API and `onsale ctl` against real nodes.

mod account;
mod accounting;
mod after_sale;
mod any_node;
mod archived;
mod audit;
mod backup;
mod bank_book;
mod basics;
mod captcha;
mod catalogue;
mod certificates;
mod check_in;
mod checklist;
pub mod client;
mod controls;
mod counter;
mod counter_refunds;
mod customers;
mod defaults;
mod descriptions;
mod donations;
mod examples;
mod fair_room;
mod forwarding;
mod gift_cards;
mod goods;
mod hall_move;
mod halls;
mod imports;
mod limits;
mod mail_server;
mod mailings;
pub mod matrix;
mod members;
mod moves;
mod my_tickets;
mod offer;
mod online;
mod partner_webhooks;
mod payments;
mod prices;
mod problems;
mod products;
mod profile;
mod promo_codes;
mod promotion;
mod references;
mod refusals;
mod replay;
mod reports;
mod request_names;
mod revision;
mod rollout;
mod safeguard;
mod sale_kinds;
mod seasons;
mod second_factor;
mod series;
mod session;
mod settlement;
mod shop_back;
mod shop_calls;
mod shop_health;
mod shop_hosting;
mod shop_search;
mod shop_sign_in;
mod sites;
mod slots;
mod staff_lists;
mod team;
mod terms;
mod till;
mod top;
mod trips;
mod upgrade;
mod withdrawal;

use std::sync::LazyLock;

use onsale_server::config::Config;
use onsale_tools::local::LocalCluster;

use crate::support::nodes::start;

/// A seating plan with rows, in the format of seats.pretix.eu.
const HALL: &str = include_str!("plans/hall.json");

/// The cluster that tests share. Each group has one replica, so nodes must forward requests for the groups that they do
/// not host. The nodes exit with this process.
static CLUSTER: LazyLock<LocalCluster> = LazyLock::new(|| {
    let mut base = Config::default();
    base.cluster.replicas = 1;
    base.http.body_mib = 2;
    start(3, base)
});
