//! Restores a day of steady sales from a store that answers in 50 ms. It prints the times and checks the requests.

use std::time::{Duration, Instant};

use actors::codec::venue;
use domain::command::{Command, HoldLine, PlaceHold};
use domain::ids::{BuyerId, HoldId};
use domain::venue::{SectionPlan, Venue};
use proto::log::v1::part::Body;

use super::carry_over::{BEGUN_MS, command, creation, purchase, sale_entry};
use super::mock_store::{Mock, config};
use super::*;

/// One for every round of 2 s, each with one order.
const CHUNKS: u64 = 43_200;

fn a_day_of_sales() -> Place {
    let place = Place::selling(Vec::new(), Vec::new());
    let Body::CreateSale(mut create) = creation() else {
        unreachable!()
    };
    let sections = vec![SectionPlan::General {
        capacity: 50_000,
        category: 0,
    }];
    create.venue = Some(venue::to_proto(&Venue { sections }));
    let level = Body::RaiseLevel(cluster::level::write(2).unwrap());
    let opening = [
        (BEGUN_MS, level),
        (BEGUN_MS, Body::CreateSale(create)),
        command(BEGUN_MS, 1, Command::OpenSale),
    ];
    std::fs::remove_dir_all(place.folder.path().join("backup/group-1")).unwrap();
    place.log_until(1, 0, BEGUN_MS, opening.map(sale_entry));
    for round in 1..=CHUNKS {
        let (at_ms, id) = (BEGUN_MS + round * 2_000, round.into());
        let hold = PlaceHold {
            hold: HoldId(id),
            buyer: BuyerId(id),
            lines: &[HoldLine::General {
                section: 0,
                quantity: 1,
            }],
            token: None,
            wishes: None,
            ttl_ms: 0,
            seats: &[],
            sections: &[],
        };
        let [_, confirm] = purchase(at_ms, id);
        place.log_until(
            1,
            1 + 2 * round,
            at_ms,
            [command(at_ms, 2, Command::PlaceHold(hold)), confirm].map(sale_entry),
        );
    }
    place
}

/// Returns the number of requests.
fn restore_from_afar(place: &Place, label: &str) -> usize {
    let (port, mock) = Mock::start();
    mock.lock().unwrap().latency = Duration::from_millis(50);
    let mut waiting = vec![place.folder.path().join("backup")];
    while let Some(path) = waiting.pop() {
        if let Ok(directory) = path.read_dir() {
            waiting.extend(directory.map(|item| item.unwrap().path()));
        } else {
            let name = format!(
                "/tickets/{}",
                path.strip_prefix(place.folder.path()).unwrap().display()
            );
            mock.lock()
                .unwrap()
                .objects
                .insert(name, std::fs::read(path).unwrap());
        }
    }
    let (begun, to) = (Instant::now(), "s3://tickets/backup".into());
    let backup = Backup::of(
        Store::open(&BackupConfig {
            to,
            ..config("127.0.0.1", port)
        })
        .unwrap(),
    )
    .unwrap();
    let (options, directory) = (restore::Options::default(), place.folder.path().join(label));
    let restored = playback::block_on(restore::restore(&backup, &options, &directory)).unwrap();
    assert_eq!(restored.orders() as u64, CHUNKS);
    let requests = mock.lock().unwrap().requests.len();
    println!("{label}: {:.1?}, {requests} requests", begun.elapsed());
    requests
}

#[test]
#[ignore = "slow: writes and fetches 43,200 objects"]
fn day_of_steady_sales_takes_few_requests_once_it_is_merged() {
    let place = a_day_of_sales();
    restore_from_afar(&place, "unmerged");
    for run in compaction::runs(place.backup().history(1).unwrap()) {
        let (name, bytes) = compaction::merge(&place.store, 1, run).unwrap();
        place.store.put(&name, bytes).unwrap();
    }
    assert!(restore_from_afar(&place, "merged") < 500);
}
