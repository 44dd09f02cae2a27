//! Opens, pauses and closes an event's sale, and sets its rules and its note.

use onsale_admin::refusals::{conflict, minimum_quotas_problem};
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::operations::events::lifecycle::{CloseSale, OpenSale, PauseSale, ReopenSale, ResumeSale, SetNote};
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses::Applied;
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_core::rules::SaleRules;
use onsale_domain::command::Command;

use crate::EventAdmin;

pub(crate) fn routes(routes: &mut Routes<'_, EventAdmin>) {
    routes.add(EventAdmin::open_sale);
    routes.add(EventAdmin::pause_sale);
    routes.add(EventAdmin::resume_sale);
    routes.add(EventAdmin::close_sale);
    routes.add(EventAdmin::reopen_sale);
    routes.add(EventAdmin::set_note);
}

impl EventAdmin {
    async fn pause_sale(&self, call: &Call, PauseSale { event_id }: PauseSale) -> Answer<Applied> {
        self.node.command(event_id, call.key, Command::PauseSale).await
    }

    async fn resume_sale(&self, call: &Call, ResumeSale { event_id }: ResumeSale) -> Answer<Applied> {
        self.node.command(event_id, call.key, Command::ResumeSale).await
    }

    async fn close_sale(&self, call: &Call, CloseSale { event_id }: CloseSale) -> Answer<Applied> {
        self.node.command(event_id, call.key, Command::CloseSale).await
    }

    async fn reopen_sale(&self, call: &Call, ReopenSale { event_id }: ReopenSale) -> Answer<Applied> {
        self.node.command(event_id, call.key, Command::ReopenSale).await
    }

    async fn set_note(&self, call: &Call, SetNote { event_id, body }: SetNote) -> Answer<Applied> {
        let note = body.into_text()?;
        self.node.command(event_id, call.key, Command::SetNote { note: &note }).await
    }

    async fn open_sale(&self, call: &Call, OpenSale { event_id, query }: OpenSale) -> Answer<Applied> {
        let opens_ms = self.node.event_entry(event_id)?.details.sale_opens_at_ms;
        if opens_ms > self.node.confirmed_ms() as i64 {
            let reason = format!(
                "the sale opens by itself at {}. To open it earlier, change or remove its sale_opens_at",
                self.node.zone(event_id).format_time(opens_ms)
            );
            return Err(conflict(reason));
        }
        self.require_created(event_id).await?;
        self.check_room_is_open(event_id).await?;
        let mut choices = Vec::new();
        let entry = self.node.event_entry(event_id)?;
        if !entry.test_mode
            && self.node.opening_needs_prices(&entry.organiser)
            && self.node.query(event_id, |sale, _| sale.price_list().is_none()).await?
        {
            if !query.without_prices {
                let reason = onsale_units::message!("terms.unpriced_sale");
                return Err(Problem::new(Reason::Conflict, reason).permanent().into());
            }
            choices.push("a sale without prices");
        }
        let open = Box::pin(self.node.command(event_id, call.key, Command::OpenSale));
        let applied = self.node.choose_unsafely(&entry.organiser, &choices, open).await?;
        Box::pin(self.publish_on_opening(event_id)).await?;
        Ok(applied)
    }

    /// Replaces the sale's rules, except for its test mode.
    pub(crate) async fn set_rules(&self, event_id: SaleId, key: IdempotencyKey, rules: SaleRules) -> Answer<Applied> {
        let test_mode = self.node.event_entry(event_id)?.test_mode;
        let rules = SaleRules { test_mode, ..rules };
        // The sale checks the channels' minimum quotas too, but its error has no numbers.
        let summary = self.node.replica(event_id)?.summary().await;
        let counts = summary.map_err(|failure| self.node.read_failed(failure))?.counts;
        let seats = [counts.free, counts.held, counts.sold, counts.blocked];
        if let Some(problem) = minimum_quotas_problem(&rules, seats.into_iter().map(u64::from).sum()) {
            return Err(problem.into());
        }
        self.node.command(event_id, key, Command::SetRules(Box::new(rules))).await
    }
}
