//! A small sale beside the two that the judge follows. One patron buys and returns tickets over gRPC, and shows them at gates
//! over HTTP. `verdict` compares the answers with what the cluster has in the end.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use anyhow::Context as _;
use domain::{Feature, TicketNumber};
use futures::future::join;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::time::sleep;
use tools::load::counter::Counter;
use tools::load::venue;
use tools::local::api::{Api, NewEvent, off};

use super::Trouble;
use super::shop::Street;
use super::stage::Stage;
use crate::sim::verdict::tickets::{CENTS, PRICES, TicketBook, TicketsSeen};

/// The log level from which on there are gates and returns.
const LEVEL: u32 = Feature::Reversals.level();
const SEATS: u32 = 3_000;
/// Leaves seats side by side for the last visit.
const VISITS_MAX: u32 = SEATS / 4;
const PAUSE: Duration = Duration::from_millis(50);

pub struct Theatre {
    pub event: u64,
    counter: Counter,
    /// Each gate tries another node first.
    gates: Vec<Api>,
    book: Mutex<TicketBook>,
}

#[derive(Deserialize)]
struct Redeemed {
    passes: bool,
}

impl Theatre {
    /// Opens the sale and sends its patron. Returns `None` if the founders run a version that is too old.
    pub fn open(stage: &Stage, key: &str, seed: u64) -> Result<Option<Arc<Theatre>>, Trouble> {
        let (cluster, api) = (&stage.cluster, stage.cluster.api());
        if !api
            .upgrade()
            .is_ok_and(|upgrade| upgrade.highest_log_level >= LEVEL)
        {
            return Ok(None);
        }
        stage.wait("the founders raise the log level", |_| {
            Ok(api.upgrade()?.log_level >= LEVEL)
        })?;
        let created = api.create_event(&NewEvent {
            name: "Third",
            venue: "Theatre",
            test_mode: false,
            hold_ttl_s: 20,
            plan: &venue::plan("Theatre", 1, SEATS),
            dedupe: false,
        })?;
        let event = created.event_id;
        api.set_prices(event, PRICES)?;
        api.command(event, "open")?;
        let mut nodes = cluster.running();
        let gates = (0..nodes.len()).map(|_| {
            nodes.rotate_left(1);
            cluster.api_of(&nodes)
        });
        let counter = async { Counter::new(&cluster.partner_addresses(), key, event, seed) };
        let theatre = Arc::new(Theatre {
            event,
            counter: stage.shop.wait_for(counter)??,
            gates: gates.collect(),
            book: Mutex::default(),
        });
        let street = Arc::clone(stage.shop.street());
        stage.shop.spawn(Arc::clone(&theatre).attend(street));
        Ok(Some(theatre))
    }

    pub fn book(&self) -> MutexGuard<'_, TicketBook> {
        self.book.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Reads the leader's tickets and takings from the scanners' kit and the books. A replica's dump has neither.
    pub fn read(&self, api: &Api) -> anyhow::Result<TicketsSeen> {
        let kit: Value = serde_json::from_slice(&api.read(self.event, "gate/kit")?)?;
        let books: Value = serde_json::from_slice(&api.read(self.event, "books")?)?;
        let taken = rows(&books["balances"]).filter_map(|leg| {
            leg["account"].as_str()?.strip_prefix("partner:")?;
            leg["amount"].as_i64()
        });
        let mut seen = TicketsSeen {
            is_cancelled: kit["is_cancelled"] == true,
            imbalance: books["imbalance"]
                .as_u64()
                .context("the books name no imbalance")?,
            taken_cents: taken.sum(),
            ..TicketsSeen::default()
        };
        for ticket in rows(&kit["tickets"]) {
            let number = number_of(ticket["id"].as_str().unwrap_or_default())?;
            let ids = rows(&ticket["scans"]).filter_map(|scan| scan["scan_id"].as_u64());
            seen.good.insert(number);
            seen.scan_ids.insert(number, ids.collect());
            // The counter sells the first ticket type only.
            seen.worth_cents += CENTS[0];
        }
        Ok(seen)
    }

    async fn attend(self: Arc<Theatre>, street: Arc<Street>) {
        for visits in 0..VISITS_MAX {
            // Faults may end a visit early. The verdict asks for one more in the healed cluster.
            self.visit().await.ok();
            // The rests grow, so that the visits last for an hour.
            for _ in 0..4 + visits / 4 {
                if street.is_closing() {
                    return;
                }
                sleep(PAUSE).await;
            }
        }
    }

    /// Buys three tickets. One is shown at two gates at once, one is shown while it is returned, and one afterwards.
    pub async fn visit(&self) -> anyhow::Result<()> {
        let bought = self.counter.buy(3).await?;
        let first = bought.tickets.first().context("an order has no tickets")?;
        let order = number_of(&first.number)?.order;
        let ticket = |place| TicketNumber { order, place };
        let show = |place: u16, gate: u32| {
            let code = &bought.tickets[usize::from(place)].code;
            self.show(ticket(place), code, order + gate)
        };
        join(show(0, 0), show(0, 1)).await;
        // The return is refused if the gate comes first.
        let _ = join(show(1, 0), self.give_back(&bought.order_id, ticket(1))).await;
        self.give_back(&bought.order_id, ticket(2)).await?;
        show(2, 1).await;
        Ok(())
    }

    /// Repeats one scan until a node has decided.
    async fn show(&self, ticket: TicketNumber, code: &str, gate: u32) {
        let (event, id) = (self.event, u64::from(gate) + 1);
        for api in self.gates.iter().cycle().skip(gate as usize) {
            let api = api.clone();
            let scan = json!({ "gate": format!("gate-{gate}"), "code": code, "scan_id": id });
            match off(move || api.post(event, "gate/redeem", &scan)).await {
                Ok(Redeemed { passes }) => return self.book().note_scan(ticket, id, passes),
                Err(_) => sleep(PAUSE).await,
            }
        }
    }

    async fn give_back(&self, order: &[u8], ticket: TicketNumber) -> anyhow::Result<()> {
        self.book().of(ticket).may_be_gone = true;
        let places = [u32::from(ticket.place) + 1];
        self.counter.give_back(order, &places).await?;
        self.book().of(ticket).is_returned = true;
        Ok(())
    }
}

fn rows(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

/// Reads a ticket's number or id, which count from 1.
fn number_of(text: &str) -> anyhow::Result<TicketNumber> {
    let mut parts = text.split('-');
    let (order, place) = parts.next().zip(parts.next()).context("not a ticket")?;
    Ok(TicketNumber {
        order: order.parse::<u32>()? - 1,
        place: place.parse::<u16>()? - 1,
    })
}
