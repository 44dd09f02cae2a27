//! Index queries, their result pages and their errors.

use std::collections::BTreeSet;

use onsale_core::ids::{BuyerId, PartnerId, SaleId};

use super::row::{Row, RowState};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Kind {
    #[default]
    Orders,
    /// All holds, including those that became orders.
    Holds,
}

/// A search. A row must match every filter that is set.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Query {
    pub kind: Kind,
    pub event: Option<SaleId>,
    /// The events that the caller may see. `None` allows all.
    pub among: Option<BTreeSet<SaleId>>,
    pub partner: Option<PartnerId>,
    pub buyer: Option<BuyerId>,
    /// An empty list matches every state.
    pub states: Vec<RowState>,
    /// An order ID or a hold ID.
    pub id: Option<u128>,
    /// The inclusive lower bound on [`Row::at_ms`].
    pub from_ms: Option<u64>,
    /// The exclusive upper bound.
    pub to_ms: Option<u64>,
    /// Skips all but roughly this many of the newest rows. Only the first page needs it.
    pub newest: Option<usize>,
    /// The page size, up to 1,000. 0 selects the default of 100.
    pub limit: usize,
    /// The `next_page_token` of the previous page.
    pub page_token: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Page {
    /// The matching rows, oldest first.
    pub rows: Vec<Row>,
    /// Set if there may be more rows. A short or empty page can have a token if the search reached its scan limit.
    pub next_page_token: Option<String>,
    /// The number of this node's sales that are not currently indexed. At least 1 while heavy load delays indexing.
    pub sales_missing: usize,
}

#[derive(Debug, thiserror::Error)]
pub enum QueryError {
    #[error("too many searches are waiting; try again")]
    Busy,
    #[error("the search index has stopped")]
    Stopped,
    #[error("the search index is unavailable, and its node tries to rebuild it every 30 seconds. Try again later")]
    Unavailable,
    #[error("the page token is not valid. Use one from an earlier response")]
    PageToken,
}

pub(super) const LIMIT_DEFAULT: usize = 100;
pub(super) const LIMIT_MAX: usize = 1_000;

impl Query {
    pub(super) fn matches_except_state(&self, row: &Row) -> bool {
        let allowed = self.among.as_ref();
        (self.kind == Kind::Holds || row.order.is_some())
            && self.event.is_none_or(|event| event == row.sale)
            && allowed.is_none_or(|sales| sales.contains(&row.sale))
            && self.partner.is_none_or(|partner| partner == row.partner)
            && self.buyer.is_none_or(|buyer| buyer == row.buyer)
            && self.from_ms.is_none_or(|from| from <= row.at_ms)
            && self.to_ms.is_none_or(|to| row.at_ms < to)
            && self.id.is_none_or(|id| {
                row.order.is_some_and(|order| order.0 == id) || self.kind == Kind::Holds && row.hold.0 == id
            })
    }

    pub(super) fn matches_state(&self, row: &Row) -> bool {
        self.states.is_empty() || self.states.contains(&row.state)
    }

    /// Fails unless the page token is absent or well formed.
    pub fn check_page_token(&self) -> Result<(), QueryError> {
        let is_valid = self.page_token.as_deref().is_none_or(|it| crate::search::parse_token(it).is_some());
        if is_valid { Ok(()) } else { Err(QueryError::PageToken) }
    }

    /// Returns the most rows of a page.
    pub fn limit(&self) -> usize {
        match self.limit {
            0 => LIMIT_DEFAULT,
            limit => limit.min(LIMIT_MAX),
        }
    }
}
