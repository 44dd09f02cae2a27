//! From a state back to a sale: everything is checked, caches and sums are derived again.
//!
//! Nonsense is refused, never believed and never a panic.

use crate::after_sale::AfterSale;
use crate::bounds::TIME_MAX_MS;
use crate::bugs::{Bug, planted};
use crate::order::{Order, OrderState};
use crate::orders::OrderRecord;
use crate::sale::Sale;
use crate::seating::Sold;
use crate::state::SaleState;
use crate::vault::Vault;
use crate::venue::VenueFault;
use crate::waiting_room::WaitingRoom;
use crate::waiting_room::state::RoomFault;

/// Why a state cannot have been a sale's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StateFault {
    Venue(VenueFault),
    /// Log time is beyond `TIME_MAX_MS`.
    Time,
    /// The planes do not fit the venue, overlap, or have bits past the last seat.
    Planes {
        section: u16,
    },
    /// A hold, counted from 0, is out of sequence, due, or has seats that are not its own.
    Hold {
        at: usize,
    },
    /// An order, counted from 0, is there twice or has seats that are not its own.
    Order {
        at: usize,
    },
    /// Held or sold seats belong to no hold or order.
    OwnerlessSeats,
    /// Too many ended holds, or in the wrong sequence.
    Ended,
    /// The idempotency table is too long, out of sequence, later than log time, or has a key twice.
    Idempotency,
    Room(RoomFault),
    /// Seats are kept for a purpose that are not blocked, or for two; or the purposes are out of sequence.
    Purposes,
    /// A price list contradicts itself, or a price names what its list or hold does not have.
    Prices,
    /// Tickets were given out anew that there are not.
    Gate,
    /// The audit records are out of sequence, or later than log time.
    Trail,
    Payments,
    Feed,
    Office,
    /// A season ticket is there twice, or does not fit its hold or order.
    Seasons,
    Vault,
}

impl core::fmt::Display for StateFault {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        match self {
            StateFault::Venue(fault) => write!(f, "{fault}"),
            StateFault::Time => write!(f, "the log time is out of range"),
            StateFault::Planes { section } => {
                write!(f, "the seat states of section {section} are not valid")
            }
            StateFault::Hold { at } => write!(f, "hold {at} is not valid"),
            StateFault::Order { at } => write!(f, "order {at} is not valid"),
            StateFault::OwnerlessSeats => {
                write!(f, "some held or sold seats belong to no hold or order")
            }
            StateFault::Ended => write!(f, "the list of ended holds is not valid"),
            StateFault::Idempotency => write!(f, "the idempotency table is not valid"),
            StateFault::Purposes => write!(f, "the purposes of blocked seats are not valid"),
            StateFault::Trail => write!(f, "the audit records are not valid"),
            StateFault::Prices => write!(f, "the prices are not valid"),
            StateFault::Gate => write!(f, "the reissued tickets are not valid"),
            StateFault::Office => write!(f, "the after-sale records are not valid"),
            StateFault::Seasons => write!(f, "the season tickets are not valid"),
            StateFault::Vault => write!(f, "the encrypted personal data is not valid"),
            StateFault::Feed => write!(f, "the order changes are not valid"),
            StateFault::Payments => write!(f, "the payments are not valid"),
            StateFault::Room(fault) => write!(f, "the waiting room is not valid: {fault:?}"),
        }
    }
}

impl core::error::Error for StateFault {}

impl Sale {
    /// A sale that goes on exactly as the exported one would have.
    pub fn restore(state: SaleState) -> Result<Sale, StateFault> {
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
            trail,
            prices,
            gate,
            payments,
            feed,
            office,
            seasons,
            vault,
        } = state;
        let mut sale = Sale::new(&venue, rules, hash_seed).map_err(StateFault::Venue)?;
        sale.phase = phase;
        sale.now_ms = now_ms;
        sale.revision = revision;
        sale.digest = digest;
        sale.raise_level(level);
        if now_ms > TIME_MAX_MS {
            return Err(StateFault::Time);
        }
        // Which places make a ticket has to be known before anything is counted.
        if let Some((_, policy)) = office
            .as_ref()
            .and_then(|office| office.desk.policies.last())
        {
            let roles = policy
                .is_sound()
                .then(|| sale.seating.check_inventory(&policy.inventory, &venue));
            sale.seating
                .set_roles(roles.and_then(Result::ok).ok_or(StateFault::Office)?);
        }
        let restored = sale.seating.restore_blocked(&planes);
        restored.map_err(|section| StateFault::Planes { section })?;

        let in_sequence = holds.is_sorted_by(|a, b| (a.deadline_ms, a.id) < (b.deadline_ms, b.id));
        for (at, hold) in holds.into_iter().enumerate() {
            if !in_sequence || !sale.seating.restore_hold(hold, now_ms) {
                return Err(StateFault::Hold { at });
            }
        }
        for (at, order) in orders.into_iter().enumerate() {
            sale.restore_order(order).ok_or(StateFault::Order { at })?;
        }
        let cases = office.iter().flat_map(|office| &office.cases);
        for run in cases.flat_map(|(_, case)| case.occupied()) {
            if !sale.seating.occupy_standing(*run) {
                return Err(StateFault::Office);
            }
        }
        let mut sections = (0..).zip(&planes);
        if !sections.all(|(section, planes)| sale.seating.planes(section).as_ref() == Some(planes))
        {
            return Err(StateFault::OwnerlessSeats);
        }
        sale.seating.recount_usage();
        if !sale.seating.restore_ended(&ended) {
            return Err(StateFault::Ended);
        }
        if !planted(Bug::KeysNotInSnapshot)
            && !sale
                .memory
                .restore(&successes, &rejections, watermarks, now_ms)
        {
            return Err(StateFault::Idempotency);
        }
        if let Some(room) = room {
            let secret = office
                .as_ref()
                .and_then(|office| office.desk.room_options.alias_secret);
            let room = WaitingRoom::restore_with_aliases(hash_seed, room, secret)
                .map_err(StateFault::Room)?;
            sale.room = Some(Box::new(room));
        }
        if !sale.seating.restore_purposes(purposes) {
            return Err(StateFault::Purposes);
        }
        sale.note = note;
        if !(trail.iter().map(|record| record.at_ms).chain([now_ms])).is_sorted() {
            return Err(StateFault::Trail);
        }
        sale.audit_log = trail.into_iter().collect();
        if !(sale.orders).restore_prices(prices, hash_seed, &sale.seating) {
            return Err(StateFault::Prices);
        }
        sale.is_served = office.is_some() || sale.orders.prices().is_some();
        if let Some(office) = office {
            if !office.is_sound() {
                return Err(StateFault::Office);
            }
            for forfeit in &office.forfeits {
                sale.orders
                    .prices_mut()
                    .ok_or(StateFault::Office)?
                    .forfeit(forfeit.clone());
            }
            *sale.after_sale = AfterSale::new(hash_seed, office);
        }
        let places = |number| sale.orders.nth(number).map(|order| sale.issued(order));
        if !gate.is_sound(places) {
            return Err(StateFault::Gate);
        }
        sale.ticket_codes = gate;
        if !sale.orders.restore_feed(feed) {
            return Err(StateFault::Feed);
        }
        if !payments.is_sorted_by(|a, b| a.order < b.order)
            || !sale.orders.restore_payments(payments, hash_seed)
            || !sale.payments_are_sound()
        {
            return Err(StateFault::Payments);
        }
        if !sale.restore_seasons(seasons) {
            return Err(StateFault::Seasons);
        }
        *sale.vault = Vault::restore(vault.unwrap_or_default()).ok_or(StateFault::Vault)?;
        sale.index_entry();
        sale.due_ms = sale.next_due_ms();
        Ok(sale)
    }

    fn restore_order(&mut self, order: Order) -> Option<()> {
        let Order {
            id,
            hold,
            buyer,
            partner,
            channel,
            payment,
            placed_at_ms,
            seats,
            state,
        } = order;
        let new = self.orders.check_new(id).ok()?;
        let sold = self.seating.restore_sold(Sold {
            partner,
            buyer,
            channel,
            seats,
            is_back: state == OrderState::Cancelled,
        })?;
        let bill = OrderRecord {
            hold,
            partner,
            payment,
            placed_at_ms,
            state,
            sold,
        };
        self.orders.place(new, bill);
        Some(())
    }
}
