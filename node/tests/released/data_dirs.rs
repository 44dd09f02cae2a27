//! Opens the data directories and backups that released programs wrote. This version must return the responses that
//! were recorded with them, and continue their sales.
//!
//! The events that are named here come from `scenario.rs` and `history.jsonl`. A release is named by its commit hash.
//! In its JSON *recording*, `answers` maps each query to the response, `keys` has the API keys, and `known` has the
//! script's variables. `links` names another script than `links.jsonl` to check them with. A *digest* is a hash of a
//! sale's state, and the *log level* is the version of the log's rules.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use onsale_audit::waiting_room::unhex;
use onsale_proto::channel::v1::{GetOrderDetailsRequest, VisitorPhase};
use onsale_tools::load::call::Id;
use onsale_tools::load::{Call, Line, Run};
use onsale_tools::local::{LocalCluster, Node};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::calls;
use super::fixture::{Fixture, unpack};
use super::http::HttpClient;
use super::migration::changes::{Difference, MigrationChanges};
use super::player::{Player, TIMEOUT, back_off};
use super::release::{D47903F1, DE4AF26, F52B6D6E, Release, V0_4};
use super::scenario::{PIT, STALLS};
use super::shop::{self, Shop};
use crate::support::partner::{AfterSale, new_runtime};
use crate::support::program::ONSALE;

/// The recording whose node wrote `backup.tar.zst`.
pub const BACKED_UP: &str = "one-node-snapshots";
/// The recording of a cluster that runs a release, but is still at the previous release's log level.
pub const NOT_UPGRADED: &str = "not-upgraded";
/// The recording of that cluster after `upgrade finish`.
pub const UPGRADED: &str = "upgraded";
/// The venue of events that need more than a call for the best seat, such as memberships. `links.jsonl` sells those.
const SPECIAL_VENUE: &str = "Grounds";

/// Fields that change over time, as holds expire, visitors are admitted and leaders change.
const VOLATILE: [&str; 25] = [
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
    assert_opens(DE4AF26, "one-node");
}

#[test]
fn one_node_of_de4af26_opens_with_snapshots() {
    assert_opens(DE4AF26, "one-node-snapshots");
}

#[test]
fn three_nodes_of_de4af26_open() {
    assert_opens(DE4AF26, "three-nodes");
}

#[test]
fn three_nodes_of_de4af26_open_with_snapshots() {
    assert_opens(DE4AF26, "three-nodes-snapshots");
}

/// A sale that froze after a panic keeps its acknowledged state until an operator unfreezes it.
#[test]
fn one_node_of_de4af26_opens_with_a_frozen_sale() {
    assert_opens(DE4AF26, "one-node-frozen");
}

#[test]
fn one_node_of_f52b6d6e_opens() {
    assert_opens(F52B6D6E, "one-node");
}

#[test]
fn one_node_of_f52b6d6e_opens_with_snapshots() {
    assert_opens(F52B6D6E, "one-node-snapshots");
}

#[test]
fn three_nodes_of_f52b6d6e_open_with_snapshots() {
    assert_opens(F52B6D6E, "three-nodes-snapshots");
}

#[test]
fn one_node_of_d47903f1_opens() {
    assert_opens(D47903F1, "one-node");
}

#[test]
fn one_node_of_d47903f1_opens_with_snapshots() {
    assert_opens(D47903F1, "one-node-snapshots");
}

#[test]
fn three_nodes_of_d47903f1_open_with_snapshots() {
    assert_opens(D47903F1, "three-nodes-snapshots");
}

#[test]
fn one_node_of_300094dd_opens() {
    assert_opens(V0_4, "one-node");
}

#[test]
fn one_node_of_300094dd_opens_with_snapshots() {
    assert_opens(V0_4, "one-node-snapshots");
}

#[test]
fn three_nodes_of_300094dd_open_with_snapshots() {
    assert_opens(V0_4, "three-nodes-snapshots");
}

/// An operator need never finish an upgrade, so a release can write entries and snapshots of an earlier level.
#[test]
fn one_node_of_300094dd_opens_at_level_3() {
    assert_opens(V0_4, NOT_UPGRADED);
}

#[test]
fn one_node_of_300094dd_opens_after_an_upgrade_from_level_3() {
    assert_opens(V0_4, UPGRADED);
}

/// A sold-out event gets no command from buyers with which it could adopt the new log level.
#[test]
fn idle_event_of_d47903f1_offers_date_exchanges_after_the_migration() {
    let fixture = Fixture::start(D47903F1, "one-node");
    // The player's client has the release's messages, which lack this field.
    let known = |name: &str| fixture.player.fill_placeholders(name);
    let mut request = tonic::Request::new(GetOrderDetailsRequest {
        event_id: known("{gala}").parse().unwrap(),
        order_id: hex::decode(known("{two}")).unwrap().into(),
        ..Default::default()
    });
    let key = known("Bearer {partner_key}").parse().unwrap();
    request.metadata_mut().insert("authorization", key);
    let url = format!("http://{}", fixture.local().nodes()[0].partner_address);
    let details = new_runtime().block_on(async {
        let mut client = AfterSale::connect(url).await.unwrap();
        client.get_order_details(request).await.unwrap()
    });
    assert!(details.into_inner().has_date_exchanges);
}

#[test]
fn names_stored_by_f52b6d6e_are_found_in_other_spellings() {
    let fixture = Fixture::start(F52B6D6E, "one-node");
    assert_recorded_responses(&fixture);
    let caller = HttpClient::new(&fixture.local().nodes()[0].http_address);
    let key = fixture.local().operator_key();
    let orders = |query: &str| caller.read(key, &format!("/v1/reports/orders?q={query}"))["rows"].take();
    let stored = orders("Ada+M%C3%BCller");
    assert_ne!(stored[0], Value::Null);
    for query in ["muller+ada", "ADA+MUELLER", "example+mary"] {
        assert_eq!(orders(query), stored, "{query}");
    }
    let entries = |name: &str| {
        let query = json!({ "name": name }).to_string();
        let reply = caller.call(key, "POST", "/v1/subjects/search", query.as_bytes());
        reply.json()["entries"].take()
    };
    assert_ne!(entries("Ada Müller")[0], Value::Null);
    assert_eq!(entries("MUELLER, Ada"), entries("Ada Müller"));
    assert_eq!(entries("Ada Miller"), json!([]));
}

#[test]
fn backup_of_f52b6d6e_is_restored() {
    assert_restores(F52B6D6E, "backup", BACKED_UP);
}

#[test]
fn log_of_f52b6d6e_replays_to_the_same_digests() {
    assert_same_digests(F52B6D6E, "backup");
}

#[test]
fn backup_of_d47903f1_is_restored() {
    assert_restores(D47903F1, "backup", BACKED_UP);
}

#[test]
fn log_of_d47903f1_replays_to_the_same_digests() {
    assert_same_digests(D47903F1, "backup");
}

#[test]
fn backup_of_300094dd_is_restored() {
    assert_restores(V0_4, "backup", BACKED_UP);
}

#[test]
fn log_of_300094dd_replays_to_the_same_digests() {
    assert_same_digests(V0_4, "backup");
}

#[test]
fn backup_of_300094dd_is_restored_at_level_3() {
    assert_restores(V0_4, "not-upgraded-backup", NOT_UPGRADED);
}

#[test]
fn log_of_300094dd_replays_to_the_same_digests_at_level_3() {
    assert_same_digests(V0_4, "not-upgraded-backup");
}

#[test]
fn backup_of_300094dd_is_restored_after_an_upgrade_from_level_3() {
    assert_restores(V0_4, "upgraded-backup", UPGRADED);
}

#[test]
fn log_of_300094dd_replays_to_the_same_digests_through_an_upgrade() {
    assert_same_digests(V0_4, "upgraded-backup");
}

/// The backup has no snapshot, so the restore decides every command again. Unlike the digests below log level 4, the
/// answers that are compared here include the ledger.
fn assert_restores(release: Release, backup: &str, recording: &str) {
    let (directory, recording) = restore(release, backup, recording);
    assert_intact(Fixture::start_in(release, directory, recording, Path::new(ONSALE)));
}

/// Restores a backup without starting a node. Returns the directory, and the part of the recording that applies.
pub fn restore(release: Release, backup: &str, recording: &str) -> (TempDir, Value) {
    let directory = unpack(&release.path(&format!("{backup}.tar.zst")));
    let restore = "restore --from backup --config node-1.toml node-1";
    run(release, Path::new(ONSALE), directory.path(), restore);
    let mut recording: Value = release.json(&format!("{recording}.json"));
    // A restore replaces the key that signs passes.
    let answers = recording["answers"].as_object_mut().unwrap();
    answers.remove("/v1/pass-keys");
    remove_field(&mut recording, "digest");
    remove_field(&mut recording, "revision");
    (directory, recording)
}

/// The backup has the whole log, with the digests of the release's state. If this test fails, a command is now
/// decided differently. Keep the old decision for old entries, and give the new one a new log level.
fn assert_same_digests(release: Release, backup: &str) {
    let directory = unpack(&release.path(&format!("{backup}.tar.zst")));
    let released: Vec<u64> = release.json(&format!("{backup}.json"));
    let current = verify_backup(release, Path::new(ONSALE), directory.path());
    assert_eq!(
        current, released,
        "the numbers of groups, snapshots, entries and digests replayed from release {release}"
    );
}

/// Replays the backup in a directory, and returns how many groups, snapshots, entries and digests were checked.
pub fn verify_backup(release: Release, program: &Path, directory: &Path) -> Vec<u64> {
    let verdict = run(release, program, directory, "verify-backup --from backup");
    let counts = verdict.split_whitespace().flat_map(str::parse);
    counts.take(4).collect()
}

fn run(release: Release, program: &Path, directory: &Path, args: &str) -> String {
    let mut command = Command::new(program);
    command.args(args.split(' ')).current_dir(directory);
    let output = command.output().expect("the program starts");
    if !output.status.success() {
        let error = String::from_utf8_lossy(&output.stderr);
        release.assert_compatible(&[format!("onsale {args} fails: {error}")]);
    }
    String::from_utf8(output.stdout).unwrap()
}

/// Removes a field wherever it occurs.
pub fn remove_field(value: &mut Value, field: &str) {
    match value {
        Value::Object(fields) => {
            fields.remove(field);
            fields.values_mut().for_each(|it| remove_field(it, field));
        }
        Value::Array(values) => values.iter_mut().for_each(|it| remove_field(it, field)),
        _ => {}
    }
}

/// This recording, with 2,000 visitors and 800 places, is too large for the repository.
#[test]
#[ignore = "external-data: needs ../shared/data/released"]
fn three_nodes_of_de4af26_open_with_a_sold_out_event() {
    let shared = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../shared/data/released");
    let packed = shared.join(DE4AF26.0).join("three-nodes.tar.zst");
    let directory = unpack(&packed);
    let fixture = Fixture::start_in(DE4AF26, directory, Value::Null, Path::new(ONSALE));
    let api = fixture.local().api();
    let caller = HttpClient::new(&fixture.local().nodes()[0].http_address);
    let read = |path: &str| caller.read(fixture.local().operator_key(), path);
    let event = read("/v1/events")["events"][0]["event_id"].as_u64();
    let event = event.unwrap();
    let seats = api.event(event).unwrap().seats;
    assert_eq!((seats.total, seats.sold), (800, 800));
    assert_eq!(api.queue(event).unwrap().joined, 2000);
    let deadline = Instant::now() + TIMEOUT;
    let orders = loop {
        let orders = read("/v1/orders?state=paid&page_size=1000")["orders"].take();
        if orders.as_array().is_some_and(|orders| orders.len() == 341) {
            break orders;
        }
        assert!(Instant::now() < deadline, "expected 341 paid orders");
        std::thread::sleep(Duration::from_millis(50));
    };
    // Cancelling an order makes its seats available again.
    let body = json!({"partner_id": orders[0]["partner_id"]}).to_string();
    let operator = fixture.local().operator_key();
    let reply = caller.call(operator, "POST", "/v1/keys", body.as_bytes());
    let key = reply.json()["key"].take();
    let runtime = tokio::runtime::Runtime::new().unwrap();
    runtime.block_on(async {
        let mut shop = Shop::new(&fixture.local().partner_addresses(), key.as_str().unwrap());
        let order = orders[0]["order_id"].as_str().unwrap().replace('-', "");
        let order = unhex("order", &order).unwrap();
        let cancelled = shop.send(event, Call::CancelOrder { order }).await;
        cancelled.unwrap();
    });
    let seats = api.event_linearizable(event).unwrap().seats;
    assert_eq!(seats.free, orders[0]["seats"].as_u64().unwrap());
}

fn assert_opens(release: Release, name: &str) {
    assert_intact(Fixture::start(release, name));
}

/// Checks that the nodes return the recorded responses, continue selling, and keep those sales across a restart. Then
/// checks that a snapshot changes no ledger posting, and invalidates no buyer's link or code.
pub fn assert_intact(mut fixture: Fixture) {
    let release = fixture.player.release;
    let follow_links = |fixture: &mut Fixture| {
        if fixture.recording.get("known").is_some() {
            let script = fixture.recording["links"].as_str();
            calls::replay(&mut fixture.player, script.unwrap_or("links.jsonl"));
        }
    };
    fixture.confirm_clock();
    assert_recorded_responses(&fixture);
    follow_links(&mut fixture);
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let sold = runtime.block_on(continue_sales(fixture.local(), &fixture.recording));
    let restart = |fixture: &mut Fixture| {
        fixture.restart();
        for (event, sold) in &sold {
            let seats = fixture.local().api().event(*event).unwrap().seats;
            assert_eq!(seats.sold, *sold, "event {event} after a restart");
        }
    };
    restart(&mut fixture);
    // The first release had no ledger.
    if release != DE4AF26 {
        fixture.finish_upgrade();
        fixture.assert_postings_unchanged();
        restart(&mut fixture);
        fixture.assert_postings_unchanged();
        follow_links(&mut fixture);
    }
}

/// Checks that every node recognises the recorded API keys and returns the recorded responses, apart from what a
/// migration changes.
pub fn assert_recorded_responses(fixture: &Fixture) {
    let (release, local, recording) = (fixture.player.release, fixture.local(), &fixture.recording);
    let key = |name: &str| recording["keys"][name].as_str().unwrap();
    for node in local.nodes() {
        let mut changes = MigrationChanges::of(recording);
        let caller = HttpClient::new(&node.http_address);
        let status = |key: &str| caller.call(key, "GET", "/v1/events", &[]).status;
        assert_eq!(status(local.operator_key()), 200);
        assert_eq!(status(key("operator")), 200);
        // A partner's key is recognised, but has no operator permissions.
        assert_eq!(status(key("box office")), 403);
        assert_eq!(status(key("revoked")), 401);
        let mut broken = Vec::new();
        for (path, old) in recording["answers"].as_object().unwrap() {
            let started = Instant::now();
            loop {
                let new = read(&fixture.player, node, &caller, recording, path);
                let mut diffs = Vec::new();
                compare(old, &new, path, &mut diffs);
                diffs.retain(|diff| !changes.explain(path, diff));
                if diffs.is_empty() {
                    break;
                }
                // An election may be in progress, or the index may be catching up.
                if started.elapsed() > TIMEOUT || !broken.is_empty() {
                    broken.extend(diffs.iter().map(Difference::to_string));
                    broken.extend(new.get("detail").map(Value::to_string));
                    break;
                }
                back_off(started);
            }
        }
        assert!(
            broken.is_empty(),
            "the data of release {release} reads differently on node {}:\n{}",
            node.id,
            broken.join("\n")
        );
    }
}

/// Runs a recorded query. It is either a path to GET, or a POST path or rpc name followed by a space and the request.
pub fn read(player: &Player, node: &Node, caller: &HttpClient, recording: &Value, query: &str) -> Value {
    let (partner, key) = (&player.partner, player.local.operator_key());
    match query.split_once(' ') {
        None => caller.call(key, "GET", query, &[]).json(),
        Some((path, body)) if path.starts_with('/') => caller.call(key, "POST", path, body.as_bytes()).json(),
        Some((rpc, request)) => {
            let key = recording["keys"]["agency"].as_str().unwrap();
            let request = serde_json::from_str(request).unwrap();
            let response = partner.call(&node.partner_address, key, rpc, &request);
            response.unwrap_or_else(|reason| json!({ "detail": reason }))
        }
    }
}

/// Lists the recorded values that are now missing or different.
fn compare(old: &Value, new: &Value, path: &str, diffs: &mut Vec<Difference>) {
    match (old, new) {
        (Value::Object(old), Value::Object(new)) => {
            // A closed sale no longer changes, so its digest and revision must match too.
            let is_closed = old.get("phase").is_some_and(|phase| phase == "closed");
            for (name, value) in old {
                let is_volatile = VOLATILE.contains(&name.as_str());
                if !is_volatile || is_closed && matches!(name.as_str(), "digest" | "revision") {
                    let new = new.get(name).unwrap_or(&Value::Null);
                    compare(value, new, &format!("{path} {name}"), diffs);
                }
            }
        }
        (Value::Array(old), Value::Array(new)) if old.len() == new.len() => {
            for (number, (old, new)) in old.iter().zip(new).enumerate() {
                compare(old, new, &format!("{path} {number}"), diffs);
            }
        }
        (old, new) if old == new => {}
        // This describes the running program, not its data.
        (old, new) if path.ends_with(" knows_log_level") && new.as_u64() > old.as_u64() => {}
        (old, new) => diffs.push(Difference { path: path.to_owned(), old: old.clone(), new: new.clone() }),
    }
}

/// Sells more of every event that allows it, as the recorded partners. Returns the number of sold seats by event.
async fn continue_sales(local: &LocalCluster, recording: &Value) -> BTreeMap<u64, u64> {
    let nodes = local.partner_addresses();
    let key = |name: &str| recording["keys"][name].as_str().unwrap();
    let mut box_office = Shop::new(&nodes, key("box office"));
    let mut web_shop = Shop::new(&nodes, key("web shop"));
    let api = local.api();
    let mut sold = BTreeMap::new();
    let events = &recording["answers"]["/v1/events"]["events"];
    for event in events.as_array().unwrap() {
        let id = event["event_id"].as_u64().unwrap();
        // "Night" has a waiting room that is admitting visitors, and "Tomorrow" one that has not opened.
        match event["name"].as_str().unwrap() {
            "Night" => check_admission(local, id, recording, &mut box_office, &mut web_shop).await,
            "Tomorrow" => check_lobby(id, recording, &mut box_office).await,
            "Closed" | "Archived" | "Cancelled" => {}
            _ if event["venue"] == SPECIAL_VENUE => {}
            "Hall" => sell_out(local, id, recording, &mut box_office, &mut web_shop).await,
            name => {
                match name {
                    "Paused" => api.command(id, "resume").unwrap(),
                    "Announced" => api.command(id, "open").unwrap(),
                    "Frozen" => api.command(id, "release").unwrap(),
                    _ => {}
                }
                // The empty string means no waiting-room pass.
                let buyer = (box_office.new_id(), "");
                let bought = box_office.buy(id, buyer, Line::best(1)).await;
                let seat = bought.expect("the seats are available").seats[0];
                let was_sold = sold_seats(recording, id).contains(&(seat.section, seat.first));
                assert!(!was_sold, "{name}: {seat:?} was sold twice");
            }
        }
        sold.insert(id, api.event_linearizable(id).unwrap().seats.sold);
    }
    sold
}

/// Sells every remaining place, and checks that none of them had already been sold.
async fn sell_out(local: &LocalCluster, event: u64, recording: &Value, shop: &mut Shop, other: &mut Shop) {
    let before = sold_seats(recording, event);
    // "Best available" excludes standing places, and the wheelchair and companion seats.
    let place = |seat| Line::Seats(vec![(STALLS, seat)]);
    let standing = Line::General { section: PIT, quantity: 1 };
    let mut seats = Vec::new();
    for line in [Line::best(4), Line::best(1), place(0), place(1), standing] {
        seats.extend(other.buy_all(event, &line).await);
        seats.extend(shop.buy_all(event, &line).await);
    }
    for run in seats.iter().filter(|run| run.section != PIT) {
        let mut places = (run.first..).take(run.count.into());
        let twice = places.any(|seat| before.contains(&(run.section, seat)));
        assert!(!twice, "part of {run:?} was sold twice");
    }
    let counts = local.api().event_linearizable(event).unwrap().seats;
    assert_eq!(counts.sold + counts.held, counts.total - counts.blocked);
}

/// Returns the numbered seats that were sold at the time of the recording.
fn sold_seats(recording: &Value, event: u64) -> BTreeSet<(u16, u32)> {
    let path = format!("/v1/events/{event}/seats?linearizable=true");
    let sections = recording["answers"][&path]["sections"].as_array();
    let mut seats = BTreeSet::new();
    // No seats were recorded for a frozen sale.
    for section in sections.into_iter().flatten() {
        let number = section["section"].as_u64().unwrap() as u16;
        let bitmap = section["sold"].as_str().unwrap();
        use base64::Engine as _;
        let bitmap = base64::engine::general_purpose::STANDARD.decode(bitmap);
        let bitmap = bitmap.unwrap();
        let bits = (0..bitmap.len() as u32 * 8).filter(|seat| bitmap[*seat as usize / 8] >> (seat % 8) & 1 == 1);
        seats.extend(bits.map(|seat| (number, seat)));
    }
    seats
}

/// Returns the ID and number of each recorded visitor of an event.
fn recorded_visitors(recording: &Value, event: u64) -> Vec<(Id, u32)> {
    let visitors = recording["visitors"].as_array().unwrap();
    let of_event = visitors.iter().filter(|visitor| visitor["event_id"] == json!(event));
    let parse = |visitor: &Value| {
        let id = visitor["visitor"].as_str().unwrap();
        let number = visitor["number"].as_u64().unwrap() as u32;
        (unhex("visitor", id).unwrap(), number)
    };
    of_event.map(parse).collect()
}

/// Checks that waiting visitors keep their numbers, are admitted and can buy, and that the shuffle still verifies.
async fn check_admission(local: &LocalCluster, event: u64, recording: &Value, shop: &mut Shop, other: &mut Shop) {
    let visitors = recorded_visitors(recording, event);
    let ids: Vec<Id> = visitors.iter().map(|(id, _)| *id).collect();
    let places = shop.visitors.places(event, &ids).await.unwrap();
    for ((_, number), place) in visitors.iter().zip(places) {
        assert_eq!(place.number, *number);
    }
    for (visitor, pass) in shop.passes(event, &ids, 1).await {
        let bought = shop.buy(event, (visitor, &pass), Line::best(1)).await;
        let seats: Vec<Run> = bought.unwrap().seats;
        let was_sold = sold_seats(recording, event).contains(&(seats[0].section, seats[0].first));
        assert!(!was_sold, "{seats:?} was sold twice");
    }
    let visitor = other.new_id();
    let pass = shop::external_pass(event, &visitor);
    let bought = other.buy(event, (visitor, &pass), Line::best(1)).await;
    bought.expect("the partner's key is still trusted");
    let evidence = local.api().evidence(event).unwrap();
    let verdict = onsale_audit::waiting_room::verify(&evidence, None).expect("the evidence verifies");
    assert_eq!((verdict.lobby as usize, verdict.removed), (ids.len(), 1));
}

/// Checks that a waiting room that has not opened yet keeps its visitors and accepts new ones.
async fn check_lobby(event: u64, recording: &Value, shop: &mut Shop) {
    let visitors = recorded_visitors(recording, event);
    let mut ids: Vec<Id> = visitors.iter().map(|(id, _)| *id).collect();
    ids.push(shop.new_id());
    let singles: Vec<(Id, u8)> = ids.iter().map(|id| (*id, 1)).collect();
    shop.visitors.join(event, &singles, 0).await.unwrap();
    // Any replica may answer, and a follower may learn of the new visitor with a short delay.
    let poll = async {
        loop {
            let places = shop.visitors.places(event, &ids).await.unwrap();
            for (place, (_, number)) in places.iter().zip(&visitors) {
                assert_eq!(place.phase(), VisitorPhase::Lobby);
                assert_eq!(place.number, *number);
            }
            let numbers: BTreeSet<u32> = places.iter().map(|place| place.number).collect();
            if numbers.len() == ids.len() {
                return;
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    let result = tokio::time::timeout(Duration::from_secs(20), poll).await;
    result.expect("every visitor has a unique number");
}
