//! Feature flags (`ctl flags`) apply to their share of buyers, do not change the result of a retry, and are rolled
//! back if they cause failures.

use std::cell::RefCell;

use onsale_auth::challenge::ProofOfWork;
use onsale_core::ids::VisitorId;

use super::*;
use crate::admin::matrix::fixture::now_ms;

/// Lies between the hold TTL that the flag sets and the event's default.
const CUTOFF_MS: u64 = 360_000;

fn buyer(number: usize) -> [u8; 16] {
    (number as u128 + 1).to_be_bytes()
}

impl Shop {
    fn flag(&self, event_id: u64, buyer: &[u8], name: &str) -> Option<u32> {
        let request = pb::GetFlagsRequest { event_id, buyer: buyer.to_vec().into() };
        let response: pb::GetFlagsResponse = self.call("get_flags", &request).unwrap();
        let flag = response.flags.iter().find(|flag| flag.name == name);
        flag.map(|flag| flag.value)
    }

    /// Changes a feature flag, and waits until the shop's node returns `value` for the first buyer.
    fn set_flag(&self, args: &str, value: Option<u32>) {
        self.ctl(&format!("flags {args}")).unwrap();
        let name = args.split(' ').nth(1).unwrap();
        until(args, || (self.flag(self.event, &buyer(0), name) == value).then_some(()));
    }
}

#[test]
fn hold_time_flag_applies_to_its_buyers_but_not_to_retries() {
    let shop = Shop::open(Config::default());
    for (invalid, expected) in [
        ("set hold-tim --value 120", "name: must be"),
        ("set hold-time", "value: must be the hold time in seconds"),
        ("set hold-time --value 120 --percent 101", "percent: must be"),
        ("set hold-time --value 120 --event 7", "no event 7"),
        ("set hold-time --value 120 --channel 77", "channel 77"),
        ("off shop-cart", "no feature flag shop-cart"),
    ] {
        let error = shop.ctl(&format!("flags {invalid}")).unwrap_err();
        assert!(error.contains(expected), "{error}");
    }
    shop.ctl("flags set hold-time --value 120").unwrap();
    assert_eq!(shop.get(0, "/v1/feature-flags")["releases"][0]["percent"], 1.0);
    shop.set_flag("off hold-time", None);
    // A retried hold keeps its deadline, whether the flag was switched on or off in between.
    let [before, during] = [(); 2].map(|()| best_hold(shop.event, 1));
    let long = shop.hold(&before).unwrap();
    shop.set_flag("set hold-time --percent 100 --value 121", Some(121));
    let short = shop.hold(&during).unwrap();
    assert!(short.deadline_ms < now_ms() + CUTOFF_MS);
    let explicit_ttl = pb::PlaceHoldRequest { ttl_s: 600, ..best_hold(shop.event, 1) };
    assert!(shop.hold(&explicit_ttl).unwrap().deadline_ms >= long.deadline_ms);
    assert_eq!(shop.hold(&before).unwrap().deadline_ms, long.deadline_ms);
    shop.set_flag("off hold-time", None);
    assert_eq!(shop.hold(&during).unwrap().deadline_ms, short.deadline_ms);

    // At 50%, exactly the buyers for whom the flag is reported get the short hold.
    shop.ctl("flags set hold-time --percent 50").unwrap();
    let is_on = |i| shop.flag(shop.event, &buyer(i), "hold-time").is_some();
    until("the flag is on", || (0..60).any(is_on).then_some(()));
    let start_ms = now_ms();
    let results = shop.send(&mut shop.session(), 60, |writer, i, head| {
        writer.place_best(head, &head.key, &buyer(i), 1, &[]);
    });
    for (i, result) in results.into_iter().enumerate() {
        let CallResult::Done { deadline_ms } = result else {
            panic!("{result:?}");
        };
        assert_eq!(deadline_ms < start_ms + CUTOFF_MS, is_on(i), "buyer {i}");
    }
    assert!(!(0..60).all(is_on));
    join_challenge_applies_to_one_event(&shop);
}

fn join_challenge_applies_to_one_event(shop: &Shop) {
    let mut join =
        pb::JoinRequest { event_id: shop.open_lobby(), visitor: buyer(0).to_vec().into(), ..Default::default() };
    let try_join = |join: &pb::JoinRequest| shop.call::<_, pb::JoinResponse>("join", join);
    until("a visitor joins unchallenged", || try_join(&join).ok());
    let set = "flags set join-challenge --value 4 --percent 100 --event";
    shop.ctl(&format!("{set} {}", join.event_id)).unwrap();
    join.visitor = buyer(1).to_vec().into();
    until("the flag is on", || shop.flag(join.event_id, &join.visitor, "join-challenge"));
    assert_eq!(shop.flag(shop.event, &join.visitor, "join-challenge"), None);
    let challenge = until("proof of work is required", || metadata(&try_join(&join).err()?, "challenge"));
    let is_solution = |answer: &[u8; 8]| ProofOfWork::zero_bits(&challenge, VisitorId(2), answer) >= 4;
    let answer = (0_u64..).map(u64::to_be_bytes).find(is_solution).unwrap();
    join.proof_of_work = answer.to_vec().into();
    try_join(&join).unwrap();
}

#[test]
fn failing_flag_is_rolled_back_on_all_nodes_until_overridden() {
    let shop = Shop::open(Config::default());
    // This exceeds the event's maximum hold lifetime, so holds with the flag are rejected.
    shop.set_flag("set hold-time --value 80000 --percent 100", Some(80_000));
    shop.ctl("flags set hold-time --percent 50").unwrap();
    let session = RefCell::new(shop.session());
    let sell = || {
        shop.send(&mut session.borrow_mut(), 200, |writer, i, head| {
            writer.place_best(head, &head.key, &buyer(i), 1, &[]);
        })
    };
    let flag = || shop.get(0, "/v1/feature-flags")["releases"][0].clone();
    // Wait for the counts of the first evaluation window (`on`), and then for the rollback (`returned`). A single wait
    // for both windows could time out on a busy machine.
    for field in ["on", "returned"] {
        until(field, || {
            sell();
            std::thread::sleep(Duration::from_secs(1));
            let remote = &shop.get(1, "/v1/feature-flags")["releases"][0];
            remote.get(field).or(remote.get("returned")).cloned()
        });
    }
    until("the other node knows", || (flag()["state"] == "returned").then_some(()));
    until("the flag is off for all buyers", || {
        let is_on = |i| shop.flag(shop.event, &buyer(i), "hold-time").is_some();
        (!(0..40).any(is_on)).then_some(())
    });
    shop.assert_audited("release hold-time returned: on node 2");
    shop.assert_audited("release hold-time at 50.00 %, value 80000");
    shop.assert_top_shows("a feature flag was rolled back");
    let refused = shop.ctl("flags set hold-time --percent 60").unwrap_err();
    assert!(refused.contains("calls with it failed"), "{refused}");
    shop.set_flag("set hold-time --percent 100 --value 90 --again", Some(90));
    shop.set_flag("remove hold-time", None);
}
