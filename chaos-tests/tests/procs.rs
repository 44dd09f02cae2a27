//! Short scenarios with real processes: a killed leader, power cuts, rolling restarts, upgrades, and cleanup after the
//! harness itself is killed.

use std::fs::Permissions;
use std::io::Write as _;
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use onsale_chaos_tests::procs::cluster::{self, Bootstrap, Plan};
use onsale_chaos_tests::procs::facility::Facilities;
use onsale_chaos_tests::procs::fault::Kind;
use onsale_chaos_tests::procs::leftovers::cleanup_dir;
use onsale_chaos_tests::procs::released;
use onsale_chaos_tests::procs::scenario::{self, Options};
use onsale_chaos_tests::procs::summary::Outcome;
use onsale_chaos_tests::procs::user_id;

/// The harness binary, which also acts as a node when it is run with `serve`.
const PROCS: &str = env!("CARGO_BIN_EXE_procs");

fn options(work: &Path) -> Options {
    Options {
        plan: Plan {
            nodes: 3,
            binary: PathBuf::from(PROCS),
            second_binary: None,
            work_dir: work.to_owned(),
            disk_mib: 96,
            fake_clocks: false,
            // A machine that is busy with other tests must not look like a fault.
            fast: false,
            sale_groups: 2,
            bootstrap: Bootstrap::Together,
        },
        seed: 1,
        buyers: 4,
        rounds: 1,
        kills: 1,
        mix: Duration::from_secs(1),
        nodes: None,
    }
}

fn run_scenario(name: &str) {
    run_with_release(None, name);
}

/// Runs a scenario. If `release` is set, some nodes run that release's binary.
fn run_with_release(release: Option<&str>, name: &str) {
    let work = tempfile::tempdir_in(cluster::default_work_dir()).expect("a directory");
    let mut options = options(work.path());
    options.plan.second_binary =
        release.map(|commit| released::find_commit(commit).expect("chaos-tests/released has built the release"));
    let has_second = options.plan.second_binary.is_some();
    let facilities = Facilities::probe(&options.plan.work_dir, has_second).expect("the machine is probed");
    let scenario = scenario::by_name(name).expect("a scenario");
    let report = scenario.run(&options, &facilities);
    // The test runner would capture `eprintln!` and drop it when the test passes.
    writeln!(std::io::stderr(), "{report}").expect("standard error");
    match &report.outcome {
        Outcome::Passed => {
            assert!(report.acknowledged > 0, "{report}");
            assert!(report.entered > 0 && report.returned > 0, "{report}");
        }
        Outcome::Skipped(missing) => panic!("{name} cannot run here: {missing}"),
        Outcome::Failed(reasons) => panic!("{reasons:#?}"),
    }
    assert_eq!((report.lost, report.oversold), (0, 0), "{report}");
}

#[test]
fn startup_failure_is_reported_as_the_only_cause() {
    let work = tempfile::tempdir_in(cluster::default_work_dir()).expect("a directory");
    let mut options = options(work.path());
    options.plan.binary = work.path().join("no such program");
    let facilities = Facilities::probe(&options.plan.work_dir, false).expect("the machine is probed");
    let scenario = scenario::by_name("kill_leader").expect("a scenario");
    match scenario.run(&options, &facilities).outcome {
        Outcome::Failed(reasons) => {
            assert!(reasons.len() == 1 && reasons[0].starts_with("no fault struck: "), "{reasons:#?}");
        }
        outcome => panic!("{outcome:?}"),
    }
}

#[test]
fn killed_leader_loses_no_acknowledged_order() {
    run_scenario("kill_leader");
}

#[test]
#[ignore = "privileged: needs root and loop mounts"]
fn a_power_cut_of_all_nodes_loses_nothing_acknowledged() {
    run_scenario("power_cut_all");
}

#[test]
#[ignore = "privileged: needs root and network namespaces, and keeps all cores busy"]
fn busy_machine_and_slow_link_cause_no_election() {
    run_scenario("steady_slow_link");
    run_scenario("steady_busy");
}

/// Each version must read what the other writes.
#[test]
#[ignore = "upgrade: needs the programs of the releases"]
fn the_released_version_serves_beside_this_one() {
    run_with_release(Some("300094dd"), "two_versions");
}

#[test]
#[ignore = "upgrade: needs the programs of the releases"]
fn a_released_cluster_is_upgraded_while_it_sells() {
    run_with_release(Some("300094dd"), "upgrade");
}

/// A call that reaches a node during its graceful shutdown may need one retry.
#[test]
fn rolling_restart_costs_at_most_one_retry() {
    run_scenario("rolling_restart");
}

#[test]
fn cleanup_removes_resources_of_a_killed_harness() {
    let work = tempfile::tempdir().expect("a directory");
    let procs = |arguments: &[&str]| {
        let mut command = Command::new(PROCS);
        command.args(arguments).env("TMPDIR", work.path());
        command
    };
    let mut harness = procs(&["--scenario", "pause_leader", "--work"])
        .arg(work.path())
        .stdout(Stdio::null())
        .spawn()
        .expect("the harness starts");
    // The harness writes a cleanup record to `cleanup_dir` for each resource. Kill it once it has started a node.
    let name = cleanup_dir().file_name().expect("it has a name").to_owned();
    let records_dir = work.path().join(&name);
    let deadline = Instant::now() + Duration::from_secs(60);
    while !read_all(&records_dir).contains("\"process\"") {
        assert!(Instant::now() < deadline, "no node is started");
        std::thread::sleep(Duration::from_millis(20));
    }
    harness.kill().expect("it can be killed");
    harness.wait().expect("it ends");
    // A later cleanup must remove every record, mount and work directory.
    let output = procs(&["--cleanup"]).output().expect("it cleans up");
    let stdout = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(stdout.contains("things taken back"), "{stdout}");
    assert_eq!(read_all(&records_dir), "", "a cleanup record remains");
    let mounts = std::fs::read_to_string("/proc/self/mounts").expect("mounts are listed");
    let dir = work.path().to_string_lossy().into_owned();
    assert!(!mounts.contains(&dir), "{mounts}");
    let remaining = std::fs::read_dir(work.path()).expect("the directory exists");
    let remaining: Vec<_> = remaining.map(|entry| entry.expect("an entry").file_name()).collect();
    assert_eq!(remaining, [name]);
}

/// Any user can inject process and proxy faults, even where another user's runs have left their cleanup records. The
/// other scenarios must be reported as skipped, both in the text and in the JSON.
#[test]
#[ignore = "slow: plays two scenarios on real nodes"]
fn unprivileged_run_reports_skipped_scenarios() {
    const NOBODY: u32 = 65_534;
    let home = tempfile::tempdir_in(cluster::default_work_dir()).expect("a directory");
    let program = home.path().join("procs");
    std::fs::copy(PROCS, &program).expect("the binary is copied");
    std::fs::set_permissions(home.path(), Permissions::from_mode(0o777)).expect("it is ours");
    std::fs::create_dir(home.path().join("onsale-procs")).expect("it is new");
    let report = home.path().join("report.json");
    let mut command = Command::new(&program);
    command
        .args(["--profile", "default", "--buyers", "4", "--scenario"])
        .arg("kill_leader,clients_cut_off,partition_halves,disk_slow")
        .args([Path::new("--json"), &report, Path::new("--work"), home.path()])
        .env("TMPDIR", home.path())
        .current_dir(home.path());
    if user_id() == 0 {
        command.uid(NOBODY).gid(NOBODY);
    }
    let output = command.output().expect("it runs");
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{text}\n{errors}");
    assert!(text.contains("SKIPPED  partition_halves"), "{text}");
    assert!(text.contains("2 passed, 2 SKIPPED"), "{text}");
    let report = std::fs::read_to_string(report).expect("it was written");
    let report: serde_json::Value = serde_json::from_str(&report).expect("it is JSON");
    let counts = ["passed", "skipped", "failed"].map(|name| report[name].as_u64());
    assert_eq!(counts, [Some(2), Some(2), Some(0)], "{report:#}");
}

/// Concatenates all files in the directory of cleanup records.
fn read_all(records_dir: &Path) -> String {
    let Ok(entries) = std::fs::read_dir(records_dir) else {
        return String::new();
    };
    let read = |entry: std::io::Result<std::fs::DirEntry>| std::fs::read_to_string(entry.ok()?.path()).ok();
    entries.filter_map(read).collect()
}

#[test]
fn every_kind_of_fault_is_in_a_scenario() {
    let faults = scenario::ALL.iter().flat_map(|scenario| scenario.faults);
    let used: Vec<Kind> = faults.map(|(kind, _)| *kind).collect();
    for kind in Kind::ALL {
        assert!(used.contains(&kind), "{}", kind.name());
    }
}
