//! Checks the manual's claims about defences against bots and touts, with a simulated crowd of a tenth of the default
//! size.

use super::people::Kind;
use super::*;

const CROWD: Crowd = Crowd {
    seats: 2_000,
    fans: 4_000,
    scripted: 5_000,
    farmed: 2_000,
    identities: 1_000,
    resellers: 100,
    regulars_percent: 60,
    bought_regulars_percent: 5,
};

fn run_once(crowd: &Crowd, name: &str, tactic: Tactic) -> Tally {
    let setting = setting::ALL.iter().find(|it| it.name == name).unwrap();
    let runs = 1;
    simulate(crowd, setting, tactic, runs).unwrap()
}

#[test]
fn bots_take_everything_without_a_waiting_room() {
    let tally = run_once(&CROWD, "no waiting room", Tactic::AtOnce);
    assert_eq!(tally.tickets[Kind::Fan as usize], 0);
    assert_eq!(tally.tickets.iter().sum::<u64>(), 2_000);
}

#[test]
fn default_room_leaves_most_tickets_to_fans_and_excludes_fewer_than_high_demand() {
    let tally = run_once(&CROWD, "defaults", Tactic::AtOnce);
    // 1,100 touts want four tickets each; some 3,450 fans sign in and stay, and want 2.45 each.
    assert!((0.3..0.4).contains(&tally.touts_share()), "{tally:?}");
    let lying_low = run_once(&CROWD, "defaults", Tactic::LieLow);
    assert!(lying_low.touts_share() < 0.4, "{lying_low:?}");
    let strict = run_once(&CROWD, "high demand", Tactic::AtOnce);
    assert!(tally.excluded + tally.slowed <= strict.excluded, "{tally:?}, {strict:?}");
    assert!(tally.fan_share(tally.found_no_seats) < 0.02, "{tally:?}");
    // The slow lane gets one admission in a thousand.
    assert!(tally.share(Kind::Script) + tally.share(Kind::Farm) < 0.005, "{tally:?}");
    assert_eq!(tally.tickets.iter().sum::<u64>(), 2_000);
}

#[test]
fn tout_who_joins_again_under_other_addresses_gets_one_limit_in_each_shop() {
    let touts = Crowd { seats: 200, fans: 1, scripted: 0, farmed: 0, identities: 3, resellers: 0, ..CROWD };
    let bought = |setting| run_once(&touts, setting, Tactic::AtOnce).tickets[Kind::Bought as usize];
    assert_eq!(["defaults", "with a second shop"].map(bought), [3 * 8, 2 * 3 * 8]);
    assert!(bought("fairness off") > 100);
}

#[test]
fn registered_names_keep_touts_near_their_share_of_persons() {
    for tactic in [Tactic::AtOnce, Tactic::LieLow] {
        let tally = run_once(&CROWD, "high demand", tactic);
        let ratio = tally.touts_share() / CROWD.touts_share_of_persons();
        assert!((0.8..1.6).contains(&ratio), "{tactic:?}: {tally:?}");
    }
}

#[test]
fn run_ends_when_there_are_more_seats_than_buyers() {
    let few = Crowd { fans: 50, scripted: 0, farmed: 0, identities: 3, resellers: 0, ..CROWD };
    let tally = run_once(&few, "high demand", Tactic::LieLow);
    assert_eq!(tally.tickets[Kind::Bought as usize], 3);
    assert_eq!(tally.found_no_seats, 0);
}
