//! Fetches and decodes the replicas' raw snapshots of one sale (`onsale.log.v1.SaleSnapshot`), independently of the
//! domain's decoder.

use std::collections::HashMap;
use std::time::Duration;

use onsale_log::v1::{PricesChapter, SaleSnapshot};
use prost::Message as _;
use tokio::time::{Instant, sleep};

use crate::load::Run;
use crate::load::call::Id;
use crate::local::{LocalCluster, api};

const CONVERGE_TIMEOUT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The state of the sale on one node.
#[derive(Clone, Debug, Default)]
pub struct Replica {
    pub node: u64,
    pub applied_index: u64,
    pub revision: u64,
    pub digest: u64,
    /// The number of places that the sections' bitmaps and counters mark as sold.
    pub marked_sold: u64,
    pub orders: Vec<StoredOrder>,
}

/// An order as it is stored on a replica.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StoredOrder {
    pub order: Id,
    pub hold: Id,
    pub buyer: Id,
    /// Log time, Unix milliseconds.
    pub placed_at_ms: u64,
    /// The payment provider's reference.
    pub payment: String,
    pub cancelled: bool,
    pub seats: Vec<Run>,
    /// The amount paid in minor units, or `None` if the order has no price.
    pub total: Option<i64>,
}

#[derive(Debug, thiserror::Error)]
pub enum DumpError {
    #[error("cannot decode the snapshot of node {node}: {source}")]
    Envelope { node: u64, source: prost::DecodeError },
    #[error("the snapshot of node {node} is empty")]
    Empty { node: u64 },
    #[error("the sale is frozen on node {node}: {why}")]
    Frozen { node: u64, why: String },
    #[error("the orders of node {node} are corrupt at byte {at}")]
    Orders { node: u64, at: usize },
    #[error("the prices of node {node} are corrupt")]
    Prices { node: u64 },
}

/// Reads an event's replica from every node. Retries until all are at the same log index, because the last expiries and
/// leader changes may still be replicating.
pub async fn read_replicas(local: &LocalCluster, event: u64) -> anyhow::Result<Vec<Replica>> {
    let deadline = Instant::now() + CONVERGE_TIMEOUT;
    loop {
        let mut replicas = Vec::new();
        for node in local.nodes() {
            let (api, address, id) = (local.api(), node.http_address.clone(), node.id);
            let dump = api::run_blocking(move || api.dump(&address, id, event)).await?;
            replicas.push(read(id, &dump.bytes)?);
        }
        if replicas.is_sorted_by(|a, b| a.applied_index == b.applied_index) {
            return Ok(replicas);
        }
        anyhow::ensure!(
            Instant::now() < deadline,
            "cannot compare the replicas: they were never read at the same log index"
        );
        sleep(POLL_INTERVAL).await;
    }
}

pub fn read(node: u64, bytes: &[u8]) -> Result<Replica, DumpError> {
    let snapshot = SaleSnapshot::decode(bytes).map_err(|source| DumpError::Envelope { node, source })?;
    if let Some(frozen) = snapshot.frozen {
        return Err(DumpError::Frozen { node, why: frozen.why });
    }
    let contents = snapshot.contents.ok_or(DumpError::Empty { node })?;
    let ones = |plane: &[u8]| -> u64 { plane.iter().map(|b| u64::from(b.count_ones())).sum() };
    let marked_sold = contents.planes.iter().map(|plane| ones(&plane.sold) + u64::from(plane.sold_count)).sum();
    let mut reader = Reader { bytes: &contents.orders, at: 0 };
    let mut orders = Vec::new();
    while reader.at < reader.bytes.len() {
        let at = reader.at;
        let order = reader.order().ok_or(DumpError::Orders { node, at })?;
        orders.push(order);
    }
    let prices = snapshot.chapters.iter().find(|chapter| chapter.kind == PRICES);
    if let Some(prices) = prices {
        let totals = PricesChapter::decode(prices.body.clone()).ok();
        let totals = totals.and_then(|prices| read_totals(&prices.of_orders));
        let totals = totals.ok_or(DumpError::Prices { node })?;
        for order in &mut orders {
            order.total = totals.get(&order.order).copied();
        }
    }
    Ok(Replica {
        node,
        applied_index: snapshot.applied_index,
        revision: contents.revision,
        digest: contents.digest,
        marked_sold,
        orders,
    })
}

/// The `kind` of the snapshot chapter that contains the prices.
const PRICES: u32 = 6;

/// Returns each order's total. A record has the ID, version u32, at_ms u64, open rules u64, tax i64 and total i64,
/// followed by count-prefixed lists of tickets (10 bytes each) and discounts (11 bytes each).
fn read_totals(bytes: &[u8]) -> Option<HashMap<Id, i64>> {
    let mut reader = Reader { bytes, at: 0 };
    let mut totals = HashMap::new();
    while reader.at < bytes.len() {
        let order: Id = reader.array()?;
        reader.skip(4 + 8 + 8 + 8)?;
        totals.insert(order, i64::from_le_bytes(reader.array()?));
        let tickets = u16::from_le_bytes(reader.array()?);
        reader.skip(usize::from(tickets) * 10)?;
        let discounts = u32::from_le_bytes(reader.array()?);
        reader.skip(discounts as usize * 11)?;
    }
    Some(totals)
}

// The states of an order. Any other value is corrupt.
const PAID: u8 = 1;
const CANCELLED: u8 = 2;

struct Reader<'a> {
    bytes: &'a [u8],
    at: usize,
}

impl Reader<'_> {
    /// Reads an order: ID, hold ID, buyer, partner u32, channel u16, placed_at_ms u64, state u8, the payment reference
    /// with a u8 length, and the runs of seats.
    fn order(&mut self) -> Option<StoredOrder> {
        let order: Id = self.array()?;
        let hold: Id = self.array()?;
        let buyer: Id = self.array()?;
        self.skip(4 + 2)?;
        let placed_at_ms = u64::from_le_bytes(self.array()?);
        let state = self.array::<1>()?[0];
        let payment_len = usize::from(self.array::<1>()?[0]);
        let payment = self.bytes.get(self.at..self.at + payment_len)?;
        self.at += payment.len();
        let count = u16::from_le_bytes(self.array()?);
        let mut seats = Vec::with_capacity(count.into());
        for _ in 0..count {
            seats.push(Run {
                section: u16::from_le_bytes(self.array()?),
                count: u16::from_le_bytes(self.array()?),
                first: u32::from_le_bytes(self.array()?),
            });
        }
        matches!(state, PAID | CANCELLED).then_some(StoredOrder {
            order,
            hold,
            buyer,
            placed_at_ms,
            payment: String::from_utf8_lossy(payment).into_owned(),
            cancelled: state == CANCELLED,
            seats,
            total: None,
        })
    }

    fn array<const N: usize>(&mut self) -> Option<[u8; N]> {
        let bytes = self.bytes.get(self.at..self.at + N)?.try_into().ok()?;
        self.at += N;
        Some(bytes)
    }

    fn skip(&mut self, count: usize) -> Option<()> {
        self.bytes.get(self.at..self.at + count)?;
        self.at += count;
        Some(())
    }
}
