//! `MakeDeal`: an order that is paid for with more than money: an exchange, a voucher, or a resale.
//!
//! If nothing is left to pay, or the partner collects it, the deal is carried out at once. Otherwise it waits with its
//! payment, and `RecordCharge` checks it again and carries it out; if it no longer holds, the money goes back. Both halves
//! always happen in one command, so nobody is ever without a seat or has both.

mod check;
mod counter;
mod exchange;
mod inherit;
mod quote;

pub(super) use check::Agreed;
use check::{Given, Taken};
pub use quote::{DealQuote, ResaleQuote};

use super::service::{Served, served};
use super::{PaymentReference, Request};
use crate::after_sale::{Fund, Source, TicketRecord};
use crate::bugs::{Bug, planted};
use crate::change::Change;
use crate::features::Feature;
use crate::ids::{BuyerId, HoldId, OrderId};
use crate::ledger::{Account, Cause};
use crate::orders::{Deal, Money, NewOrder, Payment};
use crate::outcome::SeatRuns;
use crate::price::Word;
use crate::rejection::Rejection;
use crate::sale::Sale;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MakeDeal {
    /// The new order.
    pub order: OrderId,
    /// The hold that becomes it; for a deal without one, an id that no hold has.
    pub hold: HoldId,
    /// The buyer in a resale. A hold knows its own.
    pub buyer: BuyerId,
    pub deal: Deal,
    pub payer: Payer,
}

/// The way in which the rest is paid.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Payer {
    /// The partner has collected at most this amount.
    Partner {
        reference: PaymentReference,
        most: i64,
    },
    Provider {
        provider: Word,
    },
    /// A provider, if the deal is no worse than the quote that the buyer accepted. Needs log level 3.
    Quoted {
        provider: Word,
        most: i64,
        refund_least: i64,
    },
}

stored!(MakeDeal: order hold buyer deal payer);
stored!(Payer: 1 Partner { reference most }, 2 Provider { provider }, 3 Quoted { provider most refund_least });

impl Sale {
    pub(super) fn make_deal(
        &mut self,
        request: &Request<'_>,
        ask: &MakeDeal,
        changes: &mut Vec<Change>,
    ) -> Served {
        let owner = self.passing_hold(ask.hold, ask.buyer, request.partner, request.channel);
        let agreed = self.check_deal(&ask.deal, ask.order, owner, self.now_ms)?;
        self.orders.check_unawaited(ask.hold)?;
        let new = self.orders.check_new(ask.order)?;
        let provider = match &ask.payer {
            Payer::Partner { most, .. } | Payer::Quoted { most, .. } if agreed.due > *most => {
                return Err(Rejection::PriceAboveMaximum {
                    total: agreed.due.unsigned_abs(),
                });
            }
            Payer::Partner { reference, .. } => {
                return Ok(self.close_deal(agreed, (ask.order, new), reference, changes));
            }
            Payer::Quoted { refund_least, .. } if agreed.refund() < *refund_least => {
                return Err(Rejection::RefundTooSmall {
                    refund: agreed.refund().unsigned_abs(),
                });
            }
            Payer::Provider { .. } | Payer::Quoted { .. } if agreed.due == 0 => {
                let reference = PaymentReference::new(b"credit").unwrap_or_default();
                return Ok(self.close_deal(agreed, (ask.order, new), &reference, changes));
            }
            Payer::Provider { provider } | Payer::Quoted { provider, .. } => *provider,
        };
        self.orders.check_payments()?;
        let hold = self.seating.hold(ask.hold).unwrap_or(&agreed.owner);
        let slow = self.check_slow((ask.order, hold), provider, Some(&ask.deal))?;

        self.changing = true;
        let money = Money {
            currency: self.currency(),
            amount: agreed.due,
        };
        let asked = (provider, money, Some(Box::new(ask.deal.clone())));
        self.orders
            .await_payment(new, &agreed.owner, asked, (self.now_ms, self.hash_seed));
        if let Deal::Resale { ticket, .. } = ask.deal {
            self.after_sale.ticket_records.change(ticket, |stub| {
                stub.offer
                    .iter_mut()
                    .for_each(|offer| offer.taker = Some(ask.order));
            });
        }
        self.allow_slow(ask.order, slow, changes);
        self.watch_try(ask.order, agreed.owner.partner, agreed.owner.buyer);
        served()
    }

    /// Checks a deal again when its money has come, by the deadlines of the time at which it was asked for.
    pub(super) fn check_paid_deal(&self, payment: &Payment, deal: &Deal) -> Option<Agreed> {
        let owner = self.passing_hold(
            payment.hold,
            payment.buyer,
            payment.partner,
            payment.channel,
        );
        let agreed = self
            .check_deal(deal, payment.order, owner, payment.asked_at_ms)
            .ok();
        agreed.filter(|agreed| agreed.due == payment.money.amount || planted(Bug::StaleDealClosed))
    }

    /// Carries out both halves. The money of a provider is in the draft already.
    pub(super) fn close_deal(
        &mut self,
        agreed: Agreed,
        (order, new): (OrderId, NewOrder),
        reference: &PaymentReference,
        changes: &mut Vec<Change>,
    ) -> SeatRuns {
        self.changing = true;
        let Agreed {
            due,
            owner,
            given,
            taken,
            price,
            mut lineage,
        } = agreed;
        if let Given::Tickets { old, .. } | Given::Resold { old, .. } = &given {
            if let Some(price) = &price {
                self.share_discounts(old, order, price);
            }
            self.note_retained(old);
        }
        let partner = owner.partner;
        let (mut amount, mut heritage, mut holders) = (due, None, Vec::new());
        let (mut chosen_at_ms, mut premium) = (None, None);
        let (mut exchanged, mut moved_premium) = (None, None);
        let (cause, mut funds) = match given {
            Given::Voucher { key, credit } => {
                self.load_voucher(key, credit.saturating_neg());
                let source = Source::Voucher { key };
                (
                    Cause::Sale,
                    vec![Fund {
                        source,
                        amount: credit,
                    }],
                )
            }
            Given::Tickets {
                old,
                credit,
                goodwill,
            } => {
                let id = old.order.id;
                heritage = self
                    .case(old.order.id)
                    .map(|case| (case.contact, case.email_changes, case.referral.clone()));
                chosen_at_ms = Some(self.chosen_at_ms(old.order.id));
                holders.extend(old.tickets.iter().map(|ticket| {
                    (
                        self.bearer(ticket).kind.to_owned(),
                        self.stub(ticket.number).cloned(),
                    )
                }));
                let tickets = old.tickets.len() as u32;
                let (_, funds) = self.take_back(old, credit, changes);
                self.note_exchange(id, order);
                (exchanged, moved_premium) = (Some((id, goodwill)), self.take_premium(id));
                let tally = &mut self.after_sale.desk.tally;
                tally.exchanged = tally.exchanged.saturating_add(tickets);
                (Cause::Exchange, funds)
            }
            Given::Resold { old, profit } => {
                // The inherited price has the time of the first purchase.
                chosen_at_ms = lineage.is_some().then_some(self.now_ms);
                premium = Some((old.order.id, profit));
                amount = due.saturating_sub(profit);
                self.draft(Account::ResaleProfit, profit.saturating_neg());
                self.change_case(old.order.id, |case| {
                    case.profit = case.profit.saturating_add(profit)
                });
                let seller = old.order.id;
                self.take_back(old, 0, changes);
                self.note_resale(seller, profit);
                let tally = &mut self.after_sale.desk.tally;
                tally.resold = tally.resold.saturating_add(1);
                (Cause::Resale, Vec::new())
            }
        };
        let is_chosen = matches!(taken, Taken::Hold(_));
        let held = match taken {
            Taken::Hold(held) => {
                let buyer = self.seating.buyer(partner, owner.buyer);
                if let Some((prices, price)) = self.orders.prices_mut().zip(price) {
                    prices.give_back(owner.id, buyer);
                    prices.keep_plain(price, owner.id, buyer);
                }
                Some(held)
            }
            Taken::Places(places) => self.hold_exactly(owner, &places, price, changes).ok(),
        };
        let seats = held.map(|held| self.place_order(held, (order, new), reference, changes));
        self.hand_down(order, holders);
        if let Some(lineage) = &mut lineage {
            self.place_notices(order, lineage);
        }
        let mut sources = funds.clone();
        let of_premium = moved_premium.map(|premium| premium.fund);
        sources.extend(of_premium.filter(|it| funds.iter().all(|fund| fund.source != it.source)));
        for payer in paid_by(&sources) {
            self.change_case(payer, |case| case.heirs.push(order));
        }
        let source = self
            .payment(order)
            .map_or(Source::Partner, |_| Source::Payment { order });
        let mut at_partner = Vec::new();
        if source == Source::Partner && due > 0 {
            at_partner.push((self.now_ms, due));
            self.draft(Account::Partner { partner }, due);
        }
        funds.push(Fund { source, amount });
        funds.retain(|fund| fund.amount > 0);
        let (contact, email_changes, referral) = heritage.unwrap_or_default();
        let is_imported = exchanged.is_some_and(|(old, _)| self.is_imported(old));
        let taken_elsewhere = exchanged.map_or(0, |(old, _)| self.taken_elsewhere(old));
        self.change_case(order, |case| {
            (case.email_changes, case.taken_elsewhere) = (email_changes, taken_elsewhere);
            case.imported = is_imported.then(Box::default);
            (case.chosen_at_ms, case.lineage) = (chosen_at_ms, lineage.map(Box::new));
            (case.funds, case.at_partner, case.referral) = (funds, at_partner, referral)
        });
        if let Some((_, goodwill)) = exchanged.filter(|_| self.has(Feature::ExchangesKeepTerms)) {
            self.draft_exchange(order, goodwill, moved_premium);
        } else {
            self.draft_earnings(order);
        }
        if let Some((seller, amount)) = premium {
            self.note_premium(order, seller, amount);
        }
        let group = self.checkout_group(order);
        self.apply_checkout(order);
        let contact = contact.filter(|_| self.contact(order).is_none());
        if let Some(contact) = contact.filter(|number| self.vault.get(*number).is_some()) {
            self.address(order, contact);
        }
        self.post(cause, order);
        if let Some((old, _)) = exchanged {
            self.inherit_invoice(old, order);
            self.release_withheld(old);
        }
        if is_chosen {
            self.await_group(order);
            if let Some((partner, name)) = group {
                let _refusal = self.join_group(partner, order, &name);
            }
        }
        seats.unwrap_or_default()
    }

    /// Gives new tickets the holders and media of the old ones, type by type, or an exchange would be a way to hand a ticket on.
    fn hand_down(&mut self, order: OrderId, old: Vec<(String, Option<TicketRecord>)>) {
        let (mut new, mut pairs, mut others) = (
            self.tickets(order).unwrap_or_default(),
            Vec::new(),
            Vec::new(),
        );
        for (kind, stub) in old {
            match new
                .iter()
                .position(|ticket| self.bearer(ticket).kind == kind)
            {
                Some(at) => pairs.push((new.remove(at), stub)),
                None => others.push(stub),
            }
        }
        for (ticket, old) in pairs.into_iter().chain(new.into_iter().zip(others)) {
            if let Some(old) = old {
                self.after_sale
                    .ticket_records
                    .change(ticket.number, |stub| {
                        *stub = TicketRecord {
                            offer: None,
                            scans: Vec::new(),
                            undone: Vec::new(),
                            barcode: 0,
                            ..old
                        }
                    });
                self.send_gift(ticket.number);
            }
        }
    }
}

/// Returns the orders whose payments are among the funds.
fn paid_by(funds: &[Fund]) -> impl Iterator<Item = OrderId> {
    funds.iter().filter_map(|fund| match fund.source {
        Source::Payment { order } => Some(order),
        Source::Partner | Source::Voucher { .. } | Source::Season { .. } => None,
    })
}
