//! A simulated buyer that places holds, confirms or abandons them, cancels orders and reads the seat map. It retries
//! each request with the same idempotency key until it gets a response.

use std::sync::Arc;
use std::time::Duration;

use onsale_cluster::components::WallClock;
use onsale_tools::load::Line;
use onsale_tools::load::connect::MachineClock;
use onsale_tools::load::keys::IdGenerator;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use tokio::time::sleep;

use super::ShopContext;
use super::call::{FinalOutcome, RetryPolicy, WriteRequest};
use crate::history::record::{Call, Id, Run};

/// The venue's two sections: rows of seats, and general admission.
pub(crate) const SEATED: u16 = 0;
pub(crate) const STANDING: u16 = 1;
/// Buyers choose specific seats only among the first few, so that they compete for them.
const CONTESTED_SEATS: u32 = 40;
const READ_TIMEOUT: Duration = Duration::from_secs(1);

struct Buyer<'a> {
    context: &'a ShopContext,
    rng: StdRng,
    keys: IdGenerator,
    number: u32,
    /// The sale and ID of each paid order.
    orders: Vec<(u64, Id)>,
}

/// Buys until the shop closes.
pub(crate) async fn buy(context: &ShopContext, number: u32, seed: u64) {
    let wall: Arc<dyn WallClock> = Arc::new(MachineClock);
    let seed = seed << 8 ^ u64::from(number);
    let mut buyer = Buyer {
        context,
        rng: StdRng::seed_from_u64(seed),
        // IDs must differ between runs that have the same seed.
        keys: IdGenerator::new(rand::make_rng::<StdRng>().random(), &wall),
        number,
        orders: Vec::new(),
    };
    while !context.is_closing() {
        let pause = Duration::from_millis(buyer.rng.random_range(0..12));
        sleep(pause).await;
        let sale = context.sales[buyer.rng.random_range(0..context.sales.len())];
        match buyer.rng.random_range(0..20) {
            0 => {
                let index = buyer.rng.random_range(0..context.connections.count());
                let stale = buyer.rng.random_bool(0.3);
                context.read_seats(index, sale, number, stale, READ_TIMEOUT).await;
            }
            1..=3 if buyer.orders.len() > 2 => buyer.cancel().await,
            _ => buyer.purchase(sale).await,
        }
    }
}

impl Buyer<'_> {
    fn next_id(&mut self) -> u128 {
        self.keys.tick(tokio::time::Instant::now());
        u128::from_be_bytes(self.keys.next_id())
    }

    async fn purchase(&mut self, sale: u64) {
        let hold = Id(self.next_id());
        let (lines, chosen) = self.random_lines();
        let ttl_s = self.rng.random_range(3..30);
        let place =
            WriteRequest { key: hold.0, lines, seats: chosen, ttl_s, ..self.request(sale, Call::Place { hold }) };
        let seats = match self.send(&place).await {
            FinalOutcome::Done(done) => done.runs,
            // The hold may exist, so release it.
            FinalOutcome::Unknown => {
                let release = self.request(sale, Call::Release { hold });
                self.send(&release).await;
                return;
            }
            FinalOutcome::Rejected(_) | FinalOutcome::Failed => return,
        };
        self.think(ttl_s).await;
        // Sometimes release the hold (0 and 1), let it expire (2), or extend it before confirming (3).
        match self.rng.random_range(0..12) {
            0..=1 => {
                let release = self.request(sale, Call::Release { hold });
                self.send(&release).await;
                return;
            }
            2 => return,
            3 => {
                let extend =
                    WriteRequest { seats: Some(seats.clone()), ttl_s, ..self.request(sale, Call::Extend { hold }) };
                self.send(&extend).await;
            }
            _ => {}
        }
        let order = Id(self.next_id());
        let confirm = self.request(sale, Call::Confirm { hold, order });
        if matches!(self.send(&confirm).await, FinalOutcome::Done(_)) {
            self.orders.push((sale, order));
        }
    }

    /// Waits before the next step, unless the shop closes. A few buyers wait so long that their hold may expire.
    async fn think(&mut self, ttl_s: u32) {
        let delay = Duration::from_millis(match self.rng.random_range(0..200) {
            0 => u64::from(ttl_s) * self.rng.random_range(800..1_100),
            _ => self.rng.random_range(0..15),
        });
        let deadline = tokio::time::Instant::now() + delay;
        while tokio::time::Instant::now() < deadline && !self.context.is_closing() {
            let left = deadline - tokio::time::Instant::now();
            sleep(left.min(Duration::from_millis(100))).await;
        }
    }

    async fn cancel(&mut self) {
        let index = self.rng.random_range(0..self.orders.len());
        let (sale, order) = self.orders.swap_remove(index);
        let cancel = self.request(sale, Call::Cancel { order });
        self.send(&cancel).await;
    }

    async fn send(&mut self, request: &WriteRequest) -> FinalOutcome {
        self.context.execute(&mut self.rng, request, RetryPolicy::BUYER).await
    }

    fn request(&mut self, sale: u64, call: Call) -> WriteRequest {
        WriteRequest { sale, client: self.number, key: self.next_id(), call, lines: Vec::new(), seats: None, ttl_s: 0 }
    }

    /// Returns random hold lines, and their seats if those are known in advance.
    fn random_lines(&mut self) -> (Vec<Line>, Option<Vec<Run>>) {
        match self.rng.random_range(0..10) {
            0..=5 => (vec![Line::best_in(SEATED, self.rng.random_range(1..=4_u32) as u16)], None),
            6..=7 => {
                let quantity = self.rng.random_range(1..=3_u32) as u16;
                (vec![Line::General { section: STANDING, quantity }], Some(vec![Run(STANDING, 0, quantity)]))
            }
            _ => {
                let seat = self.rng.random_range(0..CONTESTED_SEATS);
                (vec![Line::Seats(vec![(SEATED, seat)])], Some(vec![Run(SEATED, seat, 1)]))
            }
        }
    }
}
