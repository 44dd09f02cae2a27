//! Finds the positions of the orders that match a search, in the events of one group.
//!
//! An archived event is loaded only if its filter accepts the search.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

use onsale_actors::SaleHandle;
use onsale_admin::event_facts::PAGE_SIZE;
use onsale_admin::order_scope::OrderScope;
use onsale_admin::routes::Routes;
use onsale_api::call::{Answer, Refusal};
use onsale_api::problem::Reason;
use onsale_api::reports::Filter;
use onsale_core::ids::SaleId;
use onsale_core::order::OrderState;
use onsale_core::venue::SectionPlan;
use onsale_domain::Sale;
use onsale_domain::customers::Viewer;
use onsale_engine::archive::ArchiveSummary;
use onsale_engine::archive::order_filter::OrderQuery;
use onsale_engine::query::{Freshness, Query, Share, SortedPage, wire};
use onsale_reports::order_search::{self, OrderSearch};
use onsale_reports::order_terms::{BLOCK_SIZE, OrderTerms};
use serde::{Deserialize, Serialize};

use crate::BoxOfficeAdmin;

/// A call ends after scanning this many orders, whether or not they match.
const SCANNED_PER_CALL: u32 = 500_000;
/// The orders scanned in one read. Most orders do not match a search, and are cheap to skip.
const SCANNED_PER_READ: u32 = 8 * PAGE_SIZE;
/// Replaces `SCANNED_PER_READ` for a search that has to decrypt personal data, which is slower.
const DECRYPTED_PER_READ: u32 = PAGE_SIZE / 4;
/// In a search, loading an archived event counts as scanning this many orders.
const SCANNED_PER_LOAD: u32 = 10_000;

pub(super) fn routes(routes: &mut Routes<'_, BoxOfficeAdmin>) {
    routes.add_query(BoxOfficeAdmin::find_listed_orders);
    routes.add_query(BoxOfficeAdmin::reach_events);
}

/// A place in the list of all orders: before an event's orders whose numbers are `below`. The newest come first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Position {
    event: Reverse<u64>,
    below: Reverse<u32>,
}

impl Position {
    pub fn new(event: SaleId, below: u32) -> Position {
        Position { event: Reverse(event.0), below: Reverse(below) }
    }

    pub fn start_of(event: SaleId) -> Position {
        Position::new(event, u32::MAX)
    }

    pub fn event(self) -> SaleId {
        SaleId(self.event.0)
    }

    pub fn below(self) -> u32 {
        self.below.0
    }

    /// Returns the zero-based number of the order that follows.
    pub fn order(self) -> u32 {
        self.below().saturating_sub(1)
    }
}

/// What a list does about an event that cannot be read.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Unavailable {
    LeaveOut,
    Refuse,
}

/// A [`Filter`] as it travels between nodes.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct SentFilter {
    words: String,
    is_cancelled: Option<bool>,
    partner: Option<u32>,
    placed_ms: Range<u64>,
}

impl From<Filter> for SentFilter {
    fn from(Filter { words, state, partner, placed_ms }: Filter) -> SentFilter {
        SentFilter { words, is_cancelled: state.map(|it| it == OrderState::Cancelled), partner, placed_ms }
    }
}

impl From<SentFilter> for Filter {
    fn from(SentFilter { words, is_cancelled, partner, placed_ms }: SentFilter) -> Filter {
        let state = is_cancelled.map(|it| if it { OrderState::Cancelled } else { OrderState::Paid });
        Filter { words, state, partner, placed_ms }
    }
}

impl SentFilter {
    pub fn has_words(&self) -> bool {
        !self.words.trim().is_empty()
    }
}

/// The orders that a caller wants and may see.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Criteria {
    pub filter: SentFilter,
    /// Whether personal data is masked, because the caller lacks the permission to read it.
    pub is_masked: bool,
    pub is_one_event: bool,
    #[serde(with = "wire::stored")]
    pub viewer: Option<Viewer>,
    pub unavailable: Unavailable,
}

#[derive(Serialize, Deserialize)]
pub(super) struct FindOrders {
    pub criteria: Criteria,
    pub from: Position,
    pub limit: usize,
}

#[derive(Default, Serialize, Deserialize)]
pub(super) struct Found {
    pub page: SortedPage<Position, ()>,
    pub scanned: u32,
}

impl Query for FindOrders {
    const NAME: &'static str = "box_office.find_listed_orders";
    type Part = Found;
}

impl Found {
    fn is_complete(&self, query: &FindOrders) -> bool {
        self.page.rows.len() >= query.limit || self.scanned >= SCANNED_PER_CALL
    }
}

/// Fails unless every event can be read. It loads no archived event.
#[derive(Serialize, Deserialize)]
pub(super) struct ReachEvents {
    /// Whether the reads will be recorded in the audit log, for which each group needs a quorum.
    pub is_audited: bool,
}

impl Query for ReachEvents {
    const NAME: &'static str = "box_office.reach_events";
    type Part = ();

    fn freshness(&self) -> Freshness {
        if self.is_audited { Freshness::Latest } else { Freshness::Any }
    }
}

impl BoxOfficeAdmin {
    async fn reach_events(&self, _: &ReachEvents, share: &Share) -> Answer<()> {
        for replica in &share.events {
            if !replica.is_archived() {
                self.node.read(replica, |_, _| ()).await?;
            }
        }
        Ok(())
    }

    async fn find_listed_orders(&self, query: &FindOrders, share: &Share) -> Answer<Found> {
        let Criteria { filter, is_masked, is_one_event, unavailable, .. } = &query.criteria;
        let terms = Arc::new(OrderQuery::new(&filter.words, filter.placed_ms.clone(), !is_masked));
        let excluded = if *is_one_event { BTreeSet::new() } else { self.finished_without_match(share, &terms) };
        let mut found = Found::default();
        for replica in share.events.iter().rev() {
            let from = query.from.max(Position::start_of(replica.id()));
            if found.is_complete(query) {
                found.page.next = Some(from);
                break;
            }
            if excluded.contains(&replica.id()) {
                continue;
            }
            match check_archived(replica, &terms).await {
                Some(false) if !is_one_event => continue,
                Some(_) if filter.has_words() => found.scanned += SCANNED_PER_LOAD,
                _ => {}
            }
            match self.scan_event(query, replica, from.below(), &mut found).await {
                Ok(0) => {}
                Ok(below) => {
                    found.page.next = Some(Position::new(replica.id(), below));
                    break;
                }
                Err(Refusal::Problem(it)) if it.is(Reason::SaleFrozen) && *unavailable == Unavailable::LeaveOut => {
                    share.skip(replica.id());
                }
                Err(refusal) => return Err(refusal),
            }
        }
        Ok(found)
    }

    /// Returns the finished events whose filters rule a match out.
    fn finished_without_match(&self, share: &Share, terms: &OrderQuery) -> BTreeSet<SaleId> {
        let summaries = {
            let index = self.node.event_index();
            Vec::from_iter(share.events.iter().flat_map(|replica| index.page(None, replica.id(), 1)))
        };
        summaries.into_iter().filter_map(|(id, summary)| (!summary?.orders.may_match(terms)).then_some(id)).collect()
    }

    /// Adds an event's matches among the orders `below` a number. Returns the number below which none was scanned.
    async fn scan_event(&self, query: &FindOrders, replica: &SaleHandle, below: u32, found: &mut Found) -> Answer<u32> {
        let Some((search, orders)) = self.prepare_search(&query.criteria, replica.id()).await? else { return Ok(0) };
        let (scope, mut from) = (query.criteria.viewer.map(OrderScope::from), below.min(orders));
        // It reads at least once, so that the scan advances.
        while from > 0 {
            let (search, wanted) = (Arc::clone(&search), query.limit.saturating_sub(found.page.rows.len()));
            // Scan one page backwards. The page is bounded, because the read blocks the sale's actor.
            let page = self.node.read(replica, move |sale, _| {
                let (mut numbers, mut below, mut scanned) = (Vec::new(), from, 0);
                let page_size = if search.decrypts(sale) { DECRYPTED_PER_READ } else { SCANNED_PER_READ };
                let is_hidden = |number: u32| {
                    scope.is_some_and(|scope| sale.nth_order(number).is_some_and(|id| scope.hides_lease(sale, id)))
                };
                while below > 0 && scanned < page_size && numbers.len() < wanted {
                    let next = search.next_below(below);
                    numbers.extend(next.filter(|number| search.matches(sale, *number) && !is_hidden(*number)));
                    below = next.unwrap_or(0);
                    scanned += 1;
                }
                (numbers, below, scanned)
            });
            let (numbers, below, scanned) = page.await?;
            found.page.rows.extend(numbers.into_iter().map(|number| (Position::new(replica.id(), number + 1), ())));
            found.scanned += scanned;
            from = below;
            if found.is_complete(query) {
                break;
            }
        }
        Ok(from)
    }

    /// Returns the search as it applies to an event, and the number of its orders. Returns `None` if none can match.
    async fn prepare_search(&self, criteria: &Criteria, event_id: SaleId) -> Answer<Option<(Arc<OrderSearch>, u32)>> {
        let (replica, mut event) = self.node.event_facts(event_id).await?;
        if event.orders == 0 {
            return Ok(None);
        }
        let mut filter = Filter::from(criteria.filter.clone());
        // Restrict the filter to the caller's own partner, if the caller is confined to one.
        if let Some(own) = self.node.confined_to(criteria.viewer.map(OrderScope::from), Some(event_id)).await?
            && *filter.partner.get_or_insert(own.0) != own.0
        {
            return Ok(None);
        }
        // A search of all events does not load every hall's plan for a name. Days and slots are standing sections.
        let has_standing =
            |sale: &Sale, _: u64| sale.venue().sections.iter().any(|it| matches!(it, SectionPlan::General { .. }));
        let may_name_section = order_search::may_name_section(&filter.words)
            && (criteria.is_one_event || self.node.read(&replica, has_standing).await?);
        if filter.may_name_seats() || may_name_section {
            event = self.node.with_plan(&replica, event).await?;
        }
        // The master key is needed only to search personal data, which a masked caller may not do.
        let master = if criteria.is_masked || !criteria.filter.has_words() {
            None
        } else {
            self.node.event_master_key(&replica).await?
        };
        let map = Arc::clone(&event.map);
        // An archived event would be loaded once more for its terms, which costs more than a scan.
        let terms = if criteria.filter.has_words() && event.orders >= BLOCK_SIZE && !replica.is_archived() {
            self.node.summary(&replica, OrderTerms::default()).await?
        } else {
            Arc::default()
        };
        let prepare = move |sale: &Sale, now_ms| {
            OrderSearch::new(filter, event_id, &map, master, sale, now_ms).narrowed(&terms, sale)
        };
        Ok(Some((Arc::new(self.node.read(&replica, prepare).await?), event.orders)))
    }
}

/// Returns whether an event may match, or `None` unless it is archived. Not every archived event is finished.
async fn check_archived(replica: &SaleHandle, terms: &Arc<OrderQuery>) -> Option<bool> {
    if !replica.is_archived() {
        return None;
    }
    let terms = Arc::clone(terms);
    let check = move |it: &ArchiveSummary| Some(it.business().is_none_or(|it| it.orders.may_match(&terms)));
    replica.read_or_cached(|_, _| true, check).await.ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn positions_sort_newest_first() {
        let at = |event, below| Position::new(SaleId(event), below);
        let sorted =
            [Position::start_of(SaleId(u64::MAX)), Position::start_of(SaleId(9)), at(9, 2), at(9, 1), at(8, 5)];
        assert!(sorted.is_sorted());
        assert_eq!(at(9, 2).order(), 1);
    }
}
