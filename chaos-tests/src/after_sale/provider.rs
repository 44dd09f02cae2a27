//! The provider's own books: charges, refunds that may fail weeks later, and disputes. It tells everything twice.

use std::collections::BTreeMap;

use domain::after_sale::Source;
use domain::command::{Command, PaymentReference, Service};
use domain::ids::OrderId;
use domain::ledger::Account;
use domain::price::Word;
use domain::sale::Due;
use domain::{ChargeName, Dispute, DisputeStage, Money};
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
    dispute: Option<Dispute>,
}

impl Taken {
    fn left(&self) -> i64 {
        let disputed = self
            .dispute
            .filter(|dispute| dispute.stage != DisputeStage::Won);
        self.amount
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

    fn pays_for(&self, payment: OrderId, order: OrderId) -> bool {
        self.sale
            .funds(order)
            .iter()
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
            open.or_else(|| all.rfind(|(_, taken)| taken.dispute.is_none()))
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
        let dispute = taken
            .dispute
            .map_or(opened, |known| Dispute { stage, ..known });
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
