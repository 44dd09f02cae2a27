//! Folders that a released program wrote are opened by this one, whole: everything that was told of them is found,
//! and the sale goes on.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use onsale::evidence::{Evidence, unhex};
use proto::channel::v1::VisitorPhase;
use serde_json::{Value, json};
use tools::load::call::Id;
use tools::load::{Call, Line, Run};
use tools::local::{Local, Node};

use super::ask::Caller;
use super::calls;
use super::evening::{PIT, STALLS};
use super::opened::Opened;
use super::pack::unpacked;
use super::player::{LIMIT, Player, back_off};
use super::release::{D47903F1, DE4AF26, F52B6D6E, Release};
use super::shop::{self, Shop};
use crate::support::program::{ONSALE, as_operator};

/// The recording whose node wrote `backup.tar.zst`.
pub const BACKED_UP: &str = "one-node-snapshots";

/// What goes on by itself: holds end, visitors are let in, leaders change.
const MOVES: [&str; 25] = [
    "abandonment",
    "answering",
    "applied_index",
    "at_the_desk",
    "capacity_per_s",
    "conversion",
    "digest",
    "free",
    "groups",
    "held",
    "held_count",
    "holds",
    "inflow_per_s",
    "leader",
    "leads",
    "log_index",
    "no_shows",
    "outflow_per_s",
    "outflow_target_per_s",
    "released",
    "revision",
    "sell_out_in_s",
    "served",
    "waiting",
    "evidence",
];

#[test]
fn one_node_of_de4af26_opens() {
    opens(DE4AF26, "one-node");
}

#[test]
fn one_node_of_de4af26_opens_with_snapshots() {
    opens(DE4AF26, "one-node-snapshots");
}

#[test]
fn three_nodes_of_de4af26_open() {
    opens(DE4AF26, "three-nodes");
}

#[test]
fn three_nodes_of_de4af26_open_with_snapshots() {
    opens(DE4AF26, "three-nodes-snapshots");
}

/// A sale whose logic had failed is as it was told to be, until somebody takes it up again.
#[test]
fn one_node_of_de4af26_opens_with_a_frozen_sale() {
    opens(DE4AF26, "one-node-frozen");
}

#[test]
fn one_node_of_f52b6d6e_opens() {
    opens(F52B6D6E, "one-node");
}

#[test]
fn one_node_of_f52b6d6e_opens_with_snapshots() {
    opens(F52B6D6E, "one-node-snapshots");
}

#[test]
fn three_nodes_of_f52b6d6e_open_with_snapshots() {
    opens(F52B6D6E, "three-nodes-snapshots");
}

#[test]
fn one_node_of_d47903f1_opens() {
    opens(D47903F1, "one-node");
}

#[test]
fn one_node_of_d47903f1_opens_with_snapshots() {
    opens(D47903F1, "one-node-snapshots");
}

#[test]
fn three_nodes_of_d47903f1_open_with_snapshots() {
    opens(D47903F1, "three-nodes-snapshots");
}

#[test]
fn names_stored_by_f52b6d6e_are_found_in_other_spellings() {
    let opened = Opened::start(F52B6D6E, "one-node");
    finds_everything(&opened);
    let (caller, key) = (
        Caller::new(&opened.local().nodes()[0].http_address),
        opened.local().operator_key(),
    );
    let orders =
        |words: &str| caller.read(key, &format!("/v1/reports/orders?q={words}"))["rows"].take();
    let stored = orders("Ada+M%C3%BCller");
    assert_ne!(stored[0], Value::Null);
    for words in ["muller+ada", "ADA+MUELLER", "example+mary"] {
        assert_eq!(orders(words), stored, "{words}");
    }
    let entries = |name: &str| {
        let query = json!({ "name": name }).to_string();
        caller
            .ask(key, "POST", "/v1/subjects/search", query.as_bytes())
            .json()["entries"]
            .take()
    };
    assert_ne!(entries("Ada Müller")[0], Value::Null);
    assert_eq!(entries("MUELLER, Ada"), entries("Ada Müller"));
    assert_eq!(entries("Ada Miller"), json!([]));
}

#[test]
fn backup_of_f52b6d6e_is_restored() {
    is_restored(F52B6D6E);
}

#[test]
fn log_of_f52b6d6e_replays_to_the_same_digests() {
    replays_to_the_same_digests(F52B6D6E);
}

#[test]
fn backup_of_d47903f1_is_restored() {
    is_restored(D47903F1);
}

#[test]
fn log_of_d47903f1_replays_to_the_same_digests() {
    replays_to_the_same_digests(D47903F1);
}

/// The backup has no snapshot, so the restore decides every command again. Unlike the digests below log level 4, the
/// answers that are compared here include the ledger.
fn is_restored(release: Release) {
    let directory = unpacked(&release.path("backup.tar.zst"));
    let restore = "restore --from backup --config node-1.toml node-1";
    run(release, Path::new(ONSALE), directory.path(), restore);
    let mut figures: Value = release.json(&format!("{BACKED_UP}.json"));
    // A restore replaces the key that signs passes.
    let answers = figures["answers"].as_object_mut().expect("has answers");
    answers.remove("/v1/pass-keys");
    forget(&mut figures, "digest");
    forget(&mut figures, "revision");
    is_whole(Opened::start_in(
        release,
        directory,
        figures,
        Path::new(ONSALE),
    ));
}

/// The backup has the whole log, with the digests of the release's state. If this test fails, a command is now
/// decided differently. Keep the old decision for old entries, and give the new one a new log level.
fn replays_to_the_same_digests(release: Release) {
    let directory = unpacked(&release.path("backup.tar.zst"));
    let released: Vec<u64> = release.json("backup.json");
    let today = verify_backup(release, Path::new(ONSALE), directory.path());
    assert_eq!(
        today, released,
        "the groups, snapshots, entries and digests that are replayed of release {release}"
    );
}

/// Replays the backup in a directory, and returns how many groups, snapshots, entries and digests were checked.
pub fn verify_backup(release: Release, program: &Path, directory: &Path) -> Vec<u64> {
    let verdict = run(release, program, directory, "verify-backup --from backup");
    let counts = verdict.split_whitespace().flat_map(str::parse);
    counts.take(4).collect()
}

fn run(release: Release, program: &Path, directory: &Path, words: &str) -> String {
    let mut command = Command::new(program);
    command.args(words.split(' ')).current_dir(directory);
    let output = command.output().expect("the program starts");
    if !output.status.success() {
        let error = String::from_utf8_lossy(&output.stderr);
        release.assert_kept(&[format!("onsale {words} fails: {error}")]);
    }
    String::from_utf8(output.stdout).expect("is text")
}

/// Removes a field wherever it occurs.
pub fn forget(value: &mut Value, field: &str) {
    match value {
        Value::Object(fields) => {
            fields.remove(field);
            fields.values_mut().for_each(|value| forget(value, field));
        }
        Value::Array(values) => values.iter_mut().for_each(|value| forget(value, field)),
        _ => {}
    }
}

/// Nodes that open a released folder can all go back, until an operator finishes the upgrade: that takes every node.
#[test]
fn an_upgrade_is_finished_once_every_node_is_there() {
    let mut opened = Opened::start(DE4AF26, "three-nodes");
    let api = opened.local().api();
    let events = Caller::new(&opened.local().nodes()[0].http_address)
        .read(opened.local().operator_key(), "/v1/events");
    let events = events["events"].as_array().expect("is a list");
    let hall = events.iter().find(|event| event["name"] == "Hall");
    let hall = hall.expect("is there")["event_id"].as_u64().expect("an id");

    let refused = api.set_note(hall, "Doors at seven").expect_err("too early");
    let words = refused.to_string();
    assert!(words.starts_with("UPGRADE_UNFINISHED"), "{words}");
    assert!(words.contains("onsale ctl upgrade finish"), "{words}");

    opened.player.local.kill(2);
    let refused = api.finish_upgrade().expect_err("a node is missing");
    let words = refused.to_string();
    assert!(words.contains("node 3 does not answer"), "{words}");
    assert!(!api.upgrade().expect("is told").finished);

    opened.player.local.restart(2).expect("starts");
    let until = Instant::now() + LIMIT;
    while !opened.player.local.is_ready(2).expect("runs") {
        assert!(Instant::now() < until, "node 3 comes back");
        std::thread::sleep(Duration::from_millis(50));
    }
    assert!(api.finish_upgrade().expect("all are there").finished);
    api.set_note(hall, "Doors at seven").expect("is known now");
    opened.restart();
    let hall = opened.local().api().event(hall).expect("is there");
    assert_eq!(hall.note, "Doors at seven");
}

#[test]
fn season_file_applies_during_an_upgrade_and_links_its_events_afterwards() {
    let opened = Opened::start(F52B6D6E, "one-node");
    let (api, directory) = (opened.local().api(), tempfile::tempdir().unwrap());
    let season = "name = 'Spring'\nplan = 'plan.toml'\nseason = [\
        { name = 'A', starts_at = '2083-03-01T19:00:00Z' }, { name = 'B', starts_at = '2083-04-01T19:00:00Z' }]";
    for (name, text) in [
        ("season.toml", season),
        ("plan.toml", "[[section]]\nname = 'Floor'\nplaces = 8"),
    ] {
        std::fs::write(directory.path().join(name), text).unwrap();
    }
    let apply = || {
        let output = as_operator(
            opened.local(),
            0,
            "ctl --json events apply season.toml --yes",
        )
        .current_dir(directory.path())
        .output()
        .unwrap();
        let warnings = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "{warnings}");
        let report: Value = serde_json::from_slice(&output.stdout).unwrap();
        let path = format!("/v1/events/{}", report["event_ids"][1]);
        let caller = Caller::new(&opened.local().nodes()[0].http_address);
        let event = caller.read(opened.local().operator_key(), &path);
        (event["season"].clone(), warnings.contains("upgrade finish"))
    };
    assert_eq!(apply(), (Value::Null, true));
    api.finish_upgrade().unwrap();
    assert_eq!(apply(), (json!("Spring"), false));
}

/// An evening of 2,000 visitors and 800 places, too large for the project.
#[test]
#[ignore = "external-data: needs ../shared/data/released"]
fn three_nodes_that_sold_out() {
    let beside = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../shared/data/released");
    let packed = beside.join(DE4AF26.0).join("three-nodes.tar.zst");
    let opened = Opened::start_in(DE4AF26, unpacked(&packed), Value::Null, Path::new(ONSALE));
    let api = opened.local().api();
    let caller = Caller::new(&opened.local().nodes()[0].http_address);
    let read = |path: &str| caller.read(opened.local().operator_key(), path);
    let event = read("/v1/events")["events"][0]["event_id"].as_u64();
    let event = event.expect("has an id");
    let seats = api.event(event).expect("is there").seats;
    assert_eq!((seats.total, seats.sold), (800, 800));
    assert_eq!(api.queue(event).expect("is there").joined, 2000);
    let until = Instant::now() + LIMIT;
    let orders = loop {
        let orders = read("/v1/orders?state=paid&page_size=1000")["orders"].take();
        if orders.as_array().is_some_and(|orders| orders.len() == 341) {
            break orders;
        }
        assert!(
            Instant::now() < until,
            "released in {DE4AF26} and for ever: 341 orders are found"
        );
        std::thread::sleep(Duration::from_millis(50));
    };
    // What one gives back another visitor buys.
    let body = json!({"partner_id": orders[0]["partner_id"]}).to_string();
    let key = caller.ask(
        opened.local().operator_key(),
        "POST",
        "/v1/keys",
        body.as_bytes(),
    );
    let key = key.json()["key"].take();
    let runtime = tokio::runtime::Runtime::new().expect("a runtime");
    runtime.block_on(async {
        let mut shop = Shop::new(
            &opened.local().partner_addresses(),
            key.as_str().expect("is text"),
        );
        let order = orders[0]["order_id"]
            .as_str()
            .expect("is text")
            .replace('-', "");
        let order = unhex("order", &order).expect("is an id");
        let cancelled = shop.act(event, Call::CancelOrder { order }).await;
        cancelled.expect("is there");
    });
    let seats = api.event_proved(event).expect("is there").seats;
    assert_eq!(seats.free, orders[0]["seats"].as_u64().expect("a number"));
}

fn opens(release: Release, name: &str) {
    is_whole(Opened::start(release, name));
}

/// Checks that the nodes give the recorded answers, sell on, and keep those sales over a restart. Then checks that
/// finishing the upgrade changes no posting, and ends no buyer's link or code.
fn is_whole(mut opened: Opened) {
    let release = opened.player.release;
    let follow_links = |opened: &mut Opened| {
        if opened.figures.get("known").is_some() {
            calls::replay(&mut opened.player, "links.jsonl");
        }
    };
    finds_everything(&opened);
    follow_links(&mut opened);
    let runtime = tokio::runtime::Runtime::new().expect("a runtime");
    let sold = runtime.block_on(sells_on(opened.local(), &opened.figures));
    let restart = |opened: &mut Opened| {
        opened.restart();
        for (event, sold) in &sold {
            let seats = opened.local().api().event(*event).expect("is there").seats;
            assert_eq!(seats.sold, *sold, "event {event} after another start");
        }
    };
    restart(&mut opened);
    // The first release had no ledger.
    if release != DE4AF26 {
        opened.finish_upgrade();
        opened.assert_postings_unchanged();
        restart(&mut opened);
        opened.assert_postings_unchanged();
        follow_links(&mut opened);
    }
}

/// On every node, with the keys of that evening.
fn finds_everything(opened: &Opened) {
    let (release, local, figures) = (opened.player.release, opened.local(), &opened.figures);
    let key = |name: &str| figures["keys"][name].as_str().expect("is a key");
    for node in local.nodes() {
        let caller = Caller::new(&node.http_address);
        for key in [local.operator_key(), key("operator")] {
            assert_eq!(
                caller.ask(key, "GET", "/v1/events", &[]).status,
                200,
                "an operator's key"
            );
        }
        let partners = caller.ask(key("box office"), "GET", "/v1/events", &[]);
        assert_eq!(
            partners.status, 403,
            "a partner's key is known, and is no operator's"
        );
        let revoked = caller.ask(key("revoked"), "GET", "/v1/events", &[]);
        assert_eq!(revoked.status, 401, "a revoked key");
        for (path, then) in figures["answers"].as_object().expect("has answers") {
            let started = Instant::now();
            loop {
                let now = read(&opened.player, (node, &caller), figures, path);
                let mut lost = Vec::new();
                compare(then, &now, path, &mut lost);
                if lost.is_empty() {
                    break;
                }
                // A leader is elected, or the index reads on.
                assert!(
                    started.elapsed() < LIMIT,
                    "released in {release} and for ever: what it stored is found. Now on node {}:\n{}\n{}",
                    node.id,
                    lost.join("\n"),
                    now["detail"]
                );
                back_off(started);
            }
        }
    }
}

/// Answers a recorded question: a path to GET, or a path to POST or an rpc, followed by a space and the request.
pub fn read(
    player: &Player,
    (node, caller): (&Node, &Caller),
    figures: &Value,
    asked: &str,
) -> Value {
    let (partner, key) = (&player.partner, player.local.operator_key());
    match asked.split_once(' ') {
        None => caller.ask(key, "GET", asked, &[]).json(),
        Some((path, body)) if path.starts_with('/') => {
            caller.ask(key, "POST", path, body.as_bytes()).json()
        }
        Some((rpc, request)) => {
            let key = figures["keys"]["agency"].as_str().expect("is a key");
            let request = serde_json::from_str(request).expect("is JSON");
            let response = partner.call(&node.partner_address, key, rpc, &request);
            response.unwrap_or_else(|reason| json!({ "detail": reason }))
        }
    }
}

/// Notes what was there and is not, or is something else.
fn compare(then: &Value, now: &Value, at: &str, lost: &mut Vec<String>) {
    match (then, now) {
        (Value::Object(then), Value::Object(now)) => {
            // Nothing happens to a sale any more that is over: its digest stays.
            let rests = then.get("phase").is_some_and(|phase| phase == "closed");
            for (name, value) in then {
                let moves = MOVES.contains(&name.as_str());
                if !moves || rests && matches!(name.as_str(), "digest" | "revision") {
                    let now = now.get(name).unwrap_or(&Value::Null);
                    compare(value, now, &format!("{at} {name}"), lost);
                }
            }
        }
        (Value::Array(then), Value::Array(now)) if then.len() == now.len() => {
            for (number, (then, now)) in then.iter().zip(now).enumerate() {
                compare(then, now, &format!("{at} {number}"), lost);
            }
        }
        (then, now) if then == now => {}
        // This describes the running program, not its data.
        (then, now) if at.ends_with(" knows_log_level") && now.as_u64() > then.as_u64() => {}
        (then, now) => lost.push(format!("{at} was {then} and is {now}")),
    }
}

/// Every event that can sell does, by the partners of that evening. How much each has sold.
async fn sells_on(local: &Local, figures: &Value) -> BTreeMap<u64, u64> {
    let nodes = local.partner_addresses();
    let key = |name: &str| figures["keys"][name].as_str().expect("is a key");
    let mut box_office = Shop::new(&nodes, key("box office"));
    let mut web_shop = Shop::new(&nodes, key("web shop"));
    let api = local.api();
    let mut sold = BTreeMap::new();
    let events = &figures["answers"]["/v1/events"]["events"];
    for event in events.as_array().expect("is a list") {
        let id = event["event_id"].as_u64().expect("has an id");
        match event["name"].as_str().expect("has a name") {
            "Night" => lets_in(local, id, figures, &mut box_office, &mut web_shop).await,
            "Tomorrow" => gathers(id, figures, &mut box_office).await,
            "Closed" | "Archived" | "Cancelled" => {}
            "Hall" => sells_out(local, id, figures, &mut box_office, &mut web_shop).await,
            name => {
                match name {
                    "Paused" => api.command(id, "resume").expect("goes on"),
                    "Announced" => api.command(id, "open").expect("opens"),
                    "Frozen" => api.command(id, "release").expect("is taken up again"),
                    _ => {}
                }
                let buyer = (box_office.id(), "");
                let bought = box_office.buy(id, buyer, Line::best(1)).await;
                let seat = bought.expect("is free").seats[0];
                let before = taken(figures, id);
                assert!(
                    !before.contains(&(seat.section, seat.first)),
                    "{name}: {seat:?} twice"
                );
            }
        }
        sold.insert(id, api.event_proved(id).expect("is there").seats.sold);
    }
    sold
}

/// Every place that is left is sold, and none that was.
async fn sells_out(local: &Local, event: u64, figures: &Value, shop: &mut Shop, other: &mut Shop) {
    let before = taken(figures, event);
    // Best seats are neither standing places nor those for a wheelchair and its companion.
    let place = |seat| Line::Seats(vec![(STALLS, seat)]);
    let standing = Line::General {
        section: PIT,
        quantity: 1,
    };
    let mut seats = Vec::new();
    for line in [Line::best(4), Line::best(1), place(0), place(1), standing] {
        seats.extend(other.buy_all(event, &line).await);
        seats.extend(shop.buy_all(event, &line).await);
    }
    for run in seats.iter().filter(|run| run.section != PIT) {
        let mut places = (run.first..).take(run.count.into());
        let twice = places.any(|seat| before.contains(&(run.section, seat)));
        assert!(!twice, "of {run:?} some were sold before");
    }
    let counts = local.api().event_proved(event).expect("is there").seats;
    assert_eq!(counts.sold + counts.held, counts.total - counts.blocked);
}

/// Seats of rows that were sold when the folder was packed.
fn taken(figures: &Value, event: u64) -> BTreeSet<(u16, u32)> {
    let path = format!("/v1/events/{event}/seats?linearizable=true");
    let sections = figures["answers"][&path]["sections"].as_array();
    let mut taken = BTreeSet::new();
    // A frozen sale could not say it.
    for section in sections.into_iter().flatten() {
        let number = section["section"].as_u64().expect("a number") as u16;
        let plane = section["sold"].as_str().expect("is text");
        use base64::Engine as _;
        let plane = base64::engine::general_purpose::STANDARD.decode(plane);
        let plane = plane.expect("is base64");
        let bits = (0..plane.len() as u32 * 8)
            .filter(|seat| plane[*seat as usize / 8] >> (seat % 8) & 1 == 1);
        taken.extend(bits.map(|seat| (number, seat)));
    }
    taken
}

/// The visitors of an event, with the numbers they were given.
fn came(figures: &Value, event: u64) -> Vec<(Id, u32)> {
    let visitors = figures["visitors"].as_array().expect("is a list");
    let here = visitors
        .iter()
        .filter(|visitor| visitor["event_id"] == json!(event));
    let known = |visitor: &Value| {
        let id = visitor["visitor"].as_str().expect("is text");
        let number = visitor["number"].as_u64().expect("a number") as u32;
        (unhex("visitor", id).expect("is an id"), number)
    };
    here.map(known).collect()
}

/// Who waited waits in the same place, is let in and buys; the shuffle can be checked as before.
async fn lets_in(local: &Local, event: u64, figures: &Value, shop: &mut Shop, other: &mut Shop) {
    let came = came(figures, event);
    let ids: Vec<Id> = came.iter().map(|(id, _)| *id).collect();
    let places = shop.visitors.places(event, &ids).await.expect("told");
    for ((_, number), place) in came.iter().zip(places) {
        assert_eq!(place.number, *number);
    }
    for (visitor, pass) in shop.passes(event, &ids, 1).await {
        let bought = shop.buy(event, (visitor, &pass), Line::best(1)).await;
        let seats: Vec<Run> = bought.expect("has a pass").seats;
        let before = taken(figures, event);
        assert!(
            !before.contains(&(seats[0].section, seats[0].first)),
            "{seats:?} twice"
        );
    }
    let visitor = other.id();
    let pass = shop::own_pass(event, &visitor);
    let bought = other.buy(event, (visitor, &pass), Line::best(1)).await;
    bought.expect("its partner's key is trusted still");
    let evidence = local.api().evidence(event).expect("is published");
    let verdict = Evidence::verify(&evidence, None).expect("is true");
    assert_eq!((verdict.lobby as usize, verdict.removed), (ids.len(), 1));
}

/// A lobby keeps who is in it, and takes others.
async fn gathers(event: u64, figures: &Value, shop: &mut Shop) {
    let came = came(figures, event);
    let mut ids: Vec<Id> = came.iter().map(|(id, _)| *id).collect();
    ids.push(shop.id());
    let alone: Vec<(Id, u8)> = ids.iter().map(|id| (*id, 1)).collect();
    shop.visitors.join(event, &alone, 0).await.expect("come");
    // Any replica tells a place: one that follows may hear of the newcomer a moment later.
    let everybody = async {
        loop {
            let places = shop.visitors.places(event, &ids).await.expect("told");
            for (place, (_, number)) in places.iter().zip(&came) {
                assert_eq!(
                    (place.phase(), place.number),
                    (VisitorPhase::Lobby, *number)
                );
            }
            let numbers: BTreeSet<u32> = places.iter().map(|place| place.number).collect();
            if numbers.len() == ids.len() {
                return;
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    let told = tokio::time::timeout(Duration::from_secs(20), everybody).await;
    told.expect("everybody has a number of their own");
}
