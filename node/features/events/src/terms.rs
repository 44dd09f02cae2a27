//! Reads, previews and saves an event's *terms* for the console's editors: its price list, policy and sales window.

use std::sync::Arc;

use bytes::Bytes;
use onsale_admin::commands::step;
use onsale_admin::routes::{Call, Routes};
use onsale_admin::type_erased::blocking;
use onsale_api::call::{Answer, Caller, EventChange};
use onsale_api::defaults::CARD_TRANSFER;
use onsale_api::operation::parse_json;
use onsale_api::operations::events::terms::{CheckTerms, GetTerms, PreviewTerms, SaveTerms};
use onsale_api::performance::Details;
use onsale_api::problem::{Problem, Reason};
use onsale_api::terms::{ChangeTerms, FileEdit, OnConflict, Saved, Terms, TermsCheck, TermsPreview, TermsSaved};
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_domain::sale::after_sale::EventStatus;
use onsale_units::Message;

use crate::{EventAdmin, POLICY_STEP, PRICES_STEP};

/// A body can contain the largest files several times: as the base of the merge, as text and as values.
const BODY_BYTES_MAX: usize = 4 * onsale_prices::BYTES_MAX;

pub(crate) fn routes(routes: &mut Routes<'_, EventAdmin>) {
    routes.add(EventAdmin::get_terms);
    routes.add(EventAdmin::preview_terms);
    routes.add(EventAdmin::check_terms);
    routes.add(EventAdmin::save_terms);
}

impl EventAdmin {
    async fn save_terms(&self, call: &Call, SaveTerms { event_id, file }: SaveTerms) -> Answer<TermsSaved> {
        let change = parse_edits(file).await?;
        self.change_terms(&call.caller, event_id, call.key, change).await
    }

    async fn get_terms(&self, _: &Call, GetTerms { event_id }: GetTerms) -> Answer<Terms> {
        let saved = self.saved_terms(event_id).await?;
        Ok(self.node.parse(event_id, move || saved.terms()).await?)
    }

    async fn preview_terms(&self, _: &Call, PreviewTerms { event_id, file }: PreviewTerms) -> Answer<TermsPreview> {
        let mut change = parse_edits(file).await?;
        let (saved, now_ms) = (self.saved_terms(event_id).await?, self.node.now_ms());
        // A preview shows the caller's edits, even if they conflict with what was saved in the meantime.
        change.on_conflict = Some(OnConflict::Replace);
        let prepare = move || {
            let draft = saved.draft(&change)?;
            let example = draft.prepare_example(&saved, &change.example.unwrap_or_default(), now_ms);
            Ok::<_, Problem>((example, draft))
        };
        let (example, draft) = self.node.parse(event_id, prepare).await??;
        let replica = self.node.replica(event_id)?;
        let examples = self.node.read(&replica, move |sale, _| example.map(|example| example.finish(Some(sale))));
        Ok(TermsPreview { examples: examples.await?, prices: draft.prices, policy: draft.policy, errors: draft.errors })
    }

    async fn check_terms(&self, _: &Call, CheckTerms { event_id, file }: CheckTerms) -> Answer<TermsCheck> {
        let change = parse_edits(file).await?;
        let saved = self.saved_terms(event_id).await?;
        let cancelled = saved.is_cancelled;
        let draft = self.node.parse(event_id, move || saved.draft(&change)).await??;
        Ok(TermsCheck { errors: draft.errors, conflicts: draft.conflicts, cancelled })
    }

    /// Merges edits with the saved terms. It writes only what differs, so a request can be repeated under any key.
    pub(crate) async fn change_terms(
        &self,
        caller: &Caller,
        event_id: SaleId,
        key: IdempotencyKey,
        change: ChangeTerms,
    ) -> Answer<TermsSaved> {
        let _guard = self.lock_at_leader(event_id).await?;
        let saved = self.saved_terms(event_id).await?;
        let draft = self.node.parse(event_id, move || saved.draft(&change)).await??;
        draft.check()?;
        let sets_window = draft.window != Details::default();
        if sets_window {
            self.require_created(event_id).await?;
        }
        if draft.sets_prices && draft.sets_policy {
            self.node.check_destinations(event_id, &draft.parsed_policy).await?;
        }
        let previous = self.file_warnings(event_id).await.unwrap_or_default();
        // Each write reports the warnings of both the prices and the policy, so keep only the last write's.
        let mut warnings = None;
        if draft.sets_prices {
            warnings =
                Some(self.put_prices(caller, event_id, step(key, PRICES_STEP), draft.prices.text).await?.warnings);
        }
        if draft.sets_policy {
            warnings =
                Some(self.put_policy(caller, event_id, step(key, POLICY_STEP), draft.policy.text).await?.warnings);
        }
        // The window comes last, because it may open the sale at once.
        if sets_window {
            let change = EventChange { details: draft.window, ..EventChange::default() };
            warnings = Some(self.change_locked(caller, event_id, key, change).await?.warnings);
        }
        Ok(TermsSaved { changed: warnings.is_some(), warnings: new_warnings(warnings.unwrap_or_default(), &previous) })
    }

    /// Stops buyers from passing on membership and gift cards, unless the policy has a rule for that.
    pub(crate) async fn forbid_card_transfers(
        &self,
        caller: &Caller,
        event_id: SaleId,
        key: IdempotencyKey,
    ) -> Answer<()> {
        let values = serde_json::Map::from_iter([("transfer".to_owned(), CARD_TRANSFER.into())]);
        let change = ChangeTerms {
            policy: Some(FileEdit { values: Some(values), ..FileEdit::default() }),
            on_conflict: Some(OnConflict::Keep),
            ..ChangeTerms::default()
        };
        Box::pin(self.change_terms(caller, event_id, key, change)).await.map(drop)
    }

    pub(crate) async fn saved_terms(&self, event_id: SaleId) -> Answer<Saved> {
        let replica = self.node.fresh_replica(event_id).await?;
        let read = self.node.read(&replica, |sale, _| {
            let targets = Vec::from_iter(sale.added_codes().0.keys().cloned());
            let policy = Arc::clone(sale.policy());
            let status = sale.after_sale_header().status;
            (sale.price_list(), policy, sale.options().clone(), targets, status)
        });
        let (prices, policy, options, code_targets, status) = read.await?;
        let map = self.node.seat_names(&replica).await?;
        let event = self.node.event_entry(event_id)?;
        Ok(Saved {
            kept_codes: self.kept_codes(event_id).await?,
            prices: prices.map(|(_, it)| it.source.clone()).unwrap_or_default(),
            known: onsale_prices::policy::PolicyContext {
                defaults: self.node.kept_defaults(&event.organiser, &policy, &options),
                ..self.policy_names(&event, &map, None, &policy)
            },
            policy: onsale_api::stored_policy::convert(&policy),
            map,
            zone: self.node.zone(event_id),
            starts_at_ms: event.starts_at_ms,
            details: event.details,
            code_targets,
            is_cancelled: status == EventStatus::Cancelled,
            shop_channel: onsale_delivery::links::ID,
        })
    }
}

async fn parse_edits(body: Bytes) -> Result<ChangeTerms, Problem> {
    if body.len() > BODY_BYTES_MAX {
        let detail = format!("the request body must not exceed {BODY_BYTES_MAX} bytes");
        return Err(Problem::new(Reason::TooLarge, detail).with("max_bytes", BODY_BYTES_MAX));
    }
    blocking(move || parse_json::<ChangeTerms>(&body)).await?
}

/// Removes the warnings that already applied before the change, ignoring their line numbers.
pub(crate) fn new_warnings(mut warnings: Vec<Message>, previous: &[Message]) -> Vec<Message> {
    fn text(warning: &str) -> &str {
        let parts = warning.split_once(": ").filter(|(location, _)| location.contains(", line "));
        parts.map_or(warning, |(_, text)| text)
    }
    for old in previous {
        if let Some(at) = warnings.iter().position(|new| text(new) == text(old)) {
            warnings.remove(at);
        }
    }
    warnings
}
