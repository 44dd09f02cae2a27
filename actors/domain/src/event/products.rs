//! Describes what each section sells, its *product*: seats, admission, timed entry, a pass, an add-on or a card,
//! with its times.

use std::collections::BTreeSet;

use onsale_core::ids::SeatRef;
use onsale_core::product::{Product, ProductKind};
use onsale_core::venue::SectionPlan;

use crate::sale::Sale;
use crate::sale::parts::{Calendar, Catalogue};

impl Sale {
    pub fn product(&self, section: u16) -> Product<'_> {
        let product = self.catalogue().product(section);
        Product { kind: self.kind_in_sale(product.kind), ..product }
    }

    pub fn product_of_type(&self, section: u16, ticket_type: &str) -> Product<'_> {
        let product = self.catalogue().describe_product(section, Some(ticket_type));
        Product { kind: self.kind_in_sale(product.kind), ..product }
    }

    pub fn product_kind(&self, section: u16) -> ProductKind {
        let (kind, _related) = self.catalogue().product_role(section);
        self.kind_in_sale(kind)
    }

    /// The plan and the policy know only places. The sale's kind says what a plain one is.
    fn kind_in_sale(&self, kind: ProductKind) -> ProductKind {
        if kind == ProductKind::Admission { self.kind().plain_product() } else { kind }
    }

    /// Returns whether a product says nothing about when its buyer comes: an add-on, or a ticket without any times in
    /// an event with timed entry.
    pub fn is_undated(&self, product: &Product<'_>) -> bool {
        let mut slots = self.inventory().slots.iter();
        product.starts_ms.is_none()
            && product.validity() == (0, 0)
            && match product.kind {
                ProductKind::AddOn => true,
                ProductKind::Pass => false,
                ProductKind::Seats
                | ProductKind::Admission
                | ProductKind::TimedEntry
                | ProductKind::Tables
                | ProductKind::Trip
                | ProductKind::Membership
                | ProductKind::GiftCard
                | ProductKind::Donation
                | ProductKind::Goods => slots.any(|it| self.product_kind(it.section) == ProductKind::TimedEntry),
            }
    }

    /// Counts a section's places that are not sold, held or blocked.
    pub fn available_places(&self, section: u16) -> u32 {
        self.seating.available_places(section)
    }
}

impl<'a> Catalogue<'a> {
    pub(crate) fn category(self, place: SeatRef) -> u16 {
        match self.venue.sections.get(usize::from(place.section)) {
            Some(SectionPlan::General { category, .. }) => *category,
            _ => self.seating.category(place).unwrap_or(u16::MAX),
        }
    }

    /// Returns the category of a held or sold place that was priced at `at_ms`.
    pub(crate) fn category_at(self, place: SeatRef, at_ms: u64) -> u16 {
        self.plan.former_category(place, at_ms).unwrap_or_else(|| self.category(place))
    }

    /// Describes a section, with the entry periods of all ticket types.
    pub(crate) fn product(self, section: u16) -> Product<'a> {
        self.describe_product(section, None)
    }

    pub(crate) fn describe_product(self, section: u16, ticket_type: Option<&str>) -> Product<'a> {
        let (kind, related) = self.product_role(section);
        let rules = self.calendar.entry_rules(section).filter(|rule| ticket_type.is_none_or(|id| rule.is_for_type(id)));
        let periods: BTreeSet<_> = rules.map(|rule| (rule.from_ms, rule.until_ms)).collect();
        let slot = self.calendar.timetable.slot(section).copied();
        let starts_ms = slot.map(|slot| slot.starts_ms).or_else(|| self.calendar.departs_ms(section)).or_else(|| {
            periods.first().and_then(|&(from_ms, until_ms)| self.calendar.separate_start_ms(from_ms, until_ms))
        });
        Product { kind, related, slot, periods, starts_ms }
    }

    /// Returns a section's kind of product, and its related sections.
    fn product_role(self, section: u16) -> (ProductKind, &'a [u16]) {
        self.seating.product_role(section).unwrap_or_else(|| {
            let plan = self.venue.sections.get(usize::from(section));
            let kind = if self.calendar.timetable.slot(section).is_some() {
                ProductKind::TimedEntry
            } else if matches!(plan, Some(SectionPlan::Seated { .. })) {
                ProductKind::Seats
            } else {
                ProductKind::Admission
            };
            (kind, &[])
        })
    }
}

impl Calendar<'_> {
    /// Returns the start of an entry period, unless it merely opens the doors for the event's start.
    fn separate_start_ms(self, from_ms: u64, until_ms: u64) -> Option<u64> {
        let event_ms = self.event_starts_ms().unwrap_or(self.policy.starts_at_ms);
        // A period that ends by the event's start is a warm-up day, unless no ticket at all is admitted later.
        let gates_close_ms = self.timetable.gates_close_ms();
        let is_warm_up =
            from_ms > 0 && (1..=event_ms).contains(&until_ms) && gates_close_ms.is_none_or(|at_ms| at_ms > event_ms);
        (from_ms > event_ms || is_warm_up).then_some(from_ms)
    }
}
