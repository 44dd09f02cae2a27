//! "Customers also bought" recommendations for operators and partners, learned from the orders in the indexes.
//!
//! Buyers are pseudonymised with a key that is never stored or reused, and no result is based on only a few of them.

mod co_purchase;
mod shared;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use futures::future::BoxFuture;
use onsale_api::problem::Problem;
use onsale_core::ids::{BuyerId, PartnerId, SaleId};
use onsale_index::{Index, Kind, Query, QueryError, RowState};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use tokio::sync::Mutex;
use tokio::time::Instant;

pub(crate) use self::co_purchase::CoPurchases;
pub(crate) use self::shared::AlsoBought;
use crate::query::{self, Gathered, Queries};

const MODEL_TTL: Duration = Duration::from_secs(300);
/// Recommendations are based on at most this many of the newest orders.
const ORDERS_MAX: usize = 200_000;
const PAGE: usize = 1_000;

/// Identifies one partner's buyer. It cannot be linked to the buyer without the key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Pseudonym(pub u64);

impl Pseudonym {
    pub fn of(key: &[u8; 32], partner: PartnerId, buyer: BuyerId) -> Pseudonym {
        let hash = Sha256::new()
            .chain_update(key)
            .chain_update(partner.0.to_be_bytes())
            .chain_update(buyer.0.to_be_bytes())
            .finalize();
        Pseudonym(u64::from_be_bytes(std::array::from_fn(|at| hash[at])))
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Recommendation {
    pub event: SaleId,
    /// The overlap between the two events' buyers, from 0 to 1.
    pub likeness: f64,
}

/// Learns from purchases, and recommends related events.
pub(crate) trait Recommender: Send {
    fn learn(&mut self, buyer: Pseudonym, event: SaleId);
    /// Returns up to `limit` events, best first.
    fn recommend(&self, event: SaleId, limit: usize) -> Vec<Recommendation>;
}

/// A recommender trained on one scan of the index.
struct Model {
    at: Instant,
    recommender: Box<dyn Recommender>,
    orders: usize,
    sales_missing: usize,
}

/// A node's cache of trained models.
#[derive(Default)]
pub struct Recommendations {
    /// Keyed by organiser. The empty name stands for all events.
    models: Mutex<BTreeMap<String, Model>>,
    /// Whether to retrain more often while there are few orders.
    is_eager: bool,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Answer {
    pub recommendations: Vec<Recommendation>,
    /// The number of orders that the model was trained on.
    pub orders: usize,
    /// The number of sales that the training did not cover.
    pub sales_missing: usize,
    pub age: Duration,
}

impl Recommendations {
    /// Recommends events, retraining first if the model is stale. Concurrent callers wait for the same training.
    /// Only a training awaits the organiser's `purchases`.
    pub async fn of<E>(
        &self,
        organiser: &str,
        event: SaleId,
        limit: usize,
        purchases: BoxFuture<'_, Result<Purchases, E>>,
    ) -> Result<Answer, E> {
        let mut models = self.models.lock().await;
        models.retain(|_, model| {
            let age = model.at.elapsed();
            // A small model is cheap to train, so it lasts only two seconds plus 10 ms for each order.
            let eager_ttl = Duration::from_millis(2_000 + 10 * model.orders as u64);
            age < MODEL_TTL && (!self.is_eager || age < eager_ttl)
        });
        let model = match models.remove(organiser) {
            Some(model) => model,
            None => train(purchases.await?),
        };
        let answer = Answer {
            recommendations: model.recommender.recommend(event, limit),
            orders: model.orders,
            sales_missing: model.sales_missing,
            age: model.at.elapsed(),
        };
        models.insert(organiser.to_owned(), model);
        Ok(answer)
    }
}

/// The orders that a model is trained on.
#[derive(Default, Serialize, Deserialize)]
pub struct Purchases {
    /// The time, event ID and buyer's pseudonym of each order, oldest first.
    orders: VecDeque<(u64, u64, u64)>,
    sales_missing: usize,
}

/// Reads a group's purchases from the index of one of its replicas.
#[derive(Serialize, Deserialize)]
pub struct ReadPurchases {
    /// It is used for one training and never stored, so nobody can link a pseudonym to its buyer.
    pub pseudonym_key: [u8; 32],
}

impl query::Query for ReadPurchases {
    const NAME: &'static str = "events.read_purchases";
    type Part = Purchases;
}

impl Purchases {
    /// Collects the purchases of some events from their groups. Fails only if no group answers.
    pub async fn gather(queries: Queries<'_>, events: Vec<SaleId>) -> Result<Purchases, Problem> {
        let query = ReadPurchases { pseudonym_key: onsale_auth::secret::random().map_err(Problem::internal)? };
        let Gathered { parts, missing } = queries.ask(query, events).await?;
        if parts.is_empty() && !missing.is_empty() {
            return Err(missing.to_problem());
        }
        let mut purchases = Purchases::merge(parts);
        purchases.sales_missing += missing.events.len();
        Ok(purchases)
    }

    /// Reads the index page by page, so that other searches can run in between.
    pub async fn read(index: &Index, among: BTreeSet<SaleId>, key: &[u8; 32]) -> Result<Purchases, QueryError> {
        let (mut token, mut all) = (None, Purchases::default());
        loop {
            let page = index
                .search(Query {
                    kind: Kind::Orders,
                    states: vec![RowState::Paid],
                    among: Some(among.clone()),
                    newest: Some(ORDERS_MAX),
                    limit: PAGE,
                    page_token: token,
                    ..Query::default()
                })
                .await?;
            for row in &page.rows {
                all.orders.push_back((row.at_ms, row.sale.0, Pseudonym::of(key, row.partner, row.buyer).0));
            }
            all.keep_newest();
            all.sales_missing = page.sales_missing;
            token = page.next_page_token;
            if token.is_none() {
                return Ok(all);
            }
        }
    }

    /// Merges the purchases of several groups, which were read with the same key.
    fn merge(parts: Vec<Purchases>) -> Purchases {
        let mut all = Purchases::default();
        for mut part in parts {
            all.orders.append(&mut part.orders);
            all.orders.make_contiguous().sort_by_key(|(at_ms, event, _)| (*at_ms, *event));
            all.keep_newest();
            all.sales_missing = all.sales_missing.max(part.sales_missing);
        }
        all
    }

    fn keep_newest(&mut self) {
        let excess = self.orders.len().saturating_sub(ORDERS_MAX);
        self.orders.drain(..excess);
    }
}

fn train(Purchases { orders, sales_missing }: Purchases) -> Model {
    let mut recommender = Box::new(CoPurchases::default());
    for (_, event, buyer) in orders.iter().rev() {
        recommender.learn(Pseudonym(*buyer), SaleId(*event));
    }
    Model { at: Instant::now(), recommender, orders: orders.len(), sales_missing }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pseudonym_depends_on_key_and_partner() {
        let hash = |key, partner| Pseudonym::of(&[key; 32], PartnerId(partner), BuyerId(7));
        assert_eq!(hash(1, 1), hash(1, 1));
        assert_ne!(hash(1, 1), hash(2, 1));
        assert_ne!(hash(1, 1), hash(1, 2));
    }
}
