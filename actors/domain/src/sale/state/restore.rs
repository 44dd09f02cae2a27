//! Rebuilds a sale from its exported state, including its caches and counters.
//!
//! All input is validated: an inconsistent state returns an error and never panics.

use core::fmt;

use onsale_core::bounds::TIME_MAX_MS;
use onsale_core::bugs::{Bug, planted};
use onsale_core::order::{Order, OrderState};
use onsale_core::orders::OrderRecord;
use onsale_core::seating::SoldSeats;
use onsale_core::venue::VenueError;
use onsale_core::waiting_room::WaitingRoom;
use onsale_core::waiting_room::state::RoomError;

use crate::orders::vault::Vault;
use crate::sale::Sale;
use crate::sale::after_sale::AfterSale;
use crate::sale::state::SaleState;

/// The part of a state that failed validation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StateError {
    Venue(VenueError),
    /// Log time is beyond `TIME_MAX_MS`.
    Time,
    /// The seat bitmaps do not fit the venue, overlap, or have bits past the last seat.
    Planes {
        section: u16,
    },
    /// The hold at this index is out of order, has expired, or claims unavailable seats.
    Hold {
        at: usize,
    },
    /// The order at this index is a duplicate, or claims unavailable seats.
    Order {
        at: usize,
    },
    /// Held or sold seats belong to no hold or order.
    OwnerlessSeats,
    /// The list of ended holds is too long or out of order.
    Ended,
    /// The idempotency table is too long, out of order, ahead of log time, or has a duplicate key.
    Idempotency,
    Room(RoomError),
    /// The purposes are unsorted, overlap, or include seats that are not blocked.
    Purposes,
    /// A price list is inconsistent, or a price does not match its list or hold.
    Prices,
    /// A reissued ticket does not exist.
    TicketCodes,
    /// The audit records are out of order, or ahead of log time.
    AuditLog,
    Payments,
    Feed,
    AfterSale,
    /// A season ticket is a duplicate, or does not match its hold or order.
    Seasons,
    Vault,
}

impl fmt::Display for StateError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            StateError::Venue(error) => write!(f, "{error}"),
            StateError::Time => write!(f, "the log time is out of range"),
            StateError::Planes { section } => {
                write!(f, "the seat states of section {section} are not valid")
            }
            StateError::Hold { at } => write!(f, "hold {at} is not valid"),
            StateError::Order { at } => write!(f, "order {at} is not valid"),
            StateError::OwnerlessSeats => {
                write!(f, "some held or sold seats belong to no hold or order")
            }
            StateError::Ended => write!(f, "the list of ended holds is not valid"),
            StateError::Idempotency => write!(f, "the idempotency table is not valid"),
            StateError::Purposes => write!(f, "the purposes of blocked seats are not valid"),
            StateError::AuditLog => write!(f, "the audit records are not valid"),
            StateError::Prices => write!(f, "the prices are not valid"),
            StateError::TicketCodes => write!(f, "the reissued tickets are not valid"),
            StateError::AfterSale => write!(f, "the after-sale records are not valid"),
            StateError::Seasons => write!(f, "the season tickets are not valid"),
            StateError::Vault => write!(f, "the encrypted personal data is not valid"),
            StateError::Feed => write!(f, "the order changes are not valid"),
            StateError::Payments => write!(f, "the payments are not valid"),
            StateError::Room(error) => write!(f, "the waiting room is not valid: {error:?}"),
        }
    }
}

impl core::error::Error for StateError {}

impl Sale {
    /// Returns a sale that behaves exactly as the exported one would have.
    pub fn restore(state: SaleState) -> Result<Sale, StateError> {
        let SaleState {
            venue,
            rules,
            hash_seed,
            phase,
            now_ms,
            revision,
            digest,
            level,
            planes,
            holds,
            orders,
            ended,
            successes,
            rejections,
            watermarks,
            room,
            purposes,
            note,
            audit_log,
            prices,
            ticket_codes,
            payments,
            feed,
            after_sale,
            seasons,
            vault,
            extensions,
        } = state;
        let mut sale = Sale::new(&venue, rules, hash_seed, level).map_err(StateError::Venue)?;
        *sale.extensions = extensions;
        sale.index_plan();
        sale.phase = phase;
        sale.now_ms = now_ms;
        sale.revision = revision;
        sale.digest = digest;
        if now_ms > TIME_MAX_MS {
            return Err(StateError::Time);
        }
        // The inventory defines which places form a ticket, so it must be set before anything is counted. It comes from
        // the newest policy in the event-wide settings.
        if let Some((_, policy)) = after_sale.as_ref().and_then(|it| it.header.policies.last()) {
            let section_roles = policy.is_sound().then(|| sale.seating.check_inventory(&policy.inventory, &venue));
            sale.seating.set_roles(section_roles.and_then(Result::ok).ok_or(StateError::AfterSale)?);
        }
        // Rebuild the seat states from blocks, holds and orders, and then compare them with the stored bitmaps.
        sale.seating.restore_blocked(&planes).map_err(|section| StateError::Planes { section })?;

        let is_sorted = holds.is_sorted_by(|a, b| (a.deadline_ms, a.id) < (b.deadline_ms, b.id));
        for (at, hold) in holds.into_iter().enumerate() {
            if !is_sorted || !sale.seating.restore_hold(hold, now_ms) {
                return Err(StateError::Hold { at });
            }
        }
        for (at, order) in orders.into_iter().enumerate() {
            sale.restore_order(order).ok_or(StateError::Order { at })?;
        }
        // The standing places of cancelled tickets stay taken while their visitors are inside. Each order's after-sale
        // record lists them.
        let records = after_sale.iter().flat_map(|it| &it.records);
        for run in records.flat_map(|(_, after_sale_record)| after_sale_record.occupied()) {
            if !sale.seating.occupy_standing(*run) {
                return Err(StateError::AfterSale);
            }
        }
        let mut sections = (0..).zip(&planes);
        if !sections.all(|(section, planes)| sale.seating.planes(section).as_ref() == Some(planes)) {
            return Err(StateError::OwnerlessSeats);
        }
        sale.seating.recount_usage();
        // Restore the remaining parts, each of which is validated against those before it.
        if !sale.seating.restore_ended(&ended) {
            return Err(StateError::Ended);
        }
        // `planted` is true only when a mutation test switches on that deliberate bug.
        if !planted(Bug::KeysNotInSnapshot) && !sale.idempotency.restore(&successes, &rejections, watermarks, now_ms) {
            return Err(StateError::Idempotency);
        }
        if let Some(room) = room {
            let options = after_sale.as_ref().map(|it| &it.header.room_options);
            let secret = options.and_then(|it| it.alias_secret);
            let mut room = WaitingRoom::restore(hash_seed, room, secret).map_err(StateError::Room)?;
            room.set_appended_lane(options.is_some_and(|it| it.has_appended_lane));
            sale.room = Some(Box::new(room));
            sale.seating.limit_visitors(options.is_some_and(|it| it.is_fair));
        }
        if !sale.seating.restore_purposes(purposes) {
            return Err(StateError::Purposes);
        }
        sale.note = note;
        let audit_times = audit_log.iter().map(|record| record.at_ms);
        // Appending the current time also rejects records from the future.
        if !audit_times.chain([now_ms]).is_sorted() {
            return Err(StateError::AuditLog);
        }
        sale.audit_log = audit_log.into_iter().collect();
        if !sale.orders.restore_prices(prices, &sale.seating) {
            return Err(StateError::Prices);
        }
        sale.has_after_sale = after_sale.is_some() || sale.orders.prices().is_some();
        if let Some(after_sale) = after_sale {
            if !after_sale.is_valid() {
                return Err(StateError::AfterSale);
            }
            for forfeit in &after_sale.forfeits {
                let prices = sale.orders.prices_mut().ok_or(StateError::AfterSale)?;
                prices.forfeit(forfeit.clone());
            }
            *sale.after_sale = AfterSale::new(hash_seed, after_sale);
        }
        let ticket_count = |number| Some(sale.issued_ticket_count(sale.orders.nth(number)?));
        if !ticket_codes.is_valid(ticket_count) {
            return Err(StateError::TicketCodes);
        }
        sale.ticket_codes = ticket_codes;
        if !sale.orders.restore_feed(feed) {
            return Err(StateError::Feed);
        }
        if !payments.is_sorted_by(|a, b| a.order < b.order)
            || !sale.orders.restore_payments(payments)
            || !sale.orders.payments_are_valid()
        {
            return Err(StateError::Payments);
        }
        if !sale.restore_seasons(seasons) {
            return Err(StateError::Seasons);
        }
        *sale.vault = Vault::restore(vault.unwrap_or_default()).ok_or(StateError::Vault)?;
        sale.index_entry();
        sale.index_shares();
        sale.due_ms = sale.next_due_ms();
        Ok(sale)
    }

    fn restore_order(&mut self, order: Order) -> Option<()> {
        let Order { id, hold, buyer, partner, channel, payment, placed_at_ms, seats, state } = order;
        let vacant_id = self.orders.check_new(id).ok()?;
        let sold = self.seating.restore_sold(SoldSeats {
            partner,
            buyer,
            channel,
            seats,
            is_returned: state == OrderState::Cancelled,
        })?;
        let record = OrderRecord { hold, partner, payment, placed_at_ms, state, sold };
        self.orders.place(vacant_id, record);
        Some(())
    }
}
