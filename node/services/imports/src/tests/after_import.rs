//! Tests refunds, exchanges and repeated imports of imported tickets and vouchers.
//!
//! The [`Theatre`] has three events, indexed from 0. Its `import` returns the numbers of `(new, existing)` entries, and
//! `counts` returns each event's `[sold, held, blocked]` seats. Row numbers in errors count the heading as row 1.

use onsale_core::ids::{BuyerId, HoldId, OrderId};
use onsale_core::orders::Deal;
use onsale_core::outcome::SeatRun;
use onsale_domain::administration::import::barcode_key;
use onsale_domain::exchanges::make_deal::{MakeDeal, Payer};
use onsale_domain::money::ledger::Account;
use onsale_domain::sale::after_sale::voucher_key;

use super::*;

const ORDERS: &str = "Order,Barcode,Row,Seat,Price,Name\nK7,9002,B,2,10.70,Ada\nK7,9001,B,1,21.40,Ada\n";

fn balances(sale: &Sale) -> Vec<(Account, i64)> {
    let legs = sale.ledger().balances();
    legs.map(|leg| (leg.account, leg.amount)).collect()
}

#[tokio::test]
async fn imported_order_posts_only_its_refund_as_a_debt() {
    let theatre = Theatre::new();
    assert_eq!(theatre.import(kind("orders"), ORDERS).await, Some((2, 0)));
    let sale = theatre.sale(0);
    assert_eq!(balances(&sale), []);
    let ticket = sale.ticket(sale.imported_ticket(barcode_key("09002")).unwrap()).unwrap();
    // Seat B2 follows the ten seats of row A. Leading zeros in a barcode do not matter.
    assert_eq!(ticket.place.seat, 11);

    let refund = Service::ReturnTickets { order: ticket.order, places: vec![ticket.number.place], refund_least: 1_070 };
    theatre.apply(0, refund);
    let expected = [
        (Account::Organiser, 1_000),
        (Account::Partner { partner: SHOP }, -1_070),
        (Account::Tax { rate_ppm: 70_000 }, 70),
    ];
    assert_eq!(balances(&theatre.sale(0)), expected);
    assert!(theatre.sale(0).has_debts());
    // The organiser pays it from the other system's takings, so its payout must not bear it too.
    let buyer = onsale_domain::money::Creditor::Buyer { order: ticket.order };
    theatre.apply(0, Service::SettleDebts { debts: vec![(buyer, 1_070)] });
    let counter = Account::Partner { partner: onsale_core::ids::PartnerId(0) };
    assert_eq!(balances(&theatre.sale(0)), [expected[0], (counter, -1_070), expected[2]]);

    // Importing a newer file restores neither the returned ticket nor an erased name.
    theatre.apply(0, Service::EraseEnvelopes { numbers: vec![0] });
    let file = format!("{ORDERS}K8,9003,B,3,5,\n");
    assert_eq!(theatre.import(kind("orders"), &file).await, Some((1, 2)));
    assert_eq!(theatre.counts()[0], [2, 0, 0]);
    assert_eq!(theatre.sale(0).vault().live_count(), 0);
    // A file can neither add a ticket to an imported order, nor move a barcode to another order.
    let file = format!("{ORDERS}K7,9004,B,4,5,\nK9,9003,B,5,5,\n");
    let (report, _) = theatre.preview(kind("orders"), file);
    assert_eq!(Vec::from_iter(report.errors.iter().map(|it| it.row)), [4, 5]);
}

#[tokio::test]
async fn exchange_invalidates_barcode_and_later_refund_is_a_debt() {
    let theatre = Theatre::new();
    let file = "Barcode,Row,Seat,Price\n9001,B,1,50\n";
    theatre.import(kind("orders"), file).await.unwrap();
    let (old, order) = (theatre.sale(0).nth_order(0).unwrap(), OrderId(5));
    let deal = Deal::Move { old, places: Vec::new(), seats: vec![SeatRun { section: 0, first: 0, count: 1 }] };
    let exchange = MakeDeal {
        order,
        hold: HoldId(5),
        buyer: BuyerId(0),
        deal,
        payer: Payer::Partner { reference: Default::default(), most: 0 },
    };
    theatre.apply(0, Service::MakeDeal { params: exchange });
    let sale = theatre.sale(0);
    let old_ticket = sale.imported_ticket(barcode_key("9001")).unwrap();
    assert!(sale.ticket(old_ticket).is_err() && !sale.has_debts());
    theatre.apply(0, Command::CancelOrder { order });
    assert!(theatre.sale(0).has_debts());
}

#[tokio::test]
async fn season_ticket_divides_its_price_and_is_cancelled_as_one() {
    let theatre = Theatre::new();
    let file = "Barcode,Row,Seat,Price\n9001,B,1,100\n";
    theatre.import(kind("season-tickets"), file).await.unwrap();
    let order = theatre.sale(0).nth_order(0).unwrap();
    let sales = [0, 1, 2].map(|event| theatre.sale(event));
    let totals = sales.map(|sale| sale.price_of_order(order).unwrap().price.total);
    assert_eq!(totals, [3_333, 3_333, 3_334]);
    theatre.apply(0, Service::CancelSeason { order, by_tiers: false });
    // Run the coordinator's pending steps, which cancel the order in the other events.
    while let Some(step) = theatre.sale(0).next_season_step(order) {
        assert!(onsale_actors::relay::legacy::take_season_step(&theatre, &step, START_MS).await);
    }
    assert_eq!(theatre.counts(), [[0; 3]; 3]);
}

#[tokio::test]
async fn guests_get_house_seats_or_best_unlisted_seats() {
    let theatre = Theatre::new();
    let house = "Section,Row,Seat,Reason\nCircle,A,,Press\n";
    let guests = "Name,+1,Section,Row,Seat\nAda,yes,Stalls,,\nBo,,Stalls,A,1-10\nCy,1,Circle,A,\"1, 3\"\n";
    // The second pass finds that everything exists.
    for (house_counts, guest_counts) in [((4, 0), (14, 0)), ((0, 4), (0, 14))] {
        assert_eq!(theatre.import(kind("house-seats"), house).await, Some(house_counts));
        assert_eq!(theatre.import(kind("guests"), guests).await, Some(guest_counts));
        assert_eq!(theatre.counts()[0], [14, 0, 2]);
    }
}

#[tokio::test]
async fn open_vouchers_are_charged_to_the_organiser_once() {
    let theatre = Theatre::new();
    // The columns are code, value, balance and expiry. The second voucher is spent, and the third has expired.
    let file = "Gutschein;Wert;Restwert;Gültig bis\nGIFT-0001;50;12,50 €;31.12.2027\nGIFT-0002;50;0;\nGIFT-0003;50;50;1.1.2026\n";
    for counts in [(1, 0), (0, 1)] {
        assert_eq!(theatre.import(kind("vouchers"), file).await, Some(counts));
        assert_eq!(theatre.sale(0).voucher(voucher_key("gift 0001")), Some(1_250));
        assert_eq!(balances(&theatre.sale(0)), [(Account::Organiser, 1_250), (Account::Vouchers, -1_250)]);
    }
}

#[tokio::test]
async fn file_that_was_tried_in_test_mode_imports_again() {
    let theatre = Theatre::new();
    assert_eq!(theatre.import(kind("season-tickets"), ORDERS).await, Some((2, 0)));
    for event in 0..3 {
        theatre.apply(event, Service::LeaveTestMode { secret: [1; 32] });
    }
    assert_eq!(theatre.import(kind("season-tickets"), ORDERS).await, Some((2, 0)));
    assert_eq!(theatre.counts(), [[2, 0, 0]; 3]);
}

#[tokio::test]
async fn rows_edited_since_their_import_are_reported() {
    let theatre = Theatre::new();
    theatre.import(kind("orders"), ORDERS).await.unwrap();
    theatre.import(kind("guests"), "Name\nBo\n").await.unwrap();
    let (report, _) = theatre.preview(kind("orders"), ORDERS.replace("B,1", "B,9"));
    assert_eq!(Vec::from_iter(report.errors.iter().map(|it| it.row)), [3]);
    for (name, file) in [
        ("guests", "Name,Email\nBo,bo@example.org\n"),
        ("orders", "Order,Barcode,Seat,Date\nK7,9001,B1,2027-03-01\nK7,9002,B2,2027-03-02\n"),
    ] {
        let (report, _) = theatre.preview(kind(name), file);
        assert!(report.notes.concat().contains("Possible duplicates"), "{report:?}");
    }
}

#[tokio::test]
async fn voucher_of_another_performance_is_refused() {
    let theatre = Theatre::new();
    let file = "Code,Balance\nGIFT-0001,5\n";
    theatre.import(kind("vouchers"), file).await.unwrap();
    let [first, second] =
        [SaleId(1), SaleId(2)].map(|event_id| Performance { event_id, name: "Hamlet".into(), starts_at: None });
    let file = File::read(
        b"Code,Balance\nGIFT-0002,5\ngift 0001,5\n",
        serde_json::from_value(kind("vouchers")).unwrap(),
        &Mappings::default(),
        SaleId(2),
        vec![second],
        &Zone::find("Europe/Berlin").unwrap(),
        START_MS,
    );
    let report = refuse_voucher_keys(file.unwrap(), &first, theatre.sale(0).issued_vouchers()).report;
    assert_eq!(Vec::from_iter(report.errors.iter().map(|it| it.row)), [3]);
}
