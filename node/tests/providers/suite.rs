//! The behaviour that every provider must have, the sandbox included.

use payments::PaymentId;
use payments::account::Terms;
use payments::account::wire::Message;
use payments::sandbox::RefundState;

use crate::providers::server::Fault;
use crate::providers::stage::{Stage, Told, charge_of, ending, money, until};
use crate::providers::twins::Tally;

fn once(charge: i64, refunds: &[i64]) -> Tally {
    Tally {
        begun: 1,
        charges: vec![charge],
        refunds: refunds.into(),
    }
}

pub fn a_payment_is_begun_paid_and_refunded(name: &str) {
    let mut stage = Stage::new(name);
    let terms = stage.terms(12_850, "CNY");
    assert_eq!(
        stage.ask(&terms),
        Some(vec![]),
        "the cashier may ask before the buyer comes"
    );
    let first = stage.begin(&terms).unwrap();
    stage.restart(|_| {});
    let second = stage.begin(&terms).unwrap();
    assert_eq!(stage.ask(&terms), Some(vec![]));
    assert!(stage.pay(&first));
    assert!(!stage.pay(&second), "a second window takes no money");
    let charge = charge_of(&terms, &stage.ask(&terms).unwrap());
    for (number, amount) in [(0, 850), (0, 850), (1, 12_000), (1, 12_000)] {
        until("it is refunded", || {
            stage
                .refund(&terms, &charge, number, amount)
                .unwrap()
                .filter(|is_done| *is_done)
        });
    }
    assert_eq!(
        stage.refund(&terms, &charge, 2, 100),
        Some(None),
        "a refusal is neither done nor failed"
    );
    assert_eq!(stage.tally(&terms), once(12_850, &[850, 12_000]));
}

/// Lets the first request of a purchase fail, then the second of the next purchase, and so on until one has no more.
pub fn a_fault_at_any_request_makes_nothing_twice(name: &str) {
    let mut stage = Stage::new(name);
    for fault in [
        Fault::Lost,
        Fault::BadGateway,
        Fault::Busy(500, 0),
        Fault::Busy(429, 0),
        Fault::Silent,
    ] {
        if fault == Fault::Silent {
            stage.restart(|config| config.timeout_ms = Some(100));
        }
        for at in 1.. {
            let terms = stage.terms(5_000, "CNY");
            let mut books = stage.server.books();
            books.fault = Some((books.requests + at, fault));
            drop(books);
            assert!(stage.pay(&until("it begins", || stage.begin(&terms))));
            // A part, for the provider itself would refuse to make a whole refund twice.
            let charge = charge_of(&terms, &until("it answers", || stage.ask(&terms)));
            assert!(until("the refund ends", || stage
                .refund(&terms, &charge, 0, 1_000)
                .flatten()));
            assert_eq!(
                stage.tally(&terms),
                once(5_000, &[1_000]),
                "{fault:?} at request {at}"
            );
            if stage.server.books().fault.take().is_some() {
                assert!(at > 2, "asking and refunding are a request each at least");
                break;
            }
        }
    }
}

pub fn closing_ends_an_unpaid_payment_and_finds_a_paid_one(name: &str) {
    let stage = Stage::new(name);
    let unseen = stage.terms(5_000, "CNY");
    assert_eq!(stage.close(&unseen), Some(vec![Told::Closed]));

    let left = stage.terms(5_000, "CNY");
    let page = stage.begin(&left).unwrap();
    stage.server.books().quirk = "logs in only";
    if name == "alipay" {
        stage.pay(&page);
    }
    stage.server.books().quirk = "";
    for _ in 0..2 {
        assert_eq!(stage.close(&left), Some(vec![Told::Closed]));
    }
    stage.pay(&page);
    if name == "unionpay" {
        // Its page cannot be closed, so the money must be reported as late.
        charge_of(&left, &stage.hear(&left, &stage.news()).unwrap());
    } else {
        assert_eq!(stage.close(&left), Some(vec![Told::Closed]));
        assert_eq!(stage.tally(&left).charges, [0; 0]);
    }

    let paid = stage.terms(5_000, "CNY");
    let charge = stage.buy(&paid);
    assert_eq!(charge_of(&paid, &stage.close(&paid).unwrap()), charge);

    // No answer must never read as "closed without money".
    let mut books = stage.server.books();
    books.fault = Some((books.requests + 1, Fault::Busy(503, 0)));
    drop(books);
    assert_ne!(stage.close(&paid), Some(vec![Told::Closed]));
}

pub fn news_mean_the_same_twice_and_late(name: &str) {
    let stage = Stage::new(name);
    let terms = stage.terms(5_000, "CNY");
    assert!(stage.pay(&stage.begin(&terms).unwrap()));
    let news = stage.news();
    let charge = charge_of(&terms, &stage.hear(&terms, &news).unwrap());
    assert_eq!(
        charge_of(&terms, &stage.hear(&terms, &news).unwrap()),
        charge
    );
    assert_eq!(
        charge_of(&terms, &stage.ask(&terms).unwrap()),
        charge,
        "asking names the charge as news do"
    );

    assert!(until("the refund ends", || stage
        .refund(&terms, &charge, 0, 5_000)
        .unwrap()));
    let mut late = vec![news];
    late.append(&mut stage.server.books().news);
    for news in late {
        let mut told = stage.hear(&terms, &news).unwrap();
        told.retain(|told| {
            *told
                != Told::Refund {
                    number: 0,
                    is_done: true,
                }
        });
        assert_eq!(told, [Told::Charge(charge.clone(), money(&terms))]);
    }
    assert_eq!(stage.tally(&terms), once(5_000, &[5_000]));
}

pub fn forged_news_are_refused(name: &str) {
    let stage = Stage::new(name);
    let terms = stage.terms(5_000, "CNY");
    assert!(stage.pay(&stage.begin(&terms).unwrap()));
    let news = stage.news();
    let mut changed = news.clone();
    *changed
        .body
        .iter_mut()
        .find(|byte| byte.is_ascii_digit())
        .unwrap() ^= 1;
    let unsigned = Message {
        headers: Vec::new(),
        body: String::from_utf8_lossy(&news.body)
            .replace("sign", "note")
            .into(),
    };
    let empty = Message {
        body: Vec::new(),
        ..news.clone()
    };
    for forged in [changed, unsigned, empty] {
        assert_eq!(stage.hear(&terms, &forged), None);
    }
    charge_of(&terms, &stage.hear(&terms, &news).unwrap());

    let terms = stage.terms(5_000, "CNY");
    let page = stage.begin(&terms).unwrap();
    stage.server.books().news.clear();
    stage.server.books().is_forger = true;
    assert!(stage.pay(&page));
    assert_eq!(
        stage.hear(&terms, &stage.news()),
        None,
        "signed with another key"
    );
}

pub fn a_refund_is_pending_and_ends_later(name: &str) {
    let stage = Stage::new(name);
    for &state in stage.server.twin.refund_endings() {
        let (terms, is_done) = (stage.terms(5_000, "CNY"), state == RefundState::Done);
        let charge = stage.buy(&terms);
        stage.news();
        stage.server.books().new_refunds = RefundState::Pending;
        assert_eq!(stage.refund(&terms, &charge, 0, 2_000), Some(None));
        let mut books = stage.server.books();
        books.new_refunds = RefundState::Done;
        let news = books.refunds.len().checked_sub(1).map(|last| {
            drop(books);
            assert_eq!(
                stage.refund(&terms, &charge, 0, 2_000),
                Some(None),
                "it is still pending"
            );
            let mut books = stage.server.books();
            books.refunds[last].state = state;
            stage.server.twin.refund_news(&books, last)
        });
        // The sandbox ends it by itself.
        if let Some(news) = news.unwrap_or_else(|| Some(stage.news())) {
            let told = stage.hear(&terms, &news).unwrap();
            assert_eq!(told[0], Told::Charge(charge.clone(), money(&terms)));
            assert_eq!(ending(&told, 0), Some(is_done));
        }
        assert_eq!(stage.refund(&terms, &charge, 0, 2_000), Some(Some(is_done)));
        assert_eq!(stage.tally(&terms), once(5_000, &[2_000]));
        if !is_done {
            assert!(until("the next attempt ends", || stage
                .refund(&terms, &charge, 1, 2_000)
                .unwrap()));
        }
    }
}

/// Buys for 150, and makes refunds that the sale has then lost in a restore.
fn with_lost_refunds(stage: &Stage, amounts: &[i64]) -> (Terms, String) {
    let terms = stage.terms(15_000, "CNY");
    let charge = stage.buy(&terms);
    for (number, amount) in (0..).zip(amounts) {
        assert!(until("the refund ends", || stage
            .refund(&terms, &charge, number, *amount)
            .unwrap()));
    }
    (terms, charge)
}

pub fn reused_refund_number_counts_only_what_was_paid(name: &str) {
    let stage = Stage::new(name);
    let (terms, charge) = with_lost_refunds(&stage, &[5_000]);
    for (owed, ending) in [(10_000, None), (5_000, Some(true)), (2_000, Some(true))] {
        assert_eq!(
            stage.refund(&terms, &charge, 0, owed),
            Some(ending),
            "{owed}"
        );
    }
    assert_eq!(stage.tally(&terms), once(15_000, &[5_000]));
}

pub fn reused_refund_number_of_a_whole_refund_pays_the_rest_once(name: &str) {
    let stage = Stage::new(name);
    let (terms, charge) = with_lost_refunds(&stage, &[5_000, 3_000]);
    let refund = || stage.refund(&terms, &charge, 0, 15_000).unwrap();
    if name == "unionpay" {
        // It cannot find a refund without its time, and refuses more than is left.
        assert_eq!(refund(), None);
        return;
    }
    if name != "sandbox" {
        stage.server.books().refunds[0].state = RefundState::Pending;
        assert_eq!(refund(), None);
        stage.server.books().refunds[0].state = RefundState::Done;
        stage.server.books().new_refunds = RefundState::Pending;
        assert_eq!([refund(), refund()], [None; 2]);
        stage.server.books().refunds[2].state = RefundState::Failed;
        assert_eq!([refund(), refund()], [None; 2]);
        stage.server.books().refunds[2].state = RefundState::Done;
    }
    assert_eq!([refund(), refund()], [Some(true); 2]);
    assert_eq!(stage.tally(&terms), once(15_000, &[5_000, 3_000, 7_000]));
}

pub fn amounts_and_order_numbers_keep_to_its_limits(name: &str) {
    let stage = Stage::new(name);
    // Our minor units, and what the provider counts.
    let amounts: &[(&str, i64, Option<i64>)] = match name {
        "sandbox" => &[
            ("ISK", 4_500, Some(450_000)),
            ("MGA", 150_000, Some(1_500)),
            ("MGA", 150_050, None),
        ],
        "stripe" => &[
            ("JPY", 4_500, Some(4_500)),
            ("ISK", 4_500, Some(450_000)),
            ("UGX", 4_500, Some(450_000)),
            ("MGA", 150_000, Some(1_500)),
            ("MGA", 150_050, None),
            ("KWD", 1_250, Some(1_250)),
            ("KWD", 1_255, None),
        ],
        "paypal" => &[
            ("EUR", 1_905, Some(1_905)),
            ("JPY", 4_500, Some(450_000)),
            ("HUF", 450_000, Some(450_000)),
            ("HUF", 450_050, None),
            ("KWD", 1_250, None),
        ],
        _ => &[
            ("CNY", 1, Some(1)),
            ("CNY", 100_005, Some(100_005)),
            ("CNY", i64::MAX, None),
            ("EUR", 1_905, None),
        ],
    };
    for &(currency, ours, theirs) in amounts {
        let terms = stage.terms(ours, currency);
        assert_eq!(
            stage.link(&terms).is_some(),
            theirs.is_some(),
            "{ours} {currency}"
        );
        match theirs {
            Some(theirs) => {
                let charge = stage.buy(&terms);
                assert!(until("the refund ends", || stage
                    .refund(&terms, &charge, 0, ours)
                    .unwrap()));
                assert_eq!(
                    stage.tally(&terms),
                    once(theirs, &[theirs]),
                    "{ours} {currency}"
                );
            }
            None => assert_eq!(
                stage.close(&terms),
                Some(vec![Told::Closed]),
                "{ours} {currency}"
            ),
        }
    }
    let of_event = |event| Terms {
        id: PaymentId {
            event,
            order: u128::MAX,
        },
        ..stage.terms(5_000, "CNY")
    };
    let longest = of_event((1 << 53) - 1);
    let charge = stage.buy(&longest);
    assert!(until("the refund ends", || stage
        .refund(&longest, &charge, u16::MAX, 100)
        .unwrap()));
    let has_short_ids = matches!(name, "alipay" | "wechatpay" | "unionpay");
    assert_eq!(stage.link(&of_event(1 << 53)).is_none(), has_short_ids);
}
