//! A sale's kind in the HTTP API, the partners' protocol and the cluster map.

use onsale_core::product::SaleKind;
use onsale_log::v1 as log;
use onsale_map::{Map, SaleEntry, SaleState};
use onsale_proto::channel::v1 as pb;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

const EXTRAS_MAX: usize = 8;

/// What is sold under an event ID. Only an `event` has tickets and a capacity.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "SaleKind")]
pub enum SaleKindName {
    #[default]
    Event,
    Membership,
    GiftCards,
    Donations,
    Goods,
}

impl From<SaleKind> for SaleKindName {
    fn from(kind: SaleKind) -> SaleKindName {
        match kind {
            SaleKind::Event => SaleKindName::Event,
            SaleKind::Membership => SaleKindName::Membership,
            SaleKind::GiftCards => SaleKindName::GiftCards,
            SaleKind::Donations => SaleKindName::Donations,
            SaleKind::Goods => SaleKindName::Goods,
        }
    }
}

impl From<SaleKindName> for SaleKind {
    fn from(name: SaleKindName) -> SaleKind {
        match name {
            SaleKindName::Event => SaleKind::Event,
            SaleKindName::Membership => SaleKind::Membership,
            SaleKindName::GiftCards => SaleKind::GiftCards,
            SaleKindName::Donations => SaleKind::Donations,
            SaleKindName::Goods => SaleKind::Goods,
        }
    }
}

/// Returns the kind under which the cluster map lists a sale.
pub fn listed(entry: &SaleEntry) -> SaleKind {
    match entry.kind {
        log::SaleKind::Unspecified => SaleKind::Event,
        log::SaleKind::Membership => SaleKind::Membership,
        log::SaleKind::GiftCards => SaleKind::GiftCards,
        log::SaleKind::Donations => SaleKind::Donations,
        log::SaleKind::Goods => SaleKind::Goods,
    }
}

/// Returns an organiser's published sales that the basket and the counter offer beside tickets, newest first.
pub fn extras<'a>(map: &'a Map, organiser: &'a str) -> impl Iterator<Item = &'a SaleEntry> {
    let extras = map.sales.values().rev().filter(move |entry| {
        listed(entry).is_extra()
            && entry.organiser == organiser
            && entry.state == SaleState::Opened
            && !map.listings.get(&entry.sale_id).is_some_and(|it| it.0.is_draft)
    });
    extras.take(EXTRAS_MAX)
}

pub fn to_log(kind: SaleKind) -> log::SaleKind {
    match kind {
        SaleKind::Event => log::SaleKind::Unspecified,
        SaleKind::Membership => log::SaleKind::Membership,
        SaleKind::GiftCards => log::SaleKind::GiftCards,
        SaleKind::Donations => log::SaleKind::Donations,
        SaleKind::Goods => log::SaleKind::Goods,
    }
}

pub fn to_proto(kind: SaleKind) -> pb::SaleKind {
    match kind {
        SaleKind::Event => pb::SaleKind::Event,
        SaleKind::Membership => pb::SaleKind::Membership,
        SaleKind::GiftCards => pb::SaleKind::GiftCards,
        SaleKind::Donations => pb::SaleKind::Donations,
        SaleKind::Goods => pb::SaleKind::Goods,
    }
}

pub fn from_proto(kind: pb::SaleKind) -> SaleKind {
    match kind {
        pb::SaleKind::Unspecified | pb::SaleKind::Event => SaleKind::Event,
        pb::SaleKind::Membership => SaleKind::Membership,
        pb::SaleKind::GiftCards => SaleKind::GiftCards,
        pb::SaleKind::Donations => SaleKind::Donations,
        pb::SaleKind::Goods => SaleKind::Goods,
    }
}
