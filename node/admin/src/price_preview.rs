//! Checks and explains price lists that callers send. Nothing is stored.

use bytes::Bytes;
use onsale_api::operation::Answer;
use onsale_api::price_list;
use onsale_api::price_preview::{self, Question, Report};
use onsale_api::problem::{Problem, Reason};
use prices::{PriceList, Quote};
use tokio::sync::oneshot;

use crate::Admin;

impl Admin {
    /// Checks a list by itself, or beside the plan of an event.
    pub async fn check_prices(&self, event_id: Option<u64>, file: Bytes) -> Answer<Report> {
        let map = match event_id {
            Some(event_id) => Some(self.read_layout(event_id).await?.map),
            None => None,
        };
        Ok(price_preview::report(
            self.read_aside(file).await?,
            map.as_ref(),
        ))
    }

    pub async fn explain_prices(&self, question: Question, file: Bytes) -> Answer<Quote> {
        let list = self.read_aside(file).await?;
        let quote = price_preview::explain(&list, question, self.now_ms() as i64);
        Ok(quote.map_err(|why| Problem::bad_request(why.to_string()))?)
    }

    /// Reads one list at a time on the lane of plans: the largest would hold up sales for a tenth of a second.
    async fn read_aside(&self, file: Bytes) -> Result<PriceList, Problem> {
        let _turn = self.importing.acquire().await;
        let (done, list) = oneshot::channel();
        let read = async move {
            let _gone = done.send(price_list::text(&file).and_then(|text| price_list::read(&text)));
        };
        self.parts.components.lanes.run("plan", Box::pin(read));
        list.await
            .map_err(|_| Problem::new(Reason::Internal, "the price list could not be read"))?
    }
}
