//! The operations of the cluster API, by subject. The crate of the same name under `node/features/` carries them out.

pub mod box_office;
pub mod customers;
pub mod events;
pub mod messages;
pub mod money;
pub mod platform;
pub mod team;

use crate::operation::{Description, Docs};

/// Lists the modules with operations under their tags, in the order of the OpenAPI document.
macro_rules! modules {
    ($($tag:literal: $($subject:ident::$module:ident),+;)+) => {
        /// Returns every operation.
        pub fn all() -> impl Iterator<Item = Description> {
            [$($($subject::$module::descriptions()),+),+].into_iter().flatten()
        }

        /// Returns every operation with its documentation. It is `inline`, so only the tests that call it compile it.
        #[inline]
        pub fn documented() -> impl Iterator<Item = (Description, Docs)> {
            all().zip([$($($subject::$module::docs($tag)),+),+].into_iter().flatten())
        }
    };
}

modules! {
    "Events": events::lifecycle, events::seats, events::series, events::imports, events::moves, platform::moves,
        events::live, events::online, events::section_status;
    "Halls": events::halls, events::revision, events::hall_move;
    "Catalogue": events::catalogue, platform::catalogue, team::profile, messages::mail_server, platform::checklist,
        events::checklist, team::uploads;
    "Unsafe settings": platform::safety;
    "Waiting rooms": events::waiting_room;
    "Prices": events::prices, events::terms, events::products, events::promo_codes;
    "Forecasts": events::forecast;
    "Counter": box_office::counter, events::box_office, events::slots, money::till, money::refunds,
        box_office::exchanges, box_office::seasons, events::goods, box_office::goods;
    "Orders": box_office::search, box_office::orders, box_office::answers, box_office::badges, platform::reinstate;
    "After the purchase": events::after_sale, box_office::after_sale, money::after_sale, messages::undelivered,
        box_office::leases, messages::emails;
    "Customers": customers::directory, customers::marketing, customers::members, events::members, messages::mailings;
    "Personal data": customers::privacy;
    "Gates": box_office::tickets, box_office::check_in, box_office::attendance, box_office::pairing, box_office::door;
    "Reports": money::reports, box_office::reports, customers::reports, money::promotion, events::promotion,
        money::accounting, money::statement;
    "Money": money::ledger, events::ledger, money::payments, money::invoices, money::bank_transfers,
        money::payment_accounts, money::gift_cards, events::gift_cards, events::donations;
    "Audit": platform::audit;
    "Access": team::partners, messages::partners, team::agents, events::agents, money::agents, team::login,
        team::session, team::members, team::second_factor, team::sso;
    "Cluster": platform::nodes, platform::clock, platform::problems, platform::standby, platform::transactions,
        platform::upgrade, platform::master_key, platform::backup, platform::recovery, platform::shedding,
        platform::feature_flags;
    "Description": platform::openapi;
}
