//! A background client that buys one ticket at a time, retries each call until its outcome is known, and records when
//! each order was acknowledged.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use onsale_cluster::components::Net;
use onsale_tools::load::connect::{Bearer, Tcp};
use onsale_tools::load::{Answer, Client, Line, venue};
use onsale_tools::local::LocalCluster;

use super::{TIMEOUT, until};
use crate::support::nodes::new_event;
use crate::support::partner::{confirm_call, hold_call, new_keys};

pub struct Shop {
    pub event: u64,
    stop: Arc<AtomicBool>,
    /// When each order was confirmed.
    orders: Arc<Mutex<Vec<Instant>>>,
    buyer: JoinHandle<()>,
}

impl Shop {
    pub fn open(local: &LocalCluster) -> Shop {
        let api = local.api();
        let key = Bearer::new(&api.create_partner("Shop").unwrap().key).unwrap();
        let plan = venue::plan("Hall", 20, 500);
        let spec = new_event("Night", "Hall", 1800, &plan);
        let event = api.open_event(&spec).unwrap().event_id;
        let stop = Arc::<AtomicBool>::default();
        let orders = Arc::<Mutex<Vec<Instant>>>::default();
        let nodes = local.partner_addresses();
        let (stopped, acked) = (Arc::clone(&stop), Arc::clone(&orders));
        let buyer = async move {
            let net: Arc<dyn Net> = Arc::new(Tcp);
            let (client, mut keys) = (Client::unary(&net, &nodes, key).unwrap(), new_keys(1));
            while !stopped.load(Ordering::Relaxed) {
                keys.tick(tokio::time::Instant::now());
                let (hold, order) = (keys.next_id(), keys.next_id());
                let place = hold_call(hold, 0, vec![Line::best(1)]);
                // A node may not know of the key or the event yet, and a takeover may lose a hold.
                if let Ok(Answer::Done { .. }) = client.call(event, hold, place, TIMEOUT).await {
                    let confirm = confirm_call(hold, order, "paid".into());
                    if let Ok(Answer::Done { .. }) = client.call(event, order, confirm, TIMEOUT).await {
                        acked.lock().unwrap().push(Instant::now());
                    }
                }
                tokio::time::sleep(Duration::from_millis(40)).await;
            }
        };
        let buyer = std::thread::spawn(|| tokio::runtime::Runtime::new().unwrap().block_on(buyer));
        let shop = Shop { event, stop, orders, buyer };
        shop.await_orders();
        shop
    }

    /// Waits for five more orders, and returns the total that it waited for.
    pub fn await_orders(&self) -> usize {
        let count = || self.orders.lock().unwrap().len();
        let target = count() + 5;
        until("the shop sells", || count() >= target);
        target
    }

    /// Returns the longest interval between consecutive orders, starting at order number `after`.
    pub fn longest_pause(&self, after: usize) -> Duration {
        self.await_orders();
        let orders = self.orders.lock().unwrap();
        let pauses = orders[after - 1..].windows(2).map(|pair| pair[1] - pair[0]);
        pauses.max().unwrap()
    }

    /// Stops buying. Returns the number of acknowledged orders, and the number of tickets that the cluster has sold.
    pub fn close(self, local: &LocalCluster) -> (u64, u64) {
        self.stop.store(true, Ordering::Relaxed);
        self.buyer.join().unwrap();
        let acked = self.orders.lock().unwrap().len() as u64;
        let event = local.api().event_linearizable(self.event).unwrap();
        (acked, event.seats.sold)
    }
}
