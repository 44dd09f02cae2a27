//! Bookings on their way from the organiser's bank book to an order.

use onsale_core::ids::{ChannelId, IdempotencyKey, PartnerId};
use onsale_core::outcome::Outcome;
use onsale_core::stored::Stored as _;
use onsale_domain::Sale;
use onsale_domain::command::Request;
use onsale_domain::orders::vault::{Origin, VaultState};
use onsale_domain::payments::slow::transfer::Transfer;
use onsale_domain::reconciliation::bank::{Booking, CHANGED, Reason, Share, Status};

use super::*;

const EVENT: SaleId = SaleId(1);

fn apply(organiser: &mut Sale, command: Service) -> Outcome {
    let request = Request {
        partner: PartnerId(0),
        channel: ChannelId(0),
        key: IdempotencyKey::NONE,
        hash: 0,
        command: command.into(),
    };
    organiser.apply(START_MS, &request, &mut Vec::new())
}

fn write(number: u32, order: OrderId, amount: i64) -> Service {
    let shares = vec![Share { order: (EVENT, order), name: number.to_string(), amount }];
    let booking = Booking { number, id: number.into(), money: euros(amount), shares, ..Booking::default() };
    Service::WriteBookings {
        version: number.into(),
        bookings: vec![booking.into()],
        texts: [(number.into(), email("Ada"))].into(),
    }
}

/// Delivers bookings, and all again as after a restore. Returns whether the order has tickets, the money on the account,
/// the part that is owed back, and whether the last booking was reopened.
fn after(amounts: &[i64]) -> (bool, i64, i64, bool) {
    let (mut shop, _, order) = checkout(POLICY, TRANSFER);
    let (mut organiser, id) = (Sale::named_organiser("Opera", 1).unwrap(), SaleId::of_organiser("Opera"));
    let writes = (0..).zip(amounts).map(|(number, amount)| write(number, order, *amount));
    for command in writes.chain([Service::Resolve { epoch: 1, since_ms: 0 }]) {
        assert!(matches!(apply(&mut organiser, command), Outcome::Done(_)));
    }
    shop.run(organiser.protocol().next_batch(id, EVENT).delivery());
    apply(&mut organiser, shop.sale.protocol().next_batch(EVENT, id).delivery());
    assert_eq!(onsale_domain::sale::invariants::check(&organiser), []);
    let (payment, book) = (payment(&shop, order), &organiser.organiser().unwrap().bank);
    (
        shop.sale.tickets(order).is_ok_and(|it| !it.is_empty()),
        Transfer::of(payment).unwrap().held_in(*b"EUR"),
        payment.charges.iter().map(Charge::owed).sum(),
        book.get(book.count() - 1).unwrap().reason().is_some(),
    )
}

#[test]
fn reversal_cancels_only_tickets_that_are_no_longer_paid_for() {
    const HALF: i64 = PRICE / 2;
    for (amounts, expected) in [
        (&[PRICE][..], (true, PRICE, 0, false)),
        (&[PRICE, -PRICE], (false, 0, 0, false)),
        (&[PRICE, PRICE, -PRICE], (true, PRICE, 0, false)),
        (&[PRICE + 5, -PRICE - 5], (false, 0, 0, false)),
        (&[PRICE + 5, -5], (true, PRICE, 0, false)),
        (&[PRICE, -500], (true, PRICE - 500, 0, false)),
        (&[HALF, HALF, -HALF], (false, HALF, HALF, false)),
        (&[HALF, HALF, -HALF, -HALF], (false, 0, 0, false)),
        (&[HALF, -HALF, HALF], (false, HALF, 0, false)),
        (&[HALF, -PRICE], (false, HALF, 0, true)),
    ] {
        assert_eq!(after(amounts), expected, "{amounts:?}");
    }
}

/// An order that was paid by transfer, and its organiser's book.
struct Paid {
    shop: Shop,
    organiser: Sale,
    order: OrderId,
}

impl Paid {
    fn new(credits: &[i64]) -> Paid {
        let (shop, _, order) = checkout(POLICY, TRANSFER);
        let mut paid = Paid { shop, organiser: Sale::named_organiser("Opera", 1).unwrap(), order };
        paid.organiser.raise_level(crate::policy::shop::NEWEST_LEVEL);
        for (number, amount) in (0..).zip(credits) {
            paid.book(number, *amount, Status::Recorded);
        }
        paid
    }

    fn book(&mut self, number: u32, amount: i64, status: Status) {
        let order = (EVENT, self.order);
        let shares =
            Vec::from_iter((status == Status::Recorded).then(|| Share { order, name: number.to_string(), amount }));
        let (id, money) = (number.into(), euros(amount));
        let booking = Booking { number, id, money, orders: vec![order], shares, status, ..Booking::default() };
        let version = self.organiser.organiser().unwrap().bank.version();
        let write = Service::WriteBookings { version, bookings: vec![booking.into()], texts: Default::default() };
        assert!(matches!(apply(&mut self.organiser, write), Outcome::Done(_)));
        self.deliver();
    }

    fn deliver(&mut self) {
        self.shop.run(self.organiser.protocol().next_batch(SaleId::of_organiser("Opera"), EVENT).delivery());
    }

    fn admits(&self) -> bool {
        self.shop.sale.valid_ticket(onsale_core::ticket::TicketNumber { order: 0, place: 0 }, 0).is_ok()
    }
}

const RETURNED: Status = Status::Open { reason: Reason::Returned };

#[test]
fn undecided_debit_suspends_only_tickets_that_it_leaves_unpaid() {
    const HALF: i64 = PRICE / 2;
    for (credits, debit, reason, admits) in [
        (&[PRICE][..], PRICE, Reason::Returned, false),
        (&[PRICE], PRICE, Reason::Debit, false),
        (&[PRICE], PRICE + 300, Reason::Returned, false),
        (&[HALF, HALF], HALF, Reason::Returned, false),
        (&[PRICE], PRICE, Reason::Duplicate, true),
        (&[PRICE], 500, Reason::Debit, true),
        (&[PRICE + 5], 5, Reason::Debit, true),
        (&[PRICE, PRICE], PRICE, Reason::Returned, true),
    ] {
        let mut paid = Paid::new(credits);
        let postings = paid.shop.sale.ledger().postings_len();
        paid.book(credits.len() as u32, -debit, Status::Open { reason });
        assert_eq!([paid.admits(), !paid.shop.sale.is_disputed(paid.order)], [admits; 2], "{credits:?} {debit}");
        assert_eq!(paid.shop.sale.ledger().postings_len(), postings);
    }
}

#[test]
fn suspension_follows_the_decision_and_the_money() {
    let mut paid = Paid::new(&[PRICE]);
    for (status, admits) in [(RETURNED, false), (Status::Dismissed, true), (RETURNED, false)] {
        paid.book(1, -PRICE, status);
        assert_eq!(paid.admits(), admits);
    }
    let order = paid.order;
    assert_eq!(paid.shop.apply(Service::TakeBack { order, places: Vec::new() }), Err(Rejection::OrderDisputed));
    paid.book(2, PRICE, Status::Recorded);
    assert!(paid.admits());

    // Staff take the second payment for an excess.
    let payment = payment(&paid.shop, order);
    let charge = ChargeName { provider: payment.provider, reference: payment.charges[1].reference.clone() };
    let (amount, reference) = (PRICE, "excess".to_owned());
    paid.shop.run(Service::RecordManualRefund { order, charge, amount, reference, at_provider: false, force: false });
    assert!(!paid.admits());
}

#[test]
fn suspension_ends_if_the_book_has_lost_its_debit() {
    let mut paid = Paid::new(&[PRICE]);
    let before = paid.organiser.clone();
    paid.book(1, -PRICE, RETURNED);
    paid.organiser = before;
    let resolve = || Service::Resolve { epoch: START_MS, since_ms: 0 };
    apply(&mut paid.organiser, resolve());
    paid.shop.run(resolve());
    apply(&mut paid.organiser, paid.shop.sale.protocol().next_batch(EVENT, SaleId::of_organiser("Opera")).delivery());
    paid.deliver();
    assert!(paid.admits());
}

#[test]
fn text_of_a_booking_is_erased_after_60_days() {
    let mut organiser = Sale::named_organiser("Opera", 1).unwrap();
    apply(&mut organiser, write(0, OrderId(1), 5));
    let [early, numbers] = [59, 60].map(|days| organiser.expired_booking_texts(START_MS + days * DAY_MS));
    assert_eq!((early.len(), numbers.len()), (0, 1));
    apply(&mut organiser, Service::EraseEnvelopes { numbers });
    assert_eq!(organiser.vault().live_count(), 0);
}

#[test]
fn text_of_a_booking_keeps_its_bytes() {
    let mut organiser = Sale::named_organiser("Opera", 1).unwrap();
    apply(&mut organiser, write(0, OrderId(1), 5));
    let origin = organiser.vault().get(0).unwrap().origin;
    let Origin::Booking { id } = origin else {
        panic!("not a booking: {origin:?}");
    };
    assert_eq!(origin.to_bytes(), [[2].as_slice(), &id.to_le_bytes(), &[0, 0]].concat());
    let vault = organiser.export().vault.unwrap();
    let mut read = VaultState::from_bytes(&vault.to_bytes()).unwrap();
    read.find_bookings();
    assert_eq!(read, vault);
}

#[test]
fn write_to_a_changed_book_is_refused_unless_it_is_a_retry() {
    let mut organiser = Sale::named_organiser("Opera", 1).unwrap();
    let outcomes = [5, 5, 6].map(|amount| apply(&mut organiser, write(0, OrderId(1), amount)));
    assert!(matches!(outcomes, [Outcome::Done(_), Outcome::Done(_), Outcome::Rejected(CHANGED)]));
    assert_eq!(organiser.protocol().outgoing[&EVENT].len(), 1);
}

#[test]
fn transfer_counts_by_its_booking_day() {
    // The seats are kept for 8 days. Each case has the days of the booking and of the upload.
    for (booked, uploaded, amount, is_closed, expected) in [
        (7, 9, PRICE, false, (true, 0)),
        (8, 21, PRICE + 5, false, (true, 5)),
        (7, 9, PRICE, true, (false, PRICE)),
        (7, 9, PRICE - 1, false, (false, PRICE - 1)),
        (10, 10, PRICE, false, (false, PRICE)),
        (7, 22, PRICE, false, (false, PRICE)),
    ] {
        let (mut shop, _, order) = checkout(POLICY, TRANSFER);
        let day = (shop.now_ms / DAY_MS + booked) as i64;
        advance(&mut shop, uploaded);
        if is_closed {
            shop.run(Command::CloseSale);
        }
        let (mut organiser, id) = (Sale::named_organiser("Opera", 1).unwrap(), SaleId::of_organiser("Opera"));
        organiser.raise_level(crate::policy::shop::NEWEST_LEVEL);
        let shares = vec![Share { order: (EVENT, order), name: "line".into(), amount }];
        let bookings = vec![Booking { day, money: euros(amount), shares, ..Booking::default() }.into()];
        apply(&mut organiser, Service::WriteBookings { version: 0, bookings, texts: Default::default() });
        shop.run(organiser.protocol().next_batch(id, EVENT).delivery());
        assert_eq!(tickets_and_refund(&shop, order), expected, "{booked} {uploaded} {amount}");
        assert!(!expected.0 || shop.sale.contact(order) == Some(&email("Ada")));
    }
}

/// Uploads a line, counted in days from the checkout, as the node does.
fn upload(shop: &mut Shop, order: OrderId, (day, amount): (u64, i64), reopens: bool) {
    let day = payment(shop, order).asked_at_ms / DAY_MS + day;
    for _ in 0..if reopens { 2 } else { 0 } {
        let _refused = shop.apply(Service::ReopenTransfer { order, bookings: vec![(day as u32, amount)] });
    }
    // Each line comes from another book, so that all are new to the event.
    let name = shop.next_id().to_string();
    let (mut organiser, id) = (Sale::named_organiser(&name, 1).unwrap(), SaleId::of_organiser(&name));
    organiser.raise_level(crate::policy::shop::NEWEST_LEVEL);
    let shares = vec![Share { order: (EVENT, order), name, amount }];
    let bookings = vec![Booking { day: day as i64, money: euros(amount), shares, ..Booking::default() }.into()];
    apply(&mut organiser, Service::WriteBookings { version: 0, bookings, texts: Default::default() });
    shop.run(organiser.protocol().next_batch(id, EVENT).delivery());
}

#[test]
fn instalments_count_by_their_booking_days() {
    // The first 10.00 are recorded while the seats are kept, and the lines after that.
    for (lines, is_paid_back, expected) in [
        (&[(7, PRICE - 1_000)][..], false, (true, 0)),
        (&[(6, 500), (7, PRICE - 1_495)], false, (true, 5)),
        (&[(10, 500), (7, PRICE - 1_000)], false, (true, 500)),
        (&[(7, 500)], false, (false, 1_500)),
        (&[(10, PRICE - 1_000)], false, (false, PRICE)),
        (&[(7, PRICE - 1_000)], true, (false, PRICE - 1_000)),
    ] {
        for reopens in [false, true] {
            let (mut shop, _, order) = checkout(POLICY, TRANSFER);
            receive(&mut shop, order, "first", euros(1_000));
            let (charge, _) = payment(&shop, order).instalments().unwrap();
            advance(&mut shop, 10);
            if is_paid_back {
                let reference = "back".into();
                shop.run(Service::RecordManualRefund {
                    order,
                    charge,
                    amount: 0,
                    reference,
                    at_provider: false,
                    force: false,
                });
            }
            lines.iter().for_each(|line| upload(&mut shop, order, *line, reopens));
            assert_eq!(tickets_and_refund(&shop, order), expected, "{lines:?} {reopens}");
        }
    }
}

#[test]
fn transfer_beside_a_voucher_counts_by_its_booking_day_unless_that_was_spent() {
    for is_spent in [false, true] {
        let (mut shop, deal) = (Shop::new(POLICY), Deal::Voucher { key: 7 });
        let transfer = onsale_domain::payments::slow::Transfer::VoucherSold { key: 7, provider: None };
        shop.run(Service::RecordTransfer { reference: "gift".into(), transfer, amount: 500 });
        let (hold, order) = (shop.hold(0, 1, ""), OrderId(shop.next_id()));
        let payer = Payer::Provider { provider: short_string(TRANSFER) };
        shop.run(Service::MakeDeal { params: MakeDeal { order, hold, buyer: BuyerId(1), deal: deal.clone(), payer } });
        advance(&mut shop, 10);
        if is_spent {
            let other = shop.deal(deal, 0).unwrap();
            shop.pay(other);
        }
        upload(&mut shop, order, (7, PRICE - 500), true);
        assert_eq!(tickets_and_refund(&shop, order), if is_spent { (false, PRICE - 500) } else { (true, 0) });
        assert_eq!(shop.sale.spendable(7), 0);
    }
}
