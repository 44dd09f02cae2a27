//! Tests the ledger postings of sales, refunds, exchanges, disputes and payouts. Debits are positive, in cents.
//!
//! A ticket of 107.00 includes 7% tax, its booking fee of 3.00 includes 19%, and the partner earns 5% of the net price.
//!
//! `Shop` is the fixture: `buy` takes a quantity and a promo code, `hold` takes a section before those, and `run`
//! applies a command that must succeed. A `Deal` creates an order by exchange, resale or voucher. The last argument of
//! `deal` is the new section: 1 costs more, and 2 less. `TakeBack` is a refund by staff, regardless of the policy.

use std::collections::BTreeMap;

use onsale_core::ids::OrderId;
use onsale_core::orders::{Deal, Dispute, DisputeStage, Money};
use onsale_core::rejection::Rejection;
use onsale_domain::command::{Command, Service};
use onsale_domain::payments::slow::Transfer;

use crate::policy::shop::{DAY_MS, PARTNER, Shop, charge};

const POLICY: &str = r#"sellers = { partner = "Shop", percent = 5 }
returns = { refund_tiers = { before = 0, percent = 80 }, exchange = { before = 0 } }
"#;
const SHARES: &str = "Organiser -9500, Partner -500, Tax -748, FeeIncome -252";
const REVERSED: &str = "Organiser 9500, Partner 500, Tax 748, FeeIncome 252";

impl Shop {
    /// Asserts that the latest posting has these legs, after adding up the accounts of each kind.
    #[track_caller]
    pub fn assert_posted(&self, legs: &str) {
        let mut actual: BTreeMap<String, i64> = BTreeMap::new();
        let posting = self.sale.ledger().postings().next_back().unwrap();
        for leg in posting.legs.iter() {
            let account = format!("{:?}", leg.account);
            let kind = account.split(' ').next().unwrap();
            *actual.entry(kind.into()).or_default() += leg.amount;
        }
        let legs = legs.split(", ").map(|leg| leg.split_once(' ').unwrap());
        let expected = legs.map(|(name, amount)| (name.into(), amount.parse().unwrap()));
        assert_eq!(actual, expected.collect());
    }

    fn record(&mut self, transfer: Transfer, amount: i64) -> &Shop {
        let reference = self.next_id().to_string();
        self.run(Service::RecordTransfer { reference, transfer, amount });
        self
    }
}

fn sell_one() -> (Shop, OrderId) {
    let mut shop = Shop::new(POLICY);
    let order = shop.buy(1, "");
    (shop, order)
}

#[test]
fn card_sale_and_provider_fee_are_posted() {
    let (mut shop, _) = sell_one();
    shop.assert_posted(&format!("Held 11000, {SHARES}"));
    let provider = charge().provider;
    shop.record(Transfer::ProviderFee { provider }, 200).assert_posted("Held -200, ProviderCost 200");
}

#[test]
fn refund_that_fails_after_confirmation_is_due_again() {
    let (mut shop, order) = sell_one();
    shop.refund(order, &[]).unwrap();
    shop.assert_posted("Organiser 7600, Partner 400, Tax 560, RefundsDue -8560");
    // Attempt 0 is confirmed and then fails. A stale confirmation of it posts nothing, so the third row repeats the
    // posting of the second. Then attempt 1 succeeds.
    for (number, is_done, legs) in [
        (0, true, "RefundsDue 8560, Held -8560"),
        (0, false, "Held 8560, RefundsDue -8560"),
        (0, true, "Held 8560, RefundsDue -8560"),
        (1, true, "RefundsDue 8560, Held -8560"),
    ] {
        shop.run(Command::RecordRefund { order, charge: charge(), number, is_done });
        shop.assert_posted(legs);
        shop.now_ms += 21 * DAY_MS;
    }
}

#[test]
fn a_partial_refund_keeps_its_time_until_it_gets_a_new_number() {
    let (mut shop, order) = sell_one();
    // Returns the number of the current refund attempt, and when that number was assigned.
    let attempt = |shop: &Shop| {
        let part = shop.sale.payment(order).unwrap().charges[0].partial_refunds()[0];
        (part.number, part.numbered_ms)
    };
    shop.now_ms += DAY_MS;
    let returned_ms = shop.now_ms;
    shop.refund(order, &[]).unwrap();
    for (is_done, expected) in [(true, (0, returned_ms)), (false, (1, returned_ms + 2 * DAY_MS))] {
        shop.now_ms += DAY_MS;
        let (charge, number) = (charge(), 0);
        shop.run(Command::RecordRefund { order, charge, number, is_done });
        assert_eq!(attempt(&shop), expected);
    }
}

#[test]
fn upgrade_posts_the_difference() {
    let (mut shop, old) = sell_one();
    // An empty list of `places` means all tickets of the order.
    let places = vec![];
    let new = shop.deal(Deal::Exchange { old, places }, 1).unwrap();
    assert!(shop.sale.tickets(old).is_ok() && shop.sale.tickets(new).is_err());
    shop.pay(new);
    assert!(shop.sale.tickets(old).is_err() && shop.sale.tickets(new).is_ok());
    shop.assert_posted("Held 5350, Organiser -4750, Partner -250, Tax -350");
    shop.run(Service::TakeBack { order: new, places: vec![] });
    assert_eq!((shop.owed(old), shop.owed(new)), (11_000, 5_350));
}

#[test]
fn downgrade_refunds_part_of_the_difference() {
    let (mut shop, old) = sell_one();
    let places = vec![];
    shop.deal(Deal::Exchange { old, places }, 2).unwrap();
    // The refund tier keeps 20 % of the difference of 53.50.
    shop.assert_posted("Organiser 3800, Partner 200, Tax 280, RefundsDue -4280");
}

#[test]
fn unmatched_or_late_payment_is_refunded() {
    let (mut shop, order) = (Shop::new(POLICY), OrderId(99));
    shop.run(Command::RecordCharge { order, charge: charge(), money: Money::new("EUR", 11_000), is_open: false });
    shop.assert_posted("Held 11000, Unmatched -11000");
    shop.run(Command::RefundCharge { order, reference: charge().reference });
    shop.assert_posted("Unmatched 11000, RefundsDue -11000");
    // A late payment is refunded without an operator, so both steps are one posting.
    let late = shop.check_out(1, "");
    shop.now_ms += DAY_MS;
    shop.run(Command::CloseSale);
    shop.pay(late);
    shop.assert_posted("Held 11000, RefundsDue -11000");
}

#[test]
fn commission_can_be_reversed() {
    let (mut shop, _) = sell_one();
    shop.record(Transfer::CommissionBack { partner: PARTNER }, 500).assert_posted("Partner 500, Organiser -500");
}

#[test]
fn each_payout_is_posted_once() {
    let (mut shop, _) = sell_one();
    let provider = charge().provider;
    shop.record(Transfer::ProviderPayout { provider }, 10_800).assert_posted("Bank 10800, Held -10800");
    let payout =
        |amount| Service::RecordTransfer { reference: "May".into(), transfer: Transfer::OrganiserPaid, amount };
    shop.run(payout(9_500));
    shop.assert_posted("Organiser 9500, Bank -9500");
    shop.record(Transfer::PartnerPaid { partner: PARTNER }, 500);
    // Neither a retry nor a reuse of the reference posts anything, so the partner's payout stays the latest posting.
    assert_eq!(shop.apply(payout(9_500)), Ok(()));
    assert_eq!(shop.apply(payout(1)), Err(Rejection::ReferenceInUse));
    shop.assert_posted("Partner 500, Bank -500");
}

#[test]
fn dispute_reverses_the_sale_only_if_lost() {
    let (mut shop, order) = sell_one();
    let dispute = |stage| Service::RecordDispute {
        order,
        charge: *charge(),
        dispute: Dispute { stage, amount: 11_000, fee: 2_000 },
    };
    shop.run(dispute(DisputeStage::Open));
    shop.assert_posted("Held -13000, Disputed 11000, ProviderCost 2000");
    assert_eq!(shop.refund(order, &[]), Err(Rejection::OrderDisputed));
    let mut won = shop.clone();
    shop.run(dispute(DisputeStage::Lost));
    shop.assert_posted(&format!("Disputed -11000, {REVERSED}"));
    won.run(dispute(DisputeStage::Won));
    won.assert_posted("Held 11000, Disputed -11000");
    assert_eq!((shop.sale.counts().sold, won.sale.counts().sold), (0, 1));
}

#[test]
fn discount_is_charged_to_the_organiser_or_the_platform() {
    let mut shop = Shop::new(POLICY);
    shop.buy(1, "TEN");
    shop.assert_posted("Held 9930, Organiser -8550, Partner -450, Tax -678, FeeIncome -252");
    shop.set_policy(&format!("{POLICY}platform_pays = \"coupon\""));
    shop.buy(1, "TEN");
    shop.assert_posted(&format!("Held 9930, PromotionCost 1070, {SHARES}"));
}

#[test]
fn voucher_is_sold_and_redeemed_once() {
    let mut shop = Shop::new(POLICY);
    let provider = Some(charge().provider);
    shop.record(Transfer::VoucherSold { key: 7, provider }, 5_000).assert_posted("Held 5000, Vouchers -5000");
    let [first, second] = [(); 2].map(|()| shop.deal(Deal::Voucher { key: 7 }, 0).unwrap());
    shop.pay(first);
    shop.assert_posted(&format!("Held 6000, Vouchers 5000, {SHARES}"));
    shop.pay(second);
    shop.assert_posted("Held 6000, RefundsDue -6000");
}

#[test]
fn partner_owes_the_cash_that_it_collects() {
    let mut shop = Shop::new(POLICY);
    let hold = shop.hold(0, 1, "");
    shop.run(Command::ConfirmHold { hold, order: OrderId(99), payment: charge().reference });
    shop.assert_posted("Partner 10500, Organiser -9500, Tax -748, FeeIncome -252");
}

#[test]
fn cancellation_after_a_payout_reverses_the_sale() {
    let (mut shop, _) = sell_one();
    shop.record(Transfer::OrganiserPaid, 9_500);
    shop.run(Service::CancelEvent);
    shop.run(Service::SweepOrders);
    shop.assert_posted(&format!("{REVERSED}, RefundsDue -11000"));
}

#[test]
fn referrals_and_suppliers_earn_their_share_and_lose_it_with_a_return() {
    let mut shop = Shop::new(
        "referrals = { code = \"Air\", partner = 2, percent = 2 }\nsuppliers = { partner = 2, sections = \"a\", percent = 90 }",
    );
    let order = shop.buy(1, "");
    shop.assert_posted("Held 11000, Organiser -1000, Partner -9000, Tax -748, FeeIncome -252");
    for referral in ["AIR", "air"] {
        shop.run(Service::DescribeOrder { order, contact: None, referral: referral.into() });
    }
    shop.assert_posted("Organiser 200, Partner -200");
    shop.set_policy("");
    shop.refund(order, &[]).unwrap();
    shop.assert_posted("RefundsDue -11000, Organiser 800, Partner 9200, Tax 748, FeeIncome 252");
}
