//! Entry rules, and scans that are uploaded later.

use domain::TicketNumber;
use domain::check_in::{Bearer, Obstacle, Scan};
use domain::command::Service;
use serde_json::Value;

use crate::policy::shop::{DAY_MS, START_MS, Shop, moment, read};

const HOUR_MS: u64 = 3_600_000;

fn scan(gate: &str, at_ms: u64) -> Scan {
    Scan {
        id: at_ms,
        at_ms,
        gate: gate.into(),
        is_exit: gate == "out",
        ..Scan::default()
    }
}

fn judge(ways: &str, kind: &str, scans: &[Scan]) -> Result<(), Obstacle> {
    let entry = read(&format!("time_zone = \"Europe/Berlin\"\nentry = {ways}"))
        .unwrap()
        .entry;
    let (last, before) = scans.split_last().unwrap();
    entry.judge(
        Bearer {
            kind,
            section: Some(0),
        },
        before,
        last,
    )
}

/// Each rule of the file, which is pretix's JSON logic, is written here as a policy says it.
#[test]
#[ignore = "external-data: needs ../shared/data/tickets"]
fn the_twelve_situations_of_pretix_rules() {
    let file = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../../../shared/data/tickets/checkin_rules.json"
    );
    let text = std::fs::read_to_string(file).expect("the rules and their cases");
    let cases = serde_json::from_str::<Value>(&text).unwrap()["cases"].take();
    assert_eq!(cases.as_array().unwrap().len(), 12);
    for case in cases.as_array().unwrap() {
        let ways = match case["name"].as_str().unwrap().split(':').next().unwrap() {
            "once" => "{ times = 1 }",
            "once a day" => "{ times_a_day = 1 }",
            "window" => "{ from = 2026-09-04T16:00:00Z, until = 2026-09-04T22:30:00Z }",
            "not again within ten minutes" => "{ pause = \"11 min\" }",
            _ => {
                r#"[{ types = [1, 9], weekdays = "Fri", times = "any" }, { types = [2, 9], weekdays = "saturday", times = "any" }]"#
            }
        };
        let (vars, now_ms) = (
            &case["vars"],
            moment(case["now"].as_str().unwrap()).unwrap() as u64,
        );
        let ago_ms = vars["minutes_since_last_entry"]
            .as_u64()
            .map_or(DAY_MS, |minutes| minutes * 60_000);
        let mut scans =
            vec![scan("a", now_ms - ago_ms); vars["entries_number"].as_u64().unwrap_or(0) as usize];
        scans.push(scan("a", now_ms));
        assert_eq!(
            judge(ways, &vars["product"].to_string(), &scans).is_ok(),
            case["enters"],
            "{}",
            case["name"]
        );
    }
}

#[test]
fn a_refusal_names_the_nearest_way_in() {
    let ways = r#"[{ types = "press" }, { types = "adult", doors = "north" }, { types = "adult", from = 2026-09-04T19:00:00Z }]"#;
    assert_eq!(judge(ways, "adult", &[scan("North-2", START_MS)]), Ok(()));
    assert_eq!(
        judge(ways, "adult", &[scan("northwest", START_MS)]),
        Err(Obstacle::Door { way: 1 })
    );
    assert_eq!(
        judge(ways, "adult", &[scan("north", 1), scan("south", START_MS)]),
        Err(Obstacle::Used)
    );
    assert_eq!(
        judge(ways, "child", &[scan("north", START_MS)]),
        Err(Obstacle::NoWay)
    );
    assert_eq!(
        judge("{ sections = \"B\" }", "adult", &[scan("a", 1)]),
        Err(Obstacle::NoWay)
    );
}

#[test]
fn in_and_out_needs_the_exit_and_may_be_limited() {
    let walk = |gates: &str| {
        let scans: Vec<Scan> = gates
            .split(' ')
            .zip(1..)
            .map(|(gate, at_ms)| scan(gate, at_ms))
            .collect();
        judge("{ in_and_out = true, times = 2 }", "", &scans)
    };
    assert_eq!(
        [walk("in in"), walk("in out in"), walk("in out in out in")],
        [Err(Obstacle::Inside), Ok(()), Err(Obstacle::Used)]
    );
}

#[test]
fn a_festivals_day_ends_in_the_morning_also_after_summer_time() {
    let ways = "{ times_a_day = 1 }\nday_begins_at_hour = 6";
    for six in ["2026-10-24T06:00:00+02:00", "2026-10-25T06:00:00+01:00"] {
        let six_ms = moment(six).unwrap() as u64;
        let again = |at_ms| {
            judge(
                ways,
                "",
                &[scan("a", six_ms - 10 * HOUR_MS), scan("a", at_ms)],
            )
        };
        assert_eq!(
            [again(six_ms - 1), again(six_ms)],
            [Err(Obstacle::UsedToday), Ok(())]
        );
    }
}

#[test]
fn uploads_give_the_same_conflicts_twice_and_in_any_sequence() {
    let ticket = TicketNumber::default();
    for sequence in [[0, 1, 2, 3], [3, 2, 1, 0], [2, 0, 3, 1], [1, 3, 0, 2]] {
        let mut shop = Shop::new("entry.in_and_out = true");
        shop.buy(1, "");
        for at in sequence.repeat(2) {
            let scan = Scan {
                is_offline: true,
                ..scan(
                    ["north", "out", "east", "south"][at],
                    shop.now_ms - HOUR_MS + at as u64,
                )
            };
            shop.serve(Service::RecordScan {
                ticket,
                generation: 0,
                scan,
            })
            .unwrap();
        }
        let gates: Vec<_> = shop
            .sale
            .conflicts(ticket)
            .into_iter()
            .map(|one| [one.earlier.unwrap().gate, one.scan.gate])
            .collect();
        assert_eq!(gates, [["east", "south"]]);
    }
}

fn record(shop: &mut Shop, id: u64, is_offline: bool) -> bool {
    let scan = Scan {
        id,
        is_offline,
        ..scan("north", shop.now_ms)
    };
    let ticket = TicketNumber::default();
    shop.serve(Service::RecordScan {
        ticket,
        generation: 0,
        scan,
    })
    .is_ok()
}

#[test]
fn undone_scan_stays_undone_whenever_it_is_uploaded() {
    let (mut shop, ticket) = (Shop::new(""), TicketNumber::default());
    shop.buy(1, "");
    assert!(record(&mut shop, 1, false));
    for scan in [None, Some((2, "north".to_owned()))] {
        shop.serve(Service::UndoScan { ticket, scan }).unwrap();
    }
    assert!(record(&mut shop, 1, true) && record(&mut shop, 2, true));
    assert!(!record(&mut shop, 1, false));
    assert_eq!(shop.sale.desk().tally.entered, 0);

    assert!(record(&mut shop, 3, false));
    let scan = Some((1, "north".to_owned()));
    shop.serve(Service::UndoScan { ticket, scan }).unwrap();
    assert!(
        !record(&mut shop, 4, false),
        "a repeated undo leaves the new scan"
    );
}

#[test]
fn check_out_is_one_exit_and_gives_no_further_entry() {
    for (policy, enters_again) in [("", false), ("entry.in_and_out = true", true)] {
        let (mut shop, ticket) = (Shop::new(policy), TicketNumber::default());
        shop.buy(1, "");
        assert!(record(&mut shop, 1, false));
        let tickets = vec![ticket, ticket, TicketNumber { order: 9, place: 0 }];
        shop.serve(Service::CheckOut { tickets }).unwrap();
        assert_eq!(shop.sale.stub(ticket).unwrap().scans.len(), 2);
        assert_eq!(record(&mut shop, 2, false), enters_again);
    }
}
