//! Tests the invoices and credit notes in a sale's outbox. Tickets have 7% tax, and the fee has 19%.
//!
//! `Shop` is the fixture: `buy` takes a quantity and a promo code, `hold` takes a section before those, and `run`
//! applies a command that must succeed. Amounts are in cents. A ticket's `place` is its index within its order, and an
//! empty list of places means all tickets. *Goodwill* is a refund that leaves the tickets valid. A *lease* is an order
//! that assigns seats to a box office, which sells them offline and reports its sales later.

use std::collections::BTreeMap;

use onsale_core::ids::SaleId;
use onsale_domain::money::invoicing::InvoiceKind;
use onsale_domain::money::invoicing::issue::IssuedInvoice;

use super::*;
use crate::policy::shop::Rng;
use crate::policy::vault::{envelope, named};

/// Sets an order's billing address, which issues an invoice or corrects the existing one.
fn invoice_to(shop: &mut Shop, order: OrderId, address: &str) -> Result<(), Rejection> {
    let contact = Some(envelope(address, |tags, tag| tags.invoice_to = tag));
    shop.apply(Service::DescribeOrder { order, contact, referral: String::new() })
}

fn erase_contacts(shop: &mut Shop) {
    let numbers = (0..shop.sale.vault().total_stored()).collect();
    shop.run(Service::EraseEnvelopes { numbers });
}

fn documents(shop: &Shop) -> Vec<IssuedInvoice> {
    (0..shop.sale.outbox_len()).filter_map(|index| shop.sale.invoice_in_outbox(index)).collect()
}

fn sign(issued: &IssuedInvoice) -> i64 {
    if issued.document.is_credit_note() { -1 } else { 1 }
}

fn totals(shop: &Shop) -> Vec<i64> {
    documents(shop).iter().map(|it| sign(it) * it.document.amounts.total()).collect()
}

/// Returns the rate in percent, the net amount and the tax.
fn taxes(issued: &IssuedInvoice) -> Vec<(u32, i64, i64)> {
    let rates = issued.document.amounts.by_rate().into_iter();
    rates.map(|(rate, it)| (rate / 10_000, it.gross - it.tax, it.tax)).collect()
}

#[test]
fn a_credit_note_has_the_tax_of_the_refund_and_a_correction_cancels_the_rest() {
    let shop = &mut Shop::new(TIERS);
    let order = shop.buy(2, "");
    invoice_to(shop, order, "Acne").unwrap();
    assert_eq!(shop.refund(order, &[1]), Ok(8_560));
    for address in ["Acme", "ACME"] {
        invoice_to(shop, order, address).unwrap();
    }
    // The invoice, the credit note, the cancellation of the rest, and the corrected invoice. A change of case issues
    // nothing.
    assert_eq!(totals(shop), [22_000, -8_560, -13_440, 13_440]);
    let all = documents(shop);
    assert_eq!(taxes(&all[0]), [(7, 20_000, 1_400), (19, 504, 96)]);
    assert_eq!(taxes(&all[1]), [(7, 8_000, 560), (19, 0, 0)]);
    assert_eq!(all[2].document.kind, InvoiceKind::Cancellation);
    assert_eq!(taxes(&all[2]), taxes(&all[3]));
    // Each document's original invoice, and the version of the billing address that it uses.
    let links = Vec::from_iter(all.iter().map(|it| (it.refers_to, it.document.customer)));
    assert_eq!(links, [(None, 0), (Some(0), 0), (Some(0), 0), (Some(0), 1)]);
    goodwill(shop, order, 100).unwrap();
    assert_eq!(documents(shop)[4].refers_to, Some(3));
}

#[test]
fn an_invoice_outlasts_its_address() {
    let shop = &mut Shop::new("");
    let order = shop.buy(2, "");
    invoice_to(shop, order, "Acme").unwrap();
    let contact = Some(named("Ada"));
    shop.run(Service::DescribeOrder { order, contact, referral: String::new() });
    shop.refund(order, &[0]).unwrap();
    erase_contacts(shop);
    let (old, places) = (order, vec![1]);
    let new = shop.deal(Deal::Exchange { old, places }, 1).unwrap();
    shop.pay(new);
    assert_eq!(totals(shop), [22_000, -11_000, 16_350, -11_000]);
}

#[test]
fn corrections_are_limited() {
    let shop = &mut Shop::new("");
    let order = shop.buy(1, "");
    for number in 0..=20 {
        invoice_to(shop, order, &format!("Street {number}")).unwrap();
    }
    assert_eq!(invoice_to(shop, order, "Lane"), Err(TooMuchToKeep { max: 20 }));
    assert_eq!(invoice_to(shop, order, "STREET 20"), Ok(()));
}

#[test]
fn unsold_tickets_of_a_lease_are_credited() {
    let (shop, order) = (&mut Shop::new(PARTIES), OrderId(900));
    let seats = vec![SeatRun { section: 0, count: 3, first: 0 }];
    shop.run(Service::LeaseSeats { order, seats, until_ms: START_MS });
    invoice_to(shop, order, "Kiosk").unwrap();
    shop.run(Service::ReportLease { order, sold: vec![0], is_last: true });
    assert_eq!(totals(shop), [32_100, -21_400]);
}

#[test]
fn a_season_ticket_is_invoiced_and_credited_event_by_event() {
    let (shop, order, round) = (&mut Shop::new(""), OrderId(900), 0);
    let (hold, provider) = (shop.hold(0, 1, ""), charge().provider);
    let parts = vec![(SaleId(1), 11_000), (SaleId(2), 5_000)];
    shop.run(Service::PaySeason { hold, order, parts, provider });
    shop.pay(order);
    shop.run(Service::DecideSeason { order, round, refusal: None });
    shop.run(Service::FinishSeason { order, round });
    invoice_to(shop, order, "Acme").unwrap();
    lose_dispute(shop, order, 16_000);
    assert_eq!(totals(shop), [11_000, -11_000]);
}

#[test]
fn an_invoice_from_before_the_upgrade_keeps_its_total_and_gets_credit_notes() {
    for is_erased in [false, true] {
        let shop = &mut Shop::at_level(2, PRICES, &format!("notifications = 'mail'\n{TIERS}"));
        let order = shop.buy(3, "");
        invoice_to(shop, order, "Acne").unwrap();
        shop.refund(order, &[2]).unwrap();
        invoice_to(shop, order, "Acme").unwrap();
        assert_eq!(totals(shop), [33_000, -8_560, 0]);
        assert!(!shop.sale.after_sale_record(order).unwrap().has_added_fields());
        if is_erased {
            erase_contacts(shop);
        }
        shop.sale.raise_level(NEWEST_LEVEL);
        shop.refund(order, &[1]).unwrap();
        invoice_to(shop, order, "Acme Ltd").unwrap();
        assert_eq!(totals(shop), [33_000, -8_560, 0, -8_560, -15_880, 15_880]);
        assert_eq!(taxes(&documents(shop)[3])[0], (7, 8_000, 560));
    }
}

#[test]
fn documents_never_change_and_add_up_to_the_money_in_any_history() {
    for seed in 0..60 {
        println!("seed {seed}");
        let rng = &mut Rng(seed);
        let tax = ["tax = 7", "tax = { rate = 8.1, included = false }", "tax = 0"][rng.below(3)];
        let fee = ["amount = 3,", "amount = \"3.3%\","];
        let prices = PRICES.replace("tax = 7", tax).replace(fee[0], fee[rng.below(2)]);
        let parties = PARTIES.replace("platform_pays = \"coupon\"", "");
        let policy = format!("{parties}{}", ["", TIERS][rng.below(2)]);
        let shop = &mut Shop::at_level(NEWEST_LEVEL, &prices, &policy);
        walk::buy_by_each_method(shop, rng);
        let mut sent = Vec::new();
        for round in 0..18 {
            // Invoice every new order, and occasionally correct an address. A cancelled order may refuse.
            let orders = Vec::from_iter(shop.sale.orders().map(|order| order.id));
            for order in &orders {
                if shop.sale.invoices(*order).is_empty() || rng.below(12) == 0 {
                    let _cancelled = invoice_to(shop, *order, &format!("Street {round}"));
                }
            }
            let all = documents(shop);
            assert!(all.starts_with(&sent));
            assert!(all.iter().all(|it| it.document.amounts.total() >= 0));
            sent = all;
            check_against_money(shop, &orders);
            match round {
                8 => erase_contacts(shop),
                16 => cancel_event(shop),
                17 => {}
                _ => _ = walk::step(shop, rng),
            }
        }
    }
}

/// Compares the documents with what providers, partners and the voucher have paid, and with the ledger's tax.
fn check_against_money(shop: &Shop, orders: &[OrderId]) {
    let sale = &shop.sale;
    let payments = orders.iter().filter_map(|it| sale.payment(*it));
    let by_card: i64 = payments.map(|it| it.refundable()).sum();
    let cash_flows = orders.iter().flat_map(|it| sale.partner_cash_flows(*it));
    let in_cash: i64 = cash_flows.map(|(_, amount)| amount).sum();
    // `buy_by_each_method` sold voucher 7 for 50.00.
    let by_voucher = 5_000 - sale.voucher(7).unwrap();
    let invoiced: i64 = totals(shop).iter().sum();
    assert_eq!(invoiced, by_card + in_cash + by_voucher);

    // The ledger has tax as a credit, so adding the invoiced tax must bring each rate to zero.
    let mut differences = BTreeMap::from_iter(shares(shop));
    for issued in documents(shop) {
        for (rate_ppm, it) in issued.document.amounts.by_rate() {
            *differences.entry(Account::Tax { rate_ppm }).or_default() += sign(&issued) * it.tax;
        }
    }
    differences.retain(|account, amount| matches!(account, Account::Tax { .. }) && *amount != 0);
    assert_eq!(differences, BTreeMap::new());
}
