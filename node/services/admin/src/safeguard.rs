//! Guards every change to a *destination*: where money, email or the backup goes.
//!
//! `LocalNode::change_map` and `LocalNode::command_as` compare each write with what is stored (see `settings` and
//! `policy`). To change a destination, the caller needs access that does not expire and a recently entered password.
//! The old and new values go into the write's audit record, and are emailed to the *owners*: the members who manage
//! the organiser's team (see `emails` and `outbox`).

mod emails;
pub(crate) mod outbox;
mod policy;
mod settings;

use futures::FutureExt as _;
use futures::future::BoxFuture;
use onsale_api::call::{Answer, Caller, Refusal};
use onsale_api::problem::{Problem, Reason};
use onsale_cluster::author;
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_log::v1::change_owner_emails::Step;
use onsale_units::Message;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::LocalNode;

/// Keeps an audit record within a command record.
const VALUE_CHARS_MAX: usize = 500;
const MAIL_SERVER: &str = "mail_server";
/// A download cannot be undone, so it has its own email.
pub const RECOVERY_FILE: &str = "recovery_file";

tokio::task_local! {
    static REQUESTER: Option<Requester>;
}

/// The person or key behind the current task, as they were when the request was authenticated. A series stores it as
/// JSON with each edit.
#[derive(Clone, Serialize, Deserialize)]
pub struct Requester {
    key_id: String,
    /// The low bits of the request's idempotency key.
    call: u64,
    /// Whether the caller's access expires.
    is_temporary: bool,
    /// Why the password must be entered again. It is set only for work that continues after the request.
    unconfirmed: Option<Problem>,
}

impl Requester {
    pub fn new(node: &LocalNode, caller: &Caller, key: IdempotencyKey) -> Requester {
        Requester {
            key_id: caller.key_id.clone(),
            call: key.0 as u64,
            // A destination never expires (0), so it would outlive such a caller's access.
            is_temporary: node.must_not_outlive(caller, 0).is_err(),
            unconfirmed: None,
        }
    }

    /// Runs `work` on behalf of `requester`. Spawned tasks do not inherit it.
    pub fn scope<F: Future>(requester: Option<Requester>, work: F) -> impl Future<Output = F::Output> {
        REQUESTER.scope(requester, work)
    }

    /// Returns the current requester, for work that another task carries out later.
    pub fn deferred(node: &LocalNode) -> Option<Requester> {
        Some(Requester { unconfirmed: node.require_confirmation().err(), ..Requester::current()? })
    }

    fn current() -> Option<Requester> {
        REQUESTER.try_with(Clone::clone).ok().flatten()
    }
}

#[derive(Default)]
pub struct DestinationChange {
    /// A key of the table `destination` in the language files.
    kind: &'static str,
    /// Empty for the platform.
    organiser: String,
    /// The organiser to which an event moves.
    successor: Option<String>,
    /// The name of the event or account.
    subject: String,
    values: Vec<ChangedValue>,
    /// Whether an event only adopts what its organiser already uses. That is audited, but not guarded.
    is_routine: bool,
    /// The owners are emailed even if it is routine.
    is_notable: bool,
}

/// An empty `old` or `new` means that there is no value.
struct ChangedValue {
    name: String,
    old: String,
    new: String,
}

impl DestinationChange {
    pub fn new(kind: &'static str, organiser: &str) -> Self {
        DestinationChange { kind, organiser: organiser.to_owned(), ..Default::default() }
    }

    /// Adds a value, unless it stays the same.
    pub fn value(mut self, name: &str, old: impl ToString, new: impl ToString) -> Self {
        let (old, new) = (old.to_string(), new.to_string());
        if old != new {
            let shorten = |text: String| match text.char_indices().nth(VALUE_CHARS_MAX) {
                Some((end, _)) => format!("{}…", &text[..end]),
                None => text,
            };
            let [name, old, new] = [name.replace(' ', "_"), old, new].map(shorten);
            self.values.push(ChangedValue { name, old, new });
        }
        self
    }

    /// Notes that a secret changes, without its values.
    pub fn secret(mut self, name: &str, is_changed: bool) -> Self {
        if is_changed {
            self.values.push(ChangedValue { name: name.replace(' ', "_"), old: "***".into(), new: "***".into() });
        }
        self
    }

    fn is_guarded(&self) -> bool {
        !self.values.is_empty() && !self.is_routine
    }

    fn audit_text(&self) -> String {
        let text = |it: &ChangedValue| format!("{}: {} → {}", it.name, json!(it.old), json!(it.new));
        Vec::from_iter(self.values.iter().map(text)).join("; ")
    }
}

impl LocalNode {
    /// Checks that the current request may change a destination. The node's own work always may.
    pub fn require_owner(&self) -> Result<(), Problem> {
        match Requester::current() {
            Some(Requester { is_temporary: true, .. }) => {
                Err(Problem::new(Reason::Forbidden, onsale_units::message!("destination.expires")))
            }
            Some(Requester { unconfirmed: Some(problem), .. }) => {
                // The problem has been stored, which drops its message ID.
                let known = onsale_units::message!("team.confirm");
                let detail = Message::quoting(problem.detail.as_str(), known.ids());
                Err(problem.with_explanation(detail))
            }
            _ => self.require_confirmation(),
        }
    }

    /// Runs the `write` that makes a change, if the current request may make it.
    pub async fn change_destination<T>(&self, change: DestinationChange, write: BoxFuture<'_, Answer<T>>) -> Answer<T> {
        if change.values.is_empty() {
            return write.await;
        }
        let mut emails = None;
        if change.is_guarded() {
            self.require_owner()?;
        }
        if (change.is_guarded() || change.is_notable)
            && let Some(by) = Requester::current()
        {
            emails = self.prepare_owner_emails(&by, &change).boxed().await?;
        }
        let author = author::with_values(&change.organiser, change.audit_text(), self.map().log_level());
        let result = author::scope(author, write).await;
        let has_failed = match &result {
            Ok(_) => false,
            Err(Refusal::Problem(problem)) => !problem.is(Reason::UnknownOutcome),
            Err(Refusal::Elsewhere { .. }) => true,
        };
        if let Some((outbox, id)) = emails {
            let step = if has_failed { Step::Cancel(id) } else { Step::Confirm(id) };
            let _otherwise_sent_later = self.change_outbox(outbox, step).boxed().await;
        }
        result
    }

    fn event_destination(&self, event_id: SaleId) -> Result<DestinationChange, Problem> {
        let event = self.event_entry(event_id)?;
        Ok(DestinationChange { subject: event.name, ..DestinationChange::new("event", &event.organiser) })
    }
}
