//! Checks and explains price lists that callers send. Nothing is stored.

use bytes::Bytes;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Caller};
use onsale_api::operations::events::prices::{CheckEventPrices, CheckPrices, ExplainEventPrices, ExplainPrices};
use onsale_api::price_preview::{Question, Report};
use onsale_api::problem::Problem;
use onsale_api::{price_list, price_preview};
use onsale_core::ids::SaleId;
use onsale_prices::{PriceList, Quote, QuoteError};
use onsale_units::Message;

use crate::EventAdmin;

pub(crate) fn routes(routes: &mut Routes<'_, EventAdmin>) {
    routes.add(EventAdmin::check_prices);
    routes.add(EventAdmin::check_event_prices);
    routes.add(EventAdmin::explain_prices);
    routes.add(EventAdmin::explain_event_prices);
}

fn invalid_question(error: anyhow::Error) -> Problem {
    match error.downcast() {
        Ok(QuoteError(detail)) => Problem::bad_request(detail),
        Err(other) => Problem::bad_request(other.to_string()),
    }
}

impl EventAdmin {
    async fn check_prices(&self, call: &Call, CheckPrices { file }: CheckPrices) -> Answer<Report> {
        Ok(price_preview::report(self.parse_price_list(&call.caller, file).await?, None))
    }

    async fn check_event_prices(
        &self,
        call: &Call,
        CheckEventPrices { event_id, file }: CheckEventPrices,
    ) -> Answer<Report> {
        let map = self.node.read_layout(event_id).await?.map;
        Ok(price_preview::report(self.parse_price_list(&call.caller, file).await?, Some(&map)))
    }

    async fn explain_prices(&self, call: &Call, ExplainPrices { file }: ExplainPrices) -> Answer<Quote> {
        let question = parse_question(call.query()?)?;
        let list = self.parse_price_list(&call.caller, file).await?;
        Ok(price_preview::explain(&list, question, self.node.now_ms() as i64).map_err(invalid_question)?)
    }

    /// Prices an order as a hold would be priced if the event had this list.
    async fn explain_event_prices(
        &self,
        call: &Call,
        ExplainEventPrices { event_id, file }: ExplainEventPrices,
    ) -> Answer<Quote> {
        let question = parse_question(call.query()?)?;
        let handle = self.node.leading_replica(event_id)?;
        let map = self.node.read_layout(event_id).await?.map;
        let starts_at_ms = self.node.event_entry(event_id)?.starts_at_ms;
        let now_ms = self.node.now_ms() as i64;
        let list = self.parse_price_list(&call.caller, file).await?;
        let prepare = move || {
            price_preview::with_event(&map, starts_at_ms, |event| {
                price_preview::preview(&list, Some(event), question, now_ms)
            })
        };
        let preview = self.node.parse(event_id, prepare).await?.map_err(invalid_question)?;
        let quote = self.node.read(&handle, move |sale, _| preview.quote(Some(sale))).await?;
        Ok(quote.map_err(|QuoteError(detail)| Problem::bad_request(detail))?)
    }

    /// Warns of the rules in a list that give no discount in this event.
    pub(crate) async fn unused_rule_warnings(&self, event_id: SaleId, source: String) -> Answer<Vec<Message>> {
        let map = self.node.read_layout(event_id).await?.map;
        let starts_at_ms = self.node.event_entry(event_id)?.starts_at_ms;
        let check = move || {
            price_list::read(&source).map(|list| {
                price_preview::with_event(&map, starts_at_ms, |event| {
                    list.rule_warnings(Some(event), &onsale_plan::slots::starts(&map))
                })
            })
        };
        Ok(self.node.parse(event_id, check).await??)
    }

    async fn parse_price_list(&self, caller: &Caller, file: Bytes) -> Result<PriceList, Problem> {
        let read = move || price_list::read(&price_list::decode_text(&file)?);
        self.node.parse_for(caller.tenant(), read).await?
    }
}

/// Parses the example order in a query string. It reads pairs, because `ticket` and `code` may be repeated.
fn parse_question(pairs: Vec<(String, String)>) -> Result<Question, Problem> {
    let mut question = Question::default();
    for (name, value) in pairs {
        let not_a_number = |_| Problem::bad_request(format!("{name}: {value:?} is not a number"));
        match name.as_str() {
            "ticket" => question.tickets.push(value),
            "code" => question.codes.push(value),
            "at" => question.at = Some(value),
            "starts_at" => question.starts_at = Some(value),
            "member" => question.member = Some(value),
            "channel" => question.channel = Some(value.parse().map_err(not_a_number)?),
            "sold" => question.sold = value.parse().map_err(not_a_number)?,
            "used" => question.used = value.parse().map_err(not_a_number)?,
            _ => {
                let known = "ticket, code, at, starts_at, member, channel, sold, used";
                return Err(Problem::bad_request(format!("query: unknown parameter {name:?}: use one of {known}")));
            }
        }
    }
    Ok(question)
}
