//! Tests who holds an event's money, and who pays its refunds. A ticket costs 100.00, and amounts are in cents.

use onsale_core::ids::{OrderId, PartnerId};
use onsale_core::orders::{Dispute, DisputeStage, Money, Payment};
use onsale_core::price::ShortString;
use onsale_domain::box_office::{CounterRefund, RefundTerms};
use onsale_domain::command::{Command, Service};
use onsale_domain::money::Creditor;
use onsale_domain::money::ledger::Account;
use onsale_domain::money::ledger::holders::{Holding, PlatformFee};
use onsale_domain::orders::till::Tender;
use onsale_domain::payments::slow::Transfer;

use crate::policy::shop::{NEWEST_LEVEL, PARTNER, Shop, charge};

const PRICES: &str = "currency = 'EUR'\ntype.id = 'adult'\nprices = { A = 100, B = 100, C = 100 }";

fn open() -> Shop {
    Shop::at_level(NEWEST_LEVEL, PRICES, "returns.refund_tiers = [{ before = 0 }]")
}

/// Returns the card account, with a fee in percent.
fn card(organiser: &str, percent: u32) -> Holding {
    Holding {
        provider: charge().provider,
        organiser: organiser.into(),
        fee: Some(PlatformFee { basis_points: percent * 100, fixed: 0, step: 1 }),
        ..Holding::default()
    }
}

fn record(shop: &mut Shop, holding: Holding) {
    shop.now_ms += 1;
    shop.run(Service::RecordHolders { holdings: vec![holding] });
}

fn held_by(shop: &Shop, organiser: &str) -> i64 {
    let (ledger, holders) = (shop.sale.ledger(), &shop.sale.extensions().holders);
    let holder = |account| holders.holder(ledger.custodian(account)?);
    ledger.balances().filter(|leg| holder(leg.account) == Some(organiser)).map(|leg| leg.amount).sum()
}

fn balance(shop: &Shop, account: Account) -> i64 {
    let mut balances = shop.sale.ledger().balances();
    balances.find(|leg| leg.account == account).map_or(0, |leg| leg.amount)
}

fn refund_one(shop: &mut Shop, order: OrderId) {
    shop.refund(order, &[0]).unwrap();
    shop.run(Command::RecordRefund { order, charge: charge(), number: 0, is_done: true });
}

#[test]
fn fee_that_the_provider_reports_replaces_the_computed_one() {
    let mut shop = open();
    record(&mut shop, card("Opera", 5));
    let order = shop.buy(2, "");
    for _ in 0..2 {
        shop.run(Service::RecordPlatformFee { order, charge: *charge(), amount: 400 });
    }
    assert_eq!(balance(&shop, Account::FeeIncome), -400);
    // A lost refund has returned its part of the fee, like any that Onsale requests.
    let amount = shop.sale.payment(order).unwrap().money.amount / 2;
    shop.run(Service::RecordLostRefund { order, charge: *charge(), number: 0, amount });
    assert_eq!([Account::FeeIncome, Account::Bank].map(|it| balance(&shop, it)), [-200, 200]);
}

#[test]
fn holder_gets_the_same_balances_whether_recorded_before_or_after_the_money() {
    for is_before in [true, false] {
        let mut shop = open();
        if is_before {
            record(&mut shop, card("Opera", 5));
        }
        let order = shop.buy(2, "");
        refund_one(&mut shop, order);
        let order = shop.buy(1, "");
        let dispute = Dispute { stage: DisputeStage::Lost, amount: 10_000, fee: 1_500 };
        shop.run(Service::RecordDispute { order, charge: *charge(), dispute });
        let provider = charge().provider;
        for transfer in [Transfer::ProviderFee { provider }, Transfer::ProviderPayout { provider }] {
            let reference = shop.next_id().to_string();
            shop.run(Service::RecordTransfer { reference, transfer, amount: 700 });
        }
        record(&mut shop, card("Opera", 5));
        // The refund returns its part of the fee, and the lost dispute does not.
        let accounts = [Account::Organiser, Account::FeeIncome, Account::Bank, Account::ProviderCost];
        assert_eq!(accounts.map(|it| balance(&shop, it)), [-9_000, -1_000, 1_000, 0]);
        assert_eq!(held_by(&shop, "Opera"), 9_000);
    }
}

#[test]
fn payment_keeps_its_holder_and_fee_until_an_operator_names_another_holder() {
    let mut shop = open();
    record(&mut shop, card("Opera", 5));
    let first = shop.buy(2, "");
    record(&mut shop, card("Club", 10));
    shop.buy(1, "");
    refund_one(&mut shop, first);
    let held = |shop: &Shop| ["Opera", "Club", ""].map(|it| held_by(shop, it));
    assert_eq!(held(&shop), [9_500, 9_000, 0]);
    record(&mut shop, Holding { is_override: true, ..card("", 0) });
    assert_eq!(held(&shop), [0, 0, 18_500]);
}

#[test]
fn open_payment_keeps_its_fee() {
    let mut shop = open();
    record(&mut shop, card("Opera", 5));
    let order = shop.check_out(1, "");
    record(&mut shop, card("Opera", 10));
    shop.pay(order);
    assert_eq!(balance(&shop, Account::FeeIncome), -500);
}

#[test]
fn each_iban_keeps_its_first_holder() {
    let (mut shop, mut name) = (open(), charge());
    let provider = ShortString::new(Payment::BANK_TRANSFER).unwrap();
    name.provider = provider;
    let (first, second) = ("DE89370400440532013000", "GB82WEST12345698765432");
    for (iban, organiser) in [(first, "Opera"), (first, "Club"), (second, "Club")] {
        shop.set_policy(&format!("bank_transfer = {{ account_holder = 'A', iban = '{iban}', pay_within = '7 days' }}"));
        let (hold, order) = (shop.hold(0, 1, ""), OrderId(shop.next_id()));
        shop.run(Command::StartPayment { hold, order, provider });
        shop.run(Command::RecordCharge {
            order,
            charge: name.clone(),
            money: Money::new("EUR", 10_000),
            is_open: false,
        });
        record(&mut shop, Holding { provider, iban: iban.into(), ..card(organiser, 0) });
    }
    assert_eq!(["Opera", "Club"].map(|it| held_by(&shop, it)), [20_000, 10_000]);
}

#[test]
fn reseller_is_asked_only_for_the_refunds_that_the_ledger_credits_to_it() {
    let mut shop = open();
    let (hold, order) = (shop.hold(0, 3, ""), OrderId(shop.next_id()));
    shop.run(Command::ConfirmHold { hold, order, payment: charge().reference });
    shop.refund(order, &[0]).unwrap();
    for (place, defers_refund, asked) in [(1, false, 10_000), (2, true, 20_000)] {
        shop.now_ms += 1;
        let ask = Box::new(CounterRefund {
            order,
            places: vec![place],
            terms: RefundTerms::Policy,
            difference: None,
            note: None,
            tender: Tender { defers_refund, ..Tender::default() },
        });
        shop.run(Service::RefundAtCounter { params: ask });
        assert_eq!(shop.sale.refunded_by_partner(order), asked);
        assert_eq!(balance(&shop, Account::Partner { partner: PARTNER }), 30_000 - asked);
    }
    shop.now_ms += 1;
    shop.run(Service::SettleDebts { debts: vec![(Creditor::Buyer { order }, 10_000)] });
    let reversals = shop.sale.reversals(order).iter();
    let by_counter = reversals.map(|it| shop.sale.refunded_by_counter(order, it));
    assert_eq!(Vec::from_iter(by_counter), [0, 10_000, 0]);
    let held = [PARTNER, PartnerId(0)].map(|partner| balance(&shop, Account::Partner { partner }));
    assert_eq!(held, [10_000, -10_000]);
}

#[test]
fn period_that_was_closed_before_organisers_kept_their_tax_does_not_change() {
    let mut shop = Shop::at_level(onsale_core::features::Feature::OrganiserTax.level() - 1, PRICES, "");
    let close = |shop: &mut Shop| {
        shop.now_ms += 1;
        shop.run(Service::ClosePeriod { until_ms: 0 });
        shop.now_ms
    };
    let old = close(&mut shop);
    shop.sale.raise_level(NEWEST_LEVEL);
    assert_eq!([old, u64::MAX].map(|it| shop.sale.organiser_keeps_tax(it)), [false, true]);
    let ends = [old, close(&mut shop), close(&mut shop)];
    assert_eq!(ends.map(|it| shop.sale.organiser_keeps_tax(it)), [false, true, true]);
}
