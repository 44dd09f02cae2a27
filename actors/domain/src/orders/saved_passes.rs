//! The wallet passes that buyers have saved, and which of them are due for an update.
//!
//! A pass belongs to one generation of a ticket. It never follows the ticket to a new code, and is voided instead. The
//! due passes are an outbox of their own, so they need no destination or contact, and a pass waits in it at most once.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use onsale_core::ids::OrderId;
use onsale_core::rejection::Rejection;
use onsale_core::stored;
use onsale_core::ticket::TicketNumber;

use crate::orders::vault::Origin;
use crate::sale::Sale;

/// The most passes that are kept for one ticket, over all its generations.
pub const PASSES_PER_TICKET_MAX: usize = 12;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Wallet {
    Apple,
    Google,
}

/// Where a pass is kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Keeper {
    /// An Apple device, by the hash of its library identifier.
    Device { id: u128 },
    /// Google stores one object for all of a buyer's devices. A link that Google's API has not confirmed names a
    /// further object, with an edition above 0.
    Google { edition: u32 },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct PassId {
    pub order: OrderId,
    pub ticket: TicketNumber,
    pub generation: u16,
    pub keeper: Keeper,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SavedPass {
    /// Empty for Google.
    pub push_token: String,
    pub language: String,
    /// The log time of its last change. It rises with every change to a pass of the same order.
    pub changed_ms: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SavedPasses {
    all: BTreeMap<PassId, SavedPass>,
    due: BTreeSet<(Wallet, PassId)>,
}

stored!(Wallet: 1 Apple, 2 Google);
stored!(Keeper: 1 Device { id }, 2 Google { edition });
stored!(PassId: order ticket generation keeper);
stored!(SavedPass: push_token language changed_ms);
stored!(SavedPasses: all due);

impl PassId {
    pub fn wallet(self) -> Wallet {
        match self.keeper {
            Keeper::Device { .. } => Wallet::Apple,
            Keeper::Google { .. } => Wallet::Google,
        }
    }

    /// Returns an ID that sorts before every other of the order.
    fn first_of(order: OrderId) -> PassId {
        PassId { order, ticket: TicketNumber::default(), generation: 0, keeper: Keeper::Device { id: 0 } }
    }
}

impl SavedPasses {
    pub fn of_order(&self, order: OrderId) -> impl Iterator<Item = (PassId, &SavedPass)> {
        let rest = self.all.range(PassId::first_of(order)..);
        rest.take_while(move |(id, _)| id.order == order).map(|(id, pass)| (*id, pass))
    }

    pub fn due(&self, wallet: Wallet) -> impl Iterator<Item = (PassId, &SavedPass)> {
        let rest = self.due.range((wallet, PassId::first_of(OrderId(0)))..);
        rest.take_while(move |(it, _)| *it == wallet).filter_map(|(_, id)| Some((*id, self.all.get(id)?)))
    }

    /// Returns the pass that must make room for a new one. An earlier holder never displaces a later one's, and a
    /// Google object stays until it has been voided.
    pub(crate) fn displaced_by(&self, new: PassId) -> Result<Option<PassId>, Rejection> {
        let own = Vec::from_iter(self.of_order(new.order).filter(|(id, _)| id.ticket == new.ticket));
        if own.len() < PASSES_PER_TICKET_MAX || self.all.contains_key(&new) {
            return Ok(None);
        }
        let candidates = own.into_iter().filter(|(id, _)| match id.wallet() {
            Wallet::Apple => id.generation <= new.generation,
            Wallet::Google => id.generation < new.generation && !self.due.contains(&(Wallet::Google, *id)),
        });
        let oldest = candidates.min_by_key(|(id, pass)| (id.generation, id.wallet(), pass.changed_ms));
        oldest.map(|(id, _)| Some(id)).ok_or(Rejection::TooMuchToKeep { max: PASSES_PER_TICKET_MAX as u32 })
    }

    /// Stores a pass as due, because its ticket may have changed since the pass was made.
    pub(crate) fn insert(&mut self, id: PassId, push_token: &str, language: &str, now_ms: u64) {
        let changed_ms = self.next_change_ms(id.order, now_ms);
        self.all.insert(id, SavedPass { push_token: push_token.into(), language: language.into(), changed_ms });
        self.due.insert((id.wallet(), id));
    }

    pub(crate) fn remove(&mut self, id: PassId) {
        self.all.remove(&id);
        self.mark_updated(id);
    }

    /// Returns the passes of an order that Apple devices have registered.
    pub(crate) fn devices(&self, order: OrderId) -> impl Iterator<Item = PassId> {
        self.of_order(order).map(|(id, _)| id).filter(|id| id.wallet() == Wallet::Apple)
    }

    /// Forgets the devices of one ticket, or of the whole order. Google's passes name nobody, and stay so that they can
    /// still be voided.
    pub(crate) fn remove_devices(self: &mut Arc<Self>, order: OrderId, place: Option<u16>) {
        let erased = Vec::from_iter(self.devices(order).filter(|id| place.is_none_or(|it| it == id.ticket.place)));
        for id in erased {
            Arc::make_mut(self).remove(id);
        }
    }

    pub(crate) fn mark_updated(&mut self, id: PassId) {
        self.due.remove(&(id.wallet(), id));
    }

    pub(crate) fn is_unchanged_since(&self, id: PassId, changed_ms: u64) -> bool {
        self.all.get(&id).is_some_and(|pass| pass.changed_ms == changed_ms)
    }

    /// Makes every pass due, because the sale may now differ from what the wallets show.
    pub fn mark_all_changed(&mut self, now_ms: u64) {
        for order in BTreeSet::from_iter(self.all.keys().map(|id| id.order)) {
            self.mark_changed(order, now_ms);
        }
    }

    fn mark_changed(&mut self, order: OrderId, now_ms: u64) {
        let changed_ms = self.next_change_ms(order, now_ms);
        for (id, pass) in self.all.range_mut(PassId::first_of(order)..).take_while(|(id, _)| id.order == order) {
            pass.changed_ms = changed_ms;
            self.due.insert((id.wallet(), *id));
        }
    }

    fn next_change_ms(&self, order: OrderId, now_ms: u64) -> u64 {
        self.of_order(order).map(|(_, pass)| pass.changed_ms.saturating_add(1)).fold(now_ms, u64::max)
    }
}

impl Sale {
    pub fn has_due_passes(&self) -> bool {
        self.extensions.saved_passes.as_ref().is_some_and(|it| !it.due.is_empty())
    }

    /// Makes an order's saved passes due.
    #[inline]
    pub(crate) fn mark_passes_changed(&mut self, order: OrderId) {
        if let Some(passes) = &mut self.extensions.saved_passes
            && passes.of_order(order).next().is_some()
        {
            Arc::make_mut(passes).mark_changed(order, self.now_ms);
        }
    }

    /// Forgets the devices of the orders and tickets to which these vault entries belong, and of the orders that
    /// they were exchanged for.
    pub(crate) fn erase_devices(&mut self, envelopes: &[u32]) {
        if self.extensions.saved_passes.is_none() {
            return;
        }
        for number in envelopes {
            let (order, place) = match self.vault.get(*number).map(|it| it.origin) {
                Some(Origin::Order { order }) => (order, None),
                Some(Origin::Ticket { order, place } | Origin::Recipient { order, place }) => (order, Some(place)),
                _ => continue,
            };
            for owner in self.descendants(order) {
                // An exchange renumbers the tickets.
                if let Some(passes) = &mut self.extensions.saved_passes {
                    passes.remove_devices(owner, place.filter(|_| owner == order));
                }
            }
        }
    }

    /// Updates the passes of reinstated orders, which the restore had voided or set back.
    pub fn reinstate_passes(&mut self, changed: &BTreeSet<OrderId>) {
        for order in changed {
            self.mark_passes_changed(*order);
        }
    }
}
