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

    async fn read_aside(&self, by: &Operator, file: Bytes) -> Result<PriceList, Problem> {
        let read = move || price_list::read(&price_list::text(&file)?);
        self.parse_for(by.tenant(), read).await?
    }
}
