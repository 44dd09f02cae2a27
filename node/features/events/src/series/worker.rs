//! Carries out an update from a series at the leader of one performance, on behalf of the person who asked for it.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use onsale_actors::series_worker::SeriesEditor;
use onsale_admin::safeguard::Requester;
use onsale_api::call::{Answer, Caller, Refusal};
use onsale_api::problem::{Problem, Reason};
use onsale_api::series::PerformanceOutcome::{Changed, Failed, Unchanged};
use onsale_api::series::details::DescribeSeries;
use onsale_api::series::edits::EventEdit;
use onsale_api::series::{PerformanceOutcome, PerformanceResult};
use onsale_api::stored_policy::convert_text;
use onsale_auth::role::{Role, Roles};
use onsale_cluster::author;
use onsale_cluster::author::Author;
use onsale_core::ids::SaleId;
use onsale_domain::administration::series::inbox::SeriesUpdate;
use onsale_engine::performance::Performance;
use onsale_log::v1::Byline;
use onsale_log::v1::map_change::Change;
use onsale_units::message;
use onsale_units::message::{Message, MessageId};
use prost::Message as _;
use serde::{Deserialize, Serialize};
use tokio::sync::Semaphore;

use super::edits::SeriesTask;
use super::seat_labels::SeatLabels;
use crate::{EventAdmin, timed_key};

/// How many performances a node changes at a time.
const CONCURRENCY: usize = 8;
/// A report must fit a command record.
const REPORT_BYTES_MAX: usize = 16_000;
/// How long after an edit its retries share idempotency keys. A sale refuses a key that is too old.
const SAME_KEY_MS: u64 = 60_000;
/// How long an edit that waits for the root group may delay later ones.
const BLOCKING_MS_MAX: u64 = 30_000;

/// A request to change a series, as it is stored in the update that each performance receives.
#[derive(Serialize, Deserialize)]
pub(super) struct Request {
    pub task: SeriesTask,
    #[serde(default)]
    pub seat_labels: SeatLabels,
    /// The event in the path, and its start at the time.
    pub written_for: (u64, Option<i64>),
    /// The caller's roles, organiser and audit record.
    pub roles: Vec<String>,
    pub organiser: Option<String>,
    pub author: Option<Vec<u8>>,
    pub requester: Option<Requester>,
}

impl Request {
    fn of(update: &SeriesUpdate) -> Option<Request> {
        serde_json::from_slice(&update.edit.as_ref()?.request).ok()
    }
}

#[derive(Serialize, Deserialize)]
pub(super) struct Report {
    result: PerformanceResult,
    /// The ID and arguments of each sentence that can be translated.
    messages: BTreeMap<String, (String, BTreeMap<String, String>)>,
}

impl Report {
    fn new(result: PerformanceResult) -> Report {
        let ids = message::ids_in(&result).unwrap_or_default().into_iter();
        let messages = ids.map(|it| (it.text, (it.id, it.arguments))).collect();
        Report { result, messages }
    }

    /// Restores the IDs of the result's messages.
    pub fn into_result(self) -> PerformanceResult {
        let Report { mut result, messages } = self;
        let ids = Vec::from_iter(messages.into_iter().map(|(text, (id, arguments))| MessageId { id, arguments, text }));
        let detail = result.error.as_mut().map(|it| &mut it.detail);
        for message in result.notes.iter_mut().chain(detail) {
            *message = Message::quoting(message.as_str(), &ids);
        }
        result
    }

    fn encode(mut self) -> Vec<u8> {
        loop {
            let bytes = serde_json::to_vec(&self).unwrap_or_default();
            if bytes.len() <= REPORT_BYTES_MAX {
                return bytes;
            }
            self.messages.clear();
            self.result.notes.truncate(self.result.notes.len() / 2);
            if let Some(Problem { detail, in_the_way, .. }) = &mut self.result.error {
                *detail = format!("{detail:.2000}").into();
                in_the_way.clear();
            }
        }
    }
}

pub(super) struct Worker {
    /// Weak, because `EventAdmin` holds the sales, which hold this.
    admin: Weak<EventAdmin>,
    permits: Semaphore,
}

impl Worker {
    pub fn new(admin: &Arc<EventAdmin>) -> Worker {
        Worker { admin: Arc::downgrade(admin), permits: Semaphore::new(CONCURRENCY) }
    }
}

#[async_trait::async_trait]
impl SeriesEditor for Worker {
    fn only_inherits(&self, update: &SeriesUpdate) -> bool {
        Request::of(update).is_none_or(|it| matches!(it.task, SeriesTask::Describe(_)))
    }

    async fn apply(&self, event_id: SaleId, update: SeriesUpdate) -> Option<Vec<u8>> {
        let _permit = self.permits.acquire().await.ok()?;
        let admin = self.admin.upgrade()?;
        // Wait if this node's map does not have the event yet, or the node no longer leads it.
        admin.node.fresh_replica(event_id).await.ok()?;
        let request = Request::of(&update);
        let record = request.as_ref().and_then(|it| Byline::decode(it.author.as_deref()?).ok());
        let author = record.map(|record| Author::new(&Byline { event_id: event_id.0, ..record }));
        let requester = request.as_ref().and_then(|it| it.requester.clone());
        let work = Box::pin(admin.apply_update(event_id, &update, request));
        let mut result = PerformanceResult::default();
        match author::scope(author, Requester::scope(requester, work)).await {
            Ok(done) => (result.outcome, result.notes) = done,
            // Report a lasting error. After any other, `None` asks for a retry, unless that would block later edits.
            Err(Refusal::Problem(problem)) if problem.status < 502 && !problem.is_transient() => {
                (result.outcome, result.error) = (Failed, Some(problem));
            }
            Err(_) => {
                if self.only_inherits(&update) || !admin.blocks_later_edits(event_id, &update).await {
                    return None;
                }
                let reason = "the change may be incomplete, because the root group is unavailable and later \
                     changes were waiting. Check the performance, and send a new request";
                (result.outcome, result.error) = (Failed, Some(Problem::new(Reason::Conflict, reason)));
            }
        }
        Some(Report::new(result).encode())
    }
}

impl EventAdmin {
    /// Returns whether to give up a failing edit, because it has kept later ones waiting for too long while the root
    /// group is unavailable. An update that also brings new details is never given up.
    async fn blocks_later_edits(&self, event_id: SaleId, update: &SeriesUpdate) -> bool {
        let Some(edit) = &update.edit else { return false };
        let version = edit.version;
        let has_later = self.node.query(event_id, move |sale, _| {
            sale.extensions().series.updates.iter().flat_map(|it| &it.edit).any(|it| it.version > version)
        });
        update.details.version <= update.since
            && self.node.confirmed_ms().saturating_sub(version) >= BLOCKING_MS_MAX
            && has_later.await.unwrap_or(false)
            && self.await_latest_map().await.is_err()
    }

    /// Brings this node's map up to date with an empty change.
    pub(crate) async fn await_latest_map(&self) -> Answer<()> {
        let barrier = self.node.change_map(Change::ExtendTrail(Default::default()));
        author::scope(None, barrier).await
    }

    async fn apply_update(
        &self,
        event_id: SaleId,
        update: &SeriesUpdate,
        request: Option<Request>,
    ) -> Answer<(PerformanceOutcome, Vec<Message>)> {
        if SaleId::of_organiser(&self.organiser_of(event_id)?) != update.organiser {
            return Err(Problem::new(Reason::Forbidden, "this performance now belongs to another organiser").into());
        }
        let roles = Roles::new(request.iter().flat_map(|it| &it.roles).filter_map(|it| Role::read(it)));
        let caller = Caller {
            key_id: String::new(),
            role: roles.unwrap_or(Role::Organiser.into()),
            organiser: request.as_ref().and_then(|it| it.organiser.as_deref()).map(Arc::from),
            sells_as: None,
        };
        let describe = match request.as_ref().map(|it| &it.task) {
            Some(SeriesTask::Describe(describe)) => describe.clone(),
            _ => Box::default(),
        };
        let (mut is_changed, mut notes) = (false, Vec::new());
        // Inheriting needs the root group, which an edit such as a pause does not.
        if update.details.version > update.since
            || request.as_ref().is_none_or(|it| matches!(it.task, SeriesTask::Describe(_)))
        {
            (is_changed, notes) = Box::pin(self.inherit_details(&caller, event_id, update, &describe)).await?;
        }
        match request.zip(update.edit.as_ref()) {
            Some((Request { task: SeriesTask::Change(mut change), written_for: (id, starts_at_ms), .. }, _)) => {
                // An update that was stored before an upgrade may have former keys.
                change.policy = change.policy.as_deref().map(convert_text);
                let written_for = Performance { starts_at_ms, ..self.node.performance(SaleId(id)).unwrap_or_default() };
                let key = self.attempt_key()?;
                return Box::pin(self.apply_change(&caller, event_id, key, &written_for, &change)).await;
            }
            Some((Request { task: SeriesTask::Edit(edits), seat_labels, .. }, sent)) => {
                // An edit's version follows log time, so it also says when the edit was sent.
                let age_ms = self.node.confirmed_ms().saturating_sub(sent.version);
                let at_ms = sent.version + age_ms / SAME_KEY_MS * SAME_KEY_MS;
                for (number, edit) in edits.of(event_id).into_iter().enumerate() {
                    let nonce = sent.id as u64 ^ number as u64;
                    let key = timed_key(at_ms, nonce);
                    let mut edit = edit.parse()?;
                    if let EventEdit::Terms(terms) = &mut edit
                        && let Some(policy) = &mut terms.policy
                    {
                        policy.base = convert_text(&policy.base);
                        policy.text = policy.text.as_deref().map(convert_text);
                    }
                    if let EventEdit::Block(list) | EventEdit::Unblock(list) = &mut edit {
                        let map = self.node.read_layout(event_id).await?.map;
                        list.seats = seat_labels.find(&list.seats, &map)?;
                    }
                    let (changed, warnings) = Box::pin(self.edit_event(&caller, event_id, key, edit)).await?;
                    is_changed |= changed;
                    notes.extend(warnings);
                }
            }
            _ => {}
        }
        Ok((if is_changed { Changed } else { Unchanged }, notes))
    }

    /// Returns whether the performance changed, and the warnings.
    async fn inherit_details(
        &self,
        caller: &Caller,
        event_id: SaleId,
        update: &SeriesUpdate,
        request: &DescribeSeries,
    ) -> Answer<(bool, Vec<Message>)> {
        let _guard = self.node.event_locks.lock(event_id).await;
        // A recent override must be seen.
        self.await_latest_map().await?;
        self.flush_schedule(event_id).await?;
        let (listing, change) = self.inherited_changes(event_id, &update.details, update.since, request)?;
        let (is_changed, mut notes) = (listing.is_some() || change.is_some(), Vec::new());
        if let Some(change) = change {
            let changing = self.change_locked(caller, event_id, self.attempt_key()?, change.into_change()?);
            let changed = Box::pin(changing).await?;
            // Unless buyers are notified, the warnings are about files that this change does not touch.
            if changed.refund_until.is_some() {
                notes = changed.warnings;
            }
        }
        if let Some(listing) = listing {
            self.put_listing(listing).await?;
        }
        let member = self.node.map().series.get(&event_id.0).cloned();
        if let Some(mut member) = member
            && member.creation_key.is_empty()
            && member.details_version < update.details.version
        {
            member.details_version = update.details.version;
            self.node.change_map(Change::PutSeriesMember(member)).await?;
        }
        Ok((is_changed, notes))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn report_keeps_the_ids_of_its_notes_and_error() {
        let note = onsale_units::message!("setup.zone", "UTC");
        let detail = onsale_units::message!("input.one").prefixed("count");
        let bytes = Report::new(PerformanceResult {
            notes: vec![note.clone()],
            error: Some(Problem::bad_request(detail.clone())),
            ..PerformanceResult::default()
        })
        .encode();
        let result = serde_json::from_slice::<Report>(&bytes).unwrap().into_result();
        assert_eq!(result.notes[0].ids(), note.ids());
        assert_eq!(result.error.unwrap().detail.ids(), detail.ids());
    }
}
