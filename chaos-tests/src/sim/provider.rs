//! A simulated payment provider with its own ledger, which nodes call through their real client.
//!
//! It misbehaves at random. Charges arrive late, twice, short, in the wrong currency or for unknown orders. Webhooks
//! are lost, late or repeated. Refunds fail immediately or much later, and debits are slow or bounce. There are
//! outages, rate limits, dashboard refunds and disputes. `verdict::money` compares its ledger with the sales.

mod api;
pub mod ledger;
mod webhook;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use ledger::ProviderLedger;
use onsale_core::orders::Money;
use onsale_engine::forward::HttpForwarder;
use onsale_engine::providers::{PaymentConfig, ProviderConfig};
use onsale_map::NodeId;
use onsale_payments::PaymentId;
use onsale_payments::sandbox::{CreateRefund, PaymentRequest, RefundState};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use tokio::time::sleep;
use webhook::Webhook;

use super::components::SimNet;
use super::computer::{START_MS, SimTime};
use super::coverage::{Activity, Counts};
use super::http;
use super::plan::{Plan, THEATRE};
use super::trace::Trace;
use crate::provider::Charge;

/// The provider's name on the simulated network, and in the nodes' configuration.
pub(crate) const HOST: &str = "bank";
const ADDRESS: &str = "bank:7301";
const SECRET: &str = "between the provider and the nodes";
/// Gives the provider its own random stream.
const SEED: u64 = 0x6261_6e6b_0000_0000;
const TICK: Duration = Duration::from_millis(20);

/// A cheap handle that also works outside the provider's host.
#[derive(Clone)]
pub struct Provider {
    inner: Arc<Inner>,
}

struct Inner {
    trace: Trace,
    now: SimTime,
    bank: Mutex<ProviderState>,
}

/// The provider's mutable state.
struct ProviderState {
    ledger: ProviderLedger,
    rng: StdRng,
    /// Future events, by due time in milliseconds and sequence number.
    queue: BTreeMap<(u64, u64), Event>,
    /// The last sequence number of a charge or a scheduled event.
    sequence: u64,
    /// The nodes that receive webhooks.
    nodes: Vec<NodeId>,
    /// The sales that may receive charges for unknown orders.
    sales: Vec<u64>,
    is_down: bool,
    /// Whether the fault phase is over.
    is_healed: bool,
    /// The number of webhooks that await a response.
    in_flight: usize,
    coverage: Counts,
}

enum Event {
    Charge {
        id: PaymentId,
        amount: i64,
        currency: String,
    },
    /// A charge arrives for an unknown order.
    UnmatchedCharge,
    /// A refund changes to its final state.
    Refund {
        id: PaymentId,
        request: CreateRefund,
        state: RefundState,
    },
    /// A debit fails.
    Bounce(PaymentId),
    /// A dispute is settled for a part of its amount.
    Settle(PaymentId),
    Webhook(Webhook),
    OutageStart,
    OutageEnd,
}

/// The result of a visit to the payment page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PayResult {
    Paid,
    Down,
    /// The link is invalid or expired, or the payment is closed.
    Closed,
}

/// Returns the nodes' configuration for this provider.
pub fn config() -> PaymentConfig {
    let provider = ProviderConfig {
        name: HOST.into(),
        page: format!("http://{ADDRESS}"),
        address: ADDRESS.into(),
        secret: SECRET.into(),
        ..ProviderConfig::default()
    };
    PaymentConfig { providers: vec![provider], allow_test_payments: true, ..PaymentConfig::default() }
}

impl Provider {
    pub fn new(plan: &Plan, trace: &Trace, now: &SimTime) -> Provider {
        let mut bank = ProviderState {
            ledger: ProviderLedger::default(),
            rng: StdRng::seed_from_u64(plan.seed ^ SEED),
            queue: BTreeMap::new(),
            sequence: 0,
            nodes: (1..=plan.founders()).collect(),
            sales: plan.priced_ids().collect(),
            is_down: false,
            is_healed: false,
            in_flight: 0,
            coverage: Counts::default(),
        };
        if !plan.is_coupon_race {
            bank.schedule(now.ms(), 3_000..15_000, Event::OutageStart);
            bank.schedule(now.ms(), 3_000..15_000, Event::UnmatchedCharge);
        }
        Provider { inner: Arc::new(Inner { trace: trace.clone(), now: now.clone(), bank: Mutex::new(bank) }) }
    }

    /// Runs the provider's host.
    pub async fn run(self) -> turmoil::Result {
        let net = Arc::new(SimNet { trace: self.inner.trace.clone(), host: HOST.to_owned(), computer: None });
        let forward = HttpForwarder::new(Arc::clone(&net) as _);
        let provider = self.clone();
        tokio::spawn(async move { http::serve(&net, ADDRESS, move |request| provider.clone().reply(request)).await });
        loop {
            sleep(TICK).await;
            for event in self.take_due() {
                self.handle_event(event, &forward);
            }
        }
    }

    /// Stops injecting failures, and sends webhooks to these nodes. Events that are already scheduled still occur.
    pub(crate) fn heal(&self, nodes: Vec<NodeId>) {
        let mut bank = self.bank();
        bank.nodes = nodes;
        bank.is_healed = true;
        bank.is_down = false;
    }

    pub(crate) fn add_node(&self, node: NodeId) {
        self.bank().nodes.push(node);
    }

    /// Returns whether no event is scheduled and no webhook is in flight.
    pub(crate) fn is_idle(&self) -> bool {
        let bank = self.bank();
        bank.queue.is_empty() && bank.in_flight == 0
    }

    pub fn ledger(&self) -> ProviderLedger {
        self.bank().ledger.clone()
    }

    /// Returns how often each kind of misbehaviour occurred.
    pub fn coverage(&self) -> Counts {
        self.bank().coverage.clone()
    }

    /// Pays on the page at `url`, as a buyer would.
    pub(crate) fn pay(&self, url: &str) -> PayResult {
        let now_ms = self.inner.now.ms();
        let mut bank = self.bank();
        if bank.is_down {
            return PayResult::Down;
        }
        let query = url.split_once('?').map_or("", |(_, query)| query);
        let request = PaymentRequest::from_query(query, SECRET.as_bytes());
        let parsed = request.map(|request| (request.payment.parse::<PaymentId>(), request));
        let Ok((Ok(id), request)) = parsed else {
            let violation = format!("a buyer was sent to {url}, which is not a payment page");
            bank.ledger.violations.push(violation);
            return PayResult::Closed;
        };
        if !bank.ledger.accepts(id) || START_MS + now_ms >= request.until_s * 1_000 {
            return PayResult::Closed;
        }
        // The buyer in `product::outage` pays only once, so that payment must succeed.
        if crate::product::fixture::contains(id.event) {
            let (amount, currency) = (request.amount, request.currency);
            bank.ledger.expect_charges(id, 1, false);
            bank.schedule(now_ms, 0..300, Event::Charge { id, amount, currency });
            return PayResult::Paid;
        }
        // A quarter of the payments are direct debits, which clear or bounce seconds later.
        if id.event != THEATRE && bank.rng.random_bool(0.25) && bank.ledger.start_debit(id) {
            bank.notify(now_ms, id);
            let (amount, currency) = (request.amount, request.currency);
            let end =
                if bank.rng.random_bool(0.7) { Event::Charge { id, amount, currency } } else { Event::Bounce(id) };
            bank.schedule(now_ms, 1_000..11_000, end);
            return PayResult::Paid;
        }
        // Otherwise charge the buyer: sometimes too little, in the wrong currency, twice or late.
        let (amount, currency) = match bank.rng.random_range(0..20) {
            0 => (request.amount - 1, request.currency),
            1 => (request.amount, "CHF".to_owned()),
            _ => (request.amount, request.currency),
        };
        let times = 1 + u32::from(bank.rng.random_range(0..8) == 0);
        let stays_open = bank.rng.random_range(0..5) == 0;
        bank.ledger.expect_charges(id, times, stays_open);
        for _ in 0..times {
            let delay_ms = match bank.rng.random_range(0..5) {
                0 if !bank.is_healed => 2_000..12_000,
                _ => 0..300,
            };
            let charge = Event::Charge { id, amount, currency: currency.clone() };
            bank.schedule(now_ms, delay_ms, charge);
        }
        PayResult::Paid
    }

    /// Refunds all or a part of a payment in the dashboard, or opens a dispute.
    pub(crate) fn refund_or_dispute(&self, id: PaymentId) {
        let (now_ms, mut bank) = (self.inner.now.ms(), self.bank());
        let divisor = bank.rng.random_range(1..=3);
        if bank.rng.random() {
            bank.ledger.open_dispute(id);
            bank.schedule(now_ms, 500..8_000, Event::Settle(id));
        } else if bank.ledger.refund_outside(id, divisor) {
            bank.count(Activity::RefundOutside);
        }
        bank.notify(now_ms, id);
        bank.notify_reliably(now_ms, id);
    }

    fn take_due(&self) -> Vec<Event> {
        let mut bank = self.bank();
        let later = bank.queue.split_off(&(self.inner.now.ms() + 1, 0));
        let due = std::mem::replace(&mut bank.queue, later);
        due.into_values().collect()
    }

    fn handle_event(&self, event: Event, forward: &HttpForwarder) {
        let now_ms = self.inner.now.ms();
        let mut bank = self.bank();
        match event {
            Event::Charge { id, amount, currency } => {
                self.trace("charge", format_args!("{id} {amount} {currency}"));
                let is_debit = bank.ledger.status(id).is_processing;
                bank.add_charge(id, Money::new(&currency, amount));
                bank.notify(now_ms, id);
                // Nodes poll a pending debit so rarely that the run could end first, so this webhook must not be lost.
                if is_debit {
                    bank.notify_reliably(now_ms, id);
                }
            }
            Event::Bounce(id) => {
                bank.ledger.fail_debit(id);
                bank.count(Activity::Bounce);
                bank.notify_reliably(now_ms, id);
            }
            Event::Settle(id) => {
                if bank.ledger.settle_dispute(id) {
                    bank.count(Activity::SettleDispute);
                    bank.notify_reliably(now_ms, id);
                }
            }
            Event::UnmatchedCharge => {
                if bank.is_healed {
                    return;
                }
                let order = bank.rng.random();
                let index = order as usize % bank.sales.len();
                let event = bank.sales[index];
                let id = PaymentId { event, order };
                self.trace("stray", format_args!("{id}"));
                bank.ledger.expect_charges(id, 1, false);
                bank.add_charge(id, Money::new("EUR", 700));
                // No node will poll an unknown payment, so this webhook must not be lost.
                bank.notify_reliably(now_ms, id);
                bank.schedule(now_ms, 8_000..30_000, Event::UnmatchedCharge);
            }
            Event::Refund { id, request, state } => {
                self.trace("refund", format_args!("{id} {request:?} ends: {state:?}"));
                bank.ledger.end_refund(id, &request, state);
                // A node that saw the refund succeed will not poll it again.
                bank.notify_reliably(now_ms, id);
            }
            Event::Webhook(webhook) => {
                if bank.is_down {
                    bank.retry_later(now_ms, webhook);
                    return;
                }
                let count = bank.nodes.len();
                let index = bank.rng.random_range(0..count);
                let node = bank.nodes[index];
                bank.in_flight += 1;
                drop(bank);
                tokio::spawn(self.clone().send(forward.clone(), node, webhook));
            }
            Event::OutageStart => {
                if !bank.is_healed {
                    bank.is_down = true;
                    bank.schedule(now_ms, 2_000..12_000, Event::OutageEnd);
                }
            }
            Event::OutageEnd => {
                bank.is_down = false;
                if !bank.is_healed {
                    bank.schedule(now_ms, 4_000..20_000, Event::OutageStart);
                }
            }
        }
    }

    fn trace(&self, kind: &str, detail: std::fmt::Arguments<'_>) {
        self.inner.trace.event(HOST, kind, detail);
    }

    fn bank(&self) -> MutexGuard<'_, ProviderState> {
        let bank = &self.inner.bank;
        bank.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl ProviderState {
    /// Schedules an event after a random delay.
    fn schedule(&mut self, now_ms: u64, delay_ms: std::ops::Range<u64>, event: Event) {
        let at_ms = now_ms + self.rng.random_range(delay_ms);
        self.sequence += 1;
        self.queue.insert((at_ms, self.sequence), event);
    }

    fn add_charge(&mut self, id: PaymentId, money: Money) {
        self.sequence += 1;
        self.ledger.add_charge(id, Charge::new(&format!("ch_{}", self.sequence), money));
    }

    fn count(&mut self, activity: Activity) {
        self.coverage.add(activity, 1);
    }
}

#[cfg(test)]
mod tests {
    use onsale_domain::command::Command;
    use onsale_engine::providers::Providers;
    use onsale_payments::signature::standard::{self, Headers};

    use super::*;

    /// If the first charge closed the payment and the leader then failed, the second charge would be missed, because a
    /// closed payment is never polled.
    #[test]
    fn nodes_close_a_payment_with_the_last_of_its_charges() {
        let id = PaymentId { event: 7, order: 1 };
        let mut ledger = ProviderLedger::default();
        ledger.expect_charges(id, 2, false);
        for number in 1..=2 {
            ledger.add_charge(id, Charge::new(&format!("ch_{number}"), Money::new("EUR", 500)));
        }
        let body = serde_json::to_vec(&ledger.status(id)).expect("JSON");
        let timestamp = (START_MS / 1_000).to_string();
        let headers = Headers {
            id: "news",
            timestamp: &timestamp,
            signature: &standard::sign(SECRET.as_bytes(), "news", &timestamp, &body),
        };
        let providers = Providers::from(&config());
        let provider = providers.find(HOST).expect("configured");
        let (_, commands) = provider.read_sandbox_webhook(headers, &body, START_MS).expect("valid");
        let open = commands.iter().filter_map(|command| match command {
            Command::RecordCharge { is_open, .. } => Some(*is_open),
            _ => None,
        });
        assert_eq!(open.collect::<Vec<_>>(), [true, false]);
    }
}
