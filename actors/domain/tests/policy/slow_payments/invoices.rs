//! Files invoices with an organiser as an event's leader does, before and after their bank transfers arrive.

use std::sync::Arc;

use onsale_core::ids::{ChannelId, IdempotencyKey, PartnerId};
use onsale_core::outcome::Outcome;
use onsale_domain::Sale;
use onsale_domain::command::Request;
use onsale_domain::customers::Correction;
use onsale_domain::money::invoicing::archive::{Filing, GetInvoices, ListInvoices, Record};
use onsale_domain::money::invoicing::{Cursor, Document, Filed};
use onsale_domain::orders::vault::Envelope;
use onsale_domain::sale::organiser::Query as _;

use super::*;

const EVENT: SaleId = SaleId(1);

struct Books {
    host: Sale,
    cursor: Cursor,
    restores: u64,
    day: u32,
}

impl Books {
    fn new() -> Books {
        Books {
            host: Sale::named_organiser("Opera", 1).unwrap(),
            cursor: Cursor::default(),
            restores: 0,
            day: 20_270_101,
        }
    }

    fn run(&mut self, command: Service) {
        let request = Request {
            partner: PartnerId(0),
            channel: ChannelId(0),
            key: IdempotencyKey::NONE,
            hash: 0,
            command: command.into(),
        };
        assert!(matches!(self.host.apply(START_MS, &request, &mut Vec::new()), Outcome::Done(_)));
        assert!(onsale_domain::sale::invariants::check(&self.host).is_empty());
    }

    fn documents(&self, order: OrderId) -> Vec<Arc<Document>> {
        let (_, found) = GetInvoices { event: EVENT, orders: vec![order] }.run(self.host.organiser().unwrap());
        found.into_iter().flatten().map(|it| it.document).collect()
    }

    /// Returns the signed totals of the new documents. It sends each filing twice.
    fn file(&mut self, shop: &mut Shop) -> Vec<i64> {
        let mut totals = Vec::new();
        for order in shop.sale.orders_to_file(&mut self.cursor, false) {
            let known = self.documents(order);
            let records = shop.sale.invoice_drafts(order, &known, false).into_iter().map(|it| Record {
                document: Arc::new(Document { day: self.day, ..it.document(EVENT, order) }),
                refers_to: String::new(),
                customer: it.customer,
            });
            let filing = Box::new(Filing {
                history: (self.restores, 0),
                series: format!("{}-", self.restores),
                orders: vec![(known.len() as u32, records.collect())],
            });
            self.run(Service::FileInvoices { filing: filing.clone() });
            self.run(Service::FileInvoices { filing });
            let documents = self.documents(order);
            totals.extend(documents[known.len()..].iter().map(|it| it.sign() * it.amounts.total()));
            let orders = [(order, Arc::new(Filed { organiser: "Opera".into(), documents }))].into();
            let resets = shop.sale.reset_count();
            shop.run(Service::RecordInvoices { resets, orders });
            assert!(!shop.sale.needs_filing(order));
        }
        totals
    }
}

fn company(address: &str) -> Arc<Envelope> {
    crate::policy::vault::envelope(address, |tags, tag| (tags.name, tags.invoice_to) = (1, tag))
}

fn invoice_first(shop: &mut Shop, books: &mut Books) -> OrderId {
    let (hold, order) = (shop.hold(0, 1, ""), OrderId(shop.next_id()));
    shop.run(Service::DescribeCheckout {
        order,
        hold: Some(hold),
        contact: Some(company("Firm")),
        holders: Vec::new(),
        group: 0,
    });
    assert!(books.file(shop).is_empty());
    shop.run(Command::StartPayment { hold, order, provider: short_string(TRANSFER) });
    assert_eq!(books.file(shop), [PRICE]);
    order
}

fn correct(shop: &mut Shop, order: OrderId, contact: Arc<Envelope>) {
    let correction = Correction {
        order,
        replaces: contact.fingerprint(),
        contact,
        email_changes: 0,
        keeps_codes: true,
        by_staff: true,
        is_dry_run: false,
    };
    shop.run(Service::CorrectContact { correction });
}

#[test]
fn advance_invoice_stays_in_force_when_paid_and_is_credited_with_a_refund() {
    for is_erased in [false, true] {
        let (mut shop, mut books) = (Shop::new(POLICY), Books::new());
        let order = invoice_first(&mut shop, &mut books);
        if is_erased {
            shop.run(Service::EraseEnvelopes { numbers: vec![0] });
        }
        receive(&mut shop, order, "line", euros(PRICE));
        assert!(books.file(&mut shop).is_empty());
        shop.run(Command::CancelOrder { order });
        assert_eq!(books.file(&mut shop), [-PRICE]);
    }
}

#[test]
fn advance_invoice_is_credited_when_it_is_corrected_and_when_it_lapses() {
    let (mut shop, mut books) = (Shop::new(POLICY), Books::new());
    let order = invoice_first(&mut shop, &mut books);
    correct(&mut shop, order, company("Branch"));
    assert_eq!(books.file(&mut shop), [-PRICE, PRICE]);
    advance(&mut shop, 9);
    assert_eq!(books.file(&mut shop), [-PRICE]);
    receive(&mut shop, order, "late", euros(PRICE));
    assert!(books.file(&mut shop).is_empty());
}

#[test]
fn refund_that_is_repeated_after_a_restore_is_credited_once_in_all() {
    let (mut shop, mut books) = (Shop::new(POLICY), Books::new());
    let order = invoice_first(&mut shop, &mut books);
    receive(&mut shop, order, "line", euros(PRICE));
    let restore_point = shop.sale.export();
    shop.run(Command::CancelOrder { order });
    assert_eq!(books.file(&mut shop), [-PRICE]);

    shop.sale = Sale::restore(restore_point).unwrap();
    (books.restores, books.cursor) = (1, Cursor::default());
    advance(&mut shop, 1);
    shop.run(Command::CancelOrder { order });
    assert_eq!(books.file(&mut shop), [PRICE, -PRICE]);
    let numbers = books.documents(order).into_iter().map(|it| it.number[4..].to_owned());
    assert_eq!(Vec::from_iter(numbers), ["0-00001", "0-00002", "1-00001", "1-00002"]);
}

#[test]
fn documents_are_listed_in_pages_and_expire_with_their_customers() {
    let (mut shop, mut books) = (Shop::new(POLICY), Books::new());
    let orders = [20_271_231, 20_271_231, 20_280_101].map(|day| {
        books.day = day;
        invoice_first(&mut shop, &mut books)
    });
    let page = |last| {
        let query = ListInvoices { first: (0, 0), last, is_newest_first: true, limit: 2 };
        let (records, next) = query.run(books.host.organiser().unwrap());
        (Vec::from_iter(records.iter().map(|it| it.document.order)), next)
    };
    let (newest, next) = page((u32::MAX, u32::MAX));
    assert_eq!(newest, [orders[2], orders[1]]);
    assert_eq!(page(next.unwrap()), (vec![orders[0]], None));

    books.run(Service::ExpireInvoices { before_day: 20_280_000 });
    assert_eq!(orders.map(|it| books.documents(it).len()), [0, 0, 1]);
    assert_eq!(books.host.vault().live_count(), 1);
}

#[test]
fn only_documents_from_before_the_upgrade_keep_their_ids_as_numbers() {
    let mut shop = Shop::at_level(3, PRICES, POLICY);
    let order = shop.buy(1, "");
    shop.run(Service::DescribeOrder { order, contact: Some(company("Firm")), referral: String::new() });
    shop.sale.raise_level(4);
    advance(&mut shop, 1);
    shop.run(Command::CancelOrder { order });
    for sale in [&shop.sale, &Sale::restore(shop.sale.export()).unwrap()] {
        let drafts = sale.invoice_drafts(order, &[], false);
        assert_eq!(Vec::from_iter(drafts.iter().map(|it| it.is_legacy)), [true, false]);
    }
}
