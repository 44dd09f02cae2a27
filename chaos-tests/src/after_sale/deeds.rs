//! The deeds of buyers, gates, box offices and organisers, each with what the naive list expects of it.

use std::sync::Arc;

use domain::Feature;
use domain::after_sale::Deal;
use domain::check_in::Scan;
use domain::command::{
    CategoryChoice, Command, HoldLine, MakeDeal, Payer, PaymentReference, PlaceHold, Service,
    Transfer,
};
use domain::ids::{BuyerId, HoldId, OrderId};
use domain::outcome::SeatRun;
use domain::{Ticket, TicketNumber};
use rand::RngExt as _;

use super::{House, Known, provider};
use crate::fuzz::samples::services;

const VOUCHER: u128 = 7;

pub(super) struct Lease {
    order: OrderId,
    until_ms: u64,
    reported: Vec<u16>,
}

impl House {
    pub(super) fn step(&mut self) {
        // Recent tickets are the likeliest to be good.
        let count = self.tickets.len();
        let at = self
            .draw
            .random_range(count.saturating_sub(14)..count.max(1));
        match self.draw.random_range(0..112) {
            _ if count == 0 => self.buy(),
            0..14 => self.buy(),
            14..30 => self.pay(),
            30..42 => self.scan(at),
            42..56 => self.give_back(at),
            56..66 => self.exchange(at),
            66..78 => self.hand_on(at),
            78..84 => self.settle(),
            84..88 => self.dispute(),
            88..95 => self.box_office(),
            95..97 => self.change_policy(),
            97..100 => self.take_back(at),
            _ if !self.sale.has(Feature::Reversals) => {}
            100..103 => self.goodwill(at),
            103..105 => self.void(at),
            105..109 => self.refund_outside(),
            109..111 => self.debit(),
            _ => self.pay_debts(),
        }
    }

    pub(super) fn change_policy(&mut self) {
        self.percent = 10 * self.draw.random_range(0..=10);
        let lines = services::POLICY
            .lines()
            .filter(|line| !line.starts_with("entry"));
        let text = lines
            .collect::<Vec<_>>()
            .join("\n")
            .replace("80, fee = 1", &self.percent.to_string());
        let mut policy = services::policy(&text).expect("is sound");
        if self.sale.has(Feature::SlowPayments) {
            policy.slow_payment_ms = 300_000;
        }
        self.serve(Service::SetPolicy {
            policy: Arc::new(policy),
        });
        let (reference, transfer) = (
            self.fresh().to_string(),
            Transfer::VoucherSold {
                key: VOUCHER,
                provider: None,
            },
        );
        self.serve(Service::RecordTransfer {
            reference,
            transfer,
            amount: 700,
        });
    }

    fn hold(&mut self, quantity: u16) -> HoldId {
        let hold = HoldId(self.fresh());
        let best = HoldLine::BestAvailable {
            quantity,
            category: CategoryChoice::Any,
            section_count: 0,
            accessible: false,
            split: true,
        };
        let lines = &[if self.draw.random() {
            best
        } else {
            HoldLine::General {
                section: 1,
                quantity,
            }
        }];
        self.ask(Command::PlaceHold(PlaceHold {
            hold,
            buyer: BuyerId(hold.0),
            ttl_ms: 90_000,
            lines,
            seats: &[],
            sections: &[],
            token: None,
            wishes: None,
        }));
        hold
    }

    fn buy(&mut self) {
        let quantity = self.draw.random_range(1..=4);
        let (hold, order) = (self.hold(quantity), OrderId(self.fresh()));
        match self.draw.random_range(0..4) {
            0 => return self.deal(hold, Deal::Voucher { key: VOUCHER }, None),
            1 => self.ask(Command::ConfirmHold {
                hold,
                order,
                payment: PaymentReference::default(),
            }),
            _ => self.ask(Command::StartPayment {
                hold,
                order,
                provider: provider::name(),
            }),
        };
        self.placed(order, None);
        self.serve(Service::DescribeOrder {
            order,
            contact: None,
            referral: "RADIO".into(),
        });
    }

    fn deal(&mut self, hold: HoldId, deal: Deal, given: Option<usize>) {
        let order = OrderId(self.fresh());
        let payer = match self.draw.random_range(0..3) {
            0 => Payer::Partner {
                reference: PaymentReference::default(),
                most: i64::MAX,
            },
            _ => Payer::Provider {
                provider: provider::name(),
            },
        };
        let was_free = given.is_none_or(|at| self.is_free(at));
        if self.serve(Service::MakeDeal {
            ask: MakeDeal {
                order,
                hold,
                buyer: BuyerId(order.0),
                deal,
                payer,
            },
        }) {
            self.expect("whether the old ticket could be given", true, was_free);
            self.placed(order, given);
        }
    }

    /// Notes an order that is there, in place of the `given` ticket, or that waits for its money.
    pub(super) fn placed(&mut self, order: OrderId, given: Option<usize>) {
        if !self.receive(order) {
            let unpaid = self
                .sale
                .payment(order)
                .filter(|payment| payment.charges.is_empty());
            self.provider
                .pages
                .extend(unpaid.map(|payment| (order, payment.money, given)));
        } else if let Some(at) = given {
            let Known {
                is_good,
                has_entered,
                ..
            } = self.tickets[at];
            self.expect(
                "whether the old ticket was good and unused",
                is_good && !has_entered,
                true,
            );
            self.tickets[at].is_good = false;
            if self.sale.has(Feature::ExchangesKeepTerms) {
                // The new order keeps the refund terms of the old one.
                let percent = self.tickets[at].percent;
                let new = self
                    .tickets
                    .iter_mut()
                    .filter(|it| it.ticket.order == order);
                let money = self.sale.case(order).and_then(|case| case.money.as_ref());
                for known in new {
                    known.percent = percent;
                    known
                        .paid
                        .take_if(|_| money.is_some_and(|it| it.goodwill > 0));
                }
            }
        }
    }

    pub(super) fn is_leased(&self, order: OrderId) -> bool {
        self.lease
            .as_ref()
            .is_some_and(|lease| lease.order == order)
    }

    /// Returns whether a ticket is its buyer's to part with.
    fn is_free(&self, at: usize) -> bool {
        let known = self.tickets[at];
        known.is_good
            && !known.has_entered
            && !self.is_leased(known.ticket.order)
            && !self.is_disputed(known.ticket.order)
    }

    pub(super) fn name(&self, at: usize) -> (OrderId, u16) {
        let Ticket {
            order,
            number: TicketNumber { place, .. },
            ..
        } = self.tickets[at].ticket;
        (order, place)
    }

    fn scan(&mut self, at: usize) {
        let Known {
            ticket,
            is_good,
            has_entered,
            offer,
            ..
        } = self.tickets[at];
        let generation = self
            .draw
            .random_range(ticket.generation.saturating_sub(1)..=ticket.generation);
        let is_valid = is_good
            && generation == ticket.generation
            && offer.is_none()
            && !self.is_disputed(ticket.order);
        let (is_offline, id) = (self.draw.random_bool(0.3), self.fresh() as u64);
        let at_ms = self.now_ms - self.draw.random_range(0..200_000);
        let scan = Scan {
            id,
            at_ms,
            gate: "north".into(),
            is_offline,
            ..Scan::default()
        };
        let was_valid = is_good
            && is_offline
            && generation < ticket.generation
            && at_ms < self.tickets[at].reissued_ms;
        let counts =
            is_valid || was_valid || is_good && is_offline && generation == ticket.generation;
        let (enters, before) = (
            (is_valid || was_valid) && !has_entered,
            self.sale.conflicts(ticket.number).len(),
        );
        for _ in 0..self.draw.random_range(1..=2) {
            let is_kept = self.serve(Service::RecordScan {
                ticket: ticket.number,
                generation,
                scan: scan.clone(),
            });
            self.expect("whether a scan is kept", is_kept, enters || is_offline);
        }
        // A blocked ticket's scan is a conflict itself, and may make one of a later entry; an earlier entry may do neither.
        let conflicts = self.sale.conflicts(ticket.number).len();
        if is_offline && !enters {
            self.expect(
                "whether there is a conflict",
                conflicts >= before.max(1),
                true,
            );
        } else {
            self.expect("the number of conflicts", conflicts, before);
        }
        self.tickets[at].has_entered |= counts;
        self.tickets[at].offer.take_if(|_| counts);
    }

    fn give_back(&mut self, at: usize) {
        let ((order, place), known) = (self.name(at), self.tickets[at]);
        let premium = self.leaving_premium(order);
        let back = Service::ReturnTickets {
            order,
            places: vec![place],
            refund_least: 0,
        };
        self.refund(
            at,
            back,
            self.is_free(at),
            known
                .paid
                .map(|paid| ((paid + premium).min(known.listed) * known.percent + 50) / 100),
        );
    }

    pub(super) fn refund(
        &mut self,
        at: usize,
        service: Service,
        is_allowed: bool,
        amount: Option<i64>,
    ) {
        let returned = |house: &House| {
            house
                .sale
                .case(house.name(at).0)
                .map_or(0, |case| case.returned)
        };
        let before = returned(self);
        let is_done = self.serve(service);
        self.expect("whether a ticket comes back", is_done, is_allowed);
        self.tickets[at].is_good &= !is_done;
        if is_done
            && self.is_plain
            && let Some(amount) = amount
        {
            self.expect("the refund", returned(self) - before, amount);
        }
    }

    fn exchange(&mut self, at: usize) {
        let (old, place) = self.name(at);
        let (places, quantity) = (vec![place], self.draw.random_range(0..=2));
        let seats = vec![SeatRun {
            section: 0,
            count: 1,
            first: self.draw.random_range(0..16),
        }];
        let (hold, deal) = match quantity {
            0 => (HoldId(self.fresh()), Deal::Move { old, places, seats }),
            quantity => (self.hold(quantity), Deal::Exchange { old, places }),
        };
        self.deal(hold, deal, Some(at));
    }

    fn hand_on(&mut self, at: usize) {
        let ((order, place), known) = (self.name(at), self.tickets[at]);
        if let Some(price) = known.offer.filter(|_| self.draw.random_bool(0.8)) {
            let hold = HoldId(self.fresh());
            return self.deal(
                hold,
                Deal::Resale {
                    ticket: known.ticket.number,
                    price,
                },
                Some(at),
            );
        }
        let price = self
            .draw
            .random_bool(0.7)
            .then(|| 100 * self.draw.random_range(0..15));
        let is_allowed = self.is_free(at) && !self.sale.is_taken(known.ticket.number, self.now_ms);
        let is_done = self.serve(match price {
            None => Service::GiveTicket {
                order,
                place,
                holder: None,
            },
            price => Service::OfferTicket {
                order,
                place,
                price,
            },
        });
        self.expect("whether a ticket changes hands", is_done, is_allowed);
        if is_done {
            self.tickets[at].offer = price;
            self.tickets[at].ticket.generation += 1;
            self.tickets[at].reissued_ms = self.now_ms;
        }
    }

    fn box_office(&mut self) {
        let Some(Lease {
            order,
            until_ms,
            mut reported,
        }) = self.lease.take()
        else {
            let (order, until_ms) = (OrderId(self.fresh()), self.now_ms + 100_000);
            self.serve(Service::LeaseSeats {
                order,
                seats: vec![SeatRun {
                    section: 1,
                    count: 4,
                    first: 0,
                }],
                until_ms,
            });
            self.lease = self.receive(order).then_some(Lease {
                order,
                until_ms,
                reported: Vec::new(),
            });
            return;
        };
        let (is_forced, is_last) = (self.draw.random_bool(0.3), self.draw.random_bool(0.3));
        let sold = if is_forced {
            Vec::new()
        } else {
            vec![self.draw.random_range(0..4)]
        };
        reported.extend(&sold);
        let is_unsold = |known: &Known| {
            known.ticket.order == order
                && !known.has_entered
                && !reported.contains(&known.ticket.number.place)
        };
        let unreported = self.tickets.iter().filter(|known| is_unsold(known)).count() as u32;
        let is_done = self.serve(if is_forced {
            Service::EndLease { order, unreported }
        } else {
            Service::ReportLease {
                order,
                sold,
                is_last,
            }
        });
        self.expect(
            "whether a lease is reported or ended",
            is_done,
            !is_forced || self.now_ms >= until_ms,
        );
        if is_done && (is_forced || is_last) {
            self.tickets
                .iter_mut()
                .for_each(|known| known.is_good &= !is_unsold(known));
        } else {
            self.lease = Some(Lease {
                order,
                until_ms,
                reported,
            });
        }
    }
}
