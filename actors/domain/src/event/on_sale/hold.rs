//! Keeps a hold request away from sections that no gate would admit its tickets to. This runs before seats are picked,
//! and only if an entry rule has ended or is missing.
//!
//! A `TicketClass` is a ticket's type and section, which entry rules match on.

use onsale_core::check_in::TicketClass;
use onsale_core::hold_request::{HoldLine, PlaceHold};
use onsale_core::price::{PurchaseOptions, TICKETS_MAX};
use onsale_core::rejection::Rejection;

use super::SaleAction;
use crate::sale::Sale;
use crate::sale::parts::{Catalogue, Pricing};

impl Sale {
    /// Rejects explicitly requested places that no gate would admit. Otherwise calls `decide` with a request whose
    /// best-available lines exclude such sections.
    #[inline(never)]
    pub(crate) fn with_open_entry<T>(
        &mut self,
        action: SaleAction,
        params: &PlaceHold<'_>,
        now_ms: u64,
        decide: impl FnOnce(&mut Sale, &PlaceHold<'_>) -> Result<T, Rejection>,
    ) -> Result<T, Rejection> {
        self.check_on_sale(action, [], now_ms)?;
        // If the ticket types are invalid, let `decide` produce pricing's own rejection.
        let Some(kinds) = self.pricing().requested_types(params) else {
            return decide(self, params);
        };
        let check = |kind: &str, section: u16| {
            let section = Some(section);
            match self.check_on_sale(action, [TicketClass { kind, section }], now_ms) {
                // With an inventory, seat selection itself skips past time slots and closed sections.
                Err(Rejection::SectionNotOnSale { .. }) if self.seating.has_inventory() => Ok(()),
                checked => checked,
            }
        };
        // The request has flat lists of types, seats and sections, from which each line takes its part in turn.
        let (mut lines, mut sections) = (params.lines.to_vec(), Vec::new());
        let (mut kinds, mut seats, mut remaining_sections) = (kinds.into_iter(), params.seats.iter(), params.sections);
        for line in &mut lines {
            let mut line_kinds: Vec<&str> = kinds.by_ref().take(line.tickets().into()).collect();
            // An event without prices has no ticket types, so only the section is checked.
            if line_kinds.is_empty() {
                line_kinds.push("");
            }
            match line {
                HoldLine::Seats { count } => {
                    let mut tickets = seats.by_ref().take((*count).into()).zip(line_kinds.iter().cycle());
                    tickets.try_for_each(|(seat, kind)| check(kind, seat.section))?;
                }
                HoldLine::General { section, .. } => line_kinds.iter().try_for_each(|kind| check(kind, *section))?,
                HoldLine::BestAvailable { section_count, .. } => {
                    let wanted =
                        remaining_sections.split_off(..usize::from(*section_count)).ok_or(Rejection::EmptyHold)?;
                    line_kinds.sort_unstable();
                    line_kinds.dedup();
                    let open = self.catalogue().filter_sections(wanted, |section| {
                        line_kinds.iter().try_for_each(|kind| check(kind, section))
                    })?;
                    *section_count = open.len() as u16;
                    sections.extend(open);
                }
            }
        }
        sections.extend_from_slice(remaining_sections);
        let (lines, sections) = (&lines, &sections);
        decide(self, &PlaceHold { lines, sections, ..*params })
    }
}

impl<'a> Pricing<'a> {
    /// Returns the type of each ticket, or an empty list if the event has no prices. Returns `None` if pricing will
    /// reject the request.
    fn requested_types(self, params: &PlaceHold<'_>) -> Option<Vec<&'a str>> {
        let Some(prices) = self.orders.prices() else {
            return Some(Vec::new());
        };
        let list = &prices.list(prices.version())?.list;
        let line_sizes = params.lines.iter().map(|line| usize::from(line.tickets()));
        let tickets = line_sizes.fold(0, usize::saturating_add);
        if tickets > TICKETS_MAX {
            return None;
        }
        let default_options = PurchaseOptions::default();
        let options = params.options.unwrap_or(&default_options);
        let kinds = list.kinds(options, tickets).ok()?;
        let id = |kind: u16| Some(list.types.get(usize::from(kind))?.id.as_str());
        kinds.into_iter().map(id).collect()
    }
}

impl Catalogue<'_> {
    /// Filters `wanted` to the sections that pass `check`. An empty list means all seated sections.
    fn filter_sections(
        self,
        wanted: &[u16],
        check: impl Fn(u16) -> Result<(), Rejection>,
    ) -> Result<Vec<u16>, Rejection> {
        let (mut open, mut refusal) = (wanted.to_vec(), None);
        if wanted.is_empty() {
            let all = 0..self.venue.sections.len() as u16;
            open.extend(all.filter(|section| self.seating.is_seated(*section)));
        }
        open.retain(|section| check(*section).inspect_err(|rejection| refusal = Some(*rejection)).is_ok());
        match refusal {
            // Every section passed, so an empty list keeps meaning "all".
            None => Ok(wanted.to_vec()),
            Some(rejection) if open.is_empty() => Err(rejection),
            Some(_) => Ok(open),
        }
    }
}
