//! Splits an event's state into one [`Record`] per order, and compares the three versions of a record in a merge: at
//! the restore point (`base`), at the end of the backup (`recorded`), and now (`current`).

use std::collections::BTreeMap;
use std::sync::Arc;

use onsale_core::bounds::PINNED_MS;
use onsale_core::hold::Hold;
use onsale_core::ids::{BuyerId, ChannelId, HoldId, OrderId, PartnerId};
use onsale_core::order::{Order, OrderState};
use onsale_core::orders::{Charge, ChargeDisposition, Payment, Stage};
use onsale_core::outcome::{SeatRun, SeatRuns};
use onsale_core::price::Price;
use onsale_domain::exchanges::RebookDecision;
use onsale_domain::money::ledger::{Account, Custodian, Posting};
use onsale_domain::orders::TicketRecord;
use onsale_domain::orders::season_part::{PURCHASE_ROUND, Season};
use onsale_domain::sale::after_sale::AfterSaleRecord;
use onsale_domain::sale::state::SaleState;
use onsale_map::CollectMap as _;
use sha2::{Digest as _, Sha256};

/// The pseudo-order that holds the ledger postings without an order.
pub(crate) const TRANSFERS: OrderId = OrderId(0);

/// Records refer to price lists and envelopes (encrypted personal data) by number. This bit marks a number that exists
/// only in the recorded state.
pub(crate) const FOREIGN: u32 = 1 << 31;

/// The ID of a placeholder is this plus its number. The bits are the version and variant of a UUIDv8.
const PLACEHOLDER: u128 = 8 << 76 | 2 << 62;
const PLACEHOLDER_REFERENCE: &[u8] = b"unused number after a restore";

pub type Records = BTreeMap<OrderId, Record>;
pub type PricedHold = (Hold, Option<Arc<Price>>);

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Record {
    /// The order and its zero-based number.
    pub order: Option<(u32, Order)>,
    pub price: Option<Arc<Price>>,
    pub payment: Option<Payment>,
    pub season: Option<Season>,
    /// The hold that waits for the payment, or that the season ticket has pinned.
    pub hold: Option<PricedHold>,
    pub after_sale: Option<AfterSaleRecord>,
    /// The tickets' records and reissue counts, by position in the order.
    pub tickets: BTreeMap<u16, TicketRecord>,
    pub generations: BTreeMap<u16, u16>,
    /// Each with its number in the ledger.
    pub postings: Vec<(usize, Posting)>,
    pub address: AddressFacts,
}

/// What is known about an order's email address, apart from its contact.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct AddressFacts {
    /// How often it has changed while the order is unpaid. Nothing else in a record shows that.
    pub unpaid_changes: u32,
    pub is_disowned: bool,
    pub is_unverified: bool,
}

pub struct Version<'a> {
    pub state: &'a SaleState,
    pub records: Records,
    empty: Record,
}

/// The three sides of a merge. The recorded records use the current state's numbers, or `FOREIGN` ones.
pub struct Versions<'a> {
    pub base: Version<'a>,
    pub recorded: Version<'a>,
    pub current: Version<'a>,
    /// The current ledger's custodians, followed by those that only the recorded one has.
    pub custodians: Vec<Custodian>,
}

impl<'a> Versions<'a> {
    pub fn new(base: &'a SaleState, recorded: &'a SaleState, current: &'a SaleState) -> Self {
        let custodians_of = |state: &'a SaleState| state.after_sale.iter().flat_map(|it| &it.custodians);
        let mut custodians: Vec<Custodian> = custodians_of(current).copied().collect();
        let custodian_numbers = Vec::from_iter(custodians_of(recorded).map(|it| index_or_push(&mut custodians, it)));
        let lists = recorded.prices.lists.iter().zip(&current.prices.lists);
        let is_shared: Vec<bool> =
            lists.map(|(list, other)| list.is_copy_of(other) || other.is_copy_of(list)).collect();
        let base_envelopes = base.vault.as_ref().map_or(0, |vault| vault.kept.len());

        let [base, mut recorded, current] = [base, recorded, current].map(|state| Version {
            state,
            records: records_by_order(state, recorded),
            empty: Record::default(),
        });
        // Mark the price lists (numbered from 1) and envelopes that the current state lacks, and renumber the
        // custodians.
        for record in recorded.records.values_mut() {
            for price in record.prices_mut() {
                if is_shared.get((price.version as usize).wrapping_sub(1)) != Some(&true) {
                    Arc::make_mut(price).version |= FOREIGN;
                }
            }
            let added = record.envelopes_mut().filter(|it| **it as usize >= base_envelopes);
            added.for_each(|number| *number |= FOREIGN);
            for (_, posting) in &mut record.postings {
                renumber_custodians(posting, &custodian_numbers);
            }
        }
        Versions { base, recorded, current, custodians }
    }

    /// Returns whether the recorded tickets were signed with a secret that the event does not have.
    pub(crate) fn has_lost_secret(&self) -> bool {
        let recorded = self.recorded.state.ticket_codes.secret;
        recorded.is_some() && recorded != self.current.state.ticket_codes.secret.map(fingerprint)
    }

    /// Returns an order's base, recorded and current record.
    pub fn get(&self, id: OrderId) -> [&Record; 3] {
        [&self.base, &self.recorded, &self.current].map(|it| it.records.get(&id).unwrap_or(&it.empty))
    }
}

/// Returns a hash that identifies a ticket secret, and from which no code can be made.
pub fn fingerprint(secret: [u8; 32]) -> [u8; 32] {
    let hash = Sha256::new_with_prefix(b"onsale recording: ticket secret fingerprint");
    hash.chain_update(secret).finalize().into()
}

fn renumber_custodians(posting: &mut Posting, numbers: &[u32]) {
    let legs = Arc::make_mut(&mut posting.legs);
    for leg in legs.iter_mut() {
        if let Account::Held { custodian: provider }
        | Account::Disputed { provider }
        | Account::RefundsDue { provider }
        | Account::Unmatched { provider } = &mut leg.account
        {
            *provider = numbers.get(*provider as usize).map_or(*provider, |it| *it);
        }
    }
    legs.sort_by_key(|leg| (leg.currency, leg.account));
}

pub(crate) fn index_or_push<T: PartialEq + Clone>(list: &mut Vec<T>, item: &T) -> u32 {
    let index = list.iter().position(|it| it == item).unwrap_or(list.len());
    if index == list.len() {
        list.push(item.clone());
    }
    index as u32
}

/// Merges one value: the recorded one, unless it has changed since the restore.
pub(crate) fn merge_value<T: PartialEq>([base, recorded, current]: [T; 3]) -> T {
    if current == base { recorded } else { current }
}

pub fn holds(state: &SaleState) -> BTreeMap<HoldId, PricedHold> {
    let mut prices = state.prices.of_holds.iter().cloned().collect_map();
    let priced = |hold: &Hold| (hold.id, (hold.clone(), prices.remove(&hold.id)));
    state.holds.iter().map(priced).collect_map()
}

pub(crate) fn records_by_order(state: &SaleState, recorded: &SaleState) -> Records {
    let (mut records, holds) = (Records::new(), holds(state));
    let orders = (0..).zip(&state.orders);
    for (number, order) in orders.filter(|(_, it)| !is_placeholder(it)) {
        records.entry(order.id).or_default().order = Some((number, order.clone()));
    }
    for (id, price) in &state.prices.of_orders {
        records.entry(*id).or_default().price = Some(Arc::clone(price));
    }
    for payment in &state.payments {
        let record = records.entry(payment.order).or_default();
        record.payment = Some(payment.clone());
        if payment.stage == Stage::Awaiting {
            record.hold = holds.get(&payment.hold).cloned();
        }
    }
    // A basket's part has no payment of its own. If its wait ended within the backup, it is merged like any other hold.
    for (hold, order) in recorded.extensions.baskets.waiting() {
        if state.extensions.baskets.waiting().get(hold) == Some(order)
            && let Some(held) = holds.get(hold)
            && held.0.deadline_ms != PINNED_MS
        {
            records.entry(*order).or_default().hold = Some(held.clone());
        }
    }
    for (id, season) in &state.seasons {
        let record = records.entry(*id).or_default();
        record.season = Some(season.clone());
        if season.is_pinned() && season.round == PURCHASE_ROUND {
            record.hold = holds.get(&season.terms.hold).cloned();
        }
    }
    for reissued in state.ticket_codes.reissued.iter() {
        let id = state.orders[reissued.ticket.order as usize].id;
        let generations = &mut records.entry(id).or_default().generations;
        generations.insert(reissued.ticket.place, reissued.generation);
    }
    let corrections = &state.extensions.corrections;
    for (id, record) in &mut records {
        record.address = AddressFacts {
            unpaid_changes: corrections.unpaid.get(id).copied().unwrap_or(0),
            is_disowned: corrections.disowned.contains(id),
            is_unverified: corrections.unverified.contains(id),
        };
    }
    let Some(after_sale) = &state.after_sale else {
        return records;
    };
    for (id, after_sale_record) in &after_sale.records {
        records.entry(OrderId(*id)).or_default().after_sale = Some(after_sale_record.clone());
    }
    // A ticket's key is its order's number, followed by 16 bits for its position in the order.
    for (key, ticket) in &after_sale.ticket_records {
        if let Some(order) = state.orders.get((key >> 16) as usize) {
            records.entry(order.id).or_default().tickets.insert(*key as u16, ticket.clone());
        }
    }
    for (number, posting) in after_sale.postings.iter().enumerate() {
        records.entry(posting.order).or_default().postings.push((number, posting.clone()));
    }
    records
}

/// Returns a cancelled dummy order. It occupies a number, so that the orders after it keep theirs.
pub(crate) fn placeholder(number: u32, placed_at_ms: u64) -> Order {
    let id = PLACEHOLDER | u128::from(number);
    Order {
        id: OrderId(id),
        hold: HoldId(id),
        buyer: BuyerId(id),
        partner: PartnerId(0),
        channel: ChannelId(0),
        payment: onsale_core::payment_reference::PaymentReference::new(PLACEHOLDER_REFERENCE).unwrap_or_default(),
        placed_at_ms,
        seats: SeatRuns::One(SeatRun { section: 0, count: 1, first: 0 }),
        state: OrderState::Cancelled,
    }
}

pub(crate) fn is_placeholder(order: &Order) -> bool {
    order.id.0 >> 32 == PLACEHOLDER >> 32
        && order.state == OrderState::Cancelled
        && order.payment.as_bytes() == PLACEHOLDER_REFERENCE
}

impl Record {
    pub fn number(&self) -> Option<u32> {
        self.order.as_ref().map(|(number, _)| *number)
    }

    pub fn is_cancelled(&self) -> bool {
        matches!(&self.order, Some((_, order)) if order.state == OrderState::Cancelled)
    }

    /// Returns whether the ticket at this position no longer belongs to the order.
    pub(crate) fn has_lost_ticket(&self, place: u16) -> bool {
        self.is_cancelled() || self.after_sale.iter().any(|record| record.gone.contains(&place))
    }

    /// Returns whether it has a cancellation or a removed ticket (`gone`) that the other record lacks.
    pub(crate) fn has_lost_more_than(&self, other: &Record) -> bool {
        let mut returned = self.after_sale.iter().flat_map(|record| &record.gone);
        (self.is_cancelled() && !other.is_cancelled()) || returned.any(|place| !other.has_lost_ticket(*place))
    }

    /// Returns the exchanges for tickets of other events that the other record lacks.
    pub(crate) fn rebookings_missing_from(&self, other: &Record) -> Vec<RebookDecision> {
        let lacks = |it: &RebookDecision| other.rebooked().all(|known| known.order != it.order);
        self.rebooked().filter(lacks).collect()
    }

    fn rebooked(&self) -> impl Iterator<Item = RebookDecision> {
        let decisions = self.after_sale.iter().flat_map(|record| &record.rebooked);
        decisions.copied().filter(|it| it.reversal.is_some())
    }

    /// Returns whether it has a sale, a return, an exchange or a posting that the other record lacks.
    pub(crate) fn is_ahead_of(&self, other: &Record) -> bool {
        (self.order.is_some() && other.order.is_none())
            || self.has_lost_more_than(other)
            || !self.rebookings_missing_from(other).is_empty()
            || !self.postings_missing_from(other).is_empty()
    }

    /// Returns the postings that the other record lacks, whatever their times.
    pub(crate) fn postings_missing_from(&self, other: &Record) -> Vec<(usize, Posting)> {
        let key = |posting: &Posting| {
            let legs = posting.legs.iter().map(|leg| (leg.account, leg.currency, leg.amount));
            (posting.cause, legs.collect::<Vec<_>>())
        };
        // Equal postings are paired one to one. If this record has three equal refunds and the other has two, the third
        // is missing.
        let mut unpaired = BTreeMap::<_, i64>::new();
        for (_, posting) in &other.postings {
            *unpaired.entry(key(posting)).or_default() += 1;
        }
        let missing = self.postings.iter().filter(|(_, posting)| {
            let left = unpaired.entry(key(posting)).or_default();
            *left -= 1;
            *left < 0
        });
        missing.cloned().collect()
    }

    /// Returns whether this record exists only because a provider reported charges for a payment that the restore had
    /// lost. Each charge must be unmatched, and the recorded payment must either contain it or still be open to receive
    /// it.
    pub(crate) fn is_early_report_of(&self, recorded: &Record) -> bool {
        let (Some(reported), Some(payment)) = (&self.payment, &recorded.payment) else {
            return false;
        };
        reported.stage == Stage::Unknown
            && payment.stage != Stage::Unknown
            && reported.charges.iter().all(|charge| {
                let is_known = payment.charges.iter().any(|it| it.reference == charge.reference);
                charge.disposition == ChargeDisposition::Unmatched && (is_known || payment.is_open)
            })
    }

    /// Returns the amount that providers were asked to pay back.
    pub fn refunded(&self) -> i128 {
        let charges = self.payment.iter().flat_map(|payment| &payment.charges);
        charges.map(|charge: &Charge| i128::from(charge.refunded()) + i128::from(charge.owed())).sum()
    }

    /// Returns the places that it has bought or holds.
    pub fn seats(&self) -> impl Iterator<Item = &SeatRun> {
        // A cancelled order still lists its seats, but no longer occupies them.
        let sold = self.order.iter().filter(|_| !self.is_cancelled()).flat_map(|(_, order)| order.seats.as_slice());
        let sold = sold.chain(self.after_sale.iter().flat_map(AfterSaleRecord::occupied));
        sold.chain(self.hold.iter().flat_map(|(hold, _)| hold.seats.as_slice()))
    }

    pub(crate) fn prices_mut(&mut self) -> impl Iterator<Item = &mut Arc<Price>> {
        let lapsed = self.payment.iter_mut().flat_map(|it| &mut it.lapsed);
        let held = self.hold.iter_mut().flat_map(|(_, price)| price);
        self.price.iter_mut().chain(held).chain(lapsed.map(|it| &mut it.price))
    }

    /// Returns the record's references to envelopes, the encrypted personal data in the vault.
    pub(crate) fn envelopes_mut(&mut self) -> impl Iterator<Item = &mut u32> {
        let contact = self.after_sale.iter_mut().flat_map(|record| {
            let customers = record.invoices.iter_mut().map(|it| &mut it.customer);
            let reversals = record.money.iter_mut().flat_map(|it| &mut it.reversals);
            let notes = reversals.filter_map(|it| it.note.as_mut());
            customers.chain(&mut record.contact).chain(notes)
        });
        contact.chain(self.tickets.values_mut().flat_map(|it| it.holder.iter_mut().chain(&mut it.recipient)))
    }
}
