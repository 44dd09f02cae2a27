//! Stores the owners' emails in the cluster map before their change is made, and sends them at least once.
//!
//! The root group's leader sends them. Emails that the map cannot take, because it is full,
//! wait in the memory of the node that made the change.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures::FutureExt as _;
use onsale_api::call::Answer;
use onsale_cluster::author;
use onsale_cluster::node::MapFailure;
use onsale_log::v1::change_owner_emails::Step;
use onsale_log::v1::map_change::Change;
use onsale_log::v1::{ChangeOwnerEmails, OwnerEmail, OwnerEmails};
use onsale_map::{Map, ROOT_GROUP};
use onsale_units::lock;
use tokio::task::JoinHandle;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::{DestinationChange, Requester};
use crate::LocalNode;
use crate::refusals::map_change_failed;
use crate::staff_email::StaffEmail;

/// The pause after each failed attempt. The last one repeats.
const PAUSES_S: [u64; 6] = [5, 30, 300, 900, 3_600, PAUSE_S_MAX];
const PAUSE_S_MAX: u64 = 14_400;
/// With these pauses, the attempts span three days.
const ATTEMPTS_MAX: u32 = 24;
/// After this time, a change whose outcome nobody has reported may have been made.
const UNDECIDED_MS: u64 = 60_000;
/// How long sent emails are remembered, so that one request for many events of a series is reported once.
const REMEMBERED_S: u64 = 600;
const POLL_INTERVAL: Duration = Duration::from_millis(250);
const CONCURRENCY: usize = 16;

/// A map that only this node has. It holds nothing but owners' emails.
#[derive(Default)]
pub(crate) struct LocalOutbox(Mutex<Map>);

#[derive(Clone, Copy)]
pub(super) enum Outbox {
    Replicated,
    Local,
}

impl LocalNode {
    /// Stores the emails of a change that is about to be made. They are sent unless the returned ID is cancelled.
    pub(super) async fn prepare_owner_emails(
        &self,
        by: &Requester,
        change: &DestinationChange,
    ) -> Answer<Option<(Outbox, u64)>> {
        let text = format!("{} {} {}", by.key_id, change.subject, change.audit_text());
        let id = xxh3_64_with_seed(text.as_bytes(), by.call);
        let unsent = self.owner_deliveries(by, change);
        if unsent.is_empty() || self.map().owner_emails.get(&id).is_some_and(|it| it.undecided == 0) {
            return Ok(None);
        }
        let step = Step::Prepare(OwnerEmails {
            id,
            organiser: change.organiser.clone(),
            due_ms: self.now_ms() + UNDECIDED_MS,
            attempts: 0,
            undecided: 1,
            unsent,
        });
        for outbox in [Outbox::Replicated, Outbox::Local] {
            match self.change_outbox(outbox, step.clone()).await {
                Ok(()) => return Ok(Some((outbox, id))),
                Err(MapFailure::Rejected(_)) => {}
                Err(failure) => return Err(map_change_failed(failure)),
            }
        }
        // A refusal would also prevent the repair of the mail server.
        tracing::warn!(
            organiser = change.organiser,
            "cannot email the owners about a change: too many emails are waiting"
        );
        Ok(None)
    }

    pub(super) async fn change_outbox(&self, outbox: Outbox, step: Step) -> Result<(), MapFailure> {
        let change = Change::ChangeOwnerEmails(ChangeOwnerEmails { step: Some(step) });
        match outbox {
            Outbox::Local => lock(&self.owner_emails.0).apply(&change).map_err(MapFailure::Rejected),
            Outbox::Replicated => author::scope(None, self.parts.cluster.change_map(change).boxed()).await.map(drop),
        }
    }

    /// Sends the emails that are due, until the node stops.
    pub async fn run_owner_emails(self: Arc<Self>) {
        let cluster = &self.parts.cluster;
        // An organiser's slow server occupies only one thread.
        let mut sending = BTreeMap::<String, JoinHandle<()>>::new();
        while !*self.parts.leaving.borrow() {
            tokio::time::sleep(POLL_INTERVAL).await;
            sending.retain(|_, task| !task.is_finished());
            let (map, local, now_ms) = (self.map(), lock(&self.owner_emails.0), self.now_ms());
            let leads = cluster.leader(ROOT_GROUP) == Some(cluster.node_id());
            let replicated = map.owner_emails.values().filter(|_| leads).map(|it| (Outbox::Replicated, it));
            for (outbox, emails) in replicated.chain(local.owner_emails.values().map(|it| (Outbox::Local, it))) {
                // A time beyond any pause came from a wrong clock.
                let is_due = emails.due_ms <= now_ms || emails.due_ms > now_ms + 2 * PAUSE_S_MAX * 1_000;
                if is_due && sending.len() < CONCURRENCY {
                    let attempt = || tokio::spawn(Arc::clone(&self).send_owner_emails(outbox, (**emails).clone()));
                    sending.entry(emails.organiser.clone()).or_insert_with(attempt);
                }
            }
        }
    }

    #[tracing::instrument(target = "onsale::task", skip_all)]
    async fn send_owner_emails(self: Arc<Self>, outbox: Outbox, emails: OwnerEmails) {
        let node = Arc::clone(&self);
        if let Ok(step) = crate::type_erased::blocking(move || node.attempt_owner_emails(emails)).await
            && self.change_outbox(outbox, step).await.is_err()
        {
            // They are still due, and would otherwise be repeated at once.
            tokio::time::sleep(Duration::from_millis(UNDECIDED_MS)).await;
        }
    }

    /// Makes one blocking attempt, and returns its record.
    fn attempt_owner_emails(&self, mut emails: OwnerEmails) -> Step {
        let attempt = emails.attempts as usize;
        if emails.unsent.is_empty() || emails.attempts >= ATTEMPTS_MAX {
            return Step::Remove(emails.id);
        }
        emails.unsent.retain(|it| !self.deliver_to_owner(it, attempt));
        let pause_s = if emails.unsent.is_empty() {
            REMEMBERED_S
        } else {
            tracing::warn!(
                organiser = emails.organiser,
                attempt,
                "cannot email the owners about a change: test the mail server"
            );
            PAUSES_S.get(attempt).copied().unwrap_or(PAUSE_S_MAX)
        };
        Step::Update(OwnerEmails {
            due_ms: self.now_ms() + pause_s * 1_000,
            attempts: emails.attempts + 1,
            undecided: 0,
            ..emails
        })
    }

    /// Returns whether a server has taken the email.
    fn deliver_to_owner(&self, email: &OwnerEmail, attempt: usize) -> bool {
        let OwnerEmail { to, language, organiser, is_recovery_download, what, person, values, link, mut servers } =
            email.clone();
        // A new server could discard the email, so it is used only when the old ones have failed for hours.
        if attempt >= PAUSES_S.len() {
            servers.extend(self.dispatcher().staff_server(&organiser));
        }
        let message = self.staff_message(StaffEmail {
            organiser,
            to,
            language,
            occasion: if is_recovery_download { "recovery_download" } else { "destination" },
            values: vec![("what", what), ("person", person), ("values", values)],
            link,
            ..StaffEmail::default()
        });
        let mut adapters = servers.iter().filter_map(|it| self.dispatcher().former_adapter(it));
        message.is_ok_and(|message| {
            adapters.any(|it| StaffEmail::deliver(&*it, &message).err().is_none_or(|error| error.is_unconfirmed()))
        })
    }
}
