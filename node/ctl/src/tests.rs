//! Tests argument parsing, table rendering and error messages, without a running node.

use anyhow::anyhow;
use clap::Parser;
use onsale_api::requests::{Channel, Rules, Span};
use onsale_api::responses::{
    Blocked, EventEntry, EventList, EventSummary, GroupList, GroupView, Kept, MemberView, OrderPage, Place, Queue,
    SeatCounts,
};
use onsale_core::ids::SaleId;
use onsale_units::url::percent_encode;

use super::args::{Args, Events, Noun, Seats};
use super::tables;
use crate::catalogue::Catalogue;
use crate::problems::{self, ProblemEvent, ProblemList};

#[derive(Parser)]
struct Ctl {
    #[command(flatten)]
    args: Args,
}

fn parse(line: &str) -> Result<Args, clap::Error> {
    Ctl::try_parse_from(std::iter::once("ctl").chain(line.split_whitespace())).map(|ctl| ctl.args)
}

fn entry() -> EventEntry {
    EventEntry {
        event_id: 42,
        name: "Aida".into(),
        venue: "Arena".into(),
        test_mode: true,
        state: "opened".into(),
        group: 3,
        leader: Some(2),
        ..EventEntry::default()
    }
}

#[test]
fn seats_are_parsed_by_number_and_by_name() {
    let args = parse("events block 42 0:15 2:20-29 Stalls/A/5-8 --json").unwrap();
    assert!(args.json);
    let Noun::Events { verb: Events::Block { event, seats, purpose: None } } = args.noun else {
        panic!("parsed as the wrong command");
    };
    let span = |section, seat, count| Seats::Numbered(Span { section, seat, count });
    let named = Seats::Named("Stalls/A/5-8".into());
    let expected = vec![span(0, 15, 1), span(2, 20, 10), named];
    assert_eq!((event, seats), (SaleId(42), expected));
}

/// A blocked seat that the table omits would never be put back on sale.
#[test]
fn all_blocked_seats_are_listed() {
    let place = |row: u32| Place {
        section: "Stalls".into(),
        row: row.to_string(),
        first: "1".into(),
        last: "1".into(),
        count: 1,
        name: format!("Stalls/{row}/1"),
    };
    let group = Kept {
        purpose: "camera".into(),
        house_seats: true,
        seats: 200,
        spans: Vec::new(),
        places: (1..=200).map(place).collect(),
    };
    let blocked = Blocked { seats: 200, purposes: vec![group], ..Blocked::default() };
    let table = tables::blocked(&blocked);
    assert!(table.contains("Stalls/1/1, ") && table.contains("Stalls/200/1"));
}

#[test]
fn channel_quotas_keep_what_is_omitted() {
    let channel = |channel, floor, cap, hold_ttl_s| Channel { channel, floor, cap, hold_ttl_s };
    let capped = [1, 3, 4, 6].map(|id| channel(id, 1, Some(10), 0));
    let before =
        Rules { channels: [&capped[..1], &[channel(2, 1, None, 90)], &capped[1..]].concat(), ..Rules::default() };
    let line =
        "events rules 42 --channel 2:100:500 --channel 3:5 --channel 4:6:7:8 --channel 5:0::9 --channel 6:0:none";
    let Noun::Events { verb: Events::Rules(rules) } = parse(line).unwrap().noun else {
        panic!("parsed as the wrong command");
    };
    assert_eq!(
        super::events::merge_rules(&before, rules.rules).channels,
        vec![
            channel(1, 1, Some(10), 0),
            channel(2, 100, Some(500), 90),
            channel(3, 5, Some(10), 0),
            channel(4, 6, Some(7), 8),
            channel(5, 0, None, 9),
        ]
    );
    let unchanged = super::events::merge_rules(&before, Default::default());
    assert_eq!(unchanged.channels, before.channels);
}

#[test]
fn invalid_arguments_are_rejected() {
    for line in [
        "events block 42",
        "events block 42 15",
        "events block 42 0:9-3",
        "events block 42 0:x",
        "events show",
        "events rules 42 --channel 2",
        "events rules 42 --channel 2:1:",
        "events rules 42 --channel 2:1:2:",
        "events rules 42 --channel 2:1:2:3:4",
        "keys add",
        "keys add --operator --partner 3",
        "nodes join 4",
        "groups transfer 1",
        "seats list",
        "events propose-prices 42",
        "events propose-prices 42 --category stalls:1:2:3",
        "events decide-prices 42 x",
        "events decide-prices 42 x --approve --refuse",
    ] {
        assert!(parse(line).is_err(), "{line}");
    }
}

#[test]
fn events_are_listed_in_a_table() {
    let list = EventList { events: vec![entry()], next_page: None };
    let lines: Vec<String> = tables::events(&list, &Catalogue::default()).lines().map(str::to_owned).collect();
    let cells = |line: &str| line.split_whitespace().collect::<Vec<_>>().join(" ");
    assert_eq!(cells(&lines[0]), "event name venue starts at state group leader");
    assert_eq!(cells(&lines[1]), "42 Aida (test) Arena unknown 3 2");
}

fn queue() -> Queue {
    Queue {
        slow_lane_waiting: None,
        fair: true,
        high_demand: false,
        message: Default::default(),
        event_id: 42,
        phase: "open".into(),
        paused: false,
        closed: false,
        lobby_at: String::new(),
        opens_at: String::new(),
        commitment: String::new(),
        beacon: false,
        joined: 20,
        waiting: 9,
        released: 11,
        at_the_desk: 2,
        served: 9,
        no_shows: 0,
        left: 0,
        removed: 0,
        abandonment: None,
        inflow_per_s: 0.0,
        outflow_per_s: 0.0,
        outflow_target_per_s: 0.0,
        capacity_per_s: None,
        conversion: None,
        free: 60,
        held: 10,
        sold: 30,
        sell_out_in_s: None,
        pass_life_s: 600,
        pass_tickets: 8,
        per_minute: None,
        at_the_desk_max: None,
        hold_ms: 250,
        lanes: Vec::new(),
    }
}

fn summary() -> EventSummary {
    EventSummary {
        entry: entry(),
        phase: "open".into(),
        cancelled: false,
        has_waiting_room: false,
        seats: SeatCounts { total: 100, free: 60, held: 10, sold: 30, blocked: 0 },
        holds: 5,
        orders: 12,
        rules: Rules {
            channels: vec![Channel { channel: 2, floor: 100, cap: Some(500), hold_ttl_s: 0 }],
            ..Rules::default()
        },
        revision: 9,
        applied_index: 11,
        digest: "ab".into(),
        frozen: Some("command 3 of entry 11".into()),
        note: "Doors at 18:30.\nNo re-entry.".into(),
        stage: None,
        plan_warnings: Vec::new(),
    }
}

#[test]
fn event_problems_are_diagnosed() {
    let healthy = || EventSummary { frozen: None, ..summary() };
    let diagnose = |entry: &EventEntry, summary, queue| problems::diagnose(entry, summary, queue).join("; ");
    assert_eq!(diagnose(&entry(), Ok(healthy()), Ok(None)), "");
    let frozen = diagnose(&entry(), Ok(summary()), Err(anyhow!("frozen")));
    assert_eq!(frozen, "frozen: command 3 of entry 11");
    let leaderless = EventEntry { leader: None, ..entry() };
    let silent = diagnose(&leaderless, Err(anyhow!("no leader")), Err(anyhow!("neither")));
    assert_eq!(silent, "group 3 has no leader; not responding: no leader");
    let room = |phase: &str, paused, outflow_per_s| Queue { phase: phase.into(), paused, outflow_per_s, ..queue() };
    let check = |queue| diagnose(&entry(), Ok(healthy()), Ok(Some(queue)));
    assert_eq!(check(room("open", false, 0.5)), "");
    assert_eq!(check(room("gathering", true, 0.0)), "", "not yet");
    assert_eq!(check(room("awaits_beacon", false, 0.0)), "waiting room needs its beacon, 9 waiting");
    assert_eq!(check(room("open", true, 0.0)), "waiting room is paused, 9 waiting");
    let stalled = check(room("open", false, 0.0));
    assert!(stalled.starts_with("no recent admissions: 9 waiting, 2 active"));
    let sold_out = Queue { free: 0, ..room("open", false, 0.0) };
    assert_eq!(check(sold_out), "");
    let list = ProblemList {
        events: vec![ProblemEvent {
            event_id: 42,
            name: "Aida".into(),
            starts_at: String::new(),
            leader: None,
            why: vec![stalled],
        }],
        asked: 7,
    };
    let text = tables::problems(&list);
    assert!(text.contains("42") && text.contains("no recent admissions"), "{text}");
    let none = ProblemList { events: Vec::new(), asked: 7 };
    assert!(tables::problems(&none).starts_with("no problems found in 7 events"));
}

#[test]
fn an_event_is_shown_with_its_counts() {
    let text = tables::event(&summary());
    for (name, value) in [
        ("sold", "30"),
        ("holds", "5"),
        ("orders", "12"),
        ("hold time", "1800 s"),
        ("limit per buyer", "none"),
        ("quota", "channel 2: 100 seats reserved, 500 at most"),
        ("frozen", "command 3 of entry 11"),
    ] {
        let line = text.lines().find(|line| line.trim().starts_with(name));
        let line = line.unwrap_or_else(|| panic!("no {name} in\n{text}"));
        assert!(line.trim().ends_with(value), "{line}");
    }
}

#[test]
fn group_table_lists_members_and_unresponsive_nodes() {
    let member = |node_id, state: &str, lag| MemberView {
        node_id,
        state: state.into(),
        committed: 7,
        lag,
        ..MemberView::default()
    };
    let differs = MemberView { digest: "differs".into(), ..member(3, "stopped", None) };
    let list = GroupList {
        groups: vec![
            GroupView {
                group_id: 1,
                leader: Some(2),
                members: vec![member(1, "follower", Some(3)), member(2, "leader", None), differs],
                ..GroupView::default()
            },
            GroupView { group_id: 2, replicas: vec![3, 4], members_changing: true, ..GroupView::default() },
        ],
        silent_nodes: vec![3, 4],
    };
    let text = tables::groups(&list);
    assert!(text.contains("group 2: its members are changing") && !text.contains("group 1:"));
    assert!(text.contains("follower"));
    assert!(text.contains("differs"));
    assert!(text.contains("3,4"));
    assert!(text.ends_with("no response from node 3, 4"));
}

#[test]
fn url_components_are_escaped() {
    assert_eq!(percent_encode("2026-09-01T19:30+02:00"), "2026-09-01T19%3A30%2B02%3A00");
    assert_eq!(percent_encode("a/../b?c&d"), "a%2F..%2Fb%3Fc%26d");
}

#[test]
fn errors_are_one_line() {
    let run = |line: &str| {
        let error = super::run(parse(line).unwrap()).unwrap_err();
        let line = format!("{error:#}");
        assert!(!line.contains('\n'), "{line}");
        line
    };
    assert!(run("events list").contains("an API key is required"));
    assert!(run("events list --key x --url ftp://h").contains("is not a valid URL"));
    // Port 9 is discard: nothing listens there.
    assert!(run("events list --key x --url http://127.0.0.1:9").contains("cannot reach"));
    assert!(run("plan check /nowhere.json").starts_with("cannot read /nowhere.json"));
    let missing = "events create --key x --name n --plan /nowhere.json";
    assert!(run(missing).starts_with("cannot read /nowhere.json"));
    // An endless file is read only up to the size limit.
    for line in [
        "plan check /dev/zero",
        "prices check /dev/zero",
        "policy set --key x 1 /dev/zero",
        "events apply --key x /dev/zero",
        "events create --key x --name n --plan /dev/zero",
    ] {
        let text = run(line);
        assert!(text.starts_with("cannot read /dev/zero: the file is larger than the limit"), "{text}");
    }
}

#[test]
fn incomplete_results_are_marked() {
    let table = |page: &OrderPage| tables::orders(page, &Catalogue::default(), &Default::default());
    let mut page = OrderPage::default();
    assert!(!table(&page).contains("incomplete"));
    page.events_missing = 2;
    page.next_page = Some("abc".into());
    let text = table(&page);
    assert!(
        text.ends_with("incomplete: the index is behind for 2 or more events. Try again later\nmore: --page abc"),
        "{text}"
    );
    page.events_missing = 0;
    page.events_elsewhere = 3;
    let text = table(&page);
    assert!(text.contains("\nincomplete: 3 events are unavailable at the moment"));
}
