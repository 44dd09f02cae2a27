//! Records data directories and a backup, with the release's answers to queries on them.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use onsale::config::Config;
use serde_json::{Value, json};
use tools::local::Local;

use crate::released::ask::Caller;
use crate::released::opened::{take_snapshots, wait_for_ports};
use crate::released::player::Player;
use crate::released::services::Services;
use crate::released::step::Step;
use crate::released::{evening, folders, pack, unfinished};
use crate::{RELEASE, play_all, program, write, write_lines};

/// The name of each recording of `history.jsonl`, its number of nodes, and whether they take snapshots.
pub const HISTORIES: [(&str, u16, bool); 3] = [
    ("one-node", 1, false),
    ("one-node-snapshots", 1, true),
    ("three-nodes-snapshots", 3, true),
];
/// Neither the kernel nor a local cluster of another test takes ports from here by itself. Each release has a hundred.
const FIRST_PORT: u16 = 32_201;
const PORTS_EACH: u16 = 20;
const SALE_GROUPS: u32 = 2;

/// What is read of each event in `history.jsonl`.
const EVENT_READS: [&str; 12] = [
    "books",
    "books/postings",
    "blocked",
    "gate/entries",
    "gate/kit",
    "leases",
    "listing",
    "payments",
    "policy",
    "prices",
    "privacy",
    "returns",
];
const CHANGED_BY_READING: [&str; 3] = ["made_at", "made_at_ms", "readings"];
/// Fields in the answers to `reads.txt` that describe the program or its configuration, not the data.
const NOT_STORED: [&str; 6] = [
    "available",
    "configured",
    "grantable_roles",
    "is_sending",
    "quota_bytes",
    "used_bytes",
];
/// What a partner reads of each of its orders.
const ORDER_READS: [&str; 5] = [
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

pub fn record_unfinished() {
    let directory = tempfile::tempdir().expect("a directory");
    let directory = directory.path();
    let first_port = FIRST_PORT + HISTORIES.len() as u16 * PORTS_EACH;
    let (_script, program) = unfinished::with_clock(&program(), unfinished::RECORDED_AT_S);
    let files = configure(directory, directory, 1, first_port);
    // The external provider would forget its open payments. Without it, the shop offers its built-in one.
    let mut player = start(&program, &files, Services::configure_notifications);
    play(&mut player, RELEASE.lines("unfinished.jsonl"));
    let mut figures = json!({ "known": player.known, "browsers": player.browsers });
    let caller = Caller::new(&player.local.nodes()[0].http_address);
    let read = |path: &str| caller.read(player.local.operator_key(), path);
    for event in read("/v1/events")["events"].as_array().expect("is a list") {
        let path = format!("/v1/events/{}/ledger/postings", event["event_id"]);
        figures["answers"][&path] = read(&path);
    }
    player.local.kill(0);
    configure(directory, Path::new(""), 1, first_port);
    pack_without(directory, "backup", "unfinished");
    write_compressed("unfinished.json", &figures);
}

fn start(program: &Path, files: &[PathBuf], connect: impl Fn(&Services, &mut Config)) -> Player {
    let services = Services::start(wait_for_ports(files));
    for file in files {
        let mut config = Config::read(file).expect("is valid");
        connect(&services, &mut config);
        config.node.background_niceness = 0;
        std::fs::write(file, toml::to_string(&config).expect("is TOML")).expect("can be written");
    }
    let local = Local::resume(program.into(), files).expect("the released program starts");
    let work = tempfile::tempdir().expect("a directory");
    Player::new(RELEASE, program, local, services, work)
}

/// Plays steps that must succeed, unless they name the answer that they expect.
fn play(player: &mut Player, mut steps: Vec<Step>) {
    play_all(player, &mut steps, |step, answer| {
        let is_expected = answer.is_success() || !step.until.is_empty();
        assert!(is_expected, "{}: {}", step.name(), answer.body);
    });
}

fn pack_without(directory: &Path, left_out: &str, name: &str) {
    let is_log = |path: &Path| path.iter().count() == 1 && path.extension() == Some("log".as_ref());
    let wanted = |path: &Path| !path.starts_with(left_out) && !is_log(path);
    pack::pack(directory, wanted, &RELEASE.path(&format!("{name}.tar.zst")));
}

/// Plays `history.jsonl` and the evening, and packs the result. Nodes without snapshots are killed.
fn record_nodes(number: u16, name: &str, nodes: u16, snapshots: bool) {
    let directory = tempfile::tempdir().expect("a directory");
    let directory = directory.path();
    let first_port = FIRST_PORT + number * PORTS_EACH;
    let files = configure(directory, directory, nodes, first_port);
    let mut player = start(&program(), &files, |services, config| {
        services.configure(config, &directory.join("backup"))
    });
    let mut steps: Vec<Step> = RELEASE.lines("history.jsonl");
    steps.retain(|step| snapshots || !step.causes_snapshots);
    play(&mut player, steps);
    let events = Caller::new(&player.local.nodes()[0].http_address);
    let events = events.read(player.local.operator_key(), "/v1/events");
    let between = |local: &Local| {
        if snapshots {
            wait_for_archive(local);
            take_snapshots(local);
        }
    };
    let evening = evening::play(&player.local, RELEASE.json("plan.json"), between);
    let runtime = tokio::runtime::Runtime::new().expect("a runtime");
    let mut figures = runtime.block_on(evening);
    figures["keys"]["agency"] = player.known["partner_key"].clone();
    figures["known"] = json!(player.known);
    figures["browsers"] = json!(player.browsers);
    read_history(&player, &events, &mut figures);
    wait_for_archive(&player.local);
    // The backup is written every two seconds.
    std::thread::sleep(Duration::from_secs(5));

    for index in 0..files.len() {
        if snapshots {
            let ended = player.local.terminate(index, Duration::from_secs(30));
            ended.expect("ends in good order");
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
    // Their folders are beside the files wherever they are unpacked.
    configure(directory, Path::new(""), nodes, first_port);
    pack_without(directory, "backup", name);
    write_compressed(&format!("{name}.json"), &figures);
    if name == folders::BACKED_UP {
        pack_without(directory, "node-1", "backup");
        let counts = folders::verify_backup(RELEASE, &program(), directory);
        assert_eq!(
            counts[1], 0,
            "the backup must be replayed from its first entry"
        );
        write_lines("backup.json", &[counts]);
    }
}

/// Adds what operators and the partner can read of the events that `history.jsonl` has made, and the paths in
/// `reads.txt`.
fn read_history(player: &Player, events: &Value, figures: &mut Value) {
    let reads = RELEASE.text("reads.txt");
    let mut questions = Vec::from_iter(reads.lines().map(|path| player.fill(path)));
    let required = questions.len();
    let orders = figures["answers"]["/v1/orders?page_size=1000"]["orders"].as_array();
    let orders = orders.expect("is a list");
    for event in events["events"].as_array().expect("is a list") {
        let id = &event["event_id"];
        // Reading the kit is logged, which would change the digest of an archived event.
        let is_closed = figures["answers"][format!("/v1/events/{id}")]["phase"] == "closed";
        let parts = EVENT_READS
            .iter()
            .filter(|part| !is_closed || **part != "gate/kit");
        questions.extend(parts.map(|part| format!("/v1/events/{id}/{part}")));
        for order in orders.iter().filter(|order| order["event_id"] == *id) {
            let order_id = order["order_id"].as_str().expect("is text");
            questions.push(format!("/v1/events/{id}/orders/{order_id}"));
            let request = json!({"event_id": id, "order_id": order_id});
            questions.extend(ORDER_READS.map(|rpc| format!("{rpc} {request}")));
        }
    }
    for person in ["ada", "bob", "erased"] {
        let person = json!({ "mail": format!("{person}@example.org") });
        questions.push(format!("/v1/subjects/export {person}"));
    }
    let node = &player.local.nodes()[0];
    let caller = Caller::new(&node.http_address);
    for (at, question) in questions.into_iter().enumerate() {
        let mut answer = folders::read(player, (node, &caller), figures, &question);
        for field in CHANGED_BY_READING {
            folders::forget(&mut answer, field);
        }
        if at < required {
            for field in NOT_STORED {
                folders::forget(&mut answer, field);
            }
        }
        // Not every event has a policy, and not every order has a payment.
        if answer.get("detail").is_none() {
            figures["answers"][question] = answer;
        } else {
            assert!(at >= required, "{question}: {answer}");
        }
    }
}

/// Waits until every node has moved a finished event from memory to a file.
fn wait_for_archive(local: &Local) {
    let until = Instant::now() + Duration::from_secs(180);
    for node in local.nodes() {
        let files = local.folder().join(format!("node-{}/resting", node.id));
        while !files.read_dir().is_ok_and(|files| files.count() > 0) {
            assert!(Instant::now() < until, "no event is archived");
            std::thread::sleep(Duration::from_millis(100));
        }
    }
}

fn write_compressed(name: &str, value: &Value) {
    let text = serde_json::to_vec_pretty(value).expect("is JSON");
    let packed = zstd::encode_all(&text[..], pack::LEVEL).expect("is compressed");
    write(&format!("{name}.zst"), packed);
}

/// Writes the nodes' files, with keys that the release has. Small segments: a packed folder is some kilobytes.
/// The retention timer is slow, because it would finish interrupted exchanges.
fn configure(folder: &Path, data: &Path, nodes: u16, first_port: u16) -> Vec<PathBuf> {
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
        _ => (1..=nodes)
            .map(|id| format!("\n[[cluster.founders]]\nid = {id}\n{}", addresses(id)))
            .collect(),
    };
    let written = (1..=nodes).map(|id| {
        let data = data.join(format!("node-{id}"));
        let text = format!(
            "[node]\nid = {id}\ndata_dir = {data:?}\n{}\n[cluster]\nsecret = \"recorded\"\nsale_groups = {SALE_GROUPS}\n{founders}\n\
             [raft]\nheartbeat_ms = 200\nelection_min_ms = 1000\nelection_max_ms = 1500\nkeep_entries = 1\n\
             entry_bytes_max = 524288\ndigest_entries = 1\n\n[sale]\nmove_keep_s = 1\nrest_after_s = 1\n\n\
             [log]\nsegment_mib = 1\nsync_max_ms = 20000\n\n[http]\noperator_key = \"recorded-operator\"\n\n\
             [privacy]\nretention_every_s = 86400\n\n[shop]\naddress = \"127.0.0.1:{}\"\n",
            addresses(id), first_port + 3 * nodes + id
        );
        let file = folder.join(format!("node-{id}.toml"));
        std::fs::write(&file, text).expect("can be written");
        file
    });
    written.collect()
}
