//! A shop that buys one ticket after the other, repeats each call until it is decided, and keeps what it was told.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use cluster::components::Net;
use tools::load::connect::{Bearer, Tcp};
use tools::load::{Answer, Client, Line, venue};
use tools::local::Local;

use super::{LIMIT, until};
use crate::support::nodes::new_event;
use crate::support::partner::{confirm_call, hold_call, new_keys};

pub struct Shop {
    pub event: u64,
    is_closing: Arc<AtomicBool>,
    /// When each order was confirmed.
    orders: Arc<Mutex<Vec<Instant>>>,
    buying: JoinHandle<()>,
}

impl Shop {
    pub fn open(local: &Local) -> Shop {
        let api = local.api();
        let key = Bearer::new(&api.partner("Shop").unwrap().key).unwrap();
        let plan = venue::plan("Hall", 20, 500);
        let night = new_event("Night", "Hall", 1800, &plan);
        let event = api.open_event(&night).unwrap().event_id;
        let (is_closing, orders) = (
            Arc::<AtomicBool>::default(),
            Arc::<Mutex<Vec<Instant>>>::default(),
        );
        let (nodes, closes, told) = (
            local.partner_addresses(),
            Arc::clone(&is_closing),
            Arc::clone(&orders),
        );
        let buying = async move {
            let net: Arc<dyn Net> = Arc::new(Tcp);
            let (client, mut keys) = (Client::unary(&net, &nodes, key).unwrap(), new_keys(1));
            while !closes.load(Ordering::Relaxed) {
                keys.tick(tokio::time::Instant::now());
                let (hold, order) = (keys.make(), keys.make());
                let place = hold_call(hold, 0, vec![Line::best(1)]);
                // A node may not know of the key or the event yet, and a takeover may lose a hold.
                if let Ok(Answer::Done { .. }) = client.call(event, hold, place, LIMIT).await {
                    let confirm = confirm_call(hold, order, "paid".into());
                    if let Ok(Answer::Done { .. }) = client.call(event, order, confirm, LIMIT).await
                    {
                        told.lock().unwrap().push(Instant::now());
                    }
                }
                tokio::time::sleep(Duration::from_millis(40)).await;
            }
        };
        let buying =
            std::thread::spawn(|| tokio::runtime::Runtime::new().unwrap().block_on(buying));
        let shop = Shop {
            event,
            is_closing,
            orders,
            buying,
        };
        shop.sells_on();
        shop
    }

    /// Waits for some more orders. Returns how many there are.
    pub fn sells_on(&self) -> usize {
        let count = || self.orders.lock().unwrap().len();
        let enough = count() + 5;
        until("the shop sells", || count() >= enough);
        enough
    }

    /// Returns the longest time between two orders, from the last one of so many on.
    pub fn longest_pause(&self, after: usize) -> Duration {
        self.sells_on();
        let orders = self.orders.lock().unwrap();
        let pauses = orders[after - 1..].windows(2).map(|pair| pair[1] - pair[0]);
        pauses.max().unwrap()
    }

    /// Returns how many orders the shop was told of, and how many tickets the cluster has sold.
    pub fn close(self, local: &Local) -> (u64, u64) {
        self.is_closing.store(true, Ordering::Relaxed);
        self.buying.join().unwrap();
        let told = self.orders.lock().unwrap().len() as u64;
        (
            told,
            local.api().event_proved(self.event).unwrap().seats.sold,
        )
    }
}
