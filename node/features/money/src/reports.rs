//! Builds the reports about one event. Orders are read a page at a time, so that selling continues in between.

use std::collections::BTreeMap;

use futures::FutureExt as _;
use onsale_actors::SaleHandle;
use onsale_admin::event_facts::PAGE_SIZE;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Caller};
use onsale_api::operation::Reply;
use onsale_api::operations::money::reports::{GetEntryReport, GetEventReport, GetSeatSales};
use onsale_api::problem::{Problem, Reason};
use onsale_api::reports::Report;
use onsale_api::requests::{Period, ReportQuery};
use onsale_api::responses::SeatSales;
use onsale_api::table::{Cell, Column, Kind, Row, Table};
use onsale_core::ids::SaleId;
use onsale_core::order::OrderState;
use onsale_engine::query::{Freshness, Query, Share};
use onsale_map::SaleEntry;
use onsale_reports::tallies::{self, Tally, WeeklySales};
use onsale_reports::{EventFacts, OrderFacts, section_counts};
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::MoneyAdmin;
use crate::till::events::read_share;

const DEFAULT_COMPARED_EVENTS: usize = 3;
const SEAT_RUNS_MAX: usize = 250_000;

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

pub(crate) fn routes(routes: &mut Routes<'_, MoneyAdmin>) {
    routes.add(MoneyAdmin::get_event_report);
    routes.add(MoneyAdmin::get_entry_report);
    routes.add(MoneyAdmin::get_seat_sales);
    routes.add_query(MoneyAdmin::pace_in_group);
}

/// Returns the weekly sales of the events with which the pace report compares an event.
#[derive(Serialize, Deserialize)]
struct ListPace {}

#[derive(Serialize, Deserialize)]
struct EventPace {
    event_id: u64,
    sellable: u32,
    weeks: WeeklySales,
}

impl Query for ListPace {
    const NAME: &'static str = "money.pace";
    type Part = Vec<EventPace>;

    fn freshness(&self) -> Freshness {
        Freshness::PreferLatest
    }
}

impl MoneyAdmin {
    async fn get_event_report(
        &self,
        call: &Call,
        GetEventReport { event_id, report, query }: GetEventReport,
    ) -> Answer<Reply> {
        let report: Report = serde_json::from_value(report.into())
            .map_err(|unknown| Problem::new(Reason::UnknownPath, format!("report: {unknown}")))?;
        let request = self.node.admit_table(call, query.format)?;
        request.reply(self.event_report(&call.caller, event_id, report, query).await?)
    }

    async fn get_entry_report(&self, call: &Call, GetEntryReport { event_id, query }: GetEntryReport) -> Answer<Reply> {
        let request = self.node.admit_table(call, query.format)?;
        request.reply(self.event_report(&call.caller, event_id, Report::Entries, query).await?)
    }

    async fn event_report(
        &self,
        caller: &Caller,
        event_id: SaleId,
        report: Report,
        query: ReportQuery,
    ) -> Answer<Table> {
        if query.until.is_some() && report != Report::Settlement {
            let reason = "until: applies only to the settlement. Use /v1/reports/accounting for the sales of a period";
            return Err(Problem::bad_request(reason).into());
        }
        let (replica, event) = self.node.event_facts(event_id).await?;
        let event = self.node.with_plan(&replica, event).await?;
        let mut header = self.node.report_header(json!(report).as_str().unwrap_or_default(), Some(&event));
        let mut tally: Box<dyn Tally> = match report {
            Report::Sales => Box::new(tallies::Sales::by(query.step)),
            Report::Channels => Box::<tallies::Channels>::default(),
            Report::Sections => {
                Box::new(tallies::Sections::new(self.node.read(&replica, |sale, _| section_counts(sale)).await?))
            }
            Report::Prices => Box::<tallies::Prices>::default(),
            Report::Pace => Box::<WeeklySales>::default(),
            Report::Funnel => Box::<tallies::Funnel>::default(),
            Report::Heat => Box::<tallies::HeatMap>::default(),
            Report::Refunds => Box::<tallies::Refunds>::default(),
            Report::Entries => Box::<tallies::Entries>::default(),
            Report::Settlement => {
                let rows = self.settlement_rows(event_id, query.until).await?;
                return Ok(Table::new(header, &SETTLEMENT, rows));
            }
        };
        let others = match report {
            Report::Pace => self.comparison_events(caller, event_id, query.compared()?)?,
            _ => Vec::new(),
        };
        self.tally(&replica, &event, tally.as_mut()).await?;
        let mut rows = tally.rows(&event);
        let gathered = self.node.queries().ask(ListPace {}, others.clone()).await?;
        header.events_elsewhere = gathered.missing.events.len();
        let mut paces = BTreeMap::from_iter(gathered.parts.into_iter().flatten().map(|it| (it.event_id, it)));
        for event_id in others {
            if let Some(EventPace { sellable, mut weeks, .. }) = paces.remove(&event_id.0) {
                let (SaleEntry { name, starts_at_ms, .. }, zone) =
                    (self.node.event_entry(event_id)?, self.node.zone(event_id));
                rows.extend(weeks.rows(&EventFacts { name, starts_at_ms, zone, sellable, ..EventFacts::default() }));
            }
        }
        Ok(Table::new(header, tally.columns(), rows))
    }

    async fn pace_in_group(&self, _: &ListPace, share: &Share) -> Answer<Vec<EventPace>> {
        read_share(share, move |replica| self.event_pace(replica.id()).boxed()).await
    }

    async fn event_pace(&self, event_id: SaleId) -> Answer<EventPace> {
        let (replica, event) = self.node.event_facts(event_id).await?;
        let mut weeks = WeeklySales::default();
        self.tally(&replica, &event, &mut weeks).await?;
        Ok(EventPace { event_id: event_id.0, sellable: event.sellable, weeks })
    }

    /// Lists each run of adjacent sold seats, with the channel and the time of its sale.
    async fn get_seat_sales(&self, call: &Call, GetSeatSales { event_id }: GetSeatSales) -> Answer<SeatSales> {
        let _permit = self.node.report_permit(&call.caller)?;
        let (replica, event) = self.node.event_facts(event_id).await?;
        let mut runs = Vec::new();
        for first in (0..event.orders).step_by(PAGE_SIZE as usize) {
            let numbers = first..event.orders.min(first + PAGE_SIZE);
            let orders = self.node.read(&replica, |sale, _| {
                Vec::from_iter(numbers.filter_map(|number| sale.order(sale.nth_order(number)?)))
            });
            for order in orders.await?.iter().filter(|it| it.state == OrderState::Paid) {
                let sold = order.seats.as_slice().iter();
                runs.extend(sold.map(|run| {
                    [run.section.into(), run.first.into(), run.count.into(), order.channel.0.into(), order.placed_at_ms]
                }));
            }
            if runs.len() > SEAT_RUNS_MAX {
                break;
            }
        }
        let is_complete = runs.len() <= SEAT_RUNS_MAX;
        runs.truncate(SEAT_RUNS_MAX);
        Ok(SeatSales { revision: event.revision, runs, is_whole: is_complete })
    }

    async fn tally(&self, replica: &SaleHandle, event: &EventFacts, tally: &mut dyn Tally) -> Answer<()> {
        for first in (0..event.orders).step_by(PAGE_SIZE as usize) {
            let numbers = first..event.orders.min(first + PAGE_SIZE);
            let orders = self
                .node
                .read(replica, |sale, _| Vec::from_iter(numbers.filter_map(|number| OrderFacts::of(sale, number))));
            for order in orders.await? {
                tally.add(event, &order);
            }
        }
        Ok(())
    }

    /// Returns the events with which the pace report compares an event: by default, the previous ones at its venue.
    fn comparison_events(
        &self,
        caller: &Caller,
        event_id: SaleId,
        selected: Option<Vec<SaleId>>,
    ) -> Result<Vec<SaleId>, Problem> {
        let dated_event = |event_id| {
            let event = self.node.event_entry(event_id).ok();
            let event = event.filter(|event| caller.can_access(&event.organiser));
            let event = event.ok_or_else(|| Problem::unknown_event(event_id))?;
            if event.starts_at_ms == 0 {
                let reason = format!(
                    "the pace report counts the weeks before an event, but {:?} has no start time. Set one first",
                    event.name
                );
                return Err(Problem::new(Reason::Conflict, reason).permanent());
            }
            Ok(event)
        };
        let this = dated_event(event_id)?;
        if let Some(selected) = selected {
            let others = selected.into_iter().filter(|other| *other != event_id);
            return others.map(|other| dated_event(other).map(|_| other)).collect();
        }
        let is_earlier = |other: &SaleEntry| {
            (&other.organiser, &other.venue, other.test_mode) == (&this.organiser, &this.venue, this.test_mode)
                && other.starts_at_ms != 0
                && other.starts_at_ms < this.starts_at_ms
        };
        let mut earlier = self.node.events_visible_to(caller);
        earlier.retain(is_earlier);
        earlier.sort_by_key(|event| std::cmp::Reverse(event.starts_at_ms));
        earlier.truncate(DEFAULT_COMPARED_EVENTS);
        Ok(earlier.iter().map(|event| SaleId(event.sale_id)).collect())
    }

    /// Returns the accounts of a period's settlement as table rows.
    async fn settlement_rows(&self, event_id: SaleId, until: Option<String>) -> Answer<Vec<Row>> {
        let settlement = self.settlement(event_id, Period { from: None, until }).await?;
        let rows = settlement.accounts.into_iter().map(|party| {
            // A former organiser has accounts with the same names as the current one's.
            let name = match party.organiser {
                Some(organiser)
                    if organiser != settlement.organiser
                        && ["organiser", "partner:0"].contains(&party.account.as_str()) =>
                {
                    format!("{} ({organiser})", party.name)
                }
                _ => party.name,
            };
            let currency = onsale_prices::Currency::from_code(&party.currency);
            let decimals = currency.map_or(0, |currency| currency.exponent as u8);
            let money = |minor| Cell::Money(minor, decimals);
            vec![
                Cell::text(&party.account),
                money(party.before),
                money(party.sold),
                money(party.returned),
                money(party.transferred),
                money(party.owed),
                Cell::text(&party.currency),
                Cell::text(&name),
            ]
        });
        Ok(rows.collect())
    }
}
