//! Stages, commits and undoes the items of an import.
//!
//! *Staging* validates a row and takes its seats, so that the commit cannot be refused later. An order's seats are
//! taken by a *pinned* hold, which never expires.

use onsale_core::bounds::PINNED_MS;
use onsale_core::change::{Change, SeatState};
use onsale_core::features::Feature;
use onsale_core::hold::Hold;
use onsale_core::hold_request::{CategoryChoice, HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, SaleId, SeatRef};
use onsale_core::outcome::{SeatRun, SeatRuns};
use onsale_core::price::{AMOUNT_MAX, Price, PricedTicket, TICKETS_MAX};
use onsale_core::rejection::Rejection;
use onsale_core::seating::{ClosedCategories, Seating};
use onsale_core::ticket::TicketNumber;

use crate::administration::import::{ImportedOrder, Item, Places};
use crate::command::service::{check_len, check_texts};
use crate::orders::TicketIndexKey;
use crate::orders::outbox::OutboxTopic;
use crate::orders::season_part::{Season, SeasonStatus, Terms};
use crate::orders::vault::Origin;
use crate::protocol::transaction::first_and_others;
use crate::sale::Sale;
use crate::sale::after_sale::ROWS_MAX;
use crate::sale::parts::{Pricing, Seats};
use crate::tickets::TicketDetails;

impl Sale {
    /// Returns the ticket that was imported with this barcode, even if it is no longer valid.
    pub fn imported_ticket(&self, barcode_key: u64) -> Option<TicketNumber> {
        self.tickets_indexed_under(TicketIndexKey::Barcode(barcode_key), TicketNumber::default()).next()
    }

    pub fn is_seat_blocked(&self, seat: SeatRef) -> bool {
        self.seating.check_blocked(&[seat]).is_ok()
    }

    /// Checks an item and takes its seats, or changes nothing.
    pub(super) fn stage_item(&mut self, item: &Item, changes: &mut Vec<Change>) -> Result<(), Rejection> {
        match item {
            Item::Order { order } => self.stage_order(order, changes),
            Item::Holder { holder, .. } => self.vault.check_holder(holder),
            Item::Voucher { key, amount } => {
                self.orders.prices().ok_or(Rejection::NoPrices)?;
                check_len(self.after_sale.vouchers.len(), ROWS_MAX)?;
                self.pricing().check_imported_amount(*amount)?;
                if self.is_voucher_issued(*key) {
                    return Err(Rejection::ReferenceInUse);
                }
                Ok(())
            }
            Item::Block { purpose, seats } => {
                check_texts([purpose])?;
                let count = seats.iter().map(|run| usize::from(run.count)).sum();
                check_len(count, TICKETS_MAX)?;
                let seats = Vec::from_iter(self.places_of(&SeatRuns::from_slice(seats)));
                let found = self.seating.check_free(&seats)?;
                let runs = self.seating.block(found, Some(purpose));
                self.emit_seats(&runs, SeatState::Free, SeatState::Blocked, changes);
                Ok(())
            }
        }
    }

    fn stage_order(&mut self, order: &ImportedOrder, changes: &mut Vec<Change>) -> Result<(), Rejection> {
        let _unused = self.orders.check_new(order.id)?;
        self.check_no_exchange_into(order.id)?;
        // A season ticket that is being bought or cancelled also claims its order ID.
        if self.hold(order.hold()).is_some() || self.season(order.id).is_some_and(|it| !it.is_idle()) {
            return Err(Rejection::OrderIdInUse);
        }
        if order.tickets.is_empty() {
            return Err(Rejection::EmptyHold);
        }
        check_len(order.tickets.len(), TICKETS_MAX)?;
        if !order.season.is_empty() {
            first_and_others(&order.season)?;
            self.commitments().check_season_capacity()?;
        }
        if order.tickets.iter().any(|ticket| self.imported_ticket(ticket.barcode).is_some()) {
            return Err(Rejection::MediumInUse);
        }
        self.vault.check_all(order.contact.iter())?;
        let price = self.imported_price(order)?;
        let hold = self.transient_hold(order.hold(), BuyerId(0), order.partner, order.channel);
        let seats = match &order.places {
            Places::Named { seats } => seats.clone(),
            Places::Best { section } => {
                best_imported_seats(&mut self.seating, &hold, order.tickets.len() as u16, *section)?
            }
        };
        let primary_places = self.seats().check_exact_seats(&hold, &seats)?;
        // Each place must be a ticket by itself or a named pass, and together they must form a valid order.
        let mut singles = primary_places.as_slice().to_vec();
        if self.has(Feature::ImportedPasses) && matches!(order.places, Places::Named { .. }) {
            let passes = &self.inventory().passes;
            singles.retain(|run| passes.iter().all(|pass| pass.section != run.section));
        }
        self.seating.check_single(&SeatRuns::from_slice(&singles))?;
        let places = self.seating.complete_places(primary_places.as_slice(), None);
        let places = self.seating.normalize(&places)?;
        self.seating.check_valid_combination(&places)?;
        if primary_places.seats() as usize != order.tickets.len() {
            return Err(Rejection::UnknownTicket);
        }
        let held = self
            .with_house_seats(&places, changes, |sale, changes| sale.hold_exact_seats(hold, &places, price, changes))?;
        self.move_deadline(held, PINNED_MS, changes);
        Ok(())
    }

    fn imported_price(&self, order: &ImportedOrder) -> Result<Option<Price>, Rejection> {
        let Some(prices) = self.orders.prices() else {
            return Ok(None);
        };
        let version = order.price_version;
        let list = &prices.list(version).ok_or(Rejection::NoPrices)?.list;
        let mut tickets = Vec::with_capacity(order.tickets.len());
        for ticket in &order.tickets {
            list.types.get(usize::from(ticket.kind)).ok_or(Rejection::UnknownTicketType { at: 0 })?;
            self.pricing().check_imported_amount(ticket.price)?;
            tickets.push(PricedTicket::new(ticket.kind, ticket.price));
        }
        Ok(Some(list.price_without_fees(version, self.now_ms, tickets)))
    }

    pub(super) fn commit_item(
        &mut self,
        item: &Item,
        event: SaleId,
        changes: &mut Vec<Change>,
    ) -> Result<(), Rejection> {
        match item {
            Item::Order { order } => self.commit_order(order, event, changes)?,
            Item::Holder { order, place, holder } => {
                let record = self.orders.get(*order).ok_or(Rejection::UnknownOrder)?;
                let details = TicketDetails { holder: Some(holder), medium: None, by_staff: false };
                self.describe_ticket(record.partner, *order, *place, details)?;
            }
            Item::Voucher { key, amount } => {
                let import = self.after_sale_header().imports.current.as_ref();
                match import.and_then(|it| self.import_record(it.id)?.card_issuer) {
                    Some(organiser) => self.import_gift_card(organiser, *key, *amount),
                    None => self.post_imported_voucher(*key, *amount, "import"),
                }
            }
            Item::Block { .. } => {}
        }
        Ok(())
    }

    fn commit_order(
        &mut self,
        order: &ImportedOrder,
        event: SaleId,
        changes: &mut Vec<Change>,
    ) -> Result<(), Rejection> {
        let (id, partner, number) = (order.id, order.partner, self.orders_placed());
        let held = self.seating.check_hold(order.hold(), partner)?;
        let new = self.orders.check_new(id)?;

        self.place_order(held, id, new, &order.reference, changes);
        // The money is in another system's ledger. Record how it is divided, but post nothing.
        let shares = self.earned_shares(id);
        self.change_after_sale_record(id, |after_sale| {
            (after_sale.imported, after_sale.at_partner) = (Some(Box::new(shares)), Vec::new())
        });
        for (place, ticket) in (0..=u16::MAX).zip(&order.tickets).filter(|(_, ticket)| ticket.barcode != 0) {
            let number = TicketNumber { order: number, place };
            self.after_sale.ticket_records.update(number, |record| record.barcode = ticket.barcode);
        }
        if let Some((first, others)) = order.season.split_first() {
            let terms = Terms { first: *first, partner, hold: order.hold(), payment: order.reference.clone() };
            // Only a season ticket's first event lists the others.
            let others = if *first == event { others } else { &[] };
            let season = Season { others: others.to_vec(), standing: SeasonStatus::Sold, ..Season::unsold(terms) };
            self.put_season(id, season);
            // An import that the commands of release 0.3 carry out sends no messages.
            if *self.protocol() != Default::default() {
                self.share_season_key(id);
                self.apply_cards(id);
            }
        }
        // Only an order that the import marks as announced triggers notifications, here and in `set_contact`.
        if order.is_announced {
            self.notify(id, OutboxTopic::Placed);
        }
        if let Some(contact) = &order.contact
            && self.vault.check_new(contact).is_ok()
        {
            let envelope = self.store_envelope(partner, Origin::Order { order: id }, contact);
            if order.is_announced {
                self.set_contact(id, envelope);
            } else {
                self.change_after_sale_record(id, |after_sale| after_sale.contact = Some(envelope));
            }
        }
        Ok(())
    }

    /// Releases the seats of a staged item. A rejection only means that they are already released.
    pub(super) fn undo_item(&mut self, item: &Item, changes: &mut Vec<Change>) {
        match item {
            Item::Order { order } => {
                if let Ok(held) = self.seating.check_hold(order.hold(), order.partner) {
                    self.release_held(held, changes);
                }
            }
            Item::Block { seats, .. } => {
                let mut seats = Vec::from_iter(self.places_of(&SeatRuns::from_slice(seats)));
                seats.retain(|seat| self.is_seat_blocked(*seat));
                let _ = self.unblock_seats(&seats, changes);
            }
            Item::Holder { .. } | Item::Voucher { .. } => {}
        }
    }
}

impl Pricing<'_> {
    fn check_imported_amount(self, amount: i64) -> Result<(), Rejection> {
        if (0..=AMOUNT_MAX).contains(&amount) && self.is_multiple_of_step(None, amount) {
            return Ok(());
        }
        Err(Rejection::AmountNotAllowed { most: AMOUNT_MAX.unsigned_abs() })
    }
}

/// Finds the best available seats without taking them.
fn best_imported_seats(
    seating: &mut Seating,
    hold: &Hold,
    quantity: u16,
    section: Option<u16>,
) -> Result<Vec<SeatRun>, Rejection> {
    let lines = [HoldLine::BestAvailable {
        quantity,
        category: CategoryChoice::Any,
        section_count: section.is_some().into(),
        accessible: false,
        split: true,
    }];
    let empty = Seats { seating }.exact_seats(&SeatRuns::default());
    let cmd = PlaceHold { lines: &lines, sections: section.as_slice(), ..empty.to_request(hold) };
    seating.check_exist(&cmd)?;
    let picked = seating.pick(&cmd, &ClosedCategories::default())?;
    let seats = seating.places(&cmd, &picked);
    seating.cancel_pick(picked);
    Ok(Vec::from_iter(seats.iter().map(|seat| SeatRun { section: seat.section, first: seat.seat, count: 1 })))
}
