//! Rejects purchases whose deadline has passed by the system clock, but not yet by log time.
//!
//! After the system clock jumps ahead, log time stays *provisional* and ignores the jump until it is confirmed. The
//! leader refuses these purchases without a log entry, so a clock that was wrong leaves no trace in the sale.

use onsale_core::hold_request::HoldLine;
use onsale_core::ids::{HoldId, SeatRef};
use onsale_core::price::TicketChoice;
use onsale_core::rejection::{Phase, Rejection};

use crate::command::{Command, Request, Service};
use crate::sale::Sale;
use crate::sale::parts::Catalogue;

impl Sale {
    /// Returns why a request must be refused if the real time is `later_ms`. A retry passes, to get its first answer.
    #[cold]
    pub fn rejection_at(&self, request: &Request<'_>, later_ms: u64) -> Option<Rejection> {
        if self.has_cached_outcome(request.partner, request.key) || self.has_referenced_call(request) {
            return None;
        }
        if matches!(request.command, Command::PlaceHold(_))
            && self.ends_within_jump(self.calendar().counter_only_ms(), later_ms)
        {
            return Some(Rejection::NotOnSale { phase: Phase::Closed });
        }
        match &request.command {
            Command::PlaceHold(hold) => self
                .purchase_rejection(hold.lines, hold.seats, hold.sections, later_ms)
                .or_else(|| self.type_rejection(hold.options.map_or(&[][..], |it| &it.tickets), later_ms)),
            Command::ChangeHold(change) if !change.lines.is_empty() => {
                self.purchase_rejection(change.lines, change.seats, change.sections, later_ms)
            }
            Command::ConfirmHold { hold, .. } | Command::StartPayment { hold, .. } => {
                self.checkout_rejection(*hold, later_ms)
            }
            Command::Service(service) => match &**service {
                Service::HoldAtCounter { cart, .. } | Service::HoldRenewal { cart, .. } => {
                    self.purchase_rejection(&cart.lines, &cart.seats, &cart.sections, later_ms)
                }
                Service::SellAtCounter { hold, .. }
                | Service::SellSeasonAtCounter { hold, .. }
                | Service::BuySeason { hold, .. }
                | Service::PaySeason { hold, .. } => self.checkout_rejection(*hold, later_ms),
                Service::PayBasket { event, basket, .. } => {
                    self.checkout_rejection(basket.parts.iter().find(|it| it.event == *event)?.hold, later_ms)
                }
                Service::MakeDeal { params } if params.deal.has_hold() => {
                    self.checkout_rejection(params.hold, later_ms)
                }
                Service::MakeDeal { .. } | Service::ExchangeAtCounter { .. } | Service::LeaseSeats { .. } => {
                    self.purchase_rejection(&[], &[], &[], later_ms)
                }
                _ => None,
            },
            _ => None,
        }
    }

    fn purchase_rejection(
        &self,
        lines: &[HoldLine],
        seats: &[SeatRef],
        named: &[u16],
        later_ms: u64,
    ) -> Option<Rejection> {
        if self.ends_within_jump(self.sale_closes_ms(), later_ms) {
            return Some(Rejection::NotOnSale { phase: Phase::Closed });
        }
        let mut sections = Vec::from_iter(seats.iter().map(|it| it.section).chain(named.iter().copied()));
        for line in lines {
            match *line {
                HoldLine::General { section, .. } => sections.push(section),
                // The sale would choose by its own time, so every seated section must still be on sale.
                HoldLine::BestAvailable { section_count: 0, .. } => {
                    let all = (0..=u16::MAX).take(self.venue.sections.len());
                    sections.extend(all.filter(|it| self.seating.is_seated(*it)));
                }
                HoldLine::BestAvailable { .. } | HoldLine::Seats { .. } => {}
            }
        }
        let section = sections.into_iter().find(|&section| {
            let slot_ms = self.slot(section).map(|slot| slot.sold_until_ms);
            [
                slot_ms,
                self.catalogue().section_entry_ends_ms(section),
                self.departs_ms(section),
                self.batches_end_ms(section),
            ]
            .into_iter()
            .any(|deadline_ms| self.ends_within_jump(deadline_ms, later_ms))
        })?;
        Some(Rejection::SectionNotOnSale { section, from_ms: 0 })
    }

    /// A choice without a name, like no choice, selects the first type.
    fn type_rejection(&self, choices: &[TicketChoice], later_ms: u64) -> Option<Rejection> {
        let (_, prices) = self.price_list()?;
        let has_default = choices.is_empty() || choices.iter().any(|it| it.kind.is_empty() && it.count > 0);
        let (ticket_type, _) = (0..=u16::MAX).zip(&prices.list.types).find(|(number, kind)| {
            self.ends_within_jump(Some(kind.until_ms), later_ms)
                && (*number == 0 && has_default || choices.iter().any(|it| it.kind.is(&kind.id) && it.count > 0))
        })?;
        Some(Rejection::TicketTypeNotOnSale { ticket_type })
    }

    /// Returns the end of the last batch that is selling a section, if all have one.
    fn batches_end_ms(&self, section: u16) -> Option<u64> {
        let batches = self.inventory().batches.iter();
        let running = batches.filter(|it| it.sections.contains(&section) && it.is_running(self.now_ms));
        running.map(|it| if it.until_ms == 0 { u64::MAX } else { it.until_ms }).max()
    }

    /// A hold outlasts the sales window, but not its tickets' entry or the event.
    fn checkout_rejection(&self, hold: HoldId, later_ms: u64) -> Option<Rejection> {
        let runs = self.seating.hold(hold)?.seats.as_slice().iter();
        let event_ms = self.event_ends_ms().map(|at_ms| at_ms.max(self.sale_closes_ms().unwrap_or(0)));
        let mut ends = runs.filter_map(|run| self.catalogue().section_entry_ends_ms(run.section).or(event_ms));
        let until_ms = ends.find(|at_ms| self.ends_within_jump(Some(*at_ms), later_ms))?;
        Some(Rejection::EntryEnded { until_ms })
    }

    /// Returns whether a deadline lies between the sale's time and `later_ms`. The sale itself enforces earlier ones.
    fn ends_within_jump(&self, deadline_ms: Option<u64>, later_ms: u64) -> bool {
        deadline_ms.is_some_and(|at_ms| self.now_ms < at_ms && at_ms <= later_ms)
    }
}

impl Catalogue<'_> {
    /// Returns the end of a section's last entry rule, if all have one.
    fn section_entry_ends_ms(self, section: u16) -> Option<u64> {
        let (_, until_ms) = self.product(section).validity();
        (until_ms > 0).then_some(until_ms)
    }
}
