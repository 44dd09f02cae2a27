//! Checks and explains price lists that callers send. Nothing is stored.

use bytes::Bytes;
use onsale_api::operation::{Answer, Operator};
use onsale_api::price_list;
use onsale_api::price_preview::{self, Question, Report};
use onsale_api::problem::Problem;
use prices::{PriceList, Quote};

use crate::Admin;

impl Admin {
    /// Checks a list by itself, or beside the plan of an event.
    pub async fn check_prices(
        &self,
        by: &Operator,
        event_id: Option<u64>,
        file: Bytes,
    ) -> Answer<Report> {
        let map = match event_id {
            Some(event_id) => Some(self.read_layout(event_id).await?.map),
            None => None,
        };
        Ok(price_preview::report(
            self.read_aside(by, file).await?,
            map.as_ref(),
        ))
    }

    pub async fn explain_prices(
        &self,
        by: &Operator,
        question: Question,
        file: Bytes,
    ) -> Answer<Quote> {
        let list = self.read_aside(by, file).await?;
        let quote = price_preview::explain(&list, question, self.now_ms() as i64);
        Ok(quote.map_err(|why| Problem::bad_request(why.to_string()))?)
    }

    /// Prices an order as a hold would be priced if the event had this list.
    pub async fn explain_event_prices(
        &self,
        by: &Operator,
        event_id: u64,
        question: Question,
        file: Bytes,
    ) -> Answer<Quote> {
        let handle = self.leading_replica(event_id)?;
        let map = self.read_layout(event_id).await?.map;
        let (starts_at_ms, now_ms) = (self.entry(event_id)?.starts_at_ms, self.now_ms() as i64);
        let mut list = self.read_aside(by, file).await?;
        list.allow_corrected(self.corrects_prices());
        let prepare = move || {
            price_preview::with_event(&map, starts_at_ms, |event| {
                price_preview::preview(&list, Some(event), question, now_ms)
            })
        };
        let preview = self.parse(event_id, prepare).await?;
        let preview = preview.map_err(|why| Problem::bad_request(why.to_string()))?;
        let quote = self
            .look(&handle, move |sale, _| preview.quote(Some(sale)))
            .await?;
        Ok(quote.map_err(|why| Problem::bad_request(why.0))?)
    }

    /// Warns of the rules in a list that give no discount in this event.
    pub(crate) async fn idle_rules(&self, event_id: u64, source: String) -> Answer<Vec<String>> {
        let map = self.read_layout(event_id).await?.map;
        let starts_at_ms = self.entry(event_id)?.starts_at_ms;
        let check = move || {
            price_list::read(&source).map(|list| {
                price_preview::with_event(&map, starts_at_ms, |event| list.idle_rules(Some(event)))
            })
        };
        Ok(self.parse(event_id, check).await??)
    }

    async fn read_aside(&self, by: &Operator, file: Bytes) -> Result<PriceList, Problem> {
        let read = move || price_list::read(&price_list::text(&file)?);
        self.parse_for(by.tenant(), read).await?
    }
}
