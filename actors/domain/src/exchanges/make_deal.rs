//! `MakeDeal`: places an order that involves more than a payment: an exchange, a voucher or a resale.
//!
//! If nothing is left to pay, or the partner collects it, the deal is executed at once. Otherwise it is stored with its
//! payment, and `RecordCharge` validates it again and executes it, or refunds the money if it has become invalid. Old
//! tickets are returned and new ones issued in one command, so a buyer never has both or neither.

mod check;
mod counter;
mod exchange;
mod inherit;
mod quote;

pub(crate) use check::CheckedDeal;
use check::{Redemption, Target};
pub use counter::CounterExchange;
use onsale_core::bugs::{Bug, planted};
use onsale_core::change::Change;
use onsale_core::features::Feature;
use onsale_core::ids::{BuyerId, HoldId, OrderId};
use onsale_core::orders::{Deal, Money, NewOrder, Payment};
use onsale_core::outcome::SeatRuns;
use onsale_core::payment_reference::PaymentReference;
use onsale_core::price::ShortString;
use onsale_core::rejection::Rejection;
use onsale_core::stored;
pub use quote::{DealQuote, ResaleQuote};

use crate::command::Request;
use crate::command::service::{CommandResult, success};
use crate::money::ledger::{Account, Cause};
use crate::orders::TicketRecord;
use crate::sale::Sale;
use crate::sale::after_sale::{Fund, FundSource};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MakeDeal {
    pub order: OrderId,
    /// The hold that becomes the order, or an unused ID if the deal has no hold.
    pub hold: HoldId,
    /// The buyer in a resale. Other deals take the buyer from their hold or old order.
    pub buyer: BuyerId,
    pub deal: Deal,
    pub payer: Payer,
}

/// How the remaining amount is paid.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Payer {
    /// The partner has collected at most this amount.
    Partner {
        reference: PaymentReference,
        most: i64,
    },
    Provider {
        provider: ShortString,
    },
    /// A provider, if the deal is no worse than the accepted quote: the buyer pays at most `most`, and gets back at
    /// least `refund_least`. Needs log level 3.
    Quoted {
        provider: ShortString,
        most: i64,
        refund_least: i64,
    },
}

stored!(MakeDeal: order hold buyer deal payer);
stored!(Payer: 1 Partner { reference most }, 2 Provider { provider }, 3 Quoted { provider most refund_least });

impl Sale {
    pub(crate) fn make_deal(
        &mut self,
        request: &Request<'_>,
        cmd: &MakeDeal,
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        let owner = self.transient_hold(cmd.hold, cmd.buyer, request.partner, request.channel);
        let checked = self.check_deal(&cmd.deal, cmd.order, owner, self.now_ms)?;
        self.orders.check_no_open_payment(cmd.hold)?;
        let new = self.orders.check_new(cmd.order)?;
        if matches!(cmd.deal, Deal::Resale { .. }) {
            self.check_resale_buyer(request.partner, request.channel, cmd.order)?;
        }
        let provider = match &cmd.payer {
            Payer::Partner { most, .. } | Payer::Quoted { most, .. } if checked.due > *most => {
                return Err(Rejection::PriceAboveMaximum { total: checked.due.unsigned_abs() });
            }
            Payer::Partner { reference, .. } => {
                return Ok(self.execute_deal(checked, cmd.order, new, reference, changes));
            }
            Payer::Quoted { refund_least, .. } if checked.refund() < *refund_least => {
                return Err(Rejection::RefundTooSmall { refund: checked.refund().unsigned_abs() });
            }
            Payer::Provider { .. } | Payer::Quoted { .. } if checked.due == 0 => {
                let reference = PaymentReference::new(b"credit").unwrap_or_default();
                return Ok(self.execute_deal(checked, cmd.order, new, &reference, changes));
            }
            Payer::Provider { provider } | Payer::Quoted { provider, .. } => *provider,
        };
        // A provider must collect the rest, so store the deal with a new payment.
        self.orders.check_payment_capacity()?;
        let hold = self.seating.hold(cmd.hold).unwrap_or(&checked.owner);
        let slow = self.check_slow_payment(cmd.order, hold, provider, Some(&cmd.deal))?;

        self.checks_passed = true;
        let money = Money { currency: self.pricing().currency(), amount: checked.due };
        self.release_cards_of_hold(cmd.hold, Some(cmd.order));
        let deal = Some(Box::new(cmd.deal.clone()));
        self.orders.await_payment(new, &checked.owner, provider, money, deal, self.now_ms);
        // Reserve the offer while this buyer pays.
        if let Deal::Resale { ticket, .. } = cmd.deal {
            self.after_sale.ticket_records.update(ticket, |record| {
                if let Some(offer) = &mut record.offer {
                    offer.buying_order = Some(cmd.order);
                }
            });
        }
        self.enable_slow_payment(cmd.order, slow, changes);
        self.flag_excess_attempts(cmd.order, checked.owner.partner, checked.owner.buyer);
        success()
    }

    /// Validates a deal again when its payment has arrived. Deadlines are evaluated as of the original request.
    pub(crate) fn check_paid_deal(&self, payment: &Payment, deal: &Deal) -> Option<CheckedDeal> {
        let owner = self.transient_hold(payment.hold, payment.buyer, payment.partner, payment.channel);
        let checked = self.check_deal(deal, payment.order, owner, payment.asked_at_ms).ok();
        checked.filter(|checked| checked.due == payment.money.amount || planted(Bug::StaleDealClosed))
    }

    /// Redeems the old tickets or the voucher, and places the new order. A provider's payment must already be in the
    /// ledger's draft posting.
    pub(crate) fn execute_deal(
        &mut self,
        checked: CheckedDeal,
        order: OrderId,
        new: NewOrder,
        reference: &PaymentReference,
        changes: &mut Vec<Change>,
    ) -> SeatRuns {
        self.checks_passed = true;
        let CheckedDeal { due, owner, trade, target, price, mut lineage } = checked;
        // 1. While the old tickets still exist, record what the new order inherits. `lineage` links it to the purchase
        // whose discounts and refund terms it keeps.
        if let Redemption::Tickets { old, .. } | Redemption::Resold { old, .. } = &trade {
            if let Some(price) = &price {
                self.share_discounts(old, order, price);
            }
            self.edit_orders().record_retained(old);
        }
        // 2. Consume the voucher or the old tickets, and collect the details and funds (amounts by source) that move to
        // the new order's after-sale record.
        let partner = owner.partner;
        // The new money for the tickets, without a resale's premium above face value.
        let mut amount = due;
        let (mut inherited, mut holders, mut chosen_at_ms) = (None, Vec::new(), None);
        let mut answers = Vec::new();
        // Set by a resale: the seller's order and profit.
        let mut premium = None;
        // Set by an exchange: the old order with its goodwill refunds, and the premium that it carried.
        let (mut exchanged, mut moved_premium) = (None, None);
        let (cause, mut funds) = match trade {
            Redemption::GiftCard { credit } => (Cause::Sale, self.spend_gift_cards(owner.id, order, credit)),
            Redemption::Voucher { key, credit } => {
                self.credit_voucher(key, credit.saturating_neg());
                (Cause::Sale, vec![Fund { source: FundSource::Voucher { key }, amount: credit }])
            }
            Redemption::Tickets { old, credit, goodwill } => {
                let id = old.order.id;
                let record = self.after_sale_record(id);
                inherited = record.map(|it| (it.contact, it.email_changes, it.referral.clone()));
                chosen_at_ms = Some(self.order_book().chosen_at_ms(id));
                holders.extend(old.tickets.iter().map(|ticket| {
                    let kind = self.ticket_class(ticket).kind.to_owned();
                    (kind, self.ticket_record(ticket.number).cloned())
                }));
                answers = self.answers_for_exchange(id, &old.places());
                let tickets = old.tickets.len() as u32;
                let (_, funds) = self.apply_removal(old, credit, changes);
                self.edit_orders().record_exchange(id, order);
                if let Some(links) = &mut self.extensions.add_ons {
                    links.inherit_party(id, order);
                }
                (exchanged, moved_premium) = (Some((id, goodwill)), self.edit_orders().take_premium(id));
                let tally = &mut self.after_sale.header.tally;
                tally.exchanged = tally.exchanged.saturating_add(tickets);
                (Cause::Exchange, funds)
            }
            Redemption::Resold { old, profit } => {
                // An inherited price has the time of the first purchase, so record when this buyer chose the ticket.
                chosen_at_ms = lineage.is_some().then_some(self.now_ms);
                let seller = old.order.id;
                premium = Some((seller, profit));
                amount = due.saturating_sub(profit);
                self.draft(Account::ResaleProfit, profit.saturating_neg());
                self.change_after_sale_record(seller, |record| record.profit = record.profit.saturating_add(profit));
                for ticket in &old.tickets {
                    self.extensions.resale_turns.end_resale_turns(ticket.number);
                    self.count_resale(partner, owner.buyer);
                }
                self.apply_removal(old, 0, changes);
                self.edit_orders().record_resale(seller, profit);
                let tally = &mut self.after_sale.header.tally;
                tally.resold = tally.resold.saturating_add(1);
                (Cause::Resale, Vec::new())
            }
        };
        // 3. Place the new order.
        let has_hold = matches!(target, Target::Hold(_));
        let held = match target {
            Target::Hold(held) => {
                let buyer = self.seating.buyer(partner, owner.buyer);
                if let Some((prices, price)) = self.orders.prices_mut().zip(price) {
                    prices.release(owner.id, buyer);
                    prices.reserve_unchecked(price, owner.id, buyer);
                }
                Some(held)
            }
            Target::Places(places) => self.hold_exact_seats(owner, &places, price, changes).ok(),
        };
        let seats = held.map(|held| self.place_order(held, order, new, reference, changes));
        let types = Vec::from_iter(holders.iter().map(|(kind, _)| kind.clone()));
        self.inherit_answers(order, &types, &answers);
        self.inherit_holders(order, holders);
        if let Some(lineage) = &mut lineage {
            self.ticket_book().resolve_notice_places(order, lineage);
        }
        // 4. Record its funding. Each earlier payment lists the order, so that a chargeback can find it.
        let mut sources = funds.clone();
        let extra = moved_premium.map(|premium| premium.fund);
        sources.extend(extra.filter(|it| funds.iter().all(|fund| fund.source != it.source)));
        for payer in funding_orders(&sources) {
            self.change_after_sale_record(payer, |record| record.funded_orders.push(order));
        }
        let source = self.payment(order).map_or(FundSource::Partner, |_| FundSource::Payment { order });
        let mut at_partner = Vec::new();
        if source == FundSource::Partner && due > 0 {
            at_partner.push((self.now_ms, due));
            self.draft(Account::Partner { partner }, due);
        }
        funds.push(Fund { source, amount });
        funds.retain(|fund| fund.amount > 0);
        let (contact, email_changes, referral) = inherited.unwrap_or_default();
        let is_imported = exchanged.is_some_and(|(old, _)| self.is_imported(old));
        let taken_elsewhere = exchanged.map_or(0, |(old, _)| self.order_book().collected_by_other_counters(old));
        self.change_after_sale_record(order, |record| {
            (record.email_changes, record.taken_elsewhere) = (email_changes, taken_elsewhere);
            record.imported = is_imported.then(Box::default);
            (record.chosen_at_ms, record.lineage) = (chosen_at_ms, lineage.map(Box::new));
            (record.funds, record.at_partner, record.referral) = (funds, at_partner, referral)
        });
        if let Some(terms) = exchanged.and_then(|(old, _)| self.link_terms(old)) {
            self.keep_link_terms(order, &terms);
        }
        // 5. Add the earnings to the ledger's draft, attach the contact details, and write the draft as one posting.
        if let Some((_, goodwill)) = exchanged.filter(|_| self.has(Feature::ExchangesKeepTerms)) {
            self.draft_exchange(order, goodwill, moved_premium);
        } else {
            self.draft_earnings(order);
        }
        if let Some((seller, amount)) = premium {
            self.record_premium(order, seller, amount);
        }
        let group = self.contacts().checkout_group(order);
        self.apply_checkout(order);
        // Inherit the old contact, unless the checkout supplied a new one or the old one has been erased.
        let contact = contact.filter(|_| self.contact(order).is_none());
        if let Some(contact) = contact.filter(|number| self.vault.get(*number).is_some()) {
            self.set_contact(order, contact);
        }
        self.post(cause, order);
        // 6. Update the old order's invoice and withheld money, and start group buying if it applies.
        if let Some((old, _)) = exchanged {
            self.inherit_invoice(old, order);
            self.release_withheld(old);
        }
        if has_hold {
            self.await_group(order);
            if let Some((partner, name)) = group {
                let _refusal = self.join_group(partner, order, &name);
            }
        }
        seats.unwrap_or_default()
    }

    /// Copies holders and wristbands from the old tickets to the new ones, matching by ticket type. Otherwise an
    /// exchange could be used to transfer a ticket.
    fn inherit_holders(&mut self, order: OrderId, old: Vec<(String, Option<TicketRecord>)>) {
        let mut new = self.tickets(order).unwrap_or_default();
        let (mut pairs, mut others) = (Vec::new(), Vec::new());
        for (kind, record) in old {
            match new.iter().position(|it| self.ticket_class(it).kind == kind) {
                Some(at) => pairs.push((new.remove(at), record)),
                None => others.push(record),
            }
        }
        // Tickets without a match of their type are paired in order.
        for (ticket, old) in pairs.into_iter().chain(new.into_iter().zip(others)) {
            if let Some(old) = old {
                let record = TicketRecord { offer: None, scans: Vec::new(), undone: Vec::new(), barcode: 0, ..old };
                self.after_sale.ticket_records.update(ticket.number, |it| *it = record);
                self.send_gift(ticket.number);
            }
        }
    }
}

fn funding_orders(funds: &[Fund]) -> impl Iterator<Item = OrderId> {
    funds.iter().filter_map(|fund| match fund.source {
        FundSource::Payment { order } => Some(order),
        FundSource::Partner | FundSource::Voucher { .. } | FundSource::Share { .. } => None,
    })
}
