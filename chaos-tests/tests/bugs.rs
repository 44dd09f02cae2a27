//! Checks that the simulations detect deliberate bugs. Layer 1, which simulates the domain alone, must find the
//! domain's bugs. Layer 2, which simulates whole clusters, must find those in waiting rooms and payments. The other
//! bugs take longer, and are left to `bin/bugs`.

use std::path::Path;

use onsale_chaos_tests::bugs::{Case, PAYMENTS, ROOMS, layer1_cases, layer2_cases, protocol_cases};

#[track_caller]
fn assert_detected(case: &Case, seeds: u64) {
    let result = case.search(std::slice::from_ref(&(0..seeds)));
    assert!(result.median().is_some(), "{}", case.name);
    assert_eq!(result.false_positives, [], "without {}", case.name);
}

#[test]
fn domain_bugs_are_found_within_200_seeds() {
    for case in layer1_cases() {
        assert_detected(&case, 200);
    }
}

#[test]
fn protocol_bugs_are_found_within_100_seeds() {
    let cases = protocol_cases();
    assert!(cases.len() >= 5);
    for case in &cases {
        assert_detected(case, 100);
    }
}

#[test]
#[ignore = "slow: simulates clusters until each bug is found"]
fn waiting_room_bugs_are_found_within_60_seeds() {
    assert_clusters_detect(ROOMS);
}

#[test]
#[ignore = "slow: simulates clusters until each bug is found"]
fn payment_bugs_are_found_within_60_seeds() {
    assert_clusters_detect(PAYMENTS);
}

#[track_caller]
fn assert_clusters_detect(layer: &str) {
    let binary = Path::new(env!("CARGO_BIN_EXE_bugs"));
    let mut cases = layer2_cases(binary);
    cases.retain(|case| case.layer.starts_with(layer));
    assert!(cases.len() >= 10, "{}", cases.len());
    for case in &cases {
        assert_detected(case, 60);
    }
}
