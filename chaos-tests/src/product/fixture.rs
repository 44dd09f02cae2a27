//! The workload's events and organiser, and the terms with which they start.

use std::sync::{Arc, LazyLock};

use bytes::Bytes;
use onsale_core::ids::{PartnerId, SaleId};
use onsale_core::orders::PriceList;
use onsale_core::outcome::SeatRun;
use onsale_core::promo_codes::shared::Terms;
use onsale_core::promo_codes::{Target, TargetKind};
use onsale_core::rules::SaleRules;
use onsale_core::venue::{Attributes, RowPlan, SeatPlan, SectionPlan, Venue};
use onsale_domain::Sale;
use onsale_domain::event::policy::{
    GroupBuyingPolicy, Policy, RefundTier, ReturnPolicy, Seller, SellerKind, TransferPolicy,
};
use onsale_proto::channel::v1 as pb;

pub use crate::fuzz::samples::START_MS;

pub(crate) const ORGANISER: &str = "playhouse";
/// The dates of one series, which has the ID of the first.
pub(crate) const DATES: [SaleId; 3] = [SaleId(5_001), SaleId(5_002), SaleId(5_003)];
pub(crate) const SERIES: u64 = DATES[0].0;
/// An event in test mode with a waiting room. It shares no orders with the others, so it can be reset.
pub(crate) const REHEARSAL: SaleId = SaleId(5_004);
pub(crate) const PARTNER: PartnerId = PartnerId(1);
pub(crate) const DESTINATION: &str = "shop";
pub(crate) const STARTS_MS: u64 = START_MS + 30 * 86_400_000;
/// Few enough that buyers compete for them, also for those that a restore has freed.
pub(crate) const SEATS: u32 = 16;
pub(crate) const HOLD_TTL_MS: u32 = 2_000;
/// The price rules, each of which has its ID as its code. The first `SHARED_RULES` are shared from the start.
pub(crate) const RULES: [&str; 4] = ["counted", "budgeted", "single", "local"];
pub(crate) const SHARED_RULES: usize = 3;
pub(crate) const DISCOUNT_EUROS: i64 = 5;
const STANDING: u32 = 120;
/// A standing section that is an add-on in the last date. The others have no inventory rules.
pub(crate) const ADD_ON: u16 = 2;
const ADD_ONS: u32 = 20;
const ADULT_EUROS: [i64; 3] = [20, 30, 45];

pub fn organiser() -> SaleId {
    SaleId::of_organiser(ORGANISER)
}

pub fn events() -> impl Iterator<Item = SaleId> {
    DATES.into_iter().chain([REHEARSAL])
}

pub fn actors() -> impl Iterator<Item = SaleId> {
    events().chain([organiser()])
}

pub fn contains(id: u64) -> bool {
    actors().any(|it| it.0 == id)
}

pub fn venue() -> Venue {
    let seat =
        |x: i32| SeatPlan { x: x * 10, y: 0, category: 0, attributes: Attributes::default(), aisle_after: false };
    let seats = (0..SEATS as i32).map(seat).collect();
    Venue {
        sections: vec![
            SectionPlan::Seated { focal_x: 80, focal_y: 0, rows: vec![RowPlan { seats }] },
            SectionPlan::General { capacity: STANDING, category: 0 },
            SectionPlan::General { capacity: ADD_ONS, category: 0 },
        ],
    }
}

/// Returns the names of the venue's places, which tickets show.
pub(crate) fn layout() -> Bytes {
    let seat = |number: u32| pb::Seat { number: number.to_string(), ..pb::Seat::default() };
    let mut map = pb::SeatMap {
        categories: vec![pb::Category::default()],
        sections: vec![pb::Section::default(); 3],
        ..pb::SeatMap::default()
    };
    map.sections[0].rows.push(pb::Row { label: "A".into(), seats: (1..=SEATS).map(seat).collect() });
    map.sections[1].capacity = STANDING;
    map.sections[2].capacity = ADD_ONS;
    onsale_plan::layout_bytes(&map).expect("it compresses in memory").1
}

pub fn rules(event: SaleId) -> SaleRules {
    SaleRules {
        hold_ttl_ms: HOLD_TTL_MS,
        // A failed basket keeps its holds for another attempt, for minutes unless this ends them sooner.
        hold_lifetime_max_ms: 10 * HOLD_TTL_MS,
        test_mode: event == REHEARSAL,
        ..SaleRules::default()
    }
}

/// Returns one of three price lists, so that an exchange can cost more or less than its credit.
pub fn prices(variant: u32) -> Arc<PriceList> {
    static LISTS: LazyLock<[Arc<PriceList>; 3]> = LazyLock::new(|| ADULT_EUROS.map(read_prices));
    Arc::clone(&LISTS[variant as usize])
}

fn read_prices(adult: i64) -> Arc<PriceList> {
    let mut source = format!(
        "currency = 'EUR'\ntax = 7\n[[type]]\nid = 'adult'\n[[type]]\nid = 'group'\n\
         [prices]\nAny = {{ adult = {adult}, group = 15 }}\n"
    );
    for id in RULES {
        source += &format!("[[rule]]\nid = '{id}'\nkind = 'amount'\noff = {DISCOUNT_EUROS}\ncodes = ['{id}']\n");
    }
    source += "[[rule]]\nid = 'members'\nkind = 'percent'\noff = 10\nmembers = ['club']\n";
    let list = onsale_prices::PriceList::read(&source, |_| None).expect("a valid price list").list;
    Arc::new(PriceList { list, source })
}

pub fn policy(refund_percent: u32) -> Arc<Policy> {
    let tier = RefundTier { before_ms: 0, share_ppm: refund_percent * 10_000, fee: 0 };
    Arc::new(Policy {
        starts_at_ms: STARTS_MS,
        returns: Some(ReturnPolicy {
            refund_tiers: vec![tier],
            with_fees: true,
            never: Vec::new(),
            exchange: Some(tier),
        }),
        transfer: TransferPolicy::Free,
        sellers: vec![Seller { partner: PARTNER, kind: SellerKind::PointOfSale, share_ppm: 50_000, per_ticket: 0 }],
        referrals: vec![onsale_domain::event::policy::Referral {
            code: "radio".into(),
            partner: PARTNER,
            share_ppm: 20_000,
        }],
        destinations: vec![DESTINATION.into()],
        remind_at_ms: STARTS_MS - 2,
        opens_at_ms: STARTS_MS - 1,
        groups: Some(GroupBuyingPolicy { types: vec!["group".into()], buyers: 2, within_ms: 3_600_000 }),
        ..Policy::default()
    })
}

/// Returns `policy` with the event's inventory rules.
pub(crate) fn policy_of(event: SaleId, refund_percent: u32) -> Arc<Policy> {
    let mut policy = Arc::unwrap_or_clone(policy(refund_percent));
    if event == DATES[2] {
        let (section, with) = (ADD_ON, Vec::new());
        policy.inventory.additions = vec![onsale_core::inventory::AddOn { section, with }];
    }
    Arc::new(policy)
}

/// Returns the limits of a rule across all dates.
pub fn offer(rule: &str) -> Terms {
    Terms {
        target: Target::new(TargetKind::Rule, rule),
        series: Some(SERIES),
        uses: matches!(rule, "counted" | "local").then_some(2),
        uses_per_code: (rule == "single").then_some(1),
        budget: (rule == "budgeted").then_some(1_200),
        currency: ("EUR".into(), 2),
    }
}

/// Returns the current price of these seats without a code.
pub(crate) fn cost(sale: &Sale, seats: SeatRun) -> Option<i64> {
    let (_, current) = sale.price_list()?;
    let variant = (0..3).position(|it| prices(it).source == current.source)?;
    Some(ADULT_EUROS[variant] * 100 * i64::from(seats.count))
}
