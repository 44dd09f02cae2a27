//! Reads a sale for its reports, from this node's replica. Each look takes a few hundred orders, so selling goes on between.

use std::sync::Arc;

use actors::SaleHandle;
use cluster::map::SaleEntry;
use domain::ids::IdempotencyKey;
use domain::order::OrderState;
use onsale_api::operation::{Answer, Operator, Refusal};
use onsale_api::problem::{Problem, Reason};
use onsale_api::reports::Report;
use onsale_api::requests::{Period, ReportQuery};
use onsale_api::responses::SeatSales;
use onsale_api::text::moment_text;
use onsale_reports::tallies::{self, Tally};
use onsale_reports::{
    About, Cell, Column, EventFacts, Kind, OrderFacts, Row, Table, section_counts,
};
use serde_json::json;

use crate::Admin;
use crate::erased::apart;

/// The orders of one look.
pub(crate) const LOOKED_AT: u32 = 500;
const EARLIER_EVENTS: usize = 3;
const RUNS_MAX: usize = 250_000;

static SETTLEMENT: [Column; 8] = [
    Column::new("account", Kind::Text),
    Column::summed("before", Kind::Money),
    Column::summed("sold", Kind::Money),
    Column::summed("returned", Kind::Money),
    Column::summed("transferred", Kind::Money),
    Column::summed("owed", Kind::Money),
    Column::new("currency", Kind::Text),
    Column::new("name", Kind::Text),
];

impl Admin {
    pub async fn event_report(
        &self,
        by: &Operator,
        event_id: u64,
        report: Report,
        query: ReportQuery,
    ) -> Answer<Table> {
        if query.until.is_some() && report != Report::Settlement {
            let why = "until: applies only to the settlement. Use /v1/reports/accounting for the sales of a period";
            return Err(Problem::bad_request(why).into());
        }
        let (replica, event) = self.event_facts(event_id).await?;
        let event = self.with_plan(&replica, event).await?;
        let mut about = self.about(json!(report).as_str().unwrap_or_default(), Some(&event));
        let mut tally: Box<dyn Tally> = match report {
            Report::Sales => Box::new(tallies::Sales::by(query.step)),
            Report::Channels => Box::<tallies::Channels>::default(),
            Report::Sections => Box::new(tallies::Sections::new(
                self.look(&replica, |sale, _| section_counts(sale)).await?,
            )),
            Report::Prices => Box::<tallies::Prices>::default(),
            Report::Pace => Box::<tallies::Pace>::default(),
            Report::Funnel => Box::<tallies::Funnel>::default(),
            Report::Heat => Box::<tallies::Heat>::default(),
            Report::Refunds => Box::<tallies::Refunds>::default(),
            Report::Entries => Box::<tallies::Entries>::default(),
            Report::Settlement => {
                return Ok(Table::new(
                    about,
                    &SETTLEMENT,
                    self.settlement_rows(event_id, query.until).await?,
                ));
            }
        };
        let others = match report {
            Report::Pace => self.compared(by, event_id, query.compared()?)?,
            _ => Vec::new(),
        };
        let mut rows = self.tally(&replica, &event, tally.as_mut()).await?;
        for other in others {
            match self.event_facts_if_here(other).await? {
                Some((replica, other)) => {
                    rows.extend(self.tally(&replica, &other, tally.as_mut()).await?)
                }
                None => about.events_elsewhere += 1,
            }
        }
        Ok(Table::new(about, tally.columns(), rows))
    }

    pub async fn returning_buyers(&self, by: &Operator) -> Answer<Table> {
        // A secret of the cluster that is no event's, so that all nodes give the same pseudonyms.
        let mut buyers = tallies::ReturningBuyers::new(self.seed(0, IdempotencyKey(0)).await?.0);
        let mut about = self.about("returning-buyers", None);
        for event in self.events_known_to(by) {
            match self.event_facts_if_here(event.sale_id).await? {
                Some((replica, event)) => drop(self.tally(&replica, &event, &mut buyers).await?),
                None => about.events_elsewhere += 1,
            }
        }
        let columns = buyers.columns();
        Ok(apart(move || Table::new(about, columns, buyers.into_rows())).await?)
    }

    pub async fn seat_sales(&self, event_id: u64) -> Answer<SeatSales> {
        let (replica, event) = self.event_facts(event_id).await?;
        let mut runs = Vec::new();
        for first in (0..event.orders).step_by(LOOKED_AT as usize) {
            let numbers = first..event.orders.min(first + LOOKED_AT);
            let orders = self.look(&replica, |sale, _| {
                numbers
                    .filter_map(|number| sale.order(sale.nth_order(number)?))
                    .collect::<Vec<_>>()
            });
            for order in orders
                .await?
                .into_iter()
                .filter(|order| order.state == OrderState::Paid)
            {
                let sold = order.seats.as_slice().iter();
                runs.extend(sold.map(|run| {
                    [
                        run.section.into(),
                        run.first.into(),
                        run.count.into(),
                        order.channel.0.into(),
                        order.placed_at_ms,
                    ]
                }));
            }
            if runs.len() > RUNS_MAX {
                break;
            }
        }
        let is_whole = runs.len() <= RUNS_MAX;
        runs.truncate(RUNS_MAX);
        Ok(SeatSales {
            revision: event.revision,
            runs,
            is_whole,
        })
    }

    pub(crate) fn about(&self, report: &str, event: Option<&EventFacts>) -> About {
        About {
            report: report.into(),
            event: event.map(|event| event.name.clone()).unwrap_or_default(),
            zone: event
                .map(|event| event.zone.name().into())
                .unwrap_or_default(),
            starts_at: event
                .and_then(EventFacts::start)
                .map(|start| start.to_string())
                .unwrap_or_default(),
            revision: event.map(|event| event.revision),
            made_at: moment_text(self.now_ms()),
            ..About::default()
        }
    }

    /// Returns the facts without the plan, which is costly to unpack.
    pub(crate) async fn event_facts(&self, event_id: u64) -> Answer<(SaleHandle, EventFacts)> {
        let (replica, entry, map) = (
            self.replica(event_id)?,
            self.entry(event_id)?,
            self.parts.cluster.map(),
        );
        let described = EventFacts {
            event_id,
            name: entry.name,
            starts_at_ms: entry.starts_at_ms,
            zone: self.zone(event_id),
            partners: Arc::new(
                map.partners
                    .values()
                    .map(|partner| (partner.id, partner.name.clone()))
                    .collect(),
            ),
            ..EventFacts::default()
        };
        let event = self
            .look(&replica, |sale, _| described.with_sale(sale))
            .await?;
        Ok((replica, event))
    }

    /// Returns `None` for an event that only another node can read.
    pub(crate) async fn event_facts_if_here(
        &self,
        event_id: u64,
    ) -> Answer<Option<(SaleHandle, EventFacts)>> {
        match self.event_facts(event_id).await {
            Err(Refusal::Elsewhere { .. }) => Ok(None),
            Err(Refusal::Problem(problem)) if problem.reason == "NO_LEADER" => Ok(None),
            read => read.map(Some),
        }
    }

    pub(crate) async fn with_plan(
        &self,
        replica: &SaleHandle,
        event: EventFacts,
    ) -> Answer<EventFacts> {
        Ok(EventFacts {
            map: self.seat_names(replica).await?,
            ..event
        })
    }

    async fn tally(
        &self,
        replica: &SaleHandle,
        event: &EventFacts,
        tally: &mut dyn Tally,
    ) -> Answer<Vec<Row>> {
        for first in (0..event.orders).step_by(LOOKED_AT as usize) {
            let numbers = first..event.orders.min(first + LOOKED_AT);
            let orders = self.look(replica, |sale, _| {
                numbers
                    .filter_map(|number| OrderFacts::of(sale, number))
                    .collect::<Vec<_>>()
            });
            orders
                .await?
                .iter()
                .for_each(|order| tally.add(event, order));
        }
        Ok(tally.rows(event))
    }

    /// Returns the events beside which one's pace is shown.
    fn compared(
        &self,
        by: &Operator,
        event_id: u64,
        named: Option<Vec<u64>>,
    ) -> Result<Vec<u64>, Problem> {
        let with_start = |event_id| {
            let event = self
                .entry(event_id)
                .ok()
                .filter(|event| by.knows(&event.organiser));
            let event = event.ok_or_else(|| Problem::unknown_event(event_id))?;
            let why = || {
                format!(
                    "the pace report counts the weeks before an event, but {:?} has no \
                     start time. Set one first",
                    event.name
                )
            };
            if event.starts_at_ms == 0 {
                return Err(Problem::new(Reason::Conflict, why()));
            }
            Ok(event)
        };
        let this = with_start(event_id)?;
        if let Some(named) = named {
            return named
                .into_iter()
                .filter(|other| *other != event_id)
                .map(|other| Ok(with_start(other)?.sale_id))
                .collect();
        }
        let is_earlier = |other: &SaleEntry| {
            (&other.organiser, &other.venue, other.test_mode)
                == (&this.organiser, &this.venue, this.test_mode)
                && other.starts_at_ms != 0
                && other.starts_at_ms < this.starts_at_ms
        };
        let mut earlier: Vec<_> = self
            .events_known_to(by)
            .into_iter()
            .filter(is_earlier)
            .collect();
        earlier.sort_by_key(|event| std::cmp::Reverse(event.starts_at_ms));
        Ok(earlier
            .iter()
            .take(EARLIER_EVENTS)
            .map(|event| event.sale_id)
            .collect())
    }

    /// Returns a period, as `/books/settlement` has it.
    async fn settlement_rows(&self, event_id: u64, until: Option<String>) -> Answer<Vec<Row>> {
        let period = Period { from: None, until };
        let accounts = self.settlement(event_id, period).await?["accounts"].take();
        let rows = accounts.as_array().into_iter().flatten().map(|party| {
            let currency = prices::Currency::of(party["currency"].as_str().unwrap_or_default());
            let decimals = currency.map_or(0, |currency| currency.exponent as u8);
            let cells = SETTLEMENT
                .iter()
                .map(|column| match party[&*column.name].as_i64() {
                    Some(minor) => Cell::Money(minor, decimals),
                    None => Cell::text(party[&*column.name].as_str().unwrap_or_default()),
                });
            cells.collect()
        });
        Ok(rows.collect())
    }
}
