//! Which events are bought by those who bought this one: for partners' pages, from the orders in this node's
//! index. It knows buyers by a keyed hash whose key is made anew with each look and kept nowhere, and says
//! nothing that rests on a few of them. It decides nothing. Operators and partners' searches ask it.

mod co_purchase;
mod shared;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use domain::ids::{BuyerId, PartnerId, SaleId};
use index::{Index, Kind, Query, QueryFault, RowState};
use sha2::{Digest as _, Sha256};
use tokio::sync::Mutex;
use tokio::time::Instant;

pub use self::co_purchase::CoPurchases;
pub use self::shared::AlsoBought;

/// Learned anew when it is so old.
const FRESH: Duration = Duration::from_secs(300);
/// Recommendations are based on at most this many of the newest orders.
const ORDERS_MAX: usize = 200_000;
const PAGE: usize = 1_000;

/// A buyer of one partner, whom nobody finds again without the key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Pseudonym(pub u64);

impl Pseudonym {
    pub fn of(key: &[u8; 32], partner: PartnerId, buyer: BuyerId) -> Pseudonym {
        let hash = Sha256::new()
            .chain_update(key)
            .chain_update(partner.0.to_be_bytes())
            .chain_update(buyer.0.to_be_bytes())
            .finalize();
        let mut first = [0; 8];
        first.iter_mut().zip(hash).for_each(|(to, byte)| *to = byte);
        Pseudonym(u64::from_be_bytes(first))
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Recommendation {
    pub event: SaleId,
    /// From 0 to 1: how much of both events' buyers are the same.
    pub likeness: f64,
}

/// Learns who bought what, and says what goes with an event.
pub trait Recommender: Send {
    fn learn(&mut self, buyer: Pseudonym, event: SaleId);
    /// The best first, `most` at most.
    fn recommend(&self, event: SaleId, most: usize) -> Vec<Recommendation>;
}

/// What one look at the index taught.
struct Learned {
    at: Instant,
    from: Box<dyn Recommender>,
    orders: usize,
    sales_missing: usize,
}

/// Recommendations of a node.
#[derive(Default)]
pub struct Recommendations {
    /// By organiser. The empty name stands for all events.
    learned: Mutex<BTreeMap<String, Learned>>,
    /// Learns more often while there are few orders.
    is_eager: bool,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Answer {
    pub recommendations: Vec<Recommendation>,
    /// Orders that were looked at.
    pub orders: usize,
    /// Sales of this node that the index did not cover.
    pub sales_missing: usize,
    pub age: Duration,
}

impl Recommendations {
    /// Looks at the index when the last look is long ago; others who ask wait for the same look.
    pub async fn of(
        &self,
        event: SaleId,
        most: usize,
        index: &Index,
        key: &[u8; 32],
    ) -> Result<Answer, QueryFault> {
        self.within(("", None), event, most, index, key).await
    }

    /// Works like `of`, but learns only from the given events of one organiser.
    pub async fn within(
        &self,
        (organiser, events): (&str, Option<BTreeSet<SaleId>>),
        event: SaleId,
        most: usize,
        index: &Index,
        key: &[u8; 32],
    ) -> Result<Answer, QueryFault> {
        let mut learned = self.learned.lock().await;
        learned.retain(|_, of| {
            let by_size = Duration::from_millis(2_000 + 10 * of.orders as u64);
            of.at.elapsed()
                < if self.is_eager {
                    FRESH.min(by_size)
                } else {
                    FRESH
                }
        });
        let of = match learned.remove(organiser) {
            Some(of) => of,
            None => learn(index, events, key).await?,
        };
        let answer = Answer {
            recommendations: of.from.recommend(event, most),
            orders: of.orders,
            sales_missing: of.sales_missing,
            age: of.at.elapsed(),
        };
        learned.insert(organiser.to_owned(), of);
        Ok(answer)
    }
}

/// Page after page, so that searches of others come between.
async fn learn(
    index: &Index,
    among: Option<BTreeSet<SaleId>>,
    key: &[u8; 32],
) -> Result<Learned, QueryFault> {
    let mut learned = Learned {
        at: Instant::now(),
        from: Box::new(CoPurchases::default()),
        orders: 0,
        sales_missing: 0,
    };
    let (mut token, mut newest) = (None, VecDeque::new());
    loop {
        let page = index
            .search(Query {
                kind: Kind::Orders,
                states: vec![RowState::Paid],
                among: among.clone(),
                newest: Some(ORDERS_MAX),
                limit: PAGE,
                page_token: token,
                ..Query::default()
            })
            .await?;
        for row in &page.rows {
            let buyer = Pseudonym::of(key, row.partner, row.buyer);
            newest.push_front((buyer, row.sale));
        }
        newest.truncate(ORDERS_MAX);
        learned.sales_missing = page.sales_missing;
        token = page.next_page_token;
        if token.is_none() {
            break;
        }
    }
    learned.orders = newest.len();
    for (buyer, event) in newest {
        learned.from.learn(buyer, event);
    }
    Ok(learned)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_buyer_is_another_under_another_key_and_at_another_partner() {
        let of = |key, partner| Pseudonym::of(&[key; 32], PartnerId(partner), BuyerId(7));
        assert_eq!(of(1, 1), of(1, 1));
        assert_ne!(of(1, 1), of(2, 1));
        assert_ne!(of(1, 1), of(1, 2));
    }
}
