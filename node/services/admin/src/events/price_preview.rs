//! Checks and explains price lists that callers send. Nothing is stored.

use bytes::Bytes;
use onsale_api::operation::{Answer, Operator};
use onsale_api::price_list;
use onsale_api::price_preview::{self, Question, Report};
use onsale_api::problem::Problem;
use onsale_prices::{PriceList, Quote};
use onsale_units::Message;

use crate::Admin;

fn invalid_question(error: anyhow::Error) -> Problem {
    match error.downcast() {
        Ok(onsale_prices::QuoteError(detail)) => Problem::bad_request(detail),
        Err(other) => Problem::bad_request(other.to_string()),
    }
}

impl Admin {
    /// Checks a price list on its own, or against an event's seating plan.
    pub async fn check_prices(&self, caller: &Operator, event_id: Option<u64>, file: Bytes) -> Answer<Report> {
        let map = match event_id {
            Some(event_id) => Some(self.read_layout(event_id).await?.map),
            None => None,
        };
        let list = self.parse_price_list(caller, file).await?;
        Ok(price_preview::report(list, map.as_ref()))
    }

    pub async fn explain_prices(&self, caller: &Operator, question: Question, file: Bytes) -> Answer<Quote> {
        let list = self.parse_price_list(caller, file).await?;
        let quote = price_preview::explain(&list, question, self.now_ms() as i64);
        Ok(quote.map_err(invalid_question)?)
    }

    /// Prices an order as a hold would be priced if the event had this list.
    pub async fn explain_event_prices(
        &self,
        caller: &Operator,
        event_id: u64,
        question: Question,
        file: Bytes,
    ) -> Answer<Quote> {
        let handle = self.leading_replica(event_id)?;
        let map = self.read_layout(event_id).await?.map;
        let starts_at_ms = self.event_entry(event_id)?.starts_at_ms;
        let now_ms = self.now_ms() as i64;
        let list = self.parse_price_list(caller, file).await?;
        let prepare = move || {
            price_preview::with_event(&map, starts_at_ms, |event| {
                price_preview::preview(&list, Some(event), question, now_ms)
            })
        };
        let preview = self.parse(event_id, prepare).await?;
        let preview = preview.map_err(invalid_question)?;
        let quote = self.read(&handle, move |sale, _| preview.quote(Some(sale))).await?;
        Ok(quote.map_err(|error| Problem::bad_request(error.0))?)
    }

    /// Warns of the rules in a list that give no discount in this event.
    pub(crate) async fn unused_rule_warnings(&self, event_id: u64, source: String) -> Answer<Vec<Message>> {
        let map = self.read_layout(event_id).await?.map;
        let starts_at_ms = self.event_entry(event_id)?.starts_at_ms;
        let check = move || {
            price_list::read(&source).map(|list| {
                price_preview::with_event(&map, starts_at_ms, |event| {
                    list.rule_warnings(Some(event), &onsale_plan::slots::starts(&map))
                })
            })
        };
        Ok(self.parse(event_id, check).await??)
    }

    async fn parse_price_list(&self, caller: &Operator, file: Bytes) -> Result<PriceList, Problem> {
        let read = move || price_list::read(&price_list::decode_text(&file)?);
        self.parse_for(caller.tenant(), read).await?
    }
}
