//! Walks through the orders of one event or of all, the newest event and its newest order first. It reads the sales
//! themselves, not the index: names and tickets are there, and so is an order of a moment ago.

use std::sync::Arc;

use actors::SaleHandle;
use domain::vault::Reading;
use onsale_api::operation::{Answer, Operator};
use onsale_api::problem::{Problem, Reason};
use onsale_api::reports::Filter;
use onsale_auth::role::Right;
use onsale_reports::lists::List;
use onsale_reports::order_search::OrderSearch;
use onsale_reports::{About, EventFacts, OrderFacts, Row};

use crate::Admin;
use crate::money::reports::LOOKED_AT;
use crate::order_scope::OrderScope;

/// One step of a walk ends after so many orders, whether they match or not.
const TRIED_MAX: u32 = 2_000_000;
/// The orders that one look tries: most of a search does not match, and costs little.
const TRIED_AT_ONCE: u32 = 8 * LOOKED_AT;
const DECRYPTED_AT_ONCE: u32 = LOOKED_AT / 4;

pub struct OrderWalk {
    admin: Arc<Admin>,
    pub list: List,
    pub about: About,
    filter: Filter,
    is_masked: bool,
    scope: Option<OrderScope>,
    /// The events that are not begun, each with the number below which it begins. The next is the last.
    events: Vec<(u64, u32)>,
    at: Option<Begun>,
}

struct Begun {
    replica: SaleHandle,
    event: EventFacts,
    needle: Arc<OrderSearch>,
    below: u32,
    /// The log has it that personal data of this event is shown.
    is_noted: bool,
}

impl Admin {
    /// Begins a walk, or goes on where `OrderWalk::position` stood.
    pub async fn walk_orders(
        self: Arc<Self>,
        by: &Operator,
        (list, filter): (List, Filter),
        event: Option<u64>,
        start: Option<(u64, u32)>,
    ) -> Answer<OrderWalk> {
        let (about, mut events) = match event {
            Some(event_id) => {
                if let Some(own) = &by.organiser {
                    self.must_be_of(event_id, own)?;
                }
                (
                    self.about(list.name(), Some(&self.event_facts(event_id).await?.1)),
                    vec![event_id],
                )
            }
            None => {
                let known = self
                    .events_known_to(by)
                    .into_iter()
                    .rev()
                    .map(|event| event.sale_id);
                let (here, elsewhere): (Vec<_>, Vec<_>) =
                    known.partition(|event_id| self.replica(*event_id).is_ok());
                (
                    About {
                        events_elsewhere: elsewhere.len(),
                        ..self.about(list.name(), None)
                    },
                    here,
                )
            }
        };
        let (first, below) = start.unwrap_or((u64::MAX, u32::MAX));
        events.retain(|event_id| *event_id <= first);
        let events = events
            .into_iter()
            .map(|event_id| (event_id, if event_id == first { below } else { u32::MAX }));
        Ok(OrderWalk {
            scope: self.order_scope(by),
            admin: self,
            list,
            about,
            filter,
            is_masked: !by.role.may(Right::ReadPersonal),
            events: events.collect(),
            at: None,
        })
    }
}

impl OrderWalk {
    /// Returns where the walk goes on; `None` at its end.
    pub fn position(&self) -> Option<(u64, u32)> {
        let begun = self.at.as_ref().map(|at| (at.event.event_id, at.below));
        begun.or(self.events.last().copied())
    }

    /// Returns the rows of the next orders that match, `most` of them at most.
    pub async fn step(&mut self, mut most: usize) -> Answer<Vec<Row>> {
        let (mut rows, mut tried) = (Vec::new(), 0);
        while most > 0 && tried < TRIED_MAX {
            let mut at = match self.at.take() {
                Some(at) => at,
                None => match self.events.pop() {
                    Some((event_id, below)) => self.begin(event_id, below).await?,
                    None => break,
                },
            };
            let (needle, from, scope) = (Arc::clone(&at.needle), at.below, self.scope);
            let looked = self.admin.look(&at.replica, move |sale, _| {
                let (mut found, mut below) = (Vec::new(), from);
                let at_once = if needle.decrypts(sale) {
                    DECRYPTED_AT_ONCE
                } else {
                    TRIED_AT_ONCE
                };
                while below > from.saturating_sub(at_once)
                    && found.len() < most.min(LOOKED_AT as usize)
                {
                    below -= 1;
                    found.extend(
                        needle
                            .finds(sale, below)
                            .then(|| OrderFacts::of(sale, below))
                            .flatten()
                            .filter(|facts| {
                                !scope.is_some_and(|scope| scope.hides_lease(sale, facts.order.id))
                            }),
                    );
                }
                (found, below)
            });
            let (mut found, below) = looked.await?;
            let event_id = at.event.event_id;
            let sight = self.admin.sight(event_id).masked_if(self.is_masked);
            for order in &mut found {
                if order.open(&sight).map_err(Problem::rejected)? && !self.is_masked && !at.is_noted
                {
                    self.admin.note_reading(event_id, Reading::List).await?;
                    at.is_noted = true;
                }
            }
            if !found.is_empty() && at.event.map.sections.is_empty() {
                at.event = self.admin.with_plan(&at.replica, at.event).await?;
            }
            found
                .iter()
                .for_each(|order| self.list.add_rows(&mut rows, &at.event, order));
            (most, tried) = (most - found.len(), tried + (from - below));
            self.at = (below > 0).then_some(Begun { below, ..at });
        }
        Ok(rows)
    }

    async fn begin(&self, event_id: u64, mut below: u32) -> Answer<Begun> {
        let moved = || {
            Problem::new(
                Reason::NotReady,
                format!("event {event_id} has just moved off this node. Try again"),
            )
        };
        let (replica, mut event) = self
            .admin
            .event_facts_if_here(event_id)
            .await?
            .ok_or_else(moved)?;
        if self.filter.may_name_seats() && event.orders > 0 {
            event = self.admin.with_plan(&replica, event).await?;
        }
        let master = if self.is_masked || self.filter.words.trim().is_empty() {
            None
        } else {
            self.admin.master_of(&replica).await?
        };
        let (mut filter, map) = (self.filter.clone(), Arc::clone(&event.map));
        if let Some(own) = self.admin.confined_to(self.scope, Some(event_id)).await?
            && *filter.partner.get_or_insert(own.0) != own.0
        {
            // The caller asks for another partner's orders, so none can match.
            below = 0;
        }
        let needle = self
            .admin
            .look(&replica, move |sale, now_ms| {
                OrderSearch::new(filter, (event_id, &map), master, sale, now_ms)
            })
            .await?;
        Ok(Begun {
            replica,
            below: below.min(event.orders),
            event,
            needle: Arc::new(needle),
            is_noted: false,
        })
    }
}
