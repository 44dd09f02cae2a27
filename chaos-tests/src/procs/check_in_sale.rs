//! A small third sale, which the history checker does not cover. One customer buys and returns tickets over gRPC, and
//! scans them at gates over HTTP. `verdict` compares the responses with the cluster's final state.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use anyhow::Context as _;
use futures::future::join;
use onsale_core::ticket::TicketNumber;
use onsale_tools::load::counter::TicketClient;
use onsale_tools::load::venue;
use onsale_tools::local::api::{Api, NewEvent, run_blocking};
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::time::sleep;

use super::BoxError;
use super::harness::Harness;
use super::shop::ShopContext;
use crate::sim::verdict::tickets::{CENTS, PRICES, TicketHistory, TicketsView};

const SEATS: u32 = 3_000;
/// Leaves enough adjacent seats for the final visit.
const VISITS_MAX: u32 = SEATS / 4;
const PAUSE: Duration = Duration::from_millis(50);

pub struct CheckInSale {
    pub event: u64,
    client: TicketClient,
    /// Each gate tries a different node first.
    gates: Vec<Api>,
    expected: Mutex<TicketHistory>,
}

#[derive(Deserialize)]
struct Redeemed {
    passes: bool,
}

impl CheckInSale {
    /// Opens the sale and starts its customer.
    pub fn open(harness: &Harness, key: &str, seed: u64) -> Result<Arc<CheckInSale>, BoxError> {
        let (cluster, api) = (&harness.cluster, harness.cluster.api());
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
        let client = async { TicketClient::new(&cluster.partner_addresses(), key, event, seed) };
        let check_in_sale = Arc::new(CheckInSale {
            event,
            client: harness.shop.block_on(client)??,
            gates: gates.collect(),
            expected: Mutex::default(),
        });
        let context = Arc::clone(harness.shop.context());
        harness.shop.spawn(Arc::clone(&check_in_sale).run_visits(context));
        Ok(check_in_sale)
    }

    pub fn expected(&self) -> MutexGuard<'_, TicketHistory> {
        self.expected.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Reads the leader's tickets and revenue from the offline scanner bundle and the ledger. A dump has neither.
    pub fn read(&self, api: &Api) -> anyhow::Result<TicketsView> {
        let bundle: Value = serde_json::from_slice(&api.read(self.event, "gate/bundle")?)?;
        let ledger: Value = serde_json::from_slice(&api.read(self.event, "ledger")?)?;
        // The revenue is the sum of the partners' accounts.
        let amounts = rows(&ledger["balances"]).filter_map(|leg| {
            leg["account"].as_str()?.strip_prefix("partner:")?;
            leg["amount"].as_i64()
        });
        let mut state = TicketsView {
            is_cancelled: bundle["is_cancelled"] == true,
            imbalance: ledger["imbalance"].as_u64().context("the ledger response has no imbalance")?,
            revenue_cents: amounts.sum(),
            ..TicketsView::default()
        };
        for ticket in rows(&bundle["tickets"]) {
            let number = parse_number(ticket["id"].as_str().unwrap_or_default())?;
            let ids = rows(&ticket["scans"]).filter_map(|scan| scan["scan_id"].as_u64());
            state.valid.insert(number);
            state.scan_ids.insert(number, ids.collect());
            // The client buys only the first ticket type.
            state.worth_cents += CENTS[0];
        }
        Ok(state)
    }

    async fn run_visits(self: Arc<CheckInSale>, context: Arc<ShopContext>) {
        for visits in 0..VISITS_MAX {
            // Faults may end a visit early. `verdict` makes one more visit after the cluster has healed.
            self.visit().await.ok();
            // The pauses grow, so that the visits can last for an hour.
            for _ in 0..4 + visits / 4 {
                if context.is_closing() {
                    return;
                }
                sleep(PAUSE).await;
            }
        }
    }

    /// Buys three tickets. Scans one at two gates at once, one during its return, and one after its return.
    pub async fn visit(&self) -> anyhow::Result<()> {
        let purchase = self.client.buy(3).await?;
        let first = purchase.tickets.first().context("an order has no tickets")?;
        let order = parse_number(&first.number)?.order;
        // `place` is a ticket's index within its order.
        let ticket = |place| TicketNumber { order, place };
        let scan = |place: u16, gate: u32| {
            let code = &purchase.tickets[usize::from(place)].code;
            // Offset the gate by the order's number, so that visits rotate through the nodes.
            self.scan(ticket(place), code, order + gate)
        };
        join(scan(0, 0), scan(0, 1)).await;
        // The return is refused if the gate comes first.
        let racing_scan = scan(1, 0);
        let racing_return = self.return_ticket(&purchase.order_id, ticket(1));
        let _ = join(racing_scan, racing_return).await;
        self.return_ticket(&purchase.order_id, ticket(2)).await?;
        scan(2, 1).await;
        Ok(())
    }

    /// Repeats one scan until a node has decided.
    async fn scan(&self, ticket: TicketNumber, code: &str, gate: u32) {
        let (event, id) = (self.event, u64::from(gate) + 1);
        for api in self.gates.iter().cycle().skip(gate as usize) {
            let api = api.clone();
            let body = json!({ "gate": format!("gate-{gate}"), "code": code, "scan_id": id });
            match run_blocking(move || api.post(event, "gate/redeem", &body)).await {
                Ok(Redeemed { passes }) => return self.expected().note_scan(ticket, id, passes),
                Err(_) => sleep(PAUSE).await,
            }
        }
    }

    async fn return_ticket(&self, order: &[u8], ticket: TicketNumber) -> anyhow::Result<()> {
        self.expected().entry(ticket).may_be_gone = true;
        let places = [u32::from(ticket.place) + 1];
        self.client.return_tickets(order, &places).await?;
        self.expected().entry(ticket).is_returned = true;
        Ok(())
    }
}

fn rows(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

/// Parses a printed ticket number or ID, whose parts count from 1.
fn parse_number(text: &str) -> anyhow::Result<TicketNumber> {
    let mut parts = text.split('-');
    let (order, place) = parts.next().zip(parts.next()).context("not a ticket")?;
    Ok(TicketNumber { order: order.parse::<u32>()? - 1, place: place.parse::<u16>()? - 1 })
}
