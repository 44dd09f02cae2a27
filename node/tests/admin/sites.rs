//! Replica repair within a zone, and takeovers by a standby site, while the cluster is selling.
//!
//! A *zone* is a failure domain within a site. A *standby* site receives the log without voting, until a takeover makes
//! it the active site. Helpers take a node's index, which is its ID minus one.

mod shop;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use onsale_server::config::Config;
use onsale_tools::local::LocalCluster;

use crate::admin::backup::until_backed_up;
use crate::support::program::{as_operator, output_of};
use shop::Shop;

const TIMEOUT: Duration = Duration::from_secs(120);

#[track_caller]
fn until(condition: &str, mut is_met: impl FnMut() -> bool) {
    let started = Instant::now();
    while !is_met() {
        assert!(started.elapsed() < TIMEOUT, "timed out waiting until {condition}");
        std::thread::sleep(Duration::from_millis(200));
    }
}

/// Runs `onsale ctl` against a node. Returns its output, as an error if it failed.
fn ctl(local: &LocalCluster, index: usize, args: &str) -> Result<String, String> {
    output_of(&mut as_operator(local, index, &format!("ctl {args}")))
}

/// Repeats a command until its output contains `expected`, whether or not it fails. Returns the output.
#[track_caller]
fn ctl_until(local: &LocalCluster, index: usize, command: &str, expected: &str) -> String {
    let started = Instant::now();
    loop {
        let (Ok(output) | Err(output)) = ctl(local, index, command);
        if output.contains(expected) {
            return output;
        }
        assert!(started.elapsed() < TIMEOUT, "`{command}` does not say {expected:?}: {output}");
        std::thread::sleep(Duration::from_millis(300));
    }
}

fn start(nodes: usize, change: impl FnOnce(&mut Config)) -> LocalCluster {
    let mut base = Config::default();
    base.cluster.sale_groups = 2;
    base.index.enabled = false;
    base.log.segment_mib = 4;
    change(&mut base);
    crate::support::nodes::start(nodes, base)
}

/// Reads all files under a directory.
fn files(dir: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut found = BTreeMap::new();
    for entry in dir.read_dir().unwrap() {
        let path = entry.unwrap().path();
        if path.ends_with("generation-2") || path.ends_with("fences") {
            continue;
        }
        if path.is_dir() {
            found.extend(files(&path));
        } else {
            found.insert(path.clone(), std::fs::read(path).unwrap());
        }
    }
    found
}

#[test]
fn replicas_of_a_dead_node_move_within_its_zone_and_return() {
    let mut local = start(1, |base| (base.node.zone, base.cluster.repair_after_s) = ("a".into(), 3));
    let warning = "Without zone a these groups have no majority: 0, 1, 2.";
    ctl_until(&local, 0, "nodes list", warning);
    for zone in ["b", "c", "c"] {
        let index = local.join_with(|config| config.node.zone = zone.into()).unwrap();
        let promote = format!("nodes promote {}", index + 1);
        ctl_until(&local, 0, &promote, "can host replicas");
    }
    // Returns each group's voters. A sale group that still has learners is mid-change, and is reported as empty.
    let voters = |local: &LocalCluster| -> Vec<Vec<u64>> {
        let groups = local.api().groups().unwrap_or_default().into_iter();
        groups
            .map(|group| if group.group_id == 0 || group.learners.is_empty() { group.voters } else { Vec::new() })
            .collect()
    };
    // Nodes 3 and 4, both in zone c, each host one of the two sale groups. Index 0 is the root group.
    let is_balanced = |local: &LocalCluster| {
        let voters = voters(local);
        voters.len() == 3 && [vec![1, 2, 3], vec![1, 2, 4]].iter().all(|placement| voters[1..].contains(placement))
    };
    until("the nodes of zone c share its replicas", || is_balanced(&local));
    ctl_until(&local, 0, "nodes list", "Every group keeps a majority");

    // Kill the node of zone c that hosts the event. `dead` is 3 or 4, so `7 - dead` is the other.
    let shop = Shop::open(&local);
    let group = local.api().event(shop.event).unwrap().group as usize;
    let mut dead = 0;
    until("the event's group is seen", || {
        dead = voters(&local).get(group).and_then(|voters| voters.get(2).copied()).unwrap_or(0);
        dead > 0
    });
    let (before, killed) = (shop.await_orders(), Instant::now());
    local.kill(dead as usize - 1);
    until("the zone's other node hosts every group", || voters(&local) == vec![vec![1, 2, 7 - dead]; 3]);
    let (took, pause) = (killed.elapsed(), shop.longest_pause(before));
    println!("repaired {took:.1?} after kill -9, with repair_after_s = 3; longest pause {pause:.0?}");
    ctl_until(&local, 0, "nodes list", "active, absent");

    let before = shop.await_orders();
    local.restart(dead as usize - 1).unwrap();
    until("the node hosts replicas again", || is_balanced(&local));
    println!("rejoined; longest pause {:.0?}", shop.longest_pause(before));
    let record = format!("node {dead} is absent");
    ctl_until(&local, 0, "audit search --json", &record);
    let (acked, sold) = shop.close(&local);
    assert_eq!(acked, sold);
}

#[test]
fn planned_takeover_is_followed_by_a_forced_failback() {
    let (backups, mut backup_config) = (tempfile::tempdir().unwrap(), Config::default());
    let old_backup = backups.path().join("backup");
    let mut local = start(3, |base| {
        base.node.site = "west".into();
        (base.backup.to, base.backup.every_ms) = (old_backup.display().to_string(), 500);
        base.backup.encrypt = false;
        backup_config = base.clone();
    });
    for _ in 0..3 {
        let index = local.join_with(|config| config.node.site = "east".into()).unwrap();
        let add = format!("standby add {}", index + 1);
        ctl_until(&local, 0, &add, "is now a standby");
    }
    let shop = Shop::open(&local);
    // A standby cannot be promoted alone, and a forced takeover is refused while the active site responds.
    ctl_until(&local, 0, "nodes promote 4", "is a standby");
    let needless = "standby take-over east --force --lose-since 1970-01-01";
    ctl_until(&local, 3, needless, "still answers");

    // A planned takeover loses no order, and can be repeated.
    let before = shop.await_orders();
    let planned = "standby take-over east";
    let active = "Site east is now active, with 3 replicas";
    ctl_until(&local, 0, planned, active);
    let pause = shop.longest_pause(before);
    println!("planned takeover: longest pause {pause:.0?}");
    ctl_until(&local, 0, planned, "Site east is now active");
    until_backed_up(&backup_config);
    let before = shop.await_orders();
    let event = local.api().event_linearizable(shop.event).unwrap();
    let sold = event.seats.sold;
    assert!(sold >= before as u64, "{sold} of {before}");
    until("a standby has these orders", || {
        let event = local.api().event_without_retry(shop.event);
        event.is_ok_and(|event| event.seats.sold >= sold)
    });

    // East dies. Forcing west to take over requires accepting the whole period whose orders may be lost.
    (3..6).for_each(|index| local.kill(index));
    let preview = ctl(&local, 0, "standby take-over west --force").unwrap_err();
    let since = preview.rsplit("--lose-since ").next().unwrap().trim();
    // The preview suggests a timestamp, which starts with its year.
    assert!(since.starts_with("20"), "{preview}");
    let understated = "standby take-over west --force --lose-since 2999-01-01";
    ctl_until(&local, 0, understated, "may lack");
    assert!(!preview.contains("--lose-event"), "{preview}");
    let old_files = files(&old_backup);
    let force = format!("standby take-over west --force --lose-since {since}");
    let active = "Site west is now active, with 3 replicas";
    println!("{}", ctl_until(&local, 0, &force, active));
    let pause = shop.longest_pause(before);
    ctl_until(&local, 1, &force, "Site west is now active");

    // East's nodes come back, learn that they were replaced, and exit.
    (3..6).for_each(|index| local.restart(index).unwrap());
    for index in 3..6 {
        until("the old node exits", || local.check_alive(index).is_err());
        let log = std::fs::read_to_string(&local.nodes()[index].log).unwrap();
        assert!(log.contains("must never sell again"), "{log}");
    }
    shop.await_orders();
    let (acked, surviving) = shop.close(&local);
    println!("forced takeover: longest pause {pause:.1?}, {} of {acked} orders lost", acked.saturating_sub(surviving));
    assert!((sold..=acked).contains(&surviving), "{sold} <= {surviving} <= {acked}");

    // The history has diverged from the old backup, which must stay untouched. It continues in a new generation.
    ctl_until(&local, 0, "recovery show", "backup/generation-2");
    until_backed_up(&backup_config);
    assert!(files(&old_backup) == old_files, "the old backup has changed");
}
