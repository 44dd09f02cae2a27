//! Tests a single server that starts long after its last confirmed time. It distrusts the system clock, and counts
//! *provisional* time from the last confirmed one until an operator confirms the real time.

use super::*;
use crate::support::program::ONSALE;

/// The contents of a `clock` file whose last confirmed time is 2020-01-01, with its checksum.
const OLD_CLOCK: &str = "1577836800000 0 50a3d8baacff2406\n";

#[test]
#[ignore = "upgrade: needs libfaketime"]
fn server_sells_in_provisional_time_and_holds_survive_the_confirmation() {
    let mut first = crate::support::nodes::start(1, Config::default());
    first.kill(0);
    std::fs::write(first.directory().join("node-1/snapshots/clock"), OLD_CLOCK).unwrap();
    // A synchronised kernel clock would confirm the time at once, so give the process a different time.
    let now_s = std::time::UNIX_EPOCH.elapsed().unwrap().as_secs();
    let (_directory, program) = crate::released::unfinished::with_clock(ONSALE.as_ref(), now_s + 30);
    let local = LocalCluster::resume(program, &[first.directory().join("node-1.toml")]).unwrap();
    let shop = Shop::connect(local, 0);
    assert_eq!(shop.get(0, "/readyz")["clock"], "provisional");
    assert!(shop.ctl("clock").unwrap().contains("provisional"));
    let hold = best_hold(shop.event, 2);
    let held = shop.hold(&hold).unwrap();
    // The deadline is still in January 2020.
    assert!(held.deadline_ms < 1_578_000_000_000);

    let refused = shop.ctl("clock confirm 2021-01-01T00:00:00Z").unwrap_err();
    assert!(refused.contains("correct the node's system clock"), "{refused}");
    shop.ctl(&format!("clock confirm {}", time_in(Duration::ZERO))).unwrap();
    assert_eq!(shop.get(0, "/v1/nodes/1/clock")["state"], "confirmed");
    let again = shop.hold(&hold).unwrap();
    assert_eq!(again.seats, held.seats);
    assert!(again.deadline_ms > now_s * 1_000);
    assert!(shop.hold(&best_hold(shop.event, 1)).unwrap().deadline_ms > now_s * 1_000);
    let event = shop.get(0, &format!("/v1/events/{}", shop.event));
    assert_eq!(event["seats"]["held"], 4);
    shop.assert_audited("clock/confirm");
}
