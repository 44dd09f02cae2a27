//! Rolling restarts and upgrades with `onsale ctl rollout`, while the cluster is selling.

mod in_flight;

use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::Duration;

use onsale_backup::in_place::MIGRATION_COPY;
use onsale_cluster::components::Net;
use onsale_tools::load::connect::{Bearer, Tcp};
use onsale_tools::load::{Answer, Client, Line, venue};
use onsale_tools::local::{LocalCluster, ports};
use tempfile::TempDir;

use crate::admin::client::until;
use crate::released::release::{D47903F1, V0_4};
use crate::support::nodes::new_event;
use crate::support::partner::{hold_call, new_keys};
use crate::support::program::ONSALE;

const VERSION: &str = env!("CARGO_PKG_VERSION");
const TIMEOUT: Duration = Duration::from_secs(60);
/// The rollout's restart command. It writes the node's ID to the file `due`, and waits until the test has restarted the
/// node and deleted the file.
const RESTART_HOOK: &str = "echo $ROLLOUT_NODE >next && mv next due; while [ -e due ]; do sleep 0.1; done";

struct Deployment {
    local: LocalCluster,
    dir: TempDir,
}

impl Deployment {
    /// Starts three nodes, with configuration files that older releases can read too.
    fn start(program: &Path) -> Deployment {
        let dir = tempfile::tempdir().unwrap();
        let mut taken = Vec::new();
        for _ in 0..3 {
            let free: [u16; 3] = ports::reserve(|port| taken.contains(&port)).unwrap();
            taken.extend(free);
        }
        let address = |id: usize, kind: usize| format!("127.0.0.1:{}", taken[(id - 1) * 3 + kind]);
        let node = |id: usize| {
            let (peer, partner, http) = (address(id, 0), address(id, 1), address(id, 2));
            format!("id = {id}\npeer_address = {peer:?}\npartner_address = {partner:?}\nhttp_address = {http:?}\n")
        };
        let founders = [1, 2, 3].map(|id| format!("[[cluster.founders]]\n{}", node(id)));
        let files = [1, 2, 3].map(|id| {
            let data = dir.path().join(id.to_string());
            let text = format!(
                "[node]\n{}data_dir = {data:?}\n[http]\noperator_key = \"the-operator-key-of-this-test\"\n\
                 [log]\nsync_max_ms = 20000\n[cluster]\nsecret = \"the-cluster-secret-of-this-test\"\n{}",
                node(id),
                founders.concat()
            );
            std::fs::write(data.with_extension("toml"), text).unwrap();
            data.with_extension("toml")
        });
        let installed = dir.path().join("onsale");
        std::os::unix::fs::symlink(program, &installed).unwrap();
        let local = LocalCluster::resume(installed, &files).expect("the nodes start");
        Deployment { local, dir }
    }

    /// Runs a rollout that installs `program`, or only stops nodes if it is `None`. Returns the output or the error.
    fn roll_out(&mut self, program: Option<&Path>, args: &[&str]) -> Result<String, String> {
        let url = format!("http://{}", self.local.nodes()[0].http_address);
        let mut rollout = Command::new(ONSALE)
            .args(["ctl", "--url", &url, "--key", self.local.operator_key()])
            .args(["rollout", "--watch-s", "1", "--run", RESTART_HOOK])
            .args(args)
            .current_dir(self.dir.path())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        let due = self.dir.path().join("due");
        while rollout.try_wait().unwrap().is_none() {
            if let Ok(id) = std::fs::read_to_string(&due) {
                self.reinstall(id.trim().parse().unwrap(), program);
                std::fs::remove_file(&due).unwrap();
            }
            std::thread::sleep(Duration::from_millis(50));
        }
        let output = rollout.wait_with_output().unwrap();
        let text = |bytes| String::from_utf8(bytes).unwrap();
        if output.status.success() { Ok(text(output.stdout)) } else { Err(text(output.stderr)) }
    }

    fn wait_until_ready(&mut self) {
        for index in 0..self.local.nodes().len() {
            self.local.wait_ready(index, TIMEOUT).unwrap();
        }
    }

    fn reinstall(&mut self, id: u64, program: Option<&Path>) {
        let index = self.local.index_of(id).unwrap();
        self.local.terminate(index, TIMEOUT).unwrap();
        if let Some(program) = program {
            let installed = self.dir.path().join("onsale");
            std::fs::remove_file(&installed).unwrap();
            std::os::unix::fs::symlink(program, installed).unwrap();
            self.local.restart(index).unwrap();
        }
    }
}

/// A background client that holds one seat at a time, and retries each call until its outcome is known.
struct Shop {
    event: u64,
    stop: Arc<AtomicBool>,
    held: JoinHandle<u64>,
}

impl Shop {
    fn open(local: &LocalCluster) -> Shop {
        let api = local.api();
        let key = Bearer::new(&api.create_partner("Shop").unwrap().key).unwrap();
        let plan = venue::plan("Hall", 10, 500);
        let spec = new_event("Night", "Hall", 1800, &plan);
        let event = api.open_event(&spec).unwrap().event_id;
        let (nodes, stop) = (local.partner_addresses(), Arc::new(AtomicBool::new(false)));
        let stopped = Arc::clone(&stop);
        let selling = async move {
            let net: Arc<dyn Net> = Arc::new(Tcp);
            let (client, mut keys) = (Client::unary(&net, &nodes, key).unwrap(), new_keys(1));
            let mut held = 0;
            while !stopped.load(Ordering::Relaxed) {
                keys.tick(tokio::time::Instant::now());
                let hold = keys.next_id();
                let place = hold_call(hold, 0, vec![Line::best(1)]);
                let result = client.call(event, hold, place, TIMEOUT).await;
                assert!(matches!(result, Ok(Answer::Done { .. })), "{result:?}");
                held += 1;
                tokio::time::sleep(Duration::from_millis(100)).await;
            }
            held
        };
        let held = std::thread::spawn(|| tokio::runtime::Runtime::new().unwrap().block_on(selling));
        Shop { event, stop, held }
    }

    /// Stops the client, and checks with a linearizable read that the cluster has exactly the acknowledged holds.
    fn stop_and_verify(self, local: &LocalCluster) {
        self.stop.store(true, Ordering::Relaxed);
        let held = self.held.join().expect("no call has failed");
        let event = local.api().event_linearizable(self.event).unwrap();
        assert_eq!(event.seats.held, held);
        println!("{held} holds, none failed or lost");
    }
}

#[test]
fn second_rollout_is_refused_until_the_first_has_ended() {
    let local = crate::support::nodes::start(1, Default::default());
    let url = format!("http://{}", local.nodes()[0].http_address);
    let rollout = format!("'{ONSALE}' ctl --url {url} --key {} rollout --interrupt --run", local.operator_key());
    // The second rollout is the first one's restart command.
    let nested = format!("{rollout} \"{rollout} true\"");
    let error = until("the first rollout runs its command", || {
        let error = String::from_utf8(Command::new("sh").args(["-c", &nested]).output().unwrap().stderr).unwrap();
        error.contains("running the command").then_some(error)
    });
    assert_eq!(error.matches("running the command").count(), 1, "{error}");
    assert!(error.contains("another rollout has the lock"), "{error}");
    let release = r#"{"id": "another", "ttl_s": 0}"#;
    let request = crate::admin::client::ApiCall::new(&local, "PUT", "/v1/upgrade/lock").body(release);
    assert_eq!(request.send_to(&local.nodes()[0].http_address).status, 204);
}

#[test]
#[ignore = "slow: restarts nodes in several rollouts"]
fn rollout_stops_at_a_node_that_stays_down_and_resumes_there() {
    let current = Some(Path::new(ONSALE));
    let mut cluster = Deployment::start(Path::new(ONSALE));
    let shop = Shop::open(&cluster.local);
    let skipped = cluster.roll_out(current, &["--to", VERSION]).unwrap_err();
    assert!(skipped.contains("no node was restarted"), "{skipped}");
    let refused = cluster.roll_out(current, &["--to", "0.1.0"]).unwrap_err();
    assert!(refused.contains("cannot read the cluster's log"), "{refused}");

    // Node 3 is stopped and stays down. No other node may be restarted meanwhile.
    let stopped = cluster.roll_out(None, &["--nodes", "3", "--within-s", "2"]).unwrap_err();
    assert!(stopped.contains("node 3 has not come back. Nodes done: none; remaining: 3"), "{stopped}");
    let refused = cluster.roll_out(current, &["--nodes", "2"]).unwrap_err();
    assert!(refused.contains("node 3 is not responding"), "{refused}");
    assert!(cluster.local.is_running(1), "node 2 was stopped");
    let unhealthy = cluster.roll_out(current, &["--nodes", "2", "--to", VERSION]).unwrap_err();
    assert!(unhealthy.contains("the cluster is unhealthy"), "{unhealthy}");

    // The next rollout begins with the node that is down.
    let output = cluster.roll_out(current, &[]).unwrap();
    assert!(["nodes restarted: 3,1,2", "nodes restarted: 3,2,1"].contains(&output.trim()), "{output}");
    let stopped = cluster.roll_out(current, &["--to", "99.0.0"]).unwrap_err();
    assert!(stopped.contains(&format!("restarted with {VERSION} instead of 99.0.0")), "{stopped}");
    shop.stop_and_verify(&cluster.local);
}

#[test]
#[ignore = "upgrade: needs the programs of the releases"]
fn rollout_upgrades_300094dd_and_rolls_back() {
    let released = V0_4.program();
    let mut cluster = Deployment::start(&released);
    let shop = Shop::open(&cluster.local);
    for program in [Path::new(ONSALE), &released, Path::new(ONSALE)] {
        let output = cluster.roll_out(Some(program), &[]).unwrap();
        // The output lists all three nodes as restarted.
        assert_eq!(output.split(',').count(), 3, "{output}");
    }
    let finish = || cluster.local.api().finish_upgrade().ok();
    assert!(until("the upgrade is finished", finish).finished);
    for id in 1..=3 {
        let copy = cluster.dir.path().join(id.to_string()).join(MIGRATION_COPY);
        assert!(!copy.exists(), "node {id} needed no migration");
    }
    shop.stop_and_verify(&cluster.local);
}

#[test]
#[ignore = "upgrade: needs the programs of the releases"]
fn rollout_refuses_a_cluster_of_d47903f1() {
    let mut cluster = Deployment::start(&D47903F1.program());
    let refused = cluster.roll_out(Some(Path::new(ONSALE)), &[]).unwrap_err();
    assert!(refused.contains("log level is below 4"), "{refused}");
}

/// The nodes that are left keep selling, and the upgraded one takes no part until they follow.
#[test]
#[ignore = "upgrade: needs the programs of the releases"]
fn node_that_is_upgraded_alone_waits_for_the_nodes_of_d47903f1() {
    let mut cluster = Deployment::start(&D47903F1.program());
    let shop = Shop::open(&cluster.local);
    cluster.reinstall(3, Some(Path::new(ONSALE)));
    let log = &cluster.local.nodes()[2].log;
    until("node 3 says what it waits for", || {
        let text = std::fs::read_to_string(log).unwrap();
        text.contains("node 1 does not answer, or runs an older version").then_some(())
    });
    for id in [1, 2] {
        cluster.reinstall(id, Some(Path::new(ONSALE)));
    }
    cluster.wait_until_ready();
    shop.stop_and_verify(&cluster.local);
}
