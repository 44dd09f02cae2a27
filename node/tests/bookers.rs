//! 160 concurrent clients buy the best available of 8,000 seats, with unary gRPC calls to three nodes. Every seat must
//! be sold once, and no request may be refused while enough seats were free at the refusal's revision.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use onsale_cluster::components::Net;
use onsale_proto::channel::v1::seats_service_client::SeatsServiceClient;
use onsale_proto::channel::v1::{GetSeatsRequest, RejectionReason, SeatState, WatchSeatsRequest};
use onsale_server::config::Config;
use onsale_tools::load::connect::{self, Bearer, Tcp};
use onsale_tools::load::keys::IdGenerator;
use onsale_tools::load::{Answer, Call, Client, Line, Run, venue};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::Channel;

use crate::support::nodes::new_event;
use crate::support::partner::{confirm_call, hold_call, new_keys, new_runtime};

const BOOKERS: u64 = 160;
const SEATS: u64 = 8_000;
const SEED: u64 = 160;
const TIMEOUT: Duration = Duration::from_secs(30);

type Seats = SeatsServiceClient<InterceptedService<Channel, Bearer>>;

#[derive(Clone, Copy, Debug)]
struct Refusal {
    quantity: u64,
    revision: u64,
    reason: u16,
}

#[test]
fn everybody_gets_a_seat_while_there_is_one() {
    eprintln!("seed {SEED}; repeat with: cargo test --workspace bookers::");
    let local = crate::support::nodes::start(3, Config::default());
    let api = local.api();
    let partner = api.create_partner("Bookers").unwrap();
    let plan = venue::plan("Eight thousand", 8, 1000);
    let event = api.open_event(&new_event("Bookers", "Eight thousand", 1800, &plan)).unwrap();
    let runtime = new_runtime();
    let sale = sell(local.partner_addresses(), &partner.key, event.event_id);
    runtime.block_on(async {
        tokio::time::timeout(Duration::from_secs(120), sale).await.expect("the event sells out in time");
    });
}

async fn sell(nodes: Vec<String>, key: &str, event: u64) {
    let net: Arc<dyn Net> = Arc::new(Tcp);
    let key = Bearer::new(key).unwrap();
    let client = Client::unary(&net, &nodes, key.clone()).unwrap();
    let mut seats = seats_client(&net, &nodes[0], &key).await;
    let before = seats_now(&mut seats, event).await;
    assert_eq!(before.sold, 0);
    let (sold_out, is_sold_out) = watch::channel(false);

    let watcher =
        tokio::spawn(free_seat_history(seats_client(&net, &nodes[1], &key).await, event, before.revision, sold_out));
    let mut bookers = JoinSet::new();
    for number in 0..BOOKERS {
        let booker = Booker {
            event,
            client: client.clone(),
            keys: new_keys(SEED << 16 | number),
            rng: StdRng::seed_from_u64(SEED << 32 | number),
            sold_out: is_sold_out.clone(),
        };
        bookers.spawn(booker.run());
    }
    let mut owners = BTreeMap::new();
    let mut refusals = Vec::new();
    while let Some(outcome) = bookers.join_next().await {
        let outcome = outcome.expect("a booker does not panic");
        refusals.extend(outcome.refusals);
        for run in outcome.seats {
            for seat in (run.first..).take(run.count.into()) {
                let before = owners.insert((run.section, seat), ());
                assert!(before.is_none(), "seat {seat} of {} twice", run.section);
            }
        }
    }
    let free_after = watcher.await.expect("the watcher does not panic");
    assert_eq!(owners.len() as u64, SEATS, "seats confirmed to bookers");
    let after = seats_now(&mut seats, event).await;
    assert_eq!((after.sold, after.held), (SEATS, 0));

    assert!(!refusals.is_empty(), "the last bookers are refused");
    for refusal in refusals {
        assert_eq!(refusal.reason, RejectionReason::SoldOut as u16, "{refusal:?}");
        assert!(refusal.revision > 0, "a refusal names its revision");
        // Look up the number of free seats after the last change at or before the refusal.
        let free = free_after.range(..=refusal.revision).next_back().map_or(SEATS, |(_, free)| *free);
        assert!(free < refusal.quantity, "{free} seats were free: {refusal:?}");
    }
}

struct Booker {
    event: u64,
    client: Client,
    keys: IdGenerator,
    rng: StdRng,
    sold_out: watch::Receiver<bool>,
}

#[derive(Default)]
struct Outcome {
    seats: Vec<Run>,
    refusals: Vec<Refusal>,
}

impl Booker {
    /// Books up to four seats at a time, adjacent if possible. After the first refusal it books single seats until the
    /// event is sold out.
    async fn run(mut self) -> Outcome {
        let mut outcome = Outcome::default();
        let mut party_max = 4;
        loop {
            let quantity = self.rng.random_range(1..=party_max);
            if self.book(quantity, &mut outcome).await {
                continue;
            }
            party_max = 1;
            // Other bookers may still be confirming their holds. The watcher reports when every seat is sold.
            if quantity == 1 && *self.sold_out.borrow() {
                return outcome;
            }
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    }

    async fn book(&mut self, quantity: u16, outcome: &mut Outcome) -> bool {
        let (hold, order) = (self.keys.next_id(), self.keys.next_id());
        let line = Line::Best {
            quantity,
            category: None,
            or_cheaper: false,
            accessible: false,
            split: true,
            sections: Vec::new(),
        };
        let place = hold_call(hold, 0, vec![line]);
        if let Answer::Rejected { revision, why: rejection } = self.call(hold, place).await {
            outcome.refusals.push(Refusal { quantity: quantity.into(), revision, reason: rejection.reason });
            return false;
        }
        let confirm = confirm_call(hold, order, "bookers".to_owned());
        match self.call(order, confirm).await {
            Answer::Done { seats, .. } => outcome.seats.extend(seats),
            Answer::Rejected { why: rejection, .. } => {
                panic!("a confirmation was refused: {rejection:?}")
            }
        }
        true
    }

    async fn call(&self, key: [u8; 16], call: Call) -> Answer {
        self.client.call(self.event, key, call, TIMEOUT).await.unwrap()
    }
}

async fn seats_client(net: &Arc<dyn Net>, node: &str, key: &Bearer) -> Seats {
    let channel = connect::connect(net, node).await.unwrap();
    SeatsServiceClient::with_interceptor(channel, key.clone())
}

struct Counts {
    revision: u64,
    held: u64,
    sold: u64,
}

async fn seats_now(seats: &mut Seats, event: u64) -> Counts {
    let request = GetSeatsRequest { event_id: event, linearizable: true };
    let response = seats.get_seats(request).await.unwrap().into_inner();
    let ones = |bitmap: &[u8]| -> u64 { bitmap.iter().map(|b| u64::from(b.count_ones())).sum() };
    Counts {
        revision: response.revision,
        held: response.sections.iter().map(|it| ones(&it.held)).sum(),
        sold: response.sections.iter().map(|it| ones(&it.sold)).sum(),
    }
}

/// Follows the change feed until the event is sold out. Returns the number of free seats after each revision.
async fn free_seat_history(
    mut seats: Seats,
    event: u64,
    from_revision: u64,
    sold_out: watch::Sender<bool>,
) -> BTreeMap<u64, u64> {
    let request = WatchSeatsRequest { event_id: event, from_revision };
    let mut feed = seats.watch_seats(request).await.unwrap().into_inner();
    let (mut free, mut sold) = (SEATS, 0);
    let mut free_after = BTreeMap::new();
    while sold < SEATS {
        let message = feed.message().await.unwrap();
        for change in message.expect("the feed stays open").changes {
            let count = u64::from(change.count);
            if change.from == SeatState::Free as i32 {
                free -= count;
            }
            if change.to == SeatState::Free as i32 {
                free += count;
            }
            if change.to == SeatState::Sold as i32 {
                sold += count;
            }
            free_after.insert(change.revision, free);
        }
    }
    sold_out.send_replace(true);
    free_after
}
