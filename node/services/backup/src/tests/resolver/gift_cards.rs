//! Tests gift cards across actors and restores. Event 1 sells a card worth 50, and tickets of events 2 and 3 cost 30.

use onsale_core::ids::{BuyerId, SaleId};
use onsale_core::orders::{ChargeName, Deal, Dispute, DisputeStage, Money, PriceList};
use onsale_core::payment_reference::PaymentReference;
use onsale_core::price::{List, ShortString};
use onsale_core::rejection::Rejection;
use onsale_domain::exchanges::make_deal::{MakeDeal, Payer};
use onsale_domain::money::gift_cards::{FindCards, Issue};
use onsale_domain::money::ledger::Account;
use onsale_domain::sale::after_sale::voucher_key;
use onsale_domain::sale::organiser::Query as _;

use super::*;

/// Each event's hold and order have the event's number as their ID.
#[derive(Clone)]
struct Theatre {
    sales: Sales,
    card: u128,
}

const SECOND: u128 = 7;

fn organiser() -> SaleId {
    SaleId::of_organiser("Opera")
}

fn charge() -> Box<ChargeName> {
    Box::new(ChargeName {
        provider: ShortString::new("card").unwrap(),
        reference: PaymentReference::new(b"charge").unwrap(),
    })
}

impl Theatre {
    fn new() -> Theatre {
        let mut theatre = Theatre { sales: open_sales(), card: 0 };
        let mut actor = Sale::named_organiser("Opera", 1).unwrap();
        advance_clock(&mut actor, START_MS);
        theatre.sales.insert(organiser(), actor);
        for (event, price) in [(1, 50), (2, 30), (3, 30)] {
            let (list, source) = (List::plain(&[price]), String::new());
            theatre.send(SaleId(event), Command::SetPrices(Arc::new(PriceList { list, source }))).unwrap();
        }
        let sell = Service::IssueGiftCards { organiser: organiser(), secret: [1; 32], issue: Issue::Sell };
        theatre.send(SaleId(1), sell).unwrap();
        theatre
    }

    fn with_card() -> Theatre {
        let mut theatre = Theatre::new();
        let (order, provider) = (OrderId(1), charge().provider);
        theatre.send(SaleId(1), hold(1, 0)).unwrap();
        theatre.send(SaleId(1), Command::StartPayment { hold: HoldId(1), order, provider }).unwrap();
        theatre.pay(SaleId(1), 50);
        let seller = &theatre.sales[&SaleId(1)];
        let (code, _) = seller.sold_gift_card(&seller.tickets(order).unwrap()[0]).unwrap();
        theatre.card = voucher_key(&code);
        theatre
    }

    /// Repeats a command while it is pending.
    fn send<'a>(&mut self, event: SaleId, command: impl Into<Command<'a>>) -> Result<(), Rejection> {
        let command = command.into();
        for _ in 0..3 {
            let outcome = apply(self.sales.get_mut(&event).unwrap(), PartnerId(0), command.clone());
            deliver_all(&mut self.sales);
            match outcome {
                Outcome::Rejected(rejection) if rejection.is_pending() => {}
                Outcome::Rejected(rejection) => return Err(rejection),
                Outcome::Done(_) => return Ok(()),
            }
        }
        panic!("the organiser does not answer");
    }

    /// Starts an order for which the card pays `amount_max`, and a provider any rest.
    fn spend(&mut self, event: SaleId, amount_max: i64) -> Result<(), Rejection> {
        let _exists = self.send(event, hold(event.0.into(), 0));
        let (hold, order, card) = (HoldId(event.0.into()), OrderId(event.0.into()), self.card);
        self.send(
            event,
            Service::ReserveGiftCard { hold, order, organiser: organiser(), card, amount_max, further: Vec::new() },
        )?;
        let payer = Payer::Provider { provider: charge().provider };
        let ask = MakeDeal { order, hold, buyer: BuyerId(0), deal: Deal::Voucher { key: card }, payer };
        self.send(event, Service::MakeDeal { params: ask })
    }

    fn pay(&mut self, event: SaleId, amount: i64) {
        let (order, money) = (OrderId(event.0.into()), Money::new("EUR", amount));
        self.send(event, Command::RecordCharge { order, charge: charge(), money, is_open: false }).unwrap();
    }

    fn refund(&mut self, event: SaleId) -> Result<(), Rejection> {
        self.send(event, Service::TakeBack { order: OrderId(event.0.into()), places: Vec::new() })
    }

    /// Withdraws from the card's purchase in the belief that it has `balance`, and returns the money that is kept.
    fn withdraw(&mut self, balance: i64) -> Result<i64, Rejection> {
        let (order, balances) = (OrderId(1), vec![(self.card, balance)]);
        self.send(SaleId(1), Service::WithdrawOrder { order, until_ms: u64::MAX, balances, refund_least: 0 })?;
        Ok(self.sales[&SaleId(1)].retained_amount(order))
    }

    /// Restores one event to an earlier state.
    fn rewind(&mut self, event: SaleId, point: &Sale) {
        let (mut state, last) = (point.export(), &self.sales[&event]);
        let epoch = last.protocol().serial.epoch.max(NOW_MS) + 1;
        crate::rewind::extensions::rewind(&mut state.extensions, last.extensions(), &mut Default::default());
        self.sales.insert(event, Sale::restore(state).unwrap());
        resolve_sales(&mut self.sales, 0, epoch).unwrap();
    }

    /// Adds a second card, which is worth 15.
    fn with_two_cards() -> Theatre {
        let mut theatre = Theatre::with_card();
        let transfer = onsale_domain::payments::slow::Transfer::VoucherSold { key: SECOND, provider: None };
        theatre.send(SaleId(3), Service::RecordTransfer { reference: "voucher".into(), transfer, amount: 15 }).unwrap();
        let issue = Issue::Convert { vouchers: vec![SECOND] };
        theatre.send(SaleId(3), Service::IssueGiftCards { organiser: organiser(), secret: [3; 32], issue }).unwrap();
        theatre
    }

    /// Starts the order of event 2, for which the first card pays 10, and the second this much.
    fn spend_both(&mut self, second: i64) -> Result<(), Rejection> {
        let _exists = self.send(SaleId(2), hold(2, 0));
        let (hold, order, card, organiser) = (HoldId(2), OrderId(2), self.card, organiser());
        // A card that is named twice pays once.
        let further = vec![(card, 10), (SECOND, second)];
        self.send(SaleId(2), Service::ReserveGiftCard { hold, order, organiser, card, amount_max: 10, further })?;
        let payer = Payer::Provider { provider: charge().provider };
        let ask = MakeDeal { order, hold, buyer: BuyerId(0), deal: Deal::Voucher { key: card }, payer };
        self.send(SaleId(2), Service::MakeDeal { params: ask })
    }

    fn both_available(&self) -> [i64; 2] {
        [self.card, SECOND].map(|card| self.available_on(card))
    }

    fn available(&self) -> i64 {
        self.available_on(self.card)
    }

    fn available_on(&self, card: u128) -> i64 {
        let query = FindCards { is_test: false, keys: vec![card] };
        let cards = query.run(self.sales[&organiser()].organiser().unwrap());
        cards[0].as_ref().map_or(0, |it| it.available())
    }

    /// Returns the credit of the voucher account in all events, after checking the invariants.
    fn liability(&self) -> i64 {
        paid(&self.sales);
        let legs = self.sales.values().flat_map(|it| it.ledger().balances());
        legs.filter(|it| it.account == Account::Vouchers).map(|it| -it.amount).sum()
    }
}

#[test]
fn expired_transfer_reserves_its_card_again_unless_that_was_spent() {
    use onsale_domain::event::policy::{BankTransferPolicy, Policy};

    for is_spent in [false, true] {
        let mut theatre = Theatre::with_card();
        let bank_transfer = Some(BankTransferPolicy { within_ms: 60_000, ..BankTransferPolicy::default() });
        theatre
            .send(SaleId(2), Service::SetPolicy { policy: Arc::new(Policy { bank_transfer, ..Policy::default() }) })
            .unwrap();
        theatre.send(SaleId(2), hold(2, 0)).unwrap();
        let (hold, order, card) = (HoldId(2), OrderId(2), theatre.card);
        theatre
            .send(
                SaleId(2),
                Service::ReserveGiftCard {
                    hold,
                    order,
                    organiser: organiser(),
                    card,
                    amount_max: 25,
                    further: Vec::new(),
                },
            )
            .unwrap();
        let provider = ShortString::new(onsale_core::orders::Payment::BANK_TRANSFER).unwrap();
        let (deal, payer) = (Deal::Voucher { key: card }, Payer::Provider { provider });
        theatre
            .send(SaleId(2), Service::MakeDeal { params: MakeDeal { order, hold, buyer: BuyerId(0), deal, payer } })
            .unwrap();
        advance_clock(theatre.sales.get_mut(&SaleId(2)).unwrap(), START_MS + 86_400_000);
        theatre.send(SaleId(2), Command::ExpireHolds).unwrap();
        if is_spent {
            theatre.spend(SaleId(3), 30).unwrap();
        }

        let reopen = || Service::ReopenTransfer { order, bookings: vec![(0, 5)] };
        theatre.send(SaleId(2), reopen()).unwrap();
        assert_eq!(theatre.send(SaleId(2), reopen()).is_err(), is_spent);
        let (charge, money) = (Box::new(ChargeName { provider, ..*charge() }), Money::new("EUR", 5));
        theatre.send(SaleId(2), Command::RecordCharge { order, charge, money, is_open: false }).unwrap();
        assert_eq!(paid(&theatre.sales), if is_spent { [1, 3] } else { [1, 2] });
        assert_eq!(theatre.available(), if is_spent { 20 } else { 25 });
    }
}

#[test]
fn two_cards_pay_together_and_each_gets_back_only_its_part() {
    let mut theatre = Theatre::with_two_cards();
    assert_eq!(theatre.spend_both(16), Err(Rejection::UnknownVoucher));
    assert_eq!(theatre.both_available(), [50, 15]);
    theatre.spend_both(15).unwrap();
    assert_eq!(theatre.both_available(), [40, 0]);
    theatre.pay(SaleId(2), 5);
    assert_eq!((paid(&theatre.sales), theatre.liability()), (vec![1, 2], 40));

    // The provider gets its 5 first, and then the last card its 15.
    let goodwill = Service::RefundAmount { order: OrderId(2), amount: 22, refuses_repeat: false };
    theatre.send(SaleId(2), goodwill).unwrap();
    assert_eq!(theatre.both_available(), [42, 15]);
    theatre.refund(SaleId(2)).unwrap();
    assert_eq!((theatre.both_available(), theatre.liability()), ([50, 15], 65));
}

#[test]
fn order_fails_if_one_of_its_cards_is_blocked_before_the_rest_is_paid() {
    let mut theatre = Theatre::with_two_cards();
    theatre.sales.get_mut(&organiser()).unwrap().raise_level(HIGHEST);
    theatre.spend_both(15).unwrap();
    theatre.send(organiser(), Service::BlockGiftCard { is_test: false, number: 2, is_blocked: true }).unwrap();
    theatre.pay(SaleId(2), 5);
    assert_eq!((paid(&theatre.sales), theatre.liability()), (vec![1], 65));
    advance_clock(theatre.sales.get_mut(&SaleId(2)).unwrap(), START_MS + 86_400_000);
    theatre.send(SaleId(2), Command::ExpireHolds).unwrap();
    assert_eq!(theatre.both_available(), [50, 15]);
}

#[test]
fn reinstated_checkout_gets_all_of_its_cards_back() {
    let mut theatre = Theatre::with_two_cards();
    let (base, mut last) = (pack(&theatre.sales), theatre.clone());
    last.spend_both(15).unwrap();
    theatre.sales.insert(organiser(), last.sales[&organiser()].clone());
    resolve_sales(&mut theatre.sales, 0, NOW_MS).unwrap();
    assert_eq!(theatre.both_available(), [50, 15]);
    reinstate(&mut theatre.sales, &base, &pack(&last.sales), &[1, 2, 3, 1, 2, 3]);
    for event in 1..=3 {
        theatre.send(SaleId(event), Service::Resolve { epoch: 2 * NOW_MS, since_ms: 0 }).unwrap();
    }
    theatre.pay(SaleId(2), 5);
    assert_eq!((theatre.both_available(), theatre.liability()), ([40, 0], 40));
}

#[test]
fn recipient_gets_one_email_when_it_is_due_unless_refunded_or_erased() {
    use onsale_domain::orders::outbox::OutboxTopic;
    use onsale_domain::orders::vault::{Envelope, Tags};

    const DUE_MS: u64 = START_MS + 86_400_000;
    let (seller, order) = (SaleId(1), OrderId(1));
    let tags = Tags { mail: 9, sends_at_ms: Some(DUE_MS), ..Tags::default() };
    let recipient = Arc::new(Envelope { master: 1, key: vec![1], sealed: vec![2], fingerprint: 3, tags });
    let describe = |id: u128| Service::DescribeCheckout {
        order: OrderId(id),
        hold: Some(HoldId(id)),
        contact: None,
        holders: vec![(0, Arc::clone(&recipient))],
        group: 0,
    };
    let mut bought = Theatre::new();
    // The dispatcher does this on a node. An event without a destination writes nothing to its outbox.
    bought.send(seller, Service::SetDefaultEmail { destination: "mail".into() }).unwrap();
    bought.send(SaleId(2), hold(2, 0)).unwrap();
    assert_eq!(bought.send(SaleId(2), describe(2)), Err(Rejection::NotForGiftCards));
    bought.send(seller, hold(1, 0)).unwrap();
    bought.send(seller, describe(1)).unwrap();
    bought.send(seller, Command::StartPayment { hold: HoldId(1), order, provider: charge().provider }).unwrap();
    bought.pay(seller, 50);

    // Restarts the event, sweeps twice at this time, and counts the emails that have an addressee.
    let emails = |theatre: &mut Theatre, at_ms: u64| {
        let mut sale = Sale::restore(theatre.sales[&seller].export()).unwrap();
        advance_clock(&mut sale, at_ms);
        run(&mut sale, Service::SweepOrders);
        run(&mut sale, Service::SweepOrders);
        let entries = (0..sale.outbox_len()).filter_map(|number| sale.outbox_entry(number));
        let count = entries
            .filter(|it| it.topic == OutboxTopic::GiftCardSent { place: 0 } && sale.guest(*it).is_some())
            .count();
        theatre.sales.insert(seller, sale);
        count
    };
    let (mut refunded, mut erased) = (bought.clone(), bought.clone());
    assert!(bought.sales[&seller].is_sweep_due(DUE_MS));
    assert_eq!([DUE_MS - 1, DUE_MS, DUE_MS + 1].map(|at_ms| emails(&mut bought, at_ms)), [0, 1, 1]);
    refunded.refund(seller).unwrap();
    assert_eq!(emails(&mut refunded, DUE_MS), 0);
    let numbers = Vec::from_iter(erased.sales[&seller].vault().tagged(9, 0));
    erased.send(seller, Service::EraseEnvelopes { numbers }).unwrap();
    assert!(!erased.sales[&seller].is_sweep_due(DUE_MS));
    assert_eq!(emails(&mut erased, DUE_MS), 0);
}

#[test]
fn reservation_keeps_others_out_until_its_hold_expires() {
    let mut theatre = Theatre::with_card();
    theatre.spend(SaleId(2), 25).unwrap();
    assert_eq!(theatre.spend(SaleId(3), 30), Err(Rejection::UnknownVoucher));
    assert_eq!(theatre.refund(SaleId(1)), Err(Rejection::GiftCardSpent));
    advance_clock(theatre.sales.get_mut(&SaleId(2)).unwrap(), START_MS + 86_400_000);
    theatre.send(SaleId(2), Command::ExpireHolds).unwrap();
    theatre.spend(SaleId(3), 30).unwrap();
    theatre.pay(SaleId(2), 5);
    assert_eq!(paid(&theatre.sales), [1, 3]);
    assert_eq!((theatre.available(), theatre.liability()), (20, 20));
}

#[test]
fn chargeback_of_a_spent_card_is_written_off_and_later_refunds_do_not_revive_it() {
    let mut theatre = Theatre::with_card();
    theatre.spend(SaleId(2), 30).unwrap();
    for stage in [DisputeStage::Open, DisputeStage::Lost] {
        let dispute = Dispute { stage, amount: 50, fee: 0 };
        theatre.send(SaleId(1), Service::RecordDispute { order: OrderId(1), charge: *charge(), dispute }).unwrap();
        assert_eq!(theatre.spend(SaleId(3), 10), Err(Rejection::UnknownVoucher));
    }
    assert_eq!((theatre.available(), theatre.liability()), (0, 0));
    theatre.refund(SaleId(2)).unwrap();
    assert_eq!((theatre.available(), theatre.liability()), (0, 0));
}

#[test]
fn tickets_do_not_admit_while_the_money_for_their_card_is_gone() {
    let mut theatre = Theatre::with_card();
    theatre.sales.get_mut(&organiser()).unwrap().raise_level(HIGHEST);
    theatre.spend(SaleId(2), 30).unwrap();
    theatre.spend(SaleId(3), 10).unwrap();
    theatre.pay(SaleId(3), 20);
    let admits = |theatre: &Theatre| {
        let ticket = onsale_core::ticket::TicketNumber { order: 0, place: 0 };
        [2, 3].map(|event| theatre.sales[&SaleId(event)].valid_ticket(ticket, 0).is_ok())
    };
    let dispute = |theatre: &mut Theatre, stage| {
        let dispute = Dispute { stage, amount: 50, fee: 0 };
        theatre.send(SaleId(1), Service::RecordDispute { order: OrderId(1), charge: *charge(), dispute }).unwrap();
        admits(theatre)
    };
    let point = theatre.sales[&SaleId(2)].clone();
    assert_eq!(dispute(&mut theatre, DisputeStage::Open), [false; 2]);
    assert_eq!(dispute(&mut theatre.clone(), DisputeStage::Won), [true; 2]);
    assert_eq!(dispute(&mut theatre, DisputeStage::Lost), [false; 2]);
    theatre.rewind(SaleId(2), &point);
    assert_eq!(admits(&theatre), [false; 2]);
    for is_honoured in [true, false] {
        theatre.send(organiser(), Service::HonourGiftCard { is_test: false, number: 1, is_honoured }).unwrap();
        assert_eq!(admits(&theatre), [is_honoured; 2]);
    }
    theatre.refund(SaleId(2)).unwrap();
    assert_eq!((admits(&theatre), theatre.available(), theatre.liability()), ([false; 2], 0, 0));
}

#[test]
fn withdrawal_refunds_nothing_that_is_reserved_or_spent() {
    let mut theatre = Theatre::with_card();
    theatre.spend(SaleId(2), 25).unwrap();
    assert_eq!(theatre.withdraw(50), Err(Rejection::GiftCardSpent));
    assert_eq!(theatre.withdraw(25), Ok(25));
    assert_eq!(theatre.spend(SaleId(3), 10), Err(Rejection::UnknownVoucher));
    theatre.pay(SaleId(2), 5);
    assert_eq!((paid(&theatre.sales), theatre.available(), theatre.liability()), (vec![2], 0, 0));
    assert_eq!(theatre.withdraw(50), Ok(25));
}

#[test]
fn withdrawal_does_not_shield_a_cards_tickets_from_a_dispute() {
    let mut theatre = Theatre::with_card();
    theatre.sales.get_mut(&organiser()).unwrap().raise_level(HIGHEST);
    theatre.spend(SaleId(2), 30).unwrap();
    assert_eq!(theatre.withdraw(20), Ok(30));
    let admits = |theatre: &Theatre| {
        let ticket = onsale_core::ticket::TicketNumber { order: 0, place: 0 };
        theatre.sales[&SaleId(2)].valid_ticket(ticket, 0).is_ok()
    };
    let dispute = |theatre: &mut Theatre, stage| {
        let dispute = Dispute { stage, amount: 50, fee: 0 };
        theatre.send(SaleId(1), Service::RecordDispute { order: OrderId(1), charge: *charge(), dispute }).unwrap();
        admits(theatre)
    };
    assert!(admits(&theatre));
    assert!(!dispute(&mut theatre, DisputeStage::Open));
    assert!(dispute(&mut theatre.clone(), DisputeStage::Won));
    assert!(!dispute(&mut theatre, DisputeStage::Lost));
    theatre.refund(SaleId(2)).unwrap();
    assert_eq!((theatre.available(), theatre.liability()), (0, 0));
}

#[test]
fn chargeback_takes_back_the_card_of_a_refund() {
    let mut theatre = Theatre::with_card();
    theatre.spend(SaleId(2), 10).unwrap();
    theatre.pay(SaleId(2), 20);
    let (order, issue) = (OrderId(2), Issue::Prepare);
    theatre.send(SaleId(2), Service::IssueGiftCards { organiser: organiser(), secret: [2; 32], issue }).unwrap();
    theatre.send(SaleId(2), Service::RefundToGiftCard { order, places: Vec::new() }).unwrap();
    assert_eq!((theatre.available(), theatre.liability()), (50, 70));
    let dispute = Dispute { stage: DisputeStage::Lost, amount: 20, fee: 0 };
    theatre.send(SaleId(2), Service::RecordDispute { order, charge: *charge(), dispute }).unwrap();
    assert_eq!((theatre.available(), theatre.liability()), (50, 50));
}

#[test]
fn blocked_card_pays_for_no_open_order_and_keeps_its_refund() {
    let mut theatre = Theatre::with_card();
    theatre.sales.get_mut(&organiser()).unwrap().raise_level(HIGHEST);
    theatre.spend(SaleId(2), 25).unwrap();
    theatre.pay(SaleId(2), 5);
    theatre.spend(SaleId(3), 10).unwrap();
    theatre.send(organiser(), Service::BlockGiftCard { is_test: false, number: 1, is_blocked: true }).unwrap();
    theatre.pay(SaleId(3), 20);
    assert_eq!((paid(&theatre.sales), theatre.sales[&SaleId(3)].payment_counts().owing), (vec![1, 2], 1));
    let (hold, order, card) = (HoldId(3), OrderId(4), theatre.card);
    let reserve =
        Service::ReserveGiftCard { hold, order, organiser: organiser(), card, amount_max: 10, further: Vec::new() };
    assert_eq!(theatre.send(SaleId(3), reserve), Err(Rejection::UnknownVoucher));
    let void = Service::VoidTickets { order: OrderId(1), places: Vec::new() };
    assert_eq!(theatre.send(SaleId(1), void), Err(Rejection::GiftCardSpent));
    theatre.refund(SaleId(2)).unwrap();
    assert_eq!((theatre.available(), theatre.liability()), (50, 50));
}

#[test]
fn spent_money_stays_spent_whichever_log_loses_it() {
    let before = Theatre::with_card();
    for lost in [SaleId(2), organiser()] {
        let mut theatre = before.clone();
        theatre.spend(SaleId(2), 30).unwrap();
        theatre.sales.insert(lost, before.sales[&lost].clone());
        resolve_sales(&mut theatre.sales, START_MS, NOW_MS).unwrap();
        assert_eq!(theatre.available(), 20, "{lost:?}");
    }
}

#[test]
fn restore_offers_no_spent_money_and_reinstating_brings_the_balance_back() {
    let mut last = Theatre::with_card();
    let mut points = vec![Theatre::new(), last.clone()];
    last.spend(SaleId(2), 30).unwrap();
    points.push(last.clone());
    last.refund(SaleId(2)).unwrap();
    last.spend(SaleId(3), 25).unwrap();
    for (point, available) in points.into_iter().zip([0, 50, 20]) {
        let (base, mut theatre) = (pack(&point.sales), Theatre { card: last.card, ..point });
        theatre.sales.insert(organiser(), last.sales[&organiser()].clone());
        resolve_sales(&mut theatre.sales, 0, NOW_MS).unwrap();
        assert_eq!(theatre.available(), available);
        reinstate(&mut theatre.sales, &base, &pack(&last.sales), &[1, 2, 3, 1, 2, 3]);
        for event in 1..=3 {
            theatre.send(SaleId(event), Service::Resolve { epoch: 2 * NOW_MS, since_ms: 0 }).unwrap();
        }
        assert_eq!(theatre.liability(), 50);
        theatre.pay(SaleId(3), 5);
        assert_eq!(theatre.available(), theatre.liability());
    }
}

#[test]
fn takeover_withdraws_a_grant_that_overlooked_lost_spending() {
    let mut theatre = Theatre::with_card();
    let stale = theatre.sales[&organiser()].clone();
    theatre.spend(SaleId(2), 30).unwrap();
    theatre.sales.insert(organiser(), stale);
    theatre.send(SaleId(3), hold(3, 0)).unwrap();
    let reserve = Service::ReserveGiftCard {
        hold: HoldId(3),
        order: OrderId(3),
        organiser: organiser(),
        card: theatre.card,
        amount_max: 30,
        further: Vec::new(),
    };
    let event = theatre.sales.get_mut(&SaleId(3)).unwrap();
    apply(event, PartnerId(0), reserve.into());
    let request = event.protocol().next_batch(SaleId(3), organiser());

    let actor = theatre.sales.get_mut(&organiser()).unwrap();
    run(actor, request.delivery());
    assert!(actor.protocol().next_batch(organiser(), SaleId(3)).grants_gift_card());
    let events = [1, 2, 3].map(SaleId).into();
    run(actor, Service::ResolveTakeover { epoch: NOW_MS, term: 2, events });
    assert!(!actor.protocol().next_batch(organiser(), SaleId(3)).grants_gift_card());
    deliver_all(&mut theatre.sales);
    assert_eq!(theatre.spend(SaleId(3), 30), Err(Rejection::UnknownVoucher));
    assert_eq!((theatre.available(), theatre.liability()), (20, 20));
}

#[test]
fn voucher_whose_conversion_is_undone_pays_only_its_rest() {
    let mut theatre = Theatre { card: 7, ..Theatre::new() };
    let transfer = onsale_domain::payments::slow::Transfer::VoucherSold { key: 7, provider: None };
    theatre.send(SaleId(2), Service::RecordTransfer { reference: "voucher".into(), transfer, amount: 50 }).unwrap();
    let point = theatre.sales[&SaleId(2)].clone();
    let convert = Service::IssueGiftCards {
        organiser: organiser(),
        secret: [2; 32],
        issue: Issue::Convert { vouchers: vec![7] },
    };
    theatre.send(SaleId(2), convert.clone()).unwrap();
    theatre.spend(SaleId(3), 30).unwrap();
    theatre.rewind(SaleId(2), &point);
    assert_eq!(theatre.sales[&SaleId(2)].spendable(7), 0);
    let payer = Payer::Provider { provider: charge().provider };
    let ask = MakeDeal { order: OrderId(2), hold: HoldId(2), buyer: BuyerId(0), deal: Deal::Voucher { key: 7 }, payer };
    theatre.send(SaleId(2), hold(2, 0)).unwrap();
    assert_eq!(theatre.send(SaleId(2), Service::MakeDeal { params: ask }), Err(Rejection::UnknownVoucher));
    theatre.send(SaleId(2), convert).unwrap();
    assert_eq!((theatre.available(), theatre.liability()), (20, 20));
}

#[test]
fn replaced_code_stays_invalid_after_a_restore() {
    let mut theatre = Theatre::with_card();
    theatre.spend(SaleId(2), 30).unwrap();
    let (point, order) = (theatre.sales[&SaleId(1)].clone(), OrderId(1));
    for _ in 0..2 {
        theatre.send(SaleId(1), Command::ReissueTicket { order, place: 0 }).unwrap();
        theatre.rewind(SaleId(1), &point);
        assert_eq!(theatre.available(), 0);
        let seller = &theatre.sales[&SaleId(1)];
        let (code, _) = seller.sold_gift_card(&seller.tickets(order).unwrap()[0]).unwrap();
        theatre.card = voucher_key(&code);
        assert_eq!((theatre.available(), theatre.liability()), (20, 20));
    }
}
