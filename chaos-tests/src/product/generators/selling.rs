//! Generators for holds, orders, payments and counter sales.

use onsale_core::hold_request::HoldLine;
use onsale_core::ids::{BuyerId, HoldId, OrderId};
use onsale_core::orders::{ChargeName, Deal, Dispute, DisputeStage, Money, OutsideKind, OutsideRefund};
use onsale_core::outcome::SeatRuns;
use onsale_core::price::{PurchaseOptions, TicketChoice};
use onsale_domain::box_office::{CounterRefund, RefundTerms};
use onsale_domain::command::{Command, Service};
use onsale_domain::exchanges::make_deal::{CounterExchange, MakeDeal, Payer};
use onsale_domain::holds::ChangeHold;
use onsale_domain::holds::buyer_limits::{BuyerCheck, EmailTags};
use onsale_domain::holds::cart::CounterCart;
use onsale_domain::money::Creditor;
use onsale_domain::orders::PaymentTask;
use onsale_domain::payments::PaymentNote;
use onsale_domain::payments::slow::Transfer;

use super::Generator;
use crate::product::draw::{Draw, cart, charge, provider, reference, standing, word};
use crate::product::oracle::Intent;

#[rustfmt::skip] // A table.
pub(crate) const GENERATORS: &[Generator] = &[
    (12, |d| d.confirm(d.place_hold(&d.options())?).map(drop)),
    (8, pay_online),
    (3, pay_within_limit),
    (8, sell_at_counter),
    (1, join_group),
    (1, change_hold),
    (1, |d| d.send(Command::ExtendHold { hold: d.hold()?, ttl_ms: 4_000 })),
    (1, |d| d.send(Command::ReleaseHold { hold: d.hold()? })),
    (1, |d| d.send(Command::ExpireHolds)),
    (2, |d| d.send(Command::CancelOrder { order: d.order()? })),
    (3, |d| d.send(Service::ReturnTickets { order: d.order()?, places: d.places(), refund_least: 0 })),
    (3, |d| d.send(Service::TakeBack { order: d.order()?, places: d.places() })),
    (1, |d| d.send(Service::VoidTickets { order: d.order()?, places: d.places() })),
    (1, |d| d.send(Service::RefundAmount { order: d.order()?, amount: 300, refuses_repeat: d.one_in(2) })),
    (4, refund_at_counter),
    (2, exchange_at_counter),
    (2, pay_debt),
    (1, resell),
    (1, spend_voucher),
    (1, lease),
    (8, answer_as_provider),
    (1, stray_charge),
    (3, reverse_charge),
];

fn pay_online(d: &Draw<'_>) -> Option<()> {
    let (hold, order) = (d.place_hold(&d.options())?, OrderId(d.id()));
    d.send(Service::DescribeCheckout {
        order,
        hold: Some(hold),
        contact: Some(d.person()),
        holders: d.answers(),
        group: 0,
    })?;
    d.send(Command::StartPayment { hold, order, provider: provider() })
}

/// Checks out under an inbox that all such buyers share, so that they reach its limit and replace each other.
fn pay_within_limit(d: &Draw<'_>) -> Option<()> {
    use BuyerCheck::{ReplaceUnpaid, Unverified, Verified};
    let (hold, order) = (d.place_hold(&d.options())?, OrderId(d.id()));
    let (mut rules, mut contact) = (d.sale.rules().clone(), d.person());
    rules.buyer_limit = 4;
    d.send(Command::SetRules(Box::new(rules)))?;
    std::sync::Arc::make_mut(&mut contact).tags.mailbox = 77;
    let email = EmailTags::from(&contact.tags);
    d.send(Service::DropUsedDiscounts { hold, email, used_elsewhere: Vec::from_iter(d.one_in(4).then_some(0)) })?;
    d.send(Service::DescribeBuyer {
        order,
        hold: Some(hold),
        contact,
        holders: Vec::new(),
        group: 0,
        check: d.pick([Unverified, Verified, ReplaceUnpaid])?,
        is_transfer: false,
    })?;
    d.send(Command::StartPayment { hold, order, provider: provider() })
}

/// Carries out a task that the leader would take to the payment provider.
#[rustfmt::skip] // A table.
fn answer_as_provider(d: &Draw<'_>) -> Option<()> {
    match d.pick(d.sale.payments_due(u64::MAX, 8, |_, _| true))? {
        PaymentTask::Poll { order, provider, .. } => match d.below(8) {
            0 => d.send(Command::ClosePayment { order, provider }),
            1 => d.send(Service::NotePayment { order, provider, note: PaymentNote::refused("declined") }),
            _ => d.record_charge(order, d.sale.payment(order)?.money),
        },
        PaymentTask::Refund { order, provider, reference, number, .. } => {
            let charge = ChargeName { provider, reference };
            let (reason, request_id) = ("no funds".to_owned(), String::new());
            match d.below(4) {
                0 => d.send(Service::DelayRefund { order, charge, number, reason, request_id }),
                1 => {
                    d.send(Service::StopRefund { order, charge: charge.clone(), number, reason, request_id })?;
                    d.send(Service::RetryRefund { order, charge })
                }
                _ => d.send(Command::RecordRefund { order, charge: Box::new(charge), number, is_done: !d.one_in(5) }),
            }
        }
    }
}

fn stray_charge(d: &Draw<'_>) -> Option<()> {
    let (order, charge) = (OrderId(d.id()), charge());
    d.record_charge(order, Money::new("EUR", 900))?;
    if d.one_in(2) {
        let reference = charge.reference;
        return d.send(Command::RefundCharge { order, reference });
    }
    d.send(Service::RecordManualRefund {
        order,
        charge,
        amount: 0,
        reference: "by hand".into(),
        at_provider: false,
        force: false,
    })
}

/// Disputes a charge, refunds it in the provider's dashboard, or reports what a comparison finds.
fn reverse_charge(d: &Draw<'_>) -> Option<()> {
    let payment = d.pick(d.sale.orders().filter_map(|it| d.sale.payment(it.id)))?;
    let (order, amount) = (payment.order, payment.money.amount);
    if d.one_in(3) {
        if d.one_in(2) {
            let (number, amount) = (d.pick([0, 1])?, d.pick([amount, amount / 2])?);
            d.send(Service::RecordPlatformFee { order, charge: charge(), amount: amount / 10 })?;
            return d.send(Service::RecordLostRefund { order, charge: charge(), number, amount });
        }
        let refund = OutsideRefund {
            reference: format!("dashboard {}", d.below(2)),
            amount: d.pick([amount, amount / 2])?,
            kind: OutsideKind::Reversal,
            has_failed: false,
        };
        return d.send(Service::RecordOutsideRefund { order, charge: charge(), refund });
    }
    let amount = d.pick([amount, amount / 2])?;
    for stage in [DisputeStage::Open, d.pick([DisputeStage::Won, DisputeStage::Lost])?] {
        let dispute = Dispute { stage, amount, fee: 150 };
        d.send(Service::RecordDispute { order, charge: charge(), dispute })?;
    }
    Some(())
}

fn change_hold(d: &Draw<'_>) -> Option<()> {
    let hold = d.place_hold(&d.options())?;
    d.send(Command::ChangeHold(ChangeHold {
        hold,
        lines: &[HoldLine::General { section: 1, quantity: 3 }],
        seats: &[],
        sections: &[],
        options: Some(&d.options()),
        by_post: false,
    }))?;
    let seats = SeatRuns::One(standing(1));
    d.send(Command::ReleaseSeats { hold, seats })?;
    d.confirm(hold).map(drop)
}

fn join_group(d: &Draw<'_>) -> Option<()> {
    let options =
        PurchaseOptions { tickets: vec![TicketChoice { kind: word("group"), count: 1 }], ..PurchaseOptions::default() };
    let hold = HoldId(d.id());
    d.hold_seats(hold, standing(1), &options)?;
    let (order, name) = (d.confirm(hold)?, "choir".to_owned());
    d.send(Service::JoinGroup { order, name })
}

fn sell_at_counter(d: &Draw<'_>) -> Option<()> {
    let hold = HoldId(d.id());
    let cart = Box::new(CounterCart { options: d.options(), ..cart(d.seats()) });
    d.send(Service::HoldAtCounter { hold, cart })?;
    if d.one_in(4) {
        d.send(Service::ReserveHold { hold, until_ms: d.now_ms + 3_000, contact: d.person() })?;
    }
    d.send(Service::SellAtCounter {
        hold,
        order: OrderId(d.id()),
        payment: reference(),
        contact: None,
        tender: d.tender(),
        voucher: None,
    })
}

fn refund_at_counter(d: &Draw<'_>) -> Option<()> {
    let order = d.order()?;
    let ask = Box::new(CounterRefund {
        order,
        places: d.places(),
        terms: d.pick([RefundTerms::Void, RefundTerms::Policy, RefundTerms::Full])?,
        difference: None,
        note: None,
        tender: d.tender(),
    });
    d.send(Service::RefundAtCounter { params: ask })?;
    let (index, note) = (None, Some(d.person()));
    d.send(Service::NoteReversal { order, index, note })
}

fn exchange_at_counter(d: &Draw<'_>) -> Option<()> {
    let ticket = d.ticket()?;
    let ask = Box::new(CounterExchange {
        order: ticket.order,
        places: vec![ticket.number.place],
        new_order: OrderId(d.id()),
        seats: vec![d.single_seat()],
        takes_house_seats: false,
        is_overridden: d.one_in(2),
        difference: None,
        payment: reference(),
        note: None,
        tender: d.tender(),
    });
    d.send(Service::ExchangeAtCounter { params: ask })
}

fn pay_debt(d: &Draw<'_>) -> Option<()> {
    let debts = d.sale.orders().map(|it| (it.id, d.sale.debt(Creditor::Buyer { order: it.id })));
    let (order, amount) = d.pick(debts.filter(|(_, amount)| *amount > 0))?;
    if d.one_in(2) {
        return d.send(Service::PayOut { order, amount, tender: d.tender() });
    }
    let debts = vec![(Creditor::Buyer { order }, amount)];
    d.send(Service::SettleDebts { debts })
}

fn resell(d: &Draw<'_>) -> Option<()> {
    let (offered, price) = (d.ticket()?, 2_500);
    let ticket = offered.number;
    d.send(Service::OfferTicket { order: offered.order, place: ticket.place, price: Some(price) })?;
    // The deal's buyer is named after its hold. A party of the waiting list may get the first turn at the offer.
    let parties = d.sale.waitlist_places().map(|it| HoldId(it.party.buyer.0));
    let hold = d.pick(parties).filter(|_| d.one_in(2)).unwrap_or_else(|| HoldId(d.id()));
    make_deal(d, hold, Deal::Resale { ticket, price })
}

fn spend_voucher(d: &Draw<'_>) -> Option<()> {
    let key = d.id();
    d.send(Service::RecordTransfer {
        reference: format!("{key:x}"),
        transfer: Transfer::VoucherSold { key, provider: None },
        amount: 1_000,
    })?;
    make_deal(d, d.place_hold(&d.options())?, Deal::Voucher { key })
}

fn make_deal(d: &Draw<'_>, hold: HoldId, deal: Deal) -> Option<()> {
    let payer = Payer::Partner { reference: reference(), most: 100_000 };
    let ask = MakeDeal { order: OrderId(d.id()), hold, buyer: BuyerId(hold.0), deal, payer };
    if let Deal::Resale { ticket, .. } = ask.deal {
        d.intend(Intent::Resale(ask.order, d.sale.nth_order(ticket.order)?));
    }
    d.send(Service::MakeDeal { params: ask })
}

#[rustfmt::skip] // A table.
fn lease(d: &Draw<'_>) -> Option<()> {
    let order = OrderId(d.id());
    d.send(Service::LeaseSeats { order, seats: vec![standing(3)], until_ms: d.now_ms })?;
    d.send(Service::ReportLease { order, sold: vec![0], is_last: d.one_in(2) })?;
    d.send(Service::EndLease { order, unreported: 2 })
}
