//! Passes a hold request through the guard if an entry rule has ended or is missing, before any seats are picked.

use super::Way;
use crate::check_in::Bearer;
use crate::hold_request::{HoldLine, PlaceHold};
use crate::price::{PurchaseOptions, TICKETS_MAX};
use crate::rejection::Rejection;
use crate::sale::Sale;

fn tickets_in(line: &HoldLine) -> usize {
    match *line {
        HoldLine::Seats { count } => count.into(),
        HoldLine::BestAvailable { quantity, .. } | HoldLine::General { quantity, .. } => {
            quantity.into()
        }
    }
}

impl Sale {
    /// Refuses named places that have no entry. Otherwise calls `decide` with a request whose best-available lines
    /// leave such sections out.
    #[inline(never)]
    pub(crate) fn with_open_entry<T>(
        &mut self,
        ask: &PlaceHold<'_>,
        now_ms: u64,
        decide: impl FnOnce(&mut Sale, &PlaceHold<'_>) -> Result<T, Rejection>,
    ) -> Result<T, Rejection> {
        self.with_open_entry_for(Way::Purchase, ask, now_ms, decide)
    }

    pub(crate) fn with_open_entry_for<T>(
        &mut self,
        way: Way,
        ask: &PlaceHold<'_>,
        now_ms: u64,
        decide: impl FnOnce(&mut Sale, &PlaceHold<'_>) -> Result<T, Rejection>,
    ) -> Result<T, Rejection> {
        self.check_on_sale(way, [], now_ms)?;
        let Some(kinds) = self.kinds_asked(ask) else {
            return decide(self, ask);
        };
        let check = |kind: &str, section: u16| {
            let section = Some(section);
            match self.check_on_sale(way, [Bearer { kind, section }], now_ms) {
                // The picker skips or refuses past slots itself.
                Err(Rejection::SectionNotOnSale { .. }) => Ok(()),
                checked => checked,
            }
        };
        let (mut lines, mut sections) = (ask.lines.to_vec(), Vec::new());
        let (mut kinds, mut seats, mut named) = (kinds.into_iter(), ask.seats.iter(), ask.sections);
        for line in &mut lines {
            let mut kinds: Vec<&str> = kinds.by_ref().take(tickets_in(line)).collect();
            if kinds.is_empty() {
                kinds.push("");
            }
            match line {
                HoldLine::Seats { count } => {
                    let mut tickets = seats
                        .by_ref()
                        .take((*count).into())
                        .zip(kinds.iter().cycle());
                    tickets.try_for_each(|(seat, kind)| check(kind, seat.section))?;
                }
                HoldLine::General { section, .. } => {
                    kinds.iter().try_for_each(|kind| check(kind, *section))?
                }
                HoldLine::BestAvailable { section_count, .. } => {
                    let wanted = named
                        .split_off(..usize::from(*section_count))
                        .ok_or(Rejection::EmptyHold)?;
                    kinds.sort_unstable();
                    kinds.dedup();
                    let open = self.sections_passing(wanted, |section| {
                        kinds.iter().try_for_each(|kind| check(kind, section))
                    })?;
                    *section_count = open.len() as u16;
                    sections.extend(open);
                }
            }
        }
        sections.extend_from_slice(named);
        let (lines, sections) = (&lines, &sections);
        decide(
            self,
            &PlaceHold {
                lines,
                sections,
                ..*ask
            },
        )
    }

    /// Returns the type of each ticket, or none without prices. `None`: pricing will refuse the request.
    fn kinds_asked(&self, ask: &PlaceHold<'_>) -> Option<Vec<&str>> {
        let Some(prices) = self.orders.prices() else {
            return Some(Vec::new());
        };
        let list = &prices.list(prices.version())?.list;
        let tickets = ask
            .lines
            .iter()
            .map(tickets_in)
            .fold(0, usize::saturating_add);
        if tickets > TICKETS_MAX {
            return None;
        }
        let kinds = list
            .kinds(ask.wishes.unwrap_or(&PurchaseOptions::default()), tickets)
            .ok()?;
        let id = |kind: u16| Some(list.types.get(usize::from(kind))?.id.as_str());
        kinds.into_iter().map(id).collect()
    }

    /// Narrows a choice of sections, in which none stands for all, to those that pass a check.
    fn sections_passing(
        &self,
        wanted: &[u16],
        check: impl Fn(u16) -> Result<(), Rejection>,
    ) -> Result<Vec<u16>, Rejection> {
        let (mut open, mut refusal) = (wanted.to_vec(), None);
        if wanted.is_empty() {
            let all = 0..self.venue.sections.len() as u16;
            open.extend(all.filter(|section| self.seating.is_seated(*section)));
        }
        open.retain(|section| {
            check(*section)
                .inspect_err(|why| refusal = Some(*why))
                .is_ok()
        });
        match refusal {
            None => Ok(wanted.to_vec()),
            Some(why) if open.is_empty() => Err(why),
            Some(_) => Ok(open),
        }
    }
}
