//! Behaviours reach their share of the buyers, retries keep their answers, and a bad one is returned.

use std::cell::RefCell;

use domain::ids::VisitorId;
use onsale_auth::challenge::ProofOfWork;

use super::*;
use crate::admin::matrix::house::now_ms;

/// Between the event's hold time and the released one.
const BORDER_MS: u64 = 360_000;

fn buyer(number: usize) -> [u8; 16] {
    (number as u128 + 1).to_be_bytes()
}

impl Shop {
    fn flag(&self, event_id: u64, buyer: &[u8], name: &str) -> Option<u32> {
        let ask = pb::GetFlagsRequest {
            event_id,
            buyer: buyer.to_vec().into(),
        };
        let told: pb::GetFlagsResponse = self.call("get_flags", &ask).unwrap();
        let flag = told.flags.iter().find(|flag| flag.name == name);
        flag.map(|flag| flag.value)
    }

    /// Sets a release, and waits until the shop's node tells the first buyer this value.
    fn release(&self, words: &str, value: Option<u32>) {
        self.ctl(&format!("release {words}")).unwrap();
        let name = words.split(' ').nth(1).unwrap();
        until(words, || {
            (self.flag(self.event, &buyer(0), name) == value).then_some(())
        });
    }
}

#[test]
fn a_hold_time_reaches_its_buyers_and_a_retry_keeps_its_first_answer() {
    let shop = Shop::open(Config::default());
    for (wrong, why) in [
        ("set hold-tim --value 120", "name: must be"),
        ("set hold-time", "value: must be the hold time in seconds"),
        (
            "set hold-time --value 120 --percent 101",
            "percent: must be",
        ),
        ("set hold-time --value 120 --event 7", "no event 7"),
        ("set hold-time --value 120 --channel 77", "channel 77"),
        ("off shop-cart", "no feature flag shop-cart"),
    ] {
        let said = shop.ctl(&format!("release {wrong}")).unwrap_err();
        assert!(said.contains(why), "{said}");
    }
    shop.ctl("release set hold-time --value 120").unwrap();
    assert_eq!(shop.get(0, "/v1/releases")["releases"][0]["percent"], 1.0);
    shop.release("off hold-time", None);
    let [before, during] = [(); 2].map(|()| best(shop.event, 1));
    let long = shop.hold(&before).unwrap();
    shop.release("set hold-time --percent 100 --value 121", Some(121));
    let short = shop.hold(&during).unwrap();
    assert!(short.deadline_ms < now_ms() + BORDER_MS);
    let named = pb::PlaceHoldRequest {
        ttl_s: 600,
        ..best(shop.event, 1)
    };
    assert!(shop.hold(&named).unwrap().deadline_ms >= long.deadline_ms);
    assert_eq!(shop.hold(&before).unwrap().deadline_ms, long.deadline_ms);
    shop.release("off hold-time", None);
    assert_eq!(shop.hold(&during).unwrap().deadline_ms, short.deadline_ms);

    shop.ctl("release set hold-time --percent 50").unwrap();
    let is_on = |at| shop.flag(shop.event, &buyer(at), "hold-time").is_some();
    until("half have it", || (0..60).any(is_on).then_some(()));
    let begun_ms = now_ms();
    let ended = shop.send(&mut shop.session(), 60, |writer, at, head| {
        writer.place_best(head, &head.key, &buyer(at), 1, &[]);
    });
    for (at, ended) in ended.into_iter().enumerate() {
        let Ended::Done { deadline_ms } = ended else {
            panic!("{ended:?}");
        };
        assert_eq!(deadline_ms < begun_ms + BORDER_MS, is_on(at), "buyer {at}");
    }
    assert!(!(0..60).all(is_on));
    a_challenge_is_released_for_one_event(&shop);
}

fn a_challenge_is_released_for_one_event(shop: &Shop) {
    let mut join = pb::JoinRequest {
        event_id: shop.lobby(),
        visitor: buyer(0).to_vec().into(),
        ..Default::default()
    };
    let joined = |join: &pb::JoinRequest| shop.call::<_, pb::JoinResponse>("join", join);
    until("visitors come in unasked", || joined(&join).ok());
    let set = "release set join-challenge --value 4 --percent 100 --event";
    shop.ctl(&format!("{set} {}", join.event_id)).unwrap();
    join.visitor = buyer(1).to_vec().into();
    until("it is released", || {
        shop.flag(join.event_id, &join.visitor, "join-challenge")
    });
    assert_eq!(shop.flag(shop.event, &join.visitor, "join-challenge"), None);
    let challenge = until("work is asked for", || {
        said(&joined(&join).err()?, "challenge")
    });
    let is_met = |answer: &[u8; 8]| ProofOfWork::zero_bits(&challenge, VisitorId(2), answer) >= 4;
    let answer = (0_u64..).map(u64::to_be_bytes).find(is_met).unwrap();
    join.proof_of_work = answer.to_vec().into();
    joined(&join).unwrap();
}

#[test]
fn a_release_whose_holds_are_rejected_is_returned_on_all_nodes_until_somebody_insists() {
    let shop = Shop::open(Config::default());
    // Longer than the event lets a hold live.
    shop.release("set hold-time --value 80000 --percent 100", Some(80_000));
    shop.ctl("release set hold-time --percent 50").unwrap();
    let session = RefCell::new(shop.session());
    let sell = || {
        shop.send(&mut session.borrow_mut(), 200, |writer, at, head| {
            writer.place_best(head, &head.key, &buyer(at), 1, &[]);
        })
    };
    let release = || shop.get(0, "/v1/releases")["releases"][0].clone();
    // Two waits, because two windows may take a loaded machine longer than one wait lasts.
    for field in ["on", "returned"] {
        until(field, || {
            sell();
            std::thread::sleep(Duration::from_secs(1));
            let there = &shop.get(1, "/v1/releases")["releases"][0];
            there.get(field).or(there.get("returned")).cloned()
        });
    }
    until("the other node knows", || {
        (release()["state"] == "returned").then_some(())
    });
    until("nobody has it", || {
        let has_it = |at| shop.flag(shop.event, &buyer(at), "hold-time").is_some();
        (!(0..40).any(has_it)).then_some(())
    });
    shop.must_have_audited("release hold-time returned: on node 2");
    shop.must_have_audited("release hold-time at 50.00 %, value 80000");
    shop.must_show_on_top("a feature flag was rolled back");
    let refused = shop.ctl("release set hold-time --percent 60").unwrap_err();
    assert!(refused.contains("calls with it failed"), "{refused}");
    shop.release("set hold-time --percent 100 --value 90 --again", Some(90));
    shop.release("remove hold-time", None);
}
