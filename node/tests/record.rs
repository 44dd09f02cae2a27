//! Records a release from its own program, as `released/README.md` describes.

// Without a test harness, the helpers of the tests in here are unused.
#[allow(dead_code, unused_imports)]
pub mod released;

use std::collections::BTreeSet;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use clap::CommandFactory as _;
use onsale::config::Config;
use serde::Serialize;
use serde_json::{Value, json};
use tools::local::{Local, Profile, Settings};

use released::ask::Caller;
use released::player::{Answered, Player, Step};
use released::release::{F52B6D6E, Release};
use released::services::Services;
use released::{command_lines, configs, evening, folders, metrics, pack, shape};

/// The release that is recorded.
const RELEASE: Release = F52B6D6E;
/// Neither the kernel nor a local cluster of another test takes ports from here by itself. Each release has a hundred.
const FIRST_PORT: u16 = 32_101;
const PORTS_EACH: u16 = 20;
const SALE_GROUPS: u32 = 2;
/// The calls are played several times, to see which parts of the answers vary.
const ROUNDS: usize = 3;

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
/// What a partner reads of each of its orders.
const ORDER_READS: [&str; 5] = [
    "SeasonService/GetSeason",
    "SalesService/GetOrder",
    "TicketsService/GetTickets",
    "AfterSaleService/GetCase",
    "PaymentsService/GetPayment",
];

fn main() {
    let is_recorded = RELEASE.path("backup.json").exists();
    assert!(
        !is_recorded,
        "{RELEASE} is already recorded: set RELEASE to the new release, or delete its backup.json"
    );
    record_interfaces();
    record_calls();
    record_data();
}

fn program() -> PathBuf {
    let path = std::env::var_os("ONSALE_RELEASED");
    path.expect("ONSALE_RELEASED names the released program")
        .into()
}

fn record_interfaces() {
    let local = Local::start(Settings {
        executable: program(),
        nodes: 1,
        profile: Profile::Default,
        data: None,
        base: Config::default(),
    });
    let local = local.expect("a node starts");
    let document =
        Caller::new(&local.nodes()[0].http_address).ask("", "GET", "/v1/openapi.json", &[]);
    write(
        "openapi.json",
        String::from_utf8(document.body).expect("is text"),
    );

    // The description is this build's, so its flags must be those that the released program lists.
    let commands = command_lines::describe(cli::Cli::command());
    for command in &commands {
        let help = |program: &Path| {
            let mut help = Command::new(program);
            let help = help.args(&command.words).arg("--help").output();
            let help = String::from_utf8(help.expect("it starts").stdout).expect("is text");
            let (_, usage) = help.split_once("Usage: ").expect("is help");
            usage.split_once(' ').expect("has words").1.to_owned()
        };
        assert_eq!(help(&program()), help(Path::new(released::ONSALE)));
    }
    write_lines("commands.jsonl", &commands);
    configs::start_all(RELEASE, &program());
}

/// Fills in the answers of `calls.jsonl`, and writes `metrics.txt`.
fn record_calls() {
    let mut steps: Vec<Step> = RELEASE.lines("calls.jsonl");
    check_coverage(&steps);
    let mut rounds_metrics = Vec::new();
    for round in 0..ROUNDS {
        let mut player = Player::start(RELEASE, &program());
        for step in &mut steps {
            let Some(mut answer) = player.play(step) else {
                continue;
            };
            if round == 0 && !answer.is_success() {
                eprintln!("refused: {}: {}", step.name(), answer.body);
            }
            for field in &step.varies {
                folders::forget(&mut answer.body, field);
            }
            let mut body = shape::of(&answer.body);
            // A shape that was set to `any` in the file stays so.
            let counts = |before: &&Answered| round > 0 || before.body == shape::ANY;
            if let Some(before) = step.answer.as_ref().filter(counts) {
                let heads = [before, &answer].map(|one| (one.status, &one.kind));
                assert_eq!(heads[0], heads[1], "{}: {}", step.name(), answer.body);
                body = shape::merge(&before.body, &body);
            }
            step.answer = Some(Answered { body, ..answer });
        }
        let lines = metrics::write(&player.metrics());
        rounds_metrics.push(BTreeSet::from_iter(lines.lines().map(str::to_owned)));
    }
    write_lines("calls.jsonl", &steps);
    let always = rounds_metrics.into_iter().reduce(|one, other| {
        for line in one.symmetric_difference(&other) {
            eprintln!("not recorded, because it is not always there: {line}");
        }
        &one & &other
    });
    let lines = always.expect("there are rounds").into_iter();
    write(
        "metrics.txt",
        String::from_iter(lines.map(|one| one + "\n")),
    );
}

/// Checks that the steps call every operation of the OpenAPI document and every verb of `onsale ctl`.
fn check_coverage(steps: &[Step]) {
    let mut missing = Vec::new();
    let document: Value = RELEASE.json("openapi.json");
    let paths = document["paths"].as_object().expect("has paths");
    let operations = paths.iter().flat_map(|(path, methods)| {
        let methods = methods.as_object().expect("has methods").keys();
        methods.map(move |method| format!("{} {path}", method.to_uppercase()))
    });
    for operation in operations {
        let calls = |step: &Step| {
            let called = step.call.split('?').next().unwrap_or_default().split('/');
            let mut pairs = operation.split('/').zip(called.clone());
            called.count() == operation.split('/').count()
                && pairs.all(|(part, called)| part == called || part.starts_with('{'))
        };
        if !steps.iter().any(calls) {
            missing.push(operation);
        }
    }
    for command in RELEASE.lines::<command_lines::Subcommand>("commands.jsonl") {
        let verb = format!("{} ", command.words.join(" "));
        let calls = |step: &Step| format!("ctl {} ", step.ctl).starts_with(&verb);
        if verb.starts_with("ctl ") && !steps.iter().any(calls) {
            missing.push(verb);
        }
    }
    assert!(missing.is_empty(), "calls.jsonl lacks {missing:#?}");
}

fn record_data() {
    record_nodes(0, "one-node", 1, false);
    record_nodes(1, "one-node-snapshots", 1, true);
    record_nodes(2, "three-nodes-snapshots", 3, true);
}

/// Plays `history.jsonl` and the evening, and packs the result. Nodes without snapshots are killed.
fn record_nodes(number: u16, name: &str, nodes: u16, snapshots: bool) {
    let directory = tempfile::tempdir().expect("a directory");
    let directory = directory.path();
    let first_port = FIRST_PORT + number * PORTS_EACH;
    let files = configure(directory, directory, nodes, first_port);
    let services = Services::start();
    for file in &files {
        let mut config = Config::read(file).expect("is valid");
        services.configure(&mut config, &directory.join("backup"));
        std::fs::write(file, toml::to_string(&config).expect("is TOML")).expect("can be written");
    }
    let local = Local::resume(program(), &files).expect("the released program starts");
    let work = tempfile::tempdir().expect("a directory");
    let mut player = Player::new(RELEASE, &program(), local, services, work);

    for step in RELEASE.lines::<Step>("history.jsonl") {
        if (snapshots || !step.causes_snapshots)
            && let Some(answer) = player.play(&step)
        {
            let is_expected = answer.is_success() || step.until.contains_key("/reason");
            assert!(is_expected, "{}: {}", step.name(), answer.body);
        }
    }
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
    let pack_without = |left_out: &str, name: &str| {
        let is_log =
            |path: &Path| path.iter().count() == 1 && path.extension() == Some("log".as_ref());
        let wanted = |path: &Path| !path.starts_with(left_out) && !is_log(path);
        pack::pack(directory, wanted, &RELEASE.path(&format!("{name}.tar.zst")));
    };
    pack_without("backup", name);
    write_compressed(&format!("{name}.json"), &figures);
    if name == folders::BACKED_UP {
        pack_without("node-1", "backup");
        let counts = folders::verify_backup(RELEASE, &program(), directory);
        assert_eq!(
            counts[1], 0,
            "the backup must be replayed from its first entry"
        );
        write_lines("backup.json", &[counts]);
    }
}

/// Adds what operators and the partner can read of the events that `history.jsonl` has made.
fn read_history(player: &Player, events: &Value, figures: &mut Value) {
    let mut questions = Vec::new();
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
    let (local, partner) = (&player.local, &player.partner);
    for question in questions {
        let mut answer = folders::read(local, &local.nodes()[0], partner, figures, &question);
        for field in CHANGED_BY_READING {
            folders::forget(&mut answer, field);
        }
        // Not every event has a policy, and not every order has a payment.
        if answer.get("detail").is_none() {
            figures["answers"][question] = answer;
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

/// Of every group on every node.
fn take_snapshots(local: &Local) {
    for node in local.nodes() {
        let caller = Caller::new(&node.http_address);
        for group in 0..=SALE_GROUPS {
            let path = format!("/v1/groups/{group}/snapshot");
            let answer = caller.ask(local.operator_key(), "POST", &path, b"{}");
            assert!(answer.status < 300, "{path}: {}", answer.json());
        }
    }
}

fn write(name: &str, content: impl AsRef<[u8]>) {
    std::fs::write(RELEASE.path(name), content).expect("can be written");
}

fn write_lines(name: &str, values: &[impl Serialize]) {
    let line = |value| serde_json::to_string(value).expect("is JSON") + "\n";
    write(name, String::from_iter(values.iter().map(line)));
}

fn write_compressed(name: &str, value: &Value) {
    let text = serde_json::to_vec_pretty(value).expect("is JSON");
    let packed = zstd::encode_all(&text[..], pack::LEVEL).expect("is compressed");
    write(&format!("{name}.zst"), packed);
}

/// Writes the nodes' files, with keys that the release has. Small segments: a packed folder is some kilobytes.
fn configure(folder: &Path, data: &Path, nodes: u16, first_port: u16) -> Vec<PathBuf> {
    let addresses = |id: u16| {
        let port = first_port + 3 * (id - 1);
        format!(
            "peer_address = \"127.0.0.1:{port}\"\npartner_address = \"127.0.0.1:{}\"\nhttp_address = \"127.0.0.1:{}\"\n",
            port + 1,
            port + 2
        )
    };
    for port in first_port - 1..first_port + 3 * nodes {
        TcpListener::bind(("127.0.0.1", port)).expect("the port is free");
    }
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
             [log]\nsegment_mib = 1\nsync_max_ms = 20000\n\n[http]\noperator_key = \"recorded-operator\"\n",
            addresses(id)
        );
        let file = folder.join(format!("node-{id}.toml"));
        std::fs::write(&file, text).expect("can be written");
        file
    });
    written.collect()
}
