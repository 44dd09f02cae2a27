//! The operators' API as somebody else's program meets it: a real cluster, asked at any of its nodes.

mod accounting;
mod after_sale;
mod aliases;
pub mod ask;
mod audit;
mod backup;
mod calls;
mod captcha;
mod catalogue;
mod certificates;
mod check_in;
mod checklist;
mod controls;
mod counter;
mod counter_refunds;
mod halls;
mod hop;
mod imports;
mod kinds;
mod mail_server;
mod matrix;
mod moves;
mod offer;
mod payments;
mod prices;
mod problems;
mod profile;
mod promo_codes;
mod refusals;
mod replay;
mod reports;
mod rollout;
mod series;
mod session;
mod settlement;
mod shop_health;
mod shop_hosting;
mod sites;
mod team;
mod terms;
mod till;
mod top;
mod upgrade;

use std::sync::LazyLock;

use onsale::config::Config;
use tools::local::Local;

use crate::support::nodes::start;

/// A hall of seats with rows, in the format of seats.pretix.eu.
const HALL: &str = include_str!("plans/hall.json");

/// Groups have one replica each: what a node does not carry it passes on. The nodes end with this process.
static CLUSTER: LazyLock<Local> = LazyLock::new(|| {
    let mut base = Config::default();
    base.cluster.replicas = 1;
    base.http.body_mib = 2;
    start(3, base)
});
