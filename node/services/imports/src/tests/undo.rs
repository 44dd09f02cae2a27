//! Tests that an import is undone in all of its events or in none, and that its file can then be imported again.

use onsale_core::check_in::Scan;
use onsale_core::inventory::Pass;
use onsale_domain::administration::import::barcode_key;
use onsale_domain::event::policy::Policy;

use super::*;

const ORDERS: &str = "Order,Barcode,Seat,Price,Name\nK7,9001,B1,21.40,Ada\nK8,9002,B2,10.70,Bo\n";

/// Begins to undo the first event's latest import.
fn begin_undo(theatre: &Theatre) -> Result<(), Rejection> {
    let command = Service::UndoImport {
        id: theatre.sale(0).extensions().imports.last().unwrap().id,
        event: SaleId(1),
        deleted: Vec::new(),
    };
    theatre.with(|state| state.apply(0, command))
}

fn enter(theatre: &Theatre, event: usize) -> Result<(), Rejection> {
    let command = Service::RecordScan {
        ticket: theatre.sale(event).imported_ticket(barcode_key("9001")).unwrap(),
        generation: 0,
        scan: Scan::default(),
    };
    theatre.with(|state| state.apply(event, command))
}

#[tokio::test]
async fn undone_import_leaves_no_seats_money_or_names_and_can_be_repeated() {
    for (name, file) in [
        ("orders", ORDERS),
        ("orders", "Seat,Date\nB1,2027-03-01\nB1,2027-03-03\n"),
        ("season-tickets", ORDERS),
        ("guests", "Name,Tickets\nAda,2\n"),
        ("house-seats", "Row,Seat\nB,1-2\n"),
        ("vouchers", "Code,Balance\nGIFT-01,5\nGIFT-02,7\n"),
    ] {
        let theatre = Theatre::new();
        for _ in 0..3 {
            assert_eq!(theatre.import(kind(name), file).await, Some((2, 0)), "{name}");
            assert_eq!(theatre.import(kind(name), file).await, Some((0, 2)), "{name}");
            begin_undo(&theatre).unwrap();
            theatre.run_relays().await;
            assert_eq!(theatre.counts(), [[0; 3]; 3], "{name}");
            let sale = theatre.sale(0);
            assert_eq!((sale.ledger().balances().count(), sale.vault().live_count(), sale.has_debts()), (0, 0, false));
        }
    }
}

#[tokio::test]
async fn ticket_that_is_used_on_one_date_keeps_all_dates() {
    let theatre = Theatre::new();
    theatre.import(kind("season-tickets"), ORDERS).await.unwrap();
    begin_undo(&theatre).unwrap();
    assert_eq!(enter(&theatre, 0), Err(Rejection::ImportUnderWay));
    enter(&theatre, 2).unwrap();
    theatre.run_relays().await;
    assert_eq!(theatre.counts(), [[2, 0, 0]; 3]);
    enter(&theatre, 0).unwrap();
    assert_eq!(begin_undo(&theatre), Err(Rejection::TicketUsed));
}

#[tokio::test]
async fn import_after_an_undo_restores_no_refunded_order_or_erased_name() {
    let theatre = Theatre::new();
    theatre.import(kind("orders"), ORDERS).await.unwrap();
    let order = theatre.sale(0).nth_order(1).unwrap();
    theatre.apply(0, Command::CancelOrder { order });
    theatre.apply(0, Service::EraseEnvelopes { numbers: vec![0, 1] });
    begin_undo(&theatre).unwrap();
    assert_eq!(theatre.import(kind("orders"), ORDERS).await, Some((1, 1)));
    assert_eq!(theatre.sale(0).vault().live_count(), 0);
    assert!(theatre.sale(0).has_debts());
}

#[tokio::test]
async fn imported_pass_takes_a_place_on_each_day_until_it_is_undone() {
    let theatre = Theatre::with_hall("Section,Row,Seat,Places\nFriday,,,3\nSaturday,,,3\nWeekend,,,9\n");
    let mut policy = Policy::default();
    policy.inventory.passes.push(Pass { section: 2, includes: vec![0, 1] });
    let policy = policy.into();
    theatre.apply(0, Service::SetPolicy { policy });
    let fits = |row: &str| {
        let (report, _) = theatre.preview(kind("guests"), format!("Name,Tickets,Section\n{row}\n"));
        report.must_be_clean().is_ok()
    };

    let file = "Name,Tickets,Section\nAda,2,Weekend\nAda,1,Friday\n";
    assert_eq!(theatre.import(kind("guests"), file).await, Some((3, 0)));
    assert_eq!(theatre.import(kind("guests"), file).await, Some((0, 3)));
    assert!(fits("Bo,1,Saturday"));
    assert!(!fits("Bo,2,Saturday"));
    assert!(!fits("Bo,1,Weekend"));

    begin_undo(&theatre).unwrap();
    theatre.run_relays().await;
    assert!(fits("Bo,3,Weekend"));
}
