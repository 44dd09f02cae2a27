//! Turns the orders of a page into rows, on a node that has their events.

use std::collections::BTreeMap;

use onsale_admin::LocalNode;
use onsale_admin::event_facts::PAGE_SIZE;
use onsale_admin::routes::Routes;
use onsale_api::call::Answer;
use onsale_api::problem::{Problem, Reason};
use onsale_api::table::Cell;
use onsale_api::time_zone::Local;
use onsale_core::ids::SaleId;
use onsale_engine::query::{Query, Share};
use onsale_reports::OrderFacts;
use onsale_reports::answers::AnswerColumns;
use onsale_reports::lists::List;
use serde::{Deserialize, Serialize};

use crate::BoxOfficeAdmin;

pub(super) fn routes(routes: &mut Routes<'_, BoxOfficeAdmin>) {
    routes.add_query(BoxOfficeAdmin::read_listed_orders);
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "List")]
enum SentList {
    Orders,
    Tickets,
}

#[derive(Serialize, Deserialize)]
pub(super) struct ReadRows {
    #[serde(with = "SentList")]
    pub list: List,
    pub is_masked: bool,
    /// The numbers of each event's orders, in the order of the rows.
    pub orders: BTreeMap<u64, Vec<u32>>,
}

#[derive(Serialize, Deserialize)]
pub(super) struct EventRows {
    pub event_id: u64,
    pub rows: Vec<Vec<SentCell>>,
    pub has_personal_data: bool,
}

impl Query for ReadRows {
    const NAME: &'static str = "box_office.read_listed_orders";
    type Part = Vec<EventRows>;
}

impl BoxOfficeAdmin {
    async fn read_listed_orders(&self, query: &ReadRows, share: &Share) -> Answer<Vec<EventRows>> {
        let mut events = Vec::new();
        for replica in &share.events {
            events.push(query.read(&self.node, replica.id(), None).await?);
        }
        Ok(events)
    }
}

impl ReadRows {
    pub async fn read(&self, node: &LocalNode, event_id: SaleId, columns: Option<&AnswerColumns>) -> Answer<EventRows> {
        let (replica, event) = node.event_facts(event_id).await?;
        let numbers = self.orders.get(&event_id.0).map(Vec::as_slice).unwrap_or_default();
        // Another replica may have found the orders.
        if numbers.iter().any(|number| *number >= event.orders) {
            let reason = format!("the latest orders of event {event_id} are not readable yet. Try again");
            return Err(Problem::new(Reason::NotReady, reason).into());
        }
        let event = node.with_plan(&replica, event).await?;
        let decryptor = node.decryptor(event_id).masked_if(self.is_masked);
        let (mut rows, mut has_personal_data) = (Vec::new(), false);
        for page in numbers.chunks(PAGE_SIZE as usize) {
            let page = page.to_vec();
            let orders = node.read(&replica, move |sale, _| {
                let orders = page.into_iter().filter_map(|number| OrderFacts::of(sale, number));
                Vec::from_iter(orders.map(|facts| (sale.answers(facts.order.id), facts)))
            });
            for (answers, mut order) in orders.await? {
                let has_names = order.decrypt(&decryptor).map_err(Problem::rejected)?;
                has_personal_data |= (has_names || !answers.is_empty()) && !self.is_masked;
                let first = rows.len();
                self.list.add_rows(&mut rows, &event, &order);
                if let Some(columns) = columns {
                    let answers = decryptor.answers(&answers).map_err(Problem::rejected)?;
                    columns.extend(&mut rows[first..], &order, &answers);
                }
            }
        }
        let rows = rows.into_iter().map(|row| row.into_iter().map(SentCell::from).collect()).collect();
        Ok(EventRows { event_id: event_id.0, rows, has_personal_data })
    }
}

/// A [`Cell`] as it travels between nodes. A cell's own JSON does not say which kind it is.
#[derive(Serialize, Deserialize)]
pub(super) enum SentCell {
    Empty,
    Text(String),
    Count(i64),
    Money(i64, u8),
    Share(f64),
    Timestamp(i64, i32),
}

impl From<Cell> for SentCell {
    fn from(cell: Cell) -> SentCell {
        match cell {
            Cell::Empty => SentCell::Empty,
            Cell::Text(text) => SentCell::Text(text),
            Cell::Count(count) => SentCell::Count(count),
            Cell::Money(minor, decimals) => SentCell::Money(minor, decimals),
            Cell::Share(share) => SentCell::Share(share),
            Cell::Timestamp(Local { unix_ms, offset_s }) => SentCell::Timestamp(unix_ms, offset_s),
        }
    }
}

impl From<SentCell> for Cell {
    fn from(cell: SentCell) -> Cell {
        match cell {
            SentCell::Empty => Cell::Empty,
            SentCell::Text(text) => Cell::Text(text),
            SentCell::Count(count) => Cell::Count(count),
            SentCell::Money(minor, decimals) => Cell::Money(minor, decimals),
            SentCell::Share(share) => Cell::Share(share),
            SentCell::Timestamp(unix_ms, offset_s) => Cell::Timestamp(Local { unix_ms, offset_s }),
        }
    }
}
