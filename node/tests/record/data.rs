//! Records a release's data directories and a backup, together with its responses to queries on that data.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use onsale_server::config::Config;
use onsale_tools::local::LocalCluster;
use serde_json::{Value, json};

use crate::released::fixture::{self, take_snapshots, wait_for_ports};
use crate::released::http::HttpClient;
use crate::released::player::Player;
use crate::released::release::{D47903F1, Release};
use crate::released::services::Services;
use crate::released::step::Step;
use crate::released::{data_dirs, pack, scenario, unfinished};
use crate::{RELEASE, play_all, program, write, write_lines};

/// The name of each recording of `history.jsonl`, its number of nodes, and whether they take snapshots.
pub const HISTORIES: [(&str, u16, bool); 3] =
    [("one-node", 1, false), ("one-node-snapshots", 1, true), ("three-nodes-snapshots", 3, true)];
/// Neither the kernel nor other tests' clusters allocate ports in this range. Each release gets a hundred.
const FIRST_PORT: u16 = 32_301;
const PORTS_EACH: u16 = 20;
/// The release whose data this one continues, before and after `upgrade finish`.
const PREVIOUS: Release = D47903F1;
const SALE_GROUPS: u32 = 2;

/// The routes that are read for each event in `history.jsonl`.
const EVENT_READS: [&str; 12] = [
    "blocked",
    "gate/bundle",
    "gate/entries",
    "leases",
    "ledger",
    "ledger/postings",
    "listing",
    "payments",
    "policy",
    "prices",
    "privacy",
    "returns",
];
/// Fields that reading changes, and one that needs the mock destinations, which the packed configurations lack.
const NEVER_COMPARED: [&str; 4] = ["made_at", "made_at_ms", "readings", "tracking_number"];
/// Fields in the answers to `reads.txt` that describe the program or its configuration, not the data.
const NOT_STORED: [&str; 6] = ["available", "configured", "grantable_roles", "is_sending", "quota_bytes", "used_bytes"];
/// The rpcs with which a partner reads each of its orders.
const ORDER_READS: [&str; 7] = [
    "AfterSaleService/GetOrderDetails",
    "BasketService/GetBasket",
    "SeasonService/GetSeason",
    "SalesService/GetOrder",
    "TicketsService/GetTickets",
    "AfterSaleService/GetCase",
    "PaymentsService/GetPayment",
];

pub fn record_history() {
    for (number, (name, nodes, snapshots)) in (0..).zip(HISTORIES) {
        record_nodes(number, name, nodes, snapshots);
    }
}

/// Records the data of a node that is killed with work in progress, such as open payments, at a fixed clock time.
pub fn record_unfinished() {
    let directory = tempfile::tempdir().unwrap();
    let directory = directory.path();
    let first_port = FIRST_PORT + HISTORIES.len() as u16 * PORTS_EACH;
    let (_script, program) = unfinished::with_clock(&program(), unfinished::RECORDED_AT_S);
    let files = configure(directory, directory, 1, first_port);
    // The external provider would forget its open payments. Without it, the shop offers its built-in one.
    let mut player = start(&program, &files, Services::configure_notifications);
    let mut steps = RELEASE.lines("unfinished.jsonl");
    // The last step is the crash.
    let crash = steps.split_off(steps.len() - 1);
    play(&mut player, steps);
    // `known` holds the script's variables, and `answers` the expected response to each query.
    let mut recording = json!({ "known": player.vars, "browsers": player.browsers });
    let caller = HttpClient::new(&player.local.nodes()[0].http_address);
    let read = |path: &str| caller.read(player.local.operator_key(), path);
    for event in read("/v1/events")["events"].as_array().unwrap() {
        let path = format!("/v1/events/{}/ledger/postings", event["event_id"]);
        recording["answers"][&path] = read(&path);
    }
    play(&mut player, crash);
    configure(directory, Path::new(""), 1, first_port);
    pack_without(directory, "backup", "unfinished");
    write_compressed("unfinished.json", &recording);
}

/// Records the previous release's data after this one has sold more and taken snapshots, without `upgrade finish`.
pub fn record_not_upgraded() {
    continue_previous(data_dirs::NOT_UPGRADED);
}

/// Works like `record_not_upgraded`, and then finishes the upgrade, which leaves state that a new cluster never has.
pub fn record_upgraded() {
    continue_previous(data_dirs::UPGRADED);
}

fn continue_previous(name: &str) {
    let directory = fixture::unpack(&PREVIOUS.path("one-node.tar.zst"));
    let directory = directory.path();
    // The cluster map has the previous release's addresses.
    let first_port = FIRST_PORT - 100;
    let files = configure(directory, directory, 1, first_port);
    let mut player =
        start(&program(), &files, |services, config| services.configure(config, &directory.join("backup")));
    let mut recording: Value = PREVIOUS.json("one-node.json");
    player.recall(&recording);
    play(&mut player, RELEASE.lines("not-upgraded.jsonl"));
    assert!(!player.local.api().upgrade().unwrap().finished);
    if name == data_dirs::UPGRADED {
        play(&mut player, RELEASE.lines("upgraded.jsonl"));
    }
    recording["links"] = json!(format!("../{PREVIOUS}/links.jsonl"));
    finish_recording(&player, PREVIOUS, &mut recording);
    let exit = player.local.terminate(0, Duration::from_secs(30));
    exit.expect("a clean stop");
    configure(directory, Path::new(""), 1, first_port);
    pack_without(directory, "backup", name);
    write_compressed(&format!("{name}.json"), &recording);
    record_backup(directory, &format!("{name}-backup"));
}

/// Archives the backup in a directory, and records how many groups, snapshots, entries and digests it has.
fn record_backup(directory: &Path, name: &str) -> Vec<u64> {
    pack_without(directory, "node-1", name);
    let counts = data_dirs::verify_backup(RELEASE, &program(), directory);
    write_lines(&format!("{name}.json"), &[&counts]);
    counts
}

/// Adds the final state to a recording, including the `reads.txt` of `release`, and waits for the backup.
fn finish_recording(player: &Player, release: Release, recording: &mut Value) {
    recording["known"] = json!(player.vars);
    recording["browsers"] = json!(player.browsers);
    recording["answers"] = scenario::read_state(&player.local);
    read_history(player, &release.text("reads.txt"), recording);
    wait_for_archive(&player.local);
    // The backup is written every two seconds.
    std::thread::sleep(Duration::from_secs(5));
}

fn start(program: &Path, files: &[PathBuf], connect: impl Fn(&Services, &mut Config)) -> Player {
    let services = Services::start(wait_for_ports(files));
    for file in files {
        let mut config = Config::read(file).unwrap();
        connect(&services, &mut config);
        config.node.background_niceness = 0;
        std::fs::write(file, toml::to_string(&config).unwrap()).unwrap();
    }
    let local = LocalCluster::resume(program.into(), files).expect("the released program starts");
    let work = tempfile::tempdir().unwrap();
    Player::new(RELEASE, program, local, services, work)
}

/// Plays steps that must succeed, unless they name the answer that they expect.
fn play(player: &mut Player, mut steps: Vec<Step>) {
    play_all(player, &mut steps, |step, answer| {
        let is_expected = answer.is_success() || !step.until.is_empty();
        assert!(is_expected, "{}: {}", step.name(), answer.body);
    });
}

/// Archives a directory, except for one subdirectory and the processes' log files.
fn pack_without(directory: &Path, excluded: &str, name: &str) {
    let is_log = |path: &Path| path.iter().count() == 1 && path.extension() == Some("log".as_ref());
    let wanted = |path: &Path| !path.starts_with(excluded) && !is_log(path);
    pack::pack(directory, wanted, &RELEASE.path(&format!("{name}.tar.zst")));
}

/// Plays `history.jsonl`, the sales scenario and `after-snapshots.jsonl`, and archives the data directories. Nodes
/// without snapshots are killed instead of shut down.
fn record_nodes(number: u16, name: &str, nodes: u16, snapshots: bool) {
    let directory = tempfile::tempdir().unwrap();
    let directory = directory.path();
    let first_port = FIRST_PORT + number * PORTS_EACH;
    let files = configure(directory, directory, nodes, first_port);
    let mut player =
        start(&program(), &files, |services, config| services.configure(config, &directory.join("backup")));
    let mut steps: Vec<Step> = RELEASE.lines("history.jsonl");
    steps.retain(|step| snapshots || !step.causes_snapshots);
    play(&mut player, steps);
    // The scenario calls this halfway, so that the data has both a snapshot and later log entries.
    let midway = |local: &LocalCluster| {
        if snapshots {
            wait_for_archive(local);
            take_snapshots(local);
        }
    };
    let scenario = scenario::play(&player.local, RELEASE.json("plan.json"), midway);
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let mut recording = runtime.block_on(scenario);
    recording["keys"]["agency"] = player.vars["partner_key"].clone();
    play(&mut player, RELEASE.lines("after-snapshots.jsonl"));
    finish_recording(&player, RELEASE, &mut recording);

    for index in 0..files.len() {
        if snapshots {
            let exit = player.local.terminate(index, Duration::from_secs(30));
            exit.expect("a clean stop");
        } else {
            player.local.kill(index);
        }
    }
    // The root group, number 0, takes a snapshot when an upgrade is finished.
    let is_snapshot = |file: &PathBuf| {
        let name = file.to_string_lossy();
        name.ends_with(".snap") && !name.contains("/g0000000000-")
    };
    assert_eq!(pack::entries(directory).iter().any(is_snapshot), snapshots);
    // Make the data directories relative to the configuration files, so that the archive can be unpacked anywhere.
    configure(directory, Path::new(""), nodes, first_port);
    pack_without(directory, "backup", name);
    write_compressed(&format!("{name}.json"), &recording);
    if name == data_dirs::BACKED_UP {
        let snapshot_count = record_backup(directory, "backup")[1];
        assert_eq!(snapshot_count, 0, "the backup must be replayed from its first entry");
    }
}

/// Records the responses to the operator's and the partner's reads of the events that the scripts created, and to the
/// paths in `reads`. A path may be followed by fields to leave out, because they depend on the time.
fn read_history(player: &Player, reads: &str, recording: &mut Value) {
    let reads = Vec::from_iter(reads.lines().map(|line| Vec::from_iter(line.split(' '))));
    let mut queries = Vec::from_iter(reads.iter().map(|words| player.fill_placeholders(words[0])));
    let required = queries.len();
    let orders = recording["answers"]["/v1/orders?page_size=1000"]["orders"].as_array();
    let orders = orders.unwrap();
    let events = recording["answers"]["/v1/events"]["events"].as_array();
    let is_scripted = |event: &&Value| event["organiser"] != scenario::ORGANISER;
    for event in events.unwrap().iter().filter(is_scripted) {
        let id = &event["event_id"];
        // Reading the offline bundle is logged, which would change the digest of an archived event.
        let is_closed = recording["answers"][format!("/v1/events/{id}")]["phase"] == "closed";
        let is_safe = |part: &&str| !is_closed || *part != "gate/bundle";
        let parts = EVENT_READS.into_iter().filter(is_safe);
        queries.extend(parts.map(|part| format!("/v1/events/{id}/{part}")));
        for order in orders.iter().filter(|order| order["event_id"] == *id) {
            let order_id = order["order_id"].as_str().unwrap();
            queries.push(format!("/v1/events/{id}/orders/{order_id}"));
            let request = json!({"event_id": id, "order_id": order_id});
            queries.extend(ORDER_READS.map(|rpc| format!("{rpc} {request}")));
        }
    }
    for person in ["ada", "bob", "erased"] {
        let person = json!({ "email": format!("{person}@example.org") });
        queries.push(format!("/v1/subjects/export {person}"));
    }
    let node = &player.local.nodes()[0];
    let caller = HttpClient::new(&node.http_address);
    for (index, query) in queries.into_iter().enumerate() {
        let mut answer = data_dirs::read(player, node, &caller, recording, &query);
        for field in NEVER_COMPARED {
            data_dirs::remove_field(&mut answer, field);
        }
        if index < required {
            for field in NOT_STORED.iter().chain(&reads[index][1..]) {
                data_dirs::remove_field(&mut answer, field);
            }
        }
        // An error has a `detail`. It is tolerated outside `reads.txt`, because not every event has a policy, and not
        // every order has a payment.
        if answer.get("detail").is_none() {
            recording["answers"][query] = answer;
        } else {
            assert!(index >= required, "{query}: {answer}");
        }
    }
}

/// Waits until every node has moved a finished event from memory to a file.
fn wait_for_archive(local: &LocalCluster) {
    let deadline = Instant::now() + Duration::from_secs(180);
    for node in local.nodes() {
        // `resting` is the directory of archived events.
        let files = local.directory().join(format!("node-{}/resting", node.id));
        while !files.read_dir().is_ok_and(|files| files.count() > 0) {
            assert!(Instant::now() < deadline, "no event is archived");
            std::thread::sleep(Duration::from_millis(100));
        }
    }
}

fn write_compressed(name: &str, value: &Value) {
    let text = serde_json::to_vec_pretty(value).unwrap();
    let packed = zstd::encode_all(&text[..], pack::LEVEL).unwrap();
    write(&format!("{name}.zst"), packed);
}

/// Writes the nodes' configuration files, using only keys that the release knows. Log segments are small, to keep the
/// archives at a few kilobytes. The retention timer is slow, because it would finish interrupted exchanges.
fn configure(dir: &Path, data: &Path, nodes: u16, first_port: u16) -> Vec<PathBuf> {
    let addresses = |id: u16| {
        let port = first_port + 3 * (id - 1);
        format!(
            "peer_address = \"127.0.0.1:{port}\"\npartner_address = \"127.0.0.1:{}\"\nhttp_address = \"127.0.0.1:{}\"\n",
            port + 1,
            port + 2
        )
    };
    let founders: String = match nodes {
        1 => String::new(),
        _ => (1..=nodes).map(|id| format!("\n[[cluster.founders]]\nid = {id}\n{}", addresses(id))).collect(),
    };
    let files = (1..=nodes).map(|id| {
        let data = data.join(format!("node-{id}"));
        let text = format!(
            "[node]\nid = {id}\ndata_dir = {data:?}\n{}\n[cluster]\nsecret = \"recorded\"\nsale_groups = {SALE_GROUPS}\n{founders}\n\
             [raft]\nheartbeat_ms = 200\nelection_min_ms = 1000\nelection_max_ms = 1500\nkeep_entries = 1\n\
             entry_bytes_max = 524288\ndigest_entries = 1\n\n[sale]\nmove_keep_s = 1\narchive_after_s = 1\n\n\
             [log]\nsegment_mib = 1\nsync_max_ms = 20000\n\n[http]\noperator_key = \"recorded-operator\"\n\n\
             [privacy]\nretention_every_s = 86400\n\n[shop]\naddress = \"127.0.0.1:{}\"\n",
            addresses(id), first_port + 3 * nodes + id
        );
        let file = dir.join(format!("node-{id}.toml"));
        std::fs::write(&file, text).unwrap();
        file
    });
    files.collect()
}
