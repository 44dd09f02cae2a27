//! The provider's own books: charges, refunds that may fail weeks later or are made in its dashboard, and disputes.
//! It reports everything twice.

use std::collections::BTreeMap;

use domain::Feature;
use domain::after_sale::Source;
use domain::command::{Command, PaymentNote, PaymentReference, Service};
use domain::ids::OrderId;
use domain::ledger::Account;
use domain::price::Word;
use domain::sale::Due;
use domain::{ChargeName, Dispute, DisputeStage, Money, OutsideKind, OutsideRefund, Payment};
use rand::RngExt as _;

use super::House;

#[derive(Default)]
pub(super) struct Provider {
    /// Open payment pages, each with the ticket that is given for its order.
    pub pages: Vec<(OrderId, Money, Option<usize>)>,
    taken: BTreeMap<OrderId, Taken>,
}

struct Taken {
    amount: i64,
    refunds: BTreeMap<u16, i64>,
    outside: i64,
    is_reversed: bool,
    dispute: Option<Dispute>,
}

impl Taken {
    fn left(&self) -> i64 {
        let disputed = self
            .dispute
            .filter(|dispute| dispute.stage != DisputeStage::Won);
        self.amount
            - self.outside
            - self.refunds.values().sum::<i64>()
            - disputed.map_or(0, |dispute| dispute.amount)
    }

    fn is_disputed(&self) -> bool {
        self.dispute
            .is_some_and(|dispute| dispute.stage == DisputeStage::Open)
    }
}

pub(super) fn name() -> Word {
    Word::new("sandbox").unwrap_or_default()
}

fn charge() -> Box<ChargeName> {
    Box::new(ChargeName {
        provider: name(),
        reference: PaymentReference::new(b"ch").unwrap_or_default(),
    })
}

impl House {
    fn tell(&mut self, news: Command<'static>) {
        let is_taken = self.ask(news.clone()) && self.ask(news);
        self.expect("whether news is taken", is_taken, true);
    }

    pub(super) fn pay(&mut self) {
        if !self.provider.pages.is_empty() {
            let at = self.draw.random_range(0..self.provider.pages.len());
            let (order, money, given) = self.provider.pages.remove(at);
            self.provider.taken.insert(
                order,
                Taken {
                    amount: money.amount,
                    refunds: BTreeMap::new(),
                    outside: 0,
                    is_reversed: false,
                    dispute: None,
                },
            );
            self.tell(Command::RecordCharge {
                order,
                charge: charge(),
                money,
                is_open: false,
            });
            self.placed(order, given);
        }
    }

    /// Reports that the money for the newest page is on its way.
    pub(super) fn debit(&mut self) {
        if let Some(&(order, ..)) = self.provider.pages.last() {
            let (provider, note) = (name(), PaymentNote::Pending);
            self.tell(
                Service::NotePayment {
                    order,
                    provider,
                    note,
                }
                .into(),
            );
        }
    }

    /// Refunds a part of a recent charge, which ends no ticket, or reverses all that is left of it.
    pub(super) fn refund_outside(&mut self) {
        let (reference, nth) = (self.fresh().to_string(), self.draw.random_range(0..4));
        let Some((&order, taken)) = self.provider.taken.iter_mut().rev().nth(nth) else {
            return;
        };
        let is_whole = taken.dispute.is_none() && self.draw.random_bool(0.4);
        let unpromised = self.sale.payment(order).map_or(0, Payment::left);
        let (amount, kind) = if is_whole {
            (taken.left(), OutsideKind::Reversal)
        } else {
            (unpromised.min(taken.left()) / 3, OutsideKind::Refund)
        };
        if amount == 0 {
            return;
        }
        taken.outside += amount;
        taken.is_reversed |= is_whole;
        *self.report.entry("reversal").or_default() += u64::from(is_whole);
        let mut family = vec![order];
        family.extend(self.sale.case(order).into_iter().flat_map(|it| &it.heirs));
        for known in &mut self.tickets {
            if family.contains(&known.ticket.order) {
                known.paid = None;
                known.is_good &= !is_whole || unpromised == 0;
            }
        }
        let refund = OutsideRefund {
            reference,
            amount,
            kind,
            has_failed: false,
        };
        self.tell(
            Service::RecordOutsideRefund {
                order,
                charge: *charge(),
                refund,
            }
            .into(),
        );
    }

    /// Has staff pay the refunds that the provider has refused, or that have failed too often.
    fn refund_by_hand(&mut self) {
        for order in Vec::from_iter(self.sale.stopped_payments().map(|it| it.order)) {
            let is_done = self.serve(Service::RecordManualRefund {
                order,
                charge: *charge(),
                amount: 0,
                reference: String::new(),
                at_provider: false,
                force: false,
            });
            let is_allowed = !self.provider.taken[&order].is_disputed();
            self.expect("whether a refund by hand is recorded", is_done, is_allowed);
        }
    }

    fn pays_for(&self, payment: OrderId, order: OrderId) -> bool {
        let money = self.sale.case(order).and_then(|it| it.money.as_ref());
        let premium = money.and_then(|it| Some(it.premium?.fund));
        self.sale
            .funds(order)
            .into_iter()
            .chain(premium.filter(|it| it.amount > 0))
            .any(|fund| fund.source == Source::Payment { order: payment })
    }

    pub(super) fn is_disputed(&self, order: OrderId) -> bool {
        self.provider
            .taken
            .iter()
            .any(|(payment, taken)| taken.is_disputed() && self.pays_for(*payment, order))
    }

    /// Has an old refund fail, and makes those that are due.
    pub(super) fn settle(&mut self) {
        self.refund_by_hand();
        let nth = self.draw.random_range(0..=self.provider.taken.len());
        let old = self.provider.taken.iter_mut().nth(nth);
        if let Some((order, (number, _))) =
            old.and_then(|(order, taken)| Some((*order, taken.refunds.pop_first()?)))
        {
            self.tell(Command::RecordRefund {
                order,
                charge: charge(),
                number,
                is_done: false,
            });
        }
        for due in self.sale.payments_due(0, usize::MAX, |_, _| true) {
            if let Due::Refund {
                order,
                number,
                money,
                ..
            } = due
            {
                if self.sale.has(Feature::RefundFailures) && self.draw.random_bool(0.1) {
                    let (charge, reason, request_id) = (*charge(), "too old".into(), String::new());
                    self.tell(
                        Service::StopRefund {
                            order,
                            charge,
                            number,
                            reason,
                            request_id,
                        }
                        .into(),
                    );
                    continue;
                }
                let taken = self.provider.taken.get_mut(&order).expect("was paid");
                let is_new =
                    taken.refunds.insert(number, money.amount).is_none() && taken.left() >= 0;
                self.expect("whether a refund is new and covered", is_new, true);
                self.tell(Command::RecordRefund {
                    order,
                    charge: charge(),
                    number,
                    is_done: true,
                });
            }
        }
    }

    /// Decides the dispute that is open, or opens one.
    pub(super) fn dispute(&mut self) {
        let mut all = self.provider.taken.iter();
        let open = all.clone().find(|(_, taken)| taken.is_disputed());
        let Some((&order, taken)) =
            open.or_else(|| all.rfind(|(_, taken)| taken.dispute.is_none() && !taken.is_reversed))
        else {
            return;
        };
        let opened = Dispute {
            stage: DisputeStage::Open,
            amount: taken.left() / self.draw.random_range(1..=2),
            fee: 2_000,
        };
        let stage = if self.draw.random() {
            DisputeStage::Won
        } else {
            DisputeStage::Lost
        };
        let mut dispute = taken
            .dispute
            .map_or(opened, |known| Dispute { stage, ..known });
        if dispute.stage == DisputeStage::Lost && self.draw.random() {
            dispute.amount /= 5;
            *self.report.entry("dispute settled in part").or_default() += 1;
        }
        for at in 0..self.tickets.len() {
            self.tickets[at].is_good &= dispute.stage != DisputeStage::Lost
                || !self.pays_for(order, self.tickets[at].ticket.order);
        }
        self.provider
            .taken
            .entry(order)
            .and_modify(|taken| taken.dispute = Some(dispute));
        // The news of its opening comes again after its end.
        for dispute in [dispute, opened] {
            self.tell(
                Service::RecordDispute {
                    order,
                    charge: *charge(),
                    dispute,
                }
                .into(),
            );
        }
    }

    /// Ends all that is open. Then the provider's account in the sale's books is the only one left, and is what it says itself.
    pub(super) fn come_to_rest(&mut self) {
        if self.provider.taken.values().any(Taken::is_disputed) {
            self.dispute();
        }
        self.settle();
        self.refund_by_hand();
        let own = self
            .provider
            .taken
            .values()
            .map(|taken| taken.left() - taken.dispute.map_or(0, |dispute| dispute.fee));
        let own = Some((Account::Provider { provider: 0 }, own.sum())).filter(|(_, sum)| *sum != 0);
        let booked = self
            .sale
            .books()
            .balances()
            .filter(|leg| leg.account.provider().is_some());
        self.expect(
            "the provider's balance",
            booked.map(|leg| (leg.account, leg.amount)).collect(),
            Vec::from_iter(own),
        );
    }
}
