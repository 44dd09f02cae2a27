//! Restores a day of steady sales from a store that answers in 50 ms. It prints the times and checks the requests.

use std::time::{Duration, Instant};

use onsale_actors::codec::venue;
use onsale_core::hold_request::{HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, HoldId};
use onsale_core::venue::{SectionPlan, Venue};
use onsale_domain::command::Command;
use onsale_log::v1::map_change::Change;
use onsale_log::v1::part::Body;

use super::carry_over::{START_MS, command, creation, map_entry, purchase, sale_entry};
use super::mock_store::{Mock, config};
use super::*;

/// One chunk with one order for each two-second shipping round.
const CHUNKS: u64 = 43_200;

fn day_of_sales() -> Fixture {
    let fixture = Fixture::backup_with_sales(Vec::new(), Vec::new());
    let Body::CreateSale(mut create) = creation() else { unreachable!() };
    let sections = vec![SectionPlan::General { capacity: 50_000, category: 0 }];
    create.venue = Some(venue::to_proto(&Venue { sections }));
    let level = Body::RaiseLevel(onsale_map::level::to_proto(2).unwrap());
    let opening = [(START_MS, level), (START_MS, Body::CreateSale(create)), command(START_MS, 1, Command::OpenSale)];
    std::fs::remove_dir_all(fixture.dir.path().join("backup/group-1")).unwrap();
    // Group 1's log starts with these three entries, and each round below appends two more.
    fixture.log_until(1, 0, START_MS, opening.map(sale_entry));
    for round in 1..=CHUNKS {
        let (at_ms, id) = (START_MS + round * 2_000, round.into());
        let hold = PlaceHold {
            hold: HoldId(id),
            buyer: BuyerId(id),
            lines: &[HoldLine::General { section: 0, quantity: 1 }],
            token: None,
            options: None,
            ttl_ms: 0,
            seats: &[],
            sections: &[],
        };
        let [_, confirm] = purchase(at_ms, id);
        let parts = [command(at_ms, 2, Command::PlaceHold(hold)), confirm];
        fixture.log_until(1, 1 + 2 * round, at_ms, parts.map(sale_entry));
    }
    // Idle groups are backed up too. A restore reads everything after the end of the shortest log a second time.
    let end_ms = START_MS + CHUNKS * 2_000;
    let level = || onsale_map::level::to_proto(2).unwrap();
    fixture.log_until(0, 6, end_ms, [map_entry((end_ms, Change::RaiseLevel(level())))]);
    fixture.log_until(2, 1, end_ms, [sale_entry((end_ms, Body::RaiseLevel(level())))]);
    fixture
}

/// Copies the backup to a slow mock bucket, restores from there, and returns the number of requests.
fn restore_from_bucket(fixture: &Fixture, label: &str) -> usize {
    let (port, mock) = Mock::start();
    mock.lock().unwrap().latency = Duration::from_millis(50);
    let mut stack = vec![fixture.dir.path().join("backup")];
    while let Some(path) = stack.pop() {
        if let Ok(directory) = path.read_dir() {
            stack.extend(directory.map(|item| item.unwrap().path()));
        } else {
            let relative = path.strip_prefix(fixture.dir.path()).unwrap();
            let name = format!("/tickets/{}", relative.display());
            let bytes = std::fs::read(path).unwrap();
            mock.lock().unwrap().objects.insert(name, bytes);
        }
    }
    let start = Instant::now();
    let config = BackupConfig { to: "s3://tickets/backup".into(), ..config("127.0.0.1", port) };
    let backup = Backup::of(Store::open(&config).unwrap()).unwrap();
    let (options, directory) = (restore::Options::default(), fixture.dir.path().join(label));
    let restored = playback::block_on(restore::restore(&backup, &options, &directory)).unwrap();
    assert_eq!(restored.orders() as u64, CHUNKS);
    let requests = mock.lock().unwrap().requests.len();
    println!("{label}: {:.1?}, {requests} requests", start.elapsed());
    requests
}

#[test]
#[ignore = "slow: writes and fetches 43,200 objects"]
fn day_of_steady_sales_takes_few_requests_once_it_is_merged() {
    let fixture = day_of_sales();
    restore_from_bucket(&fixture, "unmerged");
    for run in compaction::runs(fixture.backup().history(1).unwrap()) {
        let (name, bytes) = compaction::merge(&fixture.store, 1, run).unwrap();
        fixture.store.put(&name, bytes).unwrap();
    }
    assert!(restore_from_bucket(&fixture, "merged") < 500);
}
