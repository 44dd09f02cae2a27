//! The fourteen situations of the books. A ticket of 107.00 has 7 % tax inside, its booking fee of 3.00 has 19 %, and the
//! partner earns 5 % of the net price.

use std::collections::BTreeMap;

use domain::after_sale::Deal;
use domain::command::{Command, Service, Transfer};
use domain::ids::OrderId;
use domain::rejection::Rejection;
use domain::{Dispute, DisputeStage, Money};

use crate::policy::shop::{DAY_MS, PARTNER, Shop, charge};

const POLICY: &str = r#"sellers = { partner = "Shop", percent = 5 }
returns = { ladder = { before = 0, percent = 80 }, exchange = { before = 0 } }
"#;
const SHARES: &str = "Organiser -9500, Partner -500, Tax -748, FeeIncome -252";
const UNDONE: &str = "Organiser 9500, Partner 500, Tax 748, FeeIncome 252";

impl Shop {
    /// Compares the newest posting, with the accounts of each kind added up.
    #[track_caller]
    pub fn has_posted(&self, legs: &str) {
        let mut found: BTreeMap<String, i64> = BTreeMap::new();
        for leg in self
            .sale
            .books()
            .postings()
            .next_back()
            .unwrap()
            .legs
            .iter()
        {
            *found
                .entry(
                    format!("{:?}", leg.account)
                        .split(' ')
                        .next()
                        .unwrap()
                        .into(),
                )
                .or_default() += leg.amount;
        }
        let legs = legs.split(", ").map(|leg| leg.split_once(' ').unwrap());
        assert_eq!(
            found,
            legs.map(|(name, amount)| (name.into(), amount.parse().unwrap()))
                .collect()
        );
    }

    fn book(&mut self, transfer: Transfer, amount: i64) -> &Shop {
        let reference = self.fresh().to_string();
        self.serve(Service::RecordTransfer {
            reference,
            transfer,
            amount,
        })
        .unwrap();
        self
    }
}

fn sold() -> (Shop, OrderId) {
    let mut shop = Shop::new(POLICY);
    let order = shop.buy(1, "");
    (shop, order)
}

#[test]
fn s01_a_sale_by_card_and_the_providers_fee() {
    let (mut shop, _) = sold();
    shop.has_posted(&format!("Provider 11000, {SHARES}"));
    shop.book(
        Transfer::ProviderFee {
            provider: charge().provider,
        },
        200,
    )
    .has_posted("Provider -200, ProviderCost 200");
}

#[test]
fn s02_a_refund_is_promised_confirmed_and_fails_weeks_later() {
    let (mut shop, order) = sold();
    shop.give_back(order, &[]).unwrap();
    shop.has_posted("Organiser 7600, Partner 400, Tax 560, RefundsDue -8560");
    for (number, is_done, legs) in [
        (0, true, "RefundsDue 8560, Provider -8560"),
        (0, false, "Provider 8560, RefundsDue -8560"),
        (0, true, "Provider 8560, RefundsDue -8560"),
        (1, true, "RefundsDue 8560, Provider -8560"),
    ] {
        shop.ask(Command::RecordRefund {
            order,
            charge: charge(),
            number,
            is_done,
        })
        .unwrap();
        shop.has_posted(legs);
        shop.now_ms += 21 * DAY_MS;
    }
}

#[test]
fn a_partial_refund_keeps_its_time_until_it_gets_a_new_number() {
    let (mut shop, order) = sold();
    let numbered = |shop: &Shop| {
        let part = shop.sale.payment(order).unwrap().charges[0].parts()[0];
        (part.number, part.numbered_ms)
    };
    shop.now_ms += DAY_MS;
    let returned_ms = shop.now_ms;
    shop.give_back(order, &[]).unwrap();
    for (is_done, expected) in [
        (true, (0, returned_ms)),
        (false, (1, returned_ms + 2 * DAY_MS)),
    ] {
        shop.now_ms += DAY_MS;
        let (charge, number) = (charge(), 0);
        shop.ask(Command::RecordRefund {
            order,
            charge,
            number,
            is_done,
        })
        .unwrap();
        assert_eq!(numbered(&shop), expected);
    }
}

#[test]
fn s03_an_exchange_for_a_dearer_seat() {
    let (mut shop, old) = sold();
    let new = shop
        .deal(
            Deal::Exchange {
                old,
                places: vec![],
            },
            1,
        )
        .unwrap();
    assert!(shop.sale.tickets(old).is_ok() && shop.sale.tickets(new).is_err());
    shop.pay(new);
    assert!(shop.sale.tickets(old).is_err() && shop.sale.tickets(new).is_ok());
    shop.has_posted("Provider 5350, Organiser -4750, Partner -250, Tax -350");
    shop.serve(Service::TakeBack {
        order: new,
        places: vec![],
    })
    .unwrap();
    assert_eq!((shop.owed(old), shop.owed(new)), (11_000, 5_350));
}

#[test]
fn s04_an_exchange_for_a_cheaper_seat() {
    let (mut shop, old) = sold();
    shop.deal(
        Deal::Exchange {
            old,
            places: vec![],
        },
        2,
    )
    .unwrap();
    // The refund tier keeps 20 % of the difference of 53.50.
    shop.has_posted("Organiser 3800, Partner 200, Tax 280, RefundsDue -4280");
}

#[test]
fn s05_money_without_an_order_goes_back() {
    let (mut shop, order) = (Shop::new(POLICY), OrderId(99));
    shop.ask(Command::RecordCharge {
        order,
        charge: charge(),
        money: Money::new("EUR", 11_000),
        is_open: false,
    })
    .unwrap();
    shop.has_posted("Provider 11000, Unmatched -11000");
    shop.ask(Command::RefundCharge {
        order,
        reference: charge().reference,
    })
    .unwrap();
    shop.has_posted("Unmatched 11000, RefundsDue -11000");
    // Money that is only late needs nobody, so both steps are one posting.
    let late = shop.begin(1, "");
    shop.now_ms += DAY_MS;
    shop.ask(Command::CloseSale).unwrap();
    shop.pay(late);
    shop.has_posted("Provider 11000, RefundsDue -11000");
}

#[test]
fn s06_commission_is_taken_back() {
    sold()
        .0
        .book(Transfer::CommissionBack { partner: PARTNER }, 500)
        .has_posted("Partner 500, Organiser -500");
}

#[test]
fn s07_everybody_is_paid_out_once() {
    let (mut shop, _) = sold();
    shop.book(
        Transfer::ProviderPayout {
            provider: charge().provider,
        },
        10_800,
    )
    .has_posted("Bank 10800, Provider -10800");
    let paid = |amount| Service::RecordTransfer {
        reference: "May".into(),
        transfer: Transfer::OrganiserPaid,
        amount,
    };
    shop.serve(paid(9_500)).unwrap();
    shop.has_posted("Organiser 9500, Bank -9500");
    shop.book(Transfer::PartnerPaid { partner: PARTNER }, 500);
    assert_eq!(
        (shop.serve(paid(9_500)), shop.serve(paid(1))),
        (Ok(()), Err(Rejection::ReferenceInUse))
    );
    shop.has_posted("Partner 500, Bank -500");
}

#[test]
fn s08_s09_a_dispute_is_lost_or_won() {
    let (mut shop, order) = sold();
    let news = |stage| Service::RecordDispute {
        order,
        charge: *charge(),
        dispute: Dispute {
            stage,
            amount: 11_000,
            fee: 2_000,
        },
    };
    shop.serve(news(DisputeStage::Open)).unwrap();
    shop.has_posted("Provider -13000, Disputed 11000, ProviderCost 2000");
    assert_eq!(shop.give_back(order, &[]), Err(Rejection::OrderDisputed));
    let mut won = shop.clone();
    shop.serve(news(DisputeStage::Lost)).unwrap();
    shop.has_posted(&format!("Disputed -11000, {UNDONE}"));
    won.serve(news(DisputeStage::Won)).unwrap();
    won.has_posted("Provider 11000, Disputed -11000");
    assert_eq!((shop.sale.counts().sold, won.sale.counts().sold), (0, 1));
}

#[test]
fn s10_s11_a_coupon_is_the_organisers_or_the_platforms() {
    let mut shop = Shop::new(POLICY);
    shop.buy(1, "TEN");
    shop.has_posted("Provider 9930, Organiser -8550, Partner -450, Tax -678, FeeIncome -252");
    shop.set_policy(&format!("{POLICY}platform_pays = \"coupon\""));
    shop.buy(1, "TEN");
    shop.has_posted(&format!("Provider 9930, PromotionCost 1070, {SHARES}"));
}

#[test]
fn s12_a_voucher_is_sold_and_used_once() {
    let mut shop = Shop::new(POLICY);
    shop.book(
        Transfer::VoucherSold {
            key: 7,
            provider: Some(charge().provider),
        },
        5_000,
    )
    .has_posted("Provider 5000, Vouchers -5000");
    let [first, second] = [(); 2].map(|()| shop.deal(Deal::Voucher { key: 7 }, 0).unwrap());
    shop.pay(first);
    shop.has_posted(&format!("Provider 6000, Vouchers 5000, {SHARES}"));
    shop.pay(second);
    shop.has_posted("Provider 6000, RefundsDue -6000");
}

#[test]
fn s13_cash_at_a_partners_till() {
    let mut shop = Shop::new(POLICY);
    let hold = shop.hold(0, 1, "");
    shop.ask(Command::ConfirmHold {
        hold,
        order: OrderId(99),
        payment: charge().reference,
    })
    .unwrap();
    shop.has_posted("Partner 10500, Organiser -9500, Tax -748, FeeIncome -252");
}

#[test]
fn s14_the_event_is_cancelled_after_the_organiser_was_paid() {
    let (mut shop, _) = sold();
    shop.book(Transfer::OrganiserPaid, 9_500);
    shop.serve(Service::CancelEvent).unwrap();
    shop.serve(Service::SweepOrders).unwrap();
    shop.has_posted(&format!("{UNDONE}, RefundsDue -11000"));
}

#[test]
fn referrals_and_suppliers_earn_their_share_and_lose_it_with_a_return() {
    let mut shop = Shop::new(
        "referrals = { code = \"Air\", partner = 2, percent = 2 }\nsuppliers = { partner = 2, sections = \"a\", percent = 90 }",
    );
    let order = shop.buy(1, "");
    shop.has_posted("Provider 11000, Organiser -1000, Partner -9000, Tax -748, FeeIncome -252");
    for referral in ["AIR", "air"] {
        shop.serve(Service::DescribeOrder {
            order,
            contact: None,
            referral: referral.into(),
        })
        .unwrap();
    }
    shop.has_posted("Organiser 200, Partner -200");
    shop.set_policy("");
    shop.give_back(order, &[]).unwrap();
    shop.has_posted("RefundsDue -11000, Organiser 800, Partner 9200, Tax 748, FeeIncome 252");
}
