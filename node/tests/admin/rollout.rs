//! `onsale ctl rollout` on real nodes that sell meanwhile. Its command hands each node to the test, which restarts it.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::Duration;

use cluster::components::Net;
use tempfile::TempDir;
use tools::load::connect::{Bearer, Tcp};
use tools::load::{Answer, Client, Line, venue};
use tools::local::{Local, ports};

use crate::support::nodes::new_event;
use crate::support::partner::{hold_call, new_keys};
use crate::support::program::ONSALE;

const VERSION: &str = env!("CARGO_PKG_VERSION");
const LIMIT: Duration = Duration::from_secs(60);
const HAND_OVER: &str =
    "echo $ROLLOUT_NODE >next && mv next due; while [ -e due ]; do sleep 0.1; done";

struct Site {
    local: Local,
    folder: TempDir,
}

impl Site {
    /// Starts three nodes from files that the released program reads too.
    fn start(program: &Path) -> Site {
        let folder = tempfile::tempdir().unwrap();
        let mut taken = Vec::new();
        for _ in 0..3 {
            let free: [u16; 3] = ports::free(|port| taken.contains(&port)).unwrap();
            taken.extend(free);
        }
        let address = |id: usize, kind: usize| format!("127.0.0.1:{}", taken[(id - 1) * 3 + kind]);
        let node = |id: usize| {
            let (peer, partner, http) = (address(id, 0), address(id, 1), address(id, 2));
            format!(
                "id = {id}\npeer_address = {peer:?}\npartner_address = {partner:?}\nhttp_address = {http:?}\n"
            )
        };
        let founders = [1, 2, 3].map(|id| format!("[[cluster.founders]]\n{}", node(id)));
        let files = [1, 2, 3].map(|id| {
            let data = folder.path().join(id.to_string());
            let text = format!(
                "[node]\n{}data_dir = {data:?}\n[http]\noperator_key = \"the-operator-key-of-this-test\"\n\
                 [log]\nsync_max_ms = 20000\n[cluster]\nsecret = \"the-cluster-secret-of-this-test\"\n{}",
                node(id),
                founders.concat()
            );
            std::fs::write(data.with_extension("toml"), text).unwrap();
            data.with_extension("toml")
        });
        let installed = folder.path().join("onsale");
        std::os::unix::fs::symlink(program, &installed).unwrap();
        let local = Local::resume(installed, &files).expect("the nodes start");
        Site { local, folder }
    }

    /// Runs a rollout that installs the program, or only stops nodes if there is none. Returns what it printed.
    fn roll(&mut self, program: Option<&Path>, words: &[&str]) -> Result<String, String> {
        let url = format!("http://{}", self.local.nodes()[0].http_address);
        let mut rollout = Command::new(ONSALE)
            .args(["ctl", "--url", &url, "--key", self.local.operator_key()])
            .args(["rollout", "--watch-s", "1", "--run", HAND_OVER])
            .args(words)
            .current_dir(self.folder.path())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        let due = self.folder.path().join("due");
        while rollout.try_wait().unwrap().is_none() {
            if let Ok(id) = std::fs::read_to_string(&due) {
                self.swap(id.trim().parse().unwrap(), program);
                std::fs::remove_file(&due).unwrap();
            }
            std::thread::sleep(Duration::from_millis(50));
        }
        let output = rollout.wait_with_output().unwrap();
        let text = |bytes| String::from_utf8(bytes).unwrap();
        if output.status.success() {
            Ok(text(output.stdout))
        } else {
            Err(text(output.stderr))
        }
    }

    fn swap(&mut self, id: u64, program: Option<&Path>) {
        let index = self.local.index_of(id).unwrap();
        self.local.terminate(index, LIMIT).unwrap();
        if let Some(program) = program {
            let installed = self.folder.path().join("onsale");
            std::fs::remove_file(&installed).unwrap();
            std::os::unix::fs::symlink(program, installed).unwrap();
            self.local.restart(index).unwrap();
        }
    }
}

/// A shop that holds one seat after the other, and repeats a call until it is decided.
struct Shop {
    event: u64,
    is_closing: Arc<AtomicBool>,
    held: JoinHandle<u64>,
}

impl Shop {
    fn open(local: &Local) -> Shop {
        let api = local.api();
        let key = Bearer::new(&api.partner("Shop").unwrap().key).unwrap();
        let plan = venue::plan("Hall", 10, 500);
        let night = new_event("Night", "Hall", 1800, &plan);
        let event = api.open_event(&night).unwrap().event_id;
        let (nodes, is_closing) = (local.partner_addresses(), Arc::new(AtomicBool::new(false)));
        let closes = Arc::clone(&is_closing);
        let selling = async move {
            let net: Arc<dyn Net> = Arc::new(Tcp);
            let (client, mut keys) = (Client::unary(&net, &nodes, key).unwrap(), new_keys(1));
            let mut held = 0;
            while !closes.load(Ordering::Relaxed) {
                keys.tick(tokio::time::Instant::now());
                let hold = keys.make();
                let place = hold_call(hold, 0, vec![Line::best(1)]);
                let answer = client.call(event, hold, place, LIMIT).await;
                assert!(matches!(answer, Ok(Answer::Done { .. })), "{answer:?}");
                held += 1;
                tokio::time::sleep(Duration::from_millis(100)).await;
            }
            held
        };
        let held = std::thread::spawn(|| tokio::runtime::Runtime::new().unwrap().block_on(selling));
        Shop {
            event,
            is_closing,
            held,
        }
    }

    fn close(self, local: &Local) {
        self.is_closing.store(true, Ordering::Relaxed);
        let held = self.held.join().expect("no call has failed");
        assert_eq!(
            local.api().event_proved(self.event).unwrap().seats.held,
            held
        );
        println!("{held} holds, none failed or lost");
    }
}

#[test]
#[ignore = "slow: restarts nodes in several rollouts"]
fn a_rollout_stops_at_a_node_that_stays_away_and_goes_on_with_it() {
    let this = Some(Path::new(ONSALE));
    let mut site = Site::start(Path::new(ONSALE));
    let shop = Shop::open(&site.local);
    assert_eq!(
        site.roll(this, &["--to", VERSION]).unwrap().trim(),
        "nodes restarted: none\nNothing was changed: no node needed a restart."
    );
    let refused = site.roll(this, &["--to", "0.1.0"]).unwrap_err();
    assert!(
        refused.contains("cannot read the cluster's log"),
        "{refused}"
    );

    let stopped = site
        .roll(None, &["--nodes", "3", "--within-s", "2"])
        .unwrap_err();
    assert!(
        stopped.contains("node 3 has not come back. Nodes done: none; remaining: 3"),
        "{stopped}"
    );
    let refused = site.roll(this, &["--nodes", "2"]).unwrap_err();
    assert!(refused.contains("node 3 is not responding"), "{refused}");
    assert!(site.local.is_running(1));
    let unwell = site
        .roll(this, &["--nodes", "2", "--to", VERSION])
        .unwrap_err();
    assert!(unwell.contains("the cluster is unhealthy"), "{unwell}");

    let done = site.roll(this, &[]).unwrap();
    assert!(
        ["nodes restarted: 3,1,2", "nodes restarted: 3,2,1"].contains(&done.trim()),
        "{done}"
    );
    let stopped = site.roll(this, &["--to", "99.0.0"]).unwrap_err();
    assert!(
        stopped.contains(&format!("restarted with {VERSION} instead of 99.0.0")),
        "{stopped}"
    );
    shop.close(&site.local);
}

fn program_of(release: &str) -> PathBuf {
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/../chaos-tests/released");
    let found = Command::new(script)
        .args(["--if-built", release])
        .output()
        .unwrap();
    assert!(found.status.success(), "run chaos-tests/released {release}");
    PathBuf::from(String::from_utf8(found.stdout).unwrap().trim())
}

#[test]
#[ignore = "upgrade: needs the programs of the releases"]
fn a_rollout_upgrades_the_second_release_and_takes_it_back() {
    let released = program_of("f52b6d6e");
    let mut site = Site::start(&released);
    let shop = Shop::open(&site.local);
    for program in [Path::new(ONSALE), &released, Path::new(ONSALE)] {
        let done = site.roll(Some(program), &[]).unwrap();
        assert_eq!(done.split(',').count(), 3, "{done}");
    }
    shop.close(&site.local);
}

#[test]
#[ignore = "upgrade: needs the programs of the releases"]
fn a_rollout_upgrades_a_released_cluster_and_takes_it_back() {
    upgrade_roll_back_and_finish("de4af26", "0.1.0");
}

#[test]
#[ignore = "upgrade: needs the programs of the releases"]
fn rollout_upgrades_d47903f1_and_rolls_back_until_the_upgrade_is_finished() {
    upgrade_roll_back_and_finish("d47903f1", "0.3.0");
}

fn upgrade_roll_back_and_finish(commit: &str, released_version: &str) {
    let released = program_of(commit);
    let mut site = Site::start(&released);
    let shop = Shop::open(&site.local);
    for (program, version) in [
        (Path::new(ONSALE), VERSION),
        (&released, released_version),
        (Path::new(ONSALE), VERSION),
    ] {
        let done = site.roll(Some(program), &["--to", version]).unwrap();
        assert_eq!(done.split(',').count(), 3, "{done}");
    }
    let finish = || site.local.api().finish_upgrade().ok();
    assert!(crate::admin::ask::until("the upgrade is finished", finish).finished);
    crate::admin::ask::until("the first node knows the new level", || {
        let nodes = crate::admin::ask::Asked::by(&site.local, "GET", "/v1/nodes");
        (nodes.send_to(&site.local.nodes()[0].http_address).json()["log_level"]
            == domain::Feature::HIGHEST_LEVEL)
            .then_some(())
    });
    let refused = site
        .roll(Some(&released), &["--to", released_version])
        .unwrap_err();
    assert!(refused.contains("the upgrade was finished"), "{refused}");
    shop.close(&site.local);
}
