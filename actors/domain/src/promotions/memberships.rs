//! Memberships. A *plan* is an undated event whose tickets are *cards*, so a refund, a dispute, an erasure or a restore
//! reaches a membership through its order. The organiser lists the plans, and knows the customer of each card.
//!
//! Other events store only the `benefits` that cards have used there.

mod attach_member;
mod benefits;
mod cards;
mod list_membership_plan;
mod period;
mod presale;
mod reminders;

use std::collections::BTreeSet;
use std::sync::Arc;

pub use benefits::{Member, Visit};
pub use cards::{Card, CardChange, CardSelection, CardStatus, PlanCards, Redating};
use onsale_core::collections::{ChunkedSet, Table};
use onsale_core::ids::{HoldId, OrderId, SaleId};
use onsale_core::price::{SEASON_CLASS, ShortString};
use onsale_core::violation::InvariantReporter;
use onsale_core::{stored, stored_empty};
pub use period::{Day, Period, Term};

use crate::event::policy::Policy;
use crate::sale::Sale;
use crate::sale::organiser::{Organiser, Query};
use crate::sale::parts::MemberCards;

/// Identifies a card to other events. It stays the same when the card is replaced.
pub type CardKey = u64;

pub const EVENTS_MAX: usize = 1_000;
const OFFSETS_MAX: usize = 400;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Plan {
    /// The name by which price lists refer to its members.
    pub class: ShortString,
    /// It applies to later purchases only.
    pub term: Term,
    /// The member tickets that one card buys for one event.
    pub tickets_per_event: u16,
    /// A card enters only while the event has a place left. Needs `Feature::CardPlaces`.
    pub needs_place: bool,
    /// The events that a card enters without a ticket, or `None` for all of the organiser's.
    pub entry: Option<BTreeSet<SaleId>>,
    /// Sorted pairs of a timestamp and the offset of local time from then on.
    pub offsets: Vec<(u64, i64)>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MembershipChange {
    Plan {
        plan: Arc<Plan>,
    },
    Cards {
        cards: Vec<CardChange>,
    },
    /// Changes of older cards, which an undo of this committed import reverses. Needs `Feature::UndoneCardDates`.
    ImportedDates {
        import: u128,
        cards: Vec<CardChange>,
    },
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Memberships {
    pub plan: Option<Arc<Plan>>,
    cards: Table<(OrderId, u16), cards::Record>,
    /// No card is valid after this day.
    last_day: Day,
    /// The member classes that `claims` refer to.
    classes: Vec<ShortString>,
    claims: Table<HoldId, benefits::Claim>,
    holds_by_card: ChunkedSet<(CardKey, HoldId)>,
    cards_by_hold: ChunkedSet<(HoldId, CardKey)>,
    /// Each card's last scan.
    visits: Table<CardKey, Visit>,
    reminders: reminders::Reminders,
}

stored!(Plan: class term tickets_per_event [722: 1 needs_place] entry offsets);
stored!(MembershipChange: 1 Plan { plan }, 2 Cards { cards }, 3 ImportedDates { import cards });
stored!(Memberships: [901: 1 reminders] plan cards last_day classes claims holds_by_card cards_by_hold visits);

impl Plan {
    pub(crate) fn is_valid(&self) -> bool {
        !self.class.is_empty()
            && !self.class.is(SEASON_CLASS)
            && self.term.is_valid()
            && self.tickets_per_event > 0
            && self.entry.as_ref().is_none_or(|it| it.len() <= EVENTS_MAX)
            && self.offsets.len() <= OFFSETS_MAX
            && self.offsets.is_sorted()
    }

    pub fn enters_events(&self) -> bool {
        self.entry.as_ref().is_none_or(|it| !it.is_empty())
    }

    pub fn admits_to(&self, event: SaleId) -> bool {
        self.entry.as_ref().is_none_or(|it| it.contains(&event))
    }
}

/// Returns whether a plan may have this policy. It cannot see which cards were used, so only staff may refund one.
pub fn suits_plan(policy: &Policy) -> bool {
    policy.returns.as_ref().is_some_and(|it| it.refund_tiers.is_empty() && it.exchange.is_none())
}

impl Memberships {
    /// Returns what remains when the event loses its orders.
    pub fn without_orders(&self) -> Option<Arc<Memberships>> {
        Some(Arc::new(Memberships { plan: Some(self.plan.clone()?), ..Memberships::default() }))
    }

    /// Applies the rules of a point-in-time restore: later dates, endings, visits and reminders are kept.
    pub fn keep_later(&mut self, later: &Memberships) {
        self.plan = self.plan.take().or_else(|| later.plan.clone());
        for (card, record) in later.cards.iter() {
            self.put_card(card, record);
        }
        self.visits.clone_from(&later.visits);
        self.reminders.keep_later(&later.reminders);
    }
}

/// Returns the organiser's plans, including any that have been deleted since.
pub struct ListPlans;

stored_empty!(ListPlans);

impl Query for ListPlans {
    type Output = BTreeSet<SaleId>;

    fn run(&self, organiser: &Organiser) -> Self::Output {
        organiser.membership_plans.clone()
    }
}

impl Sale {
    pub fn membership_plan(&self) -> Option<&Arc<Plan>> {
        self.member_cards().membership_plan()
    }

    /// Returns the member classes that the price list names, in lower case.
    pub fn member_classes(&self) -> BTreeSet<String> {
        let Some((_, prices)) = self.price_list() else {
            return BTreeSet::new();
        };
        let (types, rules) = (prices.list.types.iter(), prices.list.limits.iter());
        let classes = types.flat_map(|it| &it.audience.members).chain(rules.flat_map(|it| &it.audience.members));
        classes.map(|it| it.to_ascii_lowercase()).filter(|it| it != SEASON_CLASS).collect()
    }

    pub fn memberships(&self) -> Option<&Memberships> {
        self.extensions.memberships.as_deref()
    }

    pub(crate) fn memberships_mut(&mut self) -> &mut Memberships {
        self.checks_passed = true;
        Arc::make_mut(self.extensions.memberships.get_or_insert_default())
    }

    /// Gives a new order's cards their period, or counts it against the member who placed it.
    #[cold]
    pub(crate) fn note_membership_order(&mut self, hold: HoldId, order: OrderId) {
        self.issue_cards(order);
        self.settle_member_claim(hold, order);
    }

    /// Adds the cards and the used benefits that reinstated orders need.
    pub fn reinstate_memberships(&mut self, recorded: &Memberships) {
        let own = self.memberships_mut();
        own.plan = own.plan.take().or_else(|| recorded.plan.clone());
        for (card, record) in recorded.cards.iter() {
            own.put_card(card, own.cards.get(card).unwrap_or(record));
        }
        own.reinstate_claims(recorded);
        own.reminders.keep_later(&recorded.reminders);
    }
}

impl<'a> MemberCards<'a> {
    pub(crate) fn membership_plan(self) -> Option<&'a Arc<Plan>> {
        self.memberships?.plan.as_ref()
    }

    pub(crate) fn check_memberships(self, claim: &mut InvariantReporter<'_>) {
        let Some(all) = self.memberships else { return };
        let mut reversed = ChunkedSet::default();
        all.cards_by_hold.iter().for_each(|(hold, card)| reversed.insert((card, hold)));
        claim(
            "the holds of members are indexed by their cards",
            reversed == all.holds_by_card && reversed.iter().all(|(_, hold)| all.claims.get(hold).is_some()),
            String::new(),
        );
        claim(
            "contacts are retained until the last card ends",
            all.cards.iter().all(|(_, it)| it.period.last <= all.last_day),
            String::new(),
        );
    }
}
