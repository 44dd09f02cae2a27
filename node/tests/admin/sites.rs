//! Zones, repair and a second site on real nodes that sell meanwhile, by `onsale ctl`.

mod shop;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use onsale::config::Config;
use tools::local::Local;

use crate::admin::backup::{metric, until_covered};
use crate::support::program::{as_operator, output_of};
use shop::Shop;

const LIMIT: Duration = Duration::from_secs(120);

#[track_caller]
fn until(what: &str, mut is_so: impl FnMut() -> bool) {
    let begun = Instant::now();
    while !is_so() {
        assert!(begun.elapsed() < LIMIT, "not reached: {what}");
        std::thread::sleep(Duration::from_millis(200));
    }
}

/// Returns what the command printed at a node, as an error if it failed.
fn ctl(local: &Local, index: usize, words: &str) -> Result<String, String> {
    output_of(&mut as_operator(local, index, &format!("ctl {words}")))
}

/// Repeats a command until it prints some words, whether it fails or not. Returns all that it printed.
#[track_caller]
fn until_says(local: &Local, index: usize, command: &str, words: &str) -> String {
    let begun = Instant::now();
    loop {
        let (Ok(said) | Err(said)) = ctl(local, index, command);
        if said.contains(words) {
            return said;
        }
        assert!(
            begun.elapsed() < LIMIT,
            "`{command}` does not say {words:?}: {said}"
        );
        std::thread::sleep(Duration::from_millis(300));
    }
}

fn start(nodes: usize, change: impl FnOnce(&mut Config)) -> Local {
    let mut base = Config::default();
    base.cluster.sale_groups = 2;
    base.index.enabled = false;
    base.log.segment_mib = 4;
    change(&mut base);
    crate::support::nodes::start(nodes, base)
}

/// Returns all files under a folder, with their bytes.
fn files(folder: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut found = BTreeMap::new();
    for path in std::fs::read_dir(folder)
        .unwrap()
        .map(|item| item.unwrap().path())
    {
        if path.is_dir() {
            found.extend(files(&path));
        } else {
            found.insert(path.clone(), std::fs::read(path).unwrap());
        }
    }
    found
}

#[test]
fn a_dead_nodes_replicas_move_within_its_zone_and_it_is_taken_back() {
    let mut local = start(1, |base| {
        (base.node.zone, base.cluster.repair_after_s) = ("a".into(), 3)
    });
    until_says(
        &local,
        0,
        "nodes list",
        "Without zone a these groups have no majority: 0, 1, 2.",
    );
    for zone in ["b", "c", "c"] {
        let index = local
            .join_with(|config| config.node.zone = zone.into())
            .unwrap();
        until_says(
            &local,
            0,
            &format!("nodes promote {}", index + 1),
            "can host replicas",
        );
    }
    let voters = |local: &Local| -> Vec<Vec<u64>> {
        let groups = local.api().groups().unwrap_or_default().into_iter();
        groups
            .map(|group| {
                if group.group_id == 0 || group.learners.is_empty() {
                    group.voters
                } else {
                    Vec::new()
                }
            })
            .collect()
    };
    let are_shared = |local: &Local| {
        let voters = voters(local);
        voters.len() == 3
            && [vec![1, 2, 3], vec![1, 2, 4]]
                .iter()
                .all(|placed| voters[1..].contains(placed))
    };
    until("the nodes of zone c share its replicas", || {
        are_shared(&local)
    });
    until_says(&local, 0, "nodes list", "Every group keeps a majority");

    let shop = Shop::open(&local);
    let group = local.api().event(shop.event).unwrap().group as usize;
    let mut dead = 0;
    until("the event's group is seen", || {
        dead = voters(&local)
            .get(group)
            .and_then(|voters| voters.get(2).copied())
            .unwrap_or(0);
        dead > 0
    });
    let (before, killed) = (shop.sells_on(), Instant::now());
    local.kill(dead as usize - 1);
    until("the other node of the zone has all", || {
        voters(&local) == vec![vec![1, 2, 7 - dead]; 3]
    });
    let (took, pause) = (killed.elapsed(), shop.longest_pause(before));
    println!(
        "repaired {took:.1?} after kill -9, with a patience of 3 s; longest pause {pause:.0?}"
    );
    until_says(&local, 0, "nodes list", "active, absent");

    let before = shop.sells_on();
    local.restart(dead as usize - 1).unwrap();
    until("the node carries again", || are_shared(&local));
    println!(
        "taken back; longest pause {:.0?}",
        shop.longest_pause(before)
    );
    until_says(
        &local,
        0,
        "audit search --json",
        &format!("node {dead} is absent"),
    );
    let (told, sold) = shop.close(&local);
    assert_eq!(told, sold);
}

#[test]
fn a_second_site_takes_over_as_planned_and_the_first_takes_back_by_force() {
    let (places, mut backed_up) = (tempfile::tempdir().unwrap(), Config::default());
    let [first_place, second_place] = ["first", "second"].map(|name| places.path().join(name));
    let mut local = start(3, |base| {
        base.node.site = "west".into();
        (base.backup.to, base.backup.every_ms) = (first_place.display().to_string(), 500);
        backed_up = base.clone();
    });
    for _ in 0..3 {
        let index = local
            .join_with(|config| config.node.site = "east".into())
            .unwrap();
        until_says(
            &local,
            0,
            &format!("standby add {}", index + 1),
            "is now a standby",
        );
    }
    let shop = Shop::open(&local);
    until_says(&local, 0, "nodes promote 4", "is a standby");
    until_says(
        &local,
        3,
        "standby take-over east --force --lose-since 1970-01-01",
        "still answers",
    );

    let before = shop.sells_on();
    until_says(
        &local,
        0,
        "standby take-over east",
        "Site east is now active, with 3 replicas",
    );
    println!(
        "planned takeover: longest pause {:.0?}",
        shop.longest_pause(before)
    );
    until_says(
        &local,
        0,
        "standby take-over east",
        "Site east is now active",
    );
    until_covered(&backed_up);
    let before = shop.sells_on();
    let sold = local.api().event_proved(shop.event).unwrap().seats.sold;
    assert!(sold >= before as u64, "{sold} of {before}");
    until("a standby has these orders", || {
        local
            .api()
            .event_now(shop.event)
            .is_ok_and(|event| event.seats.sold >= sold)
    });

    (3..6).for_each(|index| local.kill(index));
    let shown = ctl(&local, 0, "standby take-over west --force").expect_err("only shows");
    let since = shown.rsplit("--lose-since ").next().unwrap().trim();
    assert!(since.starts_with("20"), "{shown}");
    until_says(
        &local,
        0,
        "standby take-over west --force --lose-since 2999-01-01",
        "may lack",
    );
    assert!(!shown.contains("--lose-event"), "{shown}");
    let lost_backup = files(&first_place);
    let force = format!("standby take-over west --force --lose-since {since}");
    println!(
        "{}",
        until_says(
            &local,
            0,
            &force,
            "Site west is now active, with 3 replicas"
        )
    );
    let pause = shop.longest_pause(before);
    until_says(&local, 1, &force, "Site west is now active");

    (3..6).for_each(|index| local.restart(index).unwrap());
    for index in 3..6 {
        until("the old node ends", || local.check_alive(index).is_err());
        let log = std::fs::read_to_string(&local.nodes()[index].log).unwrap();
        assert!(log.contains("must never sell again"), "{log}");
    }
    shop.sells_on();
    let (told, kept) = shop.close(&local);
    println!(
        "forced takeover: longest pause {pause:.1?}, {} of {told} orders lost",
        told.saturating_sub(kept)
    );
    assert!((sold..=told).contains(&kept), "{sold} <= {kept} <= {told}");

    until(
        "the new site refuses the old backup, and falls behind",
        || {
            (0..3).any(|index| {
                let log = std::fs::read_to_string(&local.nodes()[index].log).unwrap();
                log.contains("from before the forced takeover")
                    && metric(&local, index, "onsale_backup_lag_seconds") > 2.0
            })
        },
    );
    backed_up.backup.to = second_place.display().to_string();
    for index in 0..3 {
        local.kill(index);
        local
            .reconfigure(index, |config| config.backup = backed_up.backup.clone())
            .unwrap();
        local.restart(index).unwrap();
    }
    until_covered(&backed_up);
    assert!(
        files(&first_place) == lost_backup,
        "the old backup has changed"
    );
}
