//! Reads, previews and saves an event's *terms* for the console's editors: its price list, policy and sales window.

use std::sync::Arc;

use onsale_api::defaults::CARD_TRANSFER;
use onsale_api::operation::{Answer, EventChange, Operator};
use onsale_api::performance::Details;
use onsale_api::problem::Problem;
use onsale_api::terms::{ChangeTerms, FileEdit, OnConflict, Saved, Terms, TermsCheck, TermsPreview, TermsSaved};
use onsale_domain::after_sale::EventStatus;
use onsale_domain::ids::IdempotencyKey;
use onsale_units::Message;

use crate::commands::step;
use crate::{Admin, shop};

impl Admin {
    pub async fn terms(&self, event_id: u64) -> Answer<Terms> {
        let saved = self.saved_terms(event_id).await?;
        Ok(self.parse(event_id, move || saved.terms()).await?)
    }

    pub async fn preview_terms(&self, event_id: u64, mut change: ChangeTerms) -> Answer<TermsPreview> {
        let (saved, now_ms) = (self.saved_terms(event_id).await?, self.now_ms());
        // A preview shows the caller's edits, even if they conflict with what was saved in the meantime.
        change.on_conflict = Some(OnConflict::Replace);
        let prepare = move || {
            let draft = saved.draft(&change)?;
            let example = draft.prepare_example(&saved, &change.example.unwrap_or_default(), now_ms);
            Ok::<_, Problem>((example, draft))
        };
        let (example, draft) = self.parse(event_id, prepare).await??;
        let replica = self.replica(event_id)?;
        let examples = self.read(&replica, move |sale, _| example.map(|example| example.finish(Some(sale))));
        Ok(TermsPreview { examples: examples.await?, prices: draft.prices, policy: draft.policy, errors: draft.errors })
    }

    pub async fn check_terms(&self, event_id: u64, change: ChangeTerms) -> Answer<TermsCheck> {
        let saved = self.saved_terms(event_id).await?;
        let cancelled = saved.is_cancelled;
        let draft = self.parse(event_id, move || saved.draft(&change)).await??;
        Ok(TermsCheck { errors: draft.errors, conflicts: draft.conflicts, cancelled })
    }

    /// Merges edits with the saved terms. It writes only what differs, so a request can be repeated under any key.
    pub async fn change_terms(
        &self,
        caller: &Operator,
        event_id: u64,
        key: IdempotencyKey,
        change: ChangeTerms,
    ) -> Answer<TermsSaved> {
        self.leading_replica(event_id)?;
        let _guard = self.event_locks.lock(event_id).await;
        let saved = self.saved_terms(event_id).await?;
        let draft = self.parse(event_id, move || saved.draft(&change)).await??;
        draft.check()?;
        let sets_window = draft.window != Details::default();
        if sets_window {
            self.require_created(event_id).await?;
        }
        if draft.sets_prices && draft.sets_policy {
            self.check_destinations(event_id, &draft.parsed_policy).await?;
        }
        let previous = self.file_warnings(event_id).await.unwrap_or_default();
        // Each write reports the warnings of both the prices and the policy, so keep only the last write's. `step`
        // derives a separate idempotency key for each write.
        let mut warnings = None;
        if draft.sets_prices {
            let applied = self.put_prices(caller, event_id, step(key, 0x10), draft.prices.text);
            warnings = Some(applied.await?.warnings);
        }
        if draft.sets_policy {
            let applied = self.put_policy(caller, event_id, step(key, 0x20), draft.policy.text);
            warnings = Some(applied.await?.warnings);
        }
        // The window comes last, because it may open the sale at once.
        if sets_window {
            let change = EventChange { details: draft.window, ..EventChange::default() };
            let applied = self.change_locked(caller, event_id, key, change);
            warnings = Some(applied.await?.warnings);
        }
        Ok(TermsSaved { changed: warnings.is_some(), warnings: new_warnings(warnings.unwrap_or_default(), &previous) })
    }

    /// Stops buyers from passing on membership and gift cards, unless the policy has a rule for that.
    pub(crate) async fn forbid_card_transfers(
        &self,
        caller: &Operator,
        event_id: u64,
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

    pub(super) async fn saved_terms(&self, event_id: u64) -> Answer<Saved> {
        let replica = self.fresh_replica(event_id).await?;
        let read = self.read(&replica, |sale, _| {
            let targets = Vec::from_iter(sale.added_codes().0.keys().cloned());
            let policy = Arc::clone(sale.policy());
            let status = sale.after_sale_header().status;
            (sale.price_list(), policy, sale.options().clone(), targets, status)
        });
        let (prices, policy, options, code_targets, status) = read.await?;
        let map = self.seat_names(&replica).await?;
        let event = self.event_entry(event_id)?;
        Ok(Saved {
            kept_codes: self.kept_codes(event_id).await?,
            prices: prices.map(|(_, it)| it.source.clone()).unwrap_or_default(),
            known: onsale_prices::policy::PolicyContext {
                defaults: self.kept_defaults(&event.organiser, &policy, &options),
                ..self.policy_names(&event, &map, None, &policy)
            },
            policy: onsale_api::stored_policy::convert(&policy),
            map,
            zone: self.zone(event_id),
            starts_at_ms: event.starts_at_ms,
            details: event.details,
            code_targets,
            is_cancelled: status == EventStatus::Cancelled,
            shop_channel: shop::ID,
        })
    }
}

/// Removes the warnings that already applied before the change, ignoring their line numbers.
pub(super) fn new_warnings(mut warnings: Vec<Message>, previous: &[Message]) -> Vec<Message> {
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
