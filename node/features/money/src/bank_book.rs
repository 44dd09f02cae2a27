//! Reads and changes an organiser's *bank book*: the bookings on its bank account, each with the *shares* of its money
//! that are assigned to orders. The organiser's actor sends each share to the order's event.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::{FutureExt as _, StreamExt as _, TryStreamExt as _, stream};
use jiff::Timestamp;
use jiff::civil::Date;
use jiff::tz::TimeZone;
use onsale_admin::LocalNode;
use onsale_admin::type_erased::blocking;
use onsale_api::call::{Answer, Caller, Refusal};
use onsale_api::privacy::Person;
use onsale_api::problem::{Problem, Reason};
use onsale_core::ids::{IdempotencyKey, OrderId, PartnerId, SaleId};
use onsale_core::orders::{ChargeName, Money, Payment};
use onsale_core::payment_reference::PaymentReference;
use onsale_core::price::ShortString;
use onsale_domain::command::{Command, Service};
use onsale_domain::event::queries::EventQuery as _;
use onsale_domain::orders::vault::{Envelope, Tags};
use onsale_domain::payments::slow::transfer::Transfer;
use onsale_domain::reconciliation::bank::{
    Booking, CHANGED, EventOrder, Excerpt, GetTransfers, ReadBook, Share, Texts,
};
use onsale_engine::customers::events_by_organiser;
use onsale_statements::transfers::book::{Draft, Transfers};
use onsale_units::Message;
use tokio::time::{Instant, sleep};

use crate::recent_transfers::ListRecentTransfers;

const ATTEMPTS: u32 = 10;
const BOOKINGS_PER_COMMAND: usize = 200;
const ITEMS_PER_QUERY: usize = 5_000;
const CALLS_AT_ONCE: usize = 32;
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(10);

/// Changes a draft, and returns the numbers of the bookings that the caller wants to see.
pub(crate) type Edit = Arc<dyn Fn(&mut Draft<'_>) -> Result<Vec<Option<u32>>, Message> + Send + Sync>;

pub(crate) struct Book<'a> {
    pub node: &'a LocalNode,
    pub organiser: String,
    /// False in test mode. The book then starts empty, and only the event records its money. A stored book in turn
    /// ignores the transfers of events in test mode.
    pub is_stored: bool,
    pub is_dry_run: bool,
}

pub(crate) fn decimals(currency: &str) -> u32 {
    onsale_units::currency::exponent(currency).unwrap_or(2)
}

/// Returns whether no bank can have booked money on a day yet. Time zones and weekends put a booking a few days ahead.
pub(crate) fn is_in_future(node: &LocalNode, day: Date) -> bool {
    day.duration_since(today(node)).as_hours() > 4 * 24
}

pub(crate) fn today(node: &LocalNode) -> Date {
    let now = Timestamp::from_millisecond(node.now_ms() as i64).unwrap_or_default();
    TimeZone::UTC.to_datetime(now).date()
}

/// Returns the organisers whose books the caller may see.
pub(crate) fn organisers(node: &LocalNode, caller: &Caller) -> BTreeSet<String> {
    let with_events = events_by_organiser(&node.map()).into_keys();
    with_events.filter(|it| caller.can_access(it)).chain(node.organisers_visible_to(caller)).collect()
}

impl<'a> Book<'a> {
    pub async fn of_event(node: &'a LocalNode, event_id: SaleId) -> Answer<Self> {
        let is_test = node.query(event_id, |sale, _| sale.rules().test_mode).await?;
        Ok(Book { node, organiser: node.event_entry(event_id)?.organiser, is_stored: !is_test, is_dry_run: false })
    }

    /// Opens the book of the named organiser, or else the only one. The empty name stands for the events that have none.
    pub fn of_organiser(node: &'a LocalNode, name: Option<String>, caller: &Caller) -> Answer<Self> {
        let mut all = organisers(node, caller);
        let reason = "organiser: name the organiser whose events use this bank account. For events without one, give an \
                      empty name";
        let organiser = match onsale_admin::caller::organiser(name, caller)? {
            Some(name) if all.contains(&name) => name,
            Some(name) => {
                let names = Vec::from_iter(all.iter().map(|it| format!("{it:?}"))).join(", ");
                let advice = if all.is_empty() {
                    "Create an event first".to_owned()
                } else {
                    format!("Choose one of {names} (with --organiser on the command line)")
                };
                return Err(Problem::bad_request(format!("organiser: none is named {name:?}. {advice}")).into());
            }
            None => all.pop_first().filter(|_| all.is_empty()).ok_or_else(|| Problem::bad_request(reason))?,
        };
        Ok(Book { node, organiser, is_stored: true, is_dry_run: false })
    }

    async fn query_event(&self, event: SaleId, query: GetTransfers) -> Answer<Vec<(EventOrder, Transfer)>> {
        let result = if self.is_stored {
            self.node.try_event_query(event, query).boxed().await?
        } else {
            self.node.query(event, move |sale, now_ms| query.run(sale, now_ms)).await?
        };
        let (is_test, transfers) = result.map_err(Problem::rejected)?;
        let real = transfers.into_iter().filter(|_| !(is_test && self.is_stored));
        Ok(real.map(|(order, transfer)| ((event, order), transfer)).collect())
    }

    pub(crate) async fn transfers_in(&self, event: SaleId) -> Answer<Transfers> {
        let mut all = Transfers::new();
        loop {
            let (after, limit) = (all.keys().next_back().map(|(_, order)| *order), ITEMS_PER_QUERY as u32);
            let page = self.query_event(event, GetTransfers::Page { after, limit }).await?;
            let is_last = page.len() < ITEMS_PER_QUERY;
            all.extend(page);
            if is_last {
                return Ok(all);
            }
        }
    }

    /// Returns the transfers of the organiser's events other than `known`, and the events that did not answer.
    pub(crate) async fn other_transfers(&self, known: Option<SaleId>) -> Answer<(Transfers, Vec<SaleId>)> {
        let mut events = events_by_organiser(&self.node.map()).remove(&self.organiser).unwrap_or_default();
        events.retain(|it| self.is_stored && Some(*it) != known);
        let gathered = self.node.queries().ask(ListRecentTransfers {}, events).await?;
        let transfers = gathered.parts.into_iter().flat_map(|part| part.0);
        Ok((transfers.collect(), gathered.missing.events.into_iter().collect()))
    }

    /// Leaves out the orders that are not the organiser's.
    pub(crate) async fn transfers_of(&self, orders: Vec<EventOrder>) -> Answer<Transfers> {
        let mut by_event = BTreeMap::<SaleId, Vec<OrderId>>::new();
        for (event, order) in orders {
            by_event.entry(event).or_default().push(order);
        }
        by_event.retain(|event, _| self.node.check_event_owner(*event, &self.organiser).is_ok());
        let mut all = Transfers::new();
        for (event, orders) in by_event {
            for chunk in orders.chunks(ITEMS_PER_QUERY) {
                all.extend(self.query_event(event, GetTransfers::Of { orders: chunk.to_vec() }).await?);
            }
        }
        Ok(all)
    }

    pub async fn read(&self, query: ReadBook) -> Answer<Excerpt> {
        if !self.is_stored {
            return Ok(Excerpt::default());
        }
        self.node.query_organiser(&self.organiser, &query).boxed().await
    }

    /// Applies an edit to the bookings with these keys, and retries if another node changed the book first. Returns the
    /// bookings that the edit selects, and the shares sent to events. `texts` has the payer's text of each.
    pub async fn update(
        &self,
        keys: BTreeSet<u64>,
        transfers: &Arc<Transfers>,
        edit: Edit,
        texts: &[String],
    ) -> Answer<(Vec<Option<Booking>>, Vec<Share>)> {
        let guard = self.node.event_locks.lock(SaleId::of_organiser(&self.organiser)).await;
        let keys = Vec::from_iter(keys);
        'attempts: for attempt in 0..ATTEMPTS {
            sleep(Duration::from_millis(20) * attempt).await;
            let mut excerpt = Excerpt::default();
            for (index, chunk) in keys.chunks(ITEMS_PER_QUERY).enumerate() {
                let part = self.read(ReadBook::Keys { keys: chunk.to_vec() }).await?;
                if index == 0 {
                    excerpt = part;
                } else if part.version == excerpt.version {
                    excerpt.bookings.extend(part.bookings);
                } else {
                    continue 'attempts;
                }
            }
            let (version, edit, known) = (excerpt.version, Arc::clone(&edit), Arc::clone(transfers));
            let drafted = blocking(move || {
                let mut draft = Draft::new(excerpt, &known);
                let selected = edit(&mut draft)?.into_iter().map(|it| Some(draft.get(it?).clone()));
                Ok::<_, Message>((Vec::from_iter(selected), draft.changes()))
            });
            let (selected, changes) = drafted.await?.map_err(|it| Problem::new(Reason::Conflict, it))?;
            if self.is_dry_run {
                return Ok((selected, Vec::new()));
            }
            let mut open_texts = BTreeMap::new();
            for (booking, text) in selected.iter().zip(texts) {
                if let Some(open) = booking.as_ref().filter(|it| it.reason().is_some()) {
                    open_texts.insert(open.id, text.clone());
                }
            }
            self.reopen_expired(&changes, transfers).boxed().await?;
            match self.write(version, &changes, open_texts).boxed().await {
                Err(Refusal::Problem(it)) if it.reason == Problem::rejected(CHANGED).reason => continue,
                result => result?,
            }
            let mut sent = Vec::from_iter(changes.iter().flat_map(|it| it.counted_shares()).cloned());
            sent.retain(|share| transfers.get(&share.order).is_some_and(|it| !it.has(&share.name)));
            // The events are awaited without the lock.
            drop(guard);
            self.wait_for(&sent).await?;
            return Ok((selected, sent));
        }
        let reason = "others are changing the bank book. Try again: nothing is recorded twice";
        Err(Problem::new(Reason::Busy, reason).into())
    }

    /// Has the events hold the seats of expired transfers again, if the new bookings pay for them in time.
    async fn reopen_expired(&self, changes: &[Arc<Booking>], transfers: &Transfers) -> Answer<()> {
        let mut by_order = BTreeMap::<EventOrder, (Vec<SaleId>, Vec<(u32, i64)>)>::new();
        for booking in changes.iter().filter(|_| self.is_stored) {
            for share in booking.counted_shares().iter().filter(|it| it.amount > 0) {
                if let Some(transfer) = transfers.get(&share.order)
                    && let (Some(others), Ok(day)) = (&transfer.expired_with, u32::try_from(booking.day))
                    && transfer.price.currency == booking.money.currency
                    && !transfer.has(&share.name)
                {
                    let (_, credits) = by_order.entry(share.order).or_insert_with(|| (others.clone(), Vec::new()));
                    credits.push((day, share.amount));
                }
            }
        }
        let work = by_order.into_iter().map(|(order, (others, credits))| self.reopen(order, others, credits).boxed());
        stream::iter(Vec::from_iter(work)).buffered(CALLS_AT_ONCE).try_collect().await
    }

    async fn reopen(&self, (first, order): EventOrder, others: Vec<SaleId>, bookings: Vec<(u32, i64)>) -> Answer<()> {
        // The command has two steps: the first awaits the transfer again, and the second reserves its gift card.
        let events = Vec::from_iter([first].into_iter().chain(others).flat_map(|event| [event; 2]));
        for event in events {
            let command = Service::ReopenTransfer { order, bookings: bookings.clone() };
            match self.node.run_service(event, IdempotencyKey::NONE, command).await {
                Ok(_) => {}
                // The money is late, or something that it paid for is gone. It is then owed back.
                Err(Refusal::Problem(problem)) if problem.status < 500 => break,
                Err(refusal) => return Err(refusal),
            }
        }
        Ok(())
    }

    async fn write(&self, mut version: u64, changes: &[Arc<Booking>], mut texts: BTreeMap<u128, String>) -> Answer<()> {
        if !self.is_stored {
            let mut by_order = BTreeMap::<EventOrder, Vec<_>>::new();
            for booking in changes {
                for share in booking.counted_shares() {
                    let money = Money { amount: share.amount, ..booking.money };
                    by_order.entry(share.order).or_default().push((share.name.clone(), money));
                }
            }
            let work = Vec::from_iter(by_order.into_iter().map(|(order, it)| self.record_in_event(order, it).boxed()));
            return stream::iter(work).buffered(CALLS_AT_ONCE).try_collect().await;
        }
        // Without the master key, the list has no texts.
        let master = if texts.is_empty() { None } else { self.node.shop_master().await.ok() };
        let actor = SaleId::of_organiser(&self.organiser);
        let mut encrypt = |id: u128| {
            let payer = Person { name: texts.remove(&id)?, ..Person::default() };
            let envelope = master.as_ref()?.encrypt_person(actor, PartnerId(0), &payer).ok()?;
            Some((id, Arc::new(Envelope { fingerprint: 0, tags: Tags::default(), ..envelope })))
        };
        for chunk in changes.chunks(BOOKINGS_PER_COMMAND) {
            let texts = Texts::from_iter(chunk.iter().filter_map(|it| encrypt(it.id)));
            let command = Service::WriteBookings { version, bookings: chunk.to_vec(), texts };
            self.node.run_for_organiser(&self.organiser, IdempotencyKey::NONE, command).await?;
            version += 1;
        }
        Ok(())
    }

    async fn record_in_event(&self, (event, order): EventOrder, credits: Vec<(String, Money)>) -> Answer<()> {
        for (name, money) in credits {
            let charge = ChargeName {
                provider: ShortString::new(Payment::BANK_TRANSFER).unwrap_or_default(),
                reference: PaymentReference::new(name.as_bytes()).unwrap_or_default(),
            };
            let command = Command::RecordCharge { order, charge: charge.into(), money, is_open: true };
            // The name already makes the command idempotent, so it needs no key.
            match self.node.command(event, IdempotencyKey::NONE, command).await {
                Ok(_) => {}
                // An order that takes no more bookings must not block the others. The caller sees what is missing.
                Err(Refusal::Problem(problem)) if problem.status < 500 => {}
                Err(refusal) => return Err(refusal),
            }
        }
        Ok(())
    }

    /// Waits a while for the events to count these shares. Each event gets them in order.
    async fn wait_for(&self, sent: &[Share]) -> Answer<()> {
        let deadline = Instant::now() + DELIVERY_TIMEOUT;
        let last_by_event = BTreeMap::from_iter(sent.iter().map(|it| (it.order.0, it.clone())));
        for share in last_by_event.into_values() {
            while self.is_stored && Instant::now() < deadline {
                let transfers = self.transfers_of(vec![share.order]).await?;
                if transfers.values().all(|it| it.has(&share.name)) {
                    break;
                }
                sleep(Duration::from_millis(15)).await;
            }
        }
        Ok(())
    }
}
