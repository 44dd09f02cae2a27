//! Sends the due mailings of the organisers that this node leads.
//!
//! A mailing advances in *windows*: it proves its leadership, sends for up to a second, and records the outcomes. It
//! starts no window before the last one is in the log, so a crash repeats at most one.

use std::collections::{BTreeMap, VecDeque};
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt as _;
use onsale_actors::codec::answer::Answer as Decision;
use onsale_admin::LocalNode;
use onsale_api::call::{Answer, Refusal};
use onsale_api::problem::{Problem, Reason};
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_delivery::dispatcher::destination::storable;
use onsale_domain::command::Service;
use onsale_domain::customers::Key;
use onsale_domain::customers::mailings::{Audience, Content, Mailing, Progress, RETRIES_MAX, Retry, WINDOW};
use onsale_post::DeliveryError;
use tokio::task::{JoinHandle, JoinSet};
use tokio::time::{Instant, sleep, timeout, timeout_at};

use super::compose::Composer;
use super::recipients::Recipients;
use super::{draft, led_replica};
use crate::MessageAdmin;

const POLL: Duration = Duration::from_secs(1);
/// How long a window starts emails. A cancellation or a refund takes effect with the next one.
const WINDOW_TIME: Duration = Duration::from_secs(1);
/// The pause after the mail server has failed. Tickets are retried sooner, and so get its quota first.
const PAUSE_MIN: Duration = Duration::from_secs(2);
const PAUSE_MAX: Duration = Duration::from_secs(30);
/// The pause before each email while tickets are being rendered, which gets only idle CPU time.
const RENDERING_PAUSE: Duration = Duration::from_millis(100);
const RETRY_MS_MAX: u64 = 600_000;
/// A recipient who is deferred this often, which takes about a day, has failed.
const ATTEMPTS_MAX: u32 = 150;

pub async fn run(admin: Arc<MessageAdmin>) {
    let mut tasks = BTreeMap::<(SaleId, u128), JoinHandle<()>>::new();
    loop {
        sleep(POLL).await;
        tasks.retain(|_, task| !task.is_finished());
        let map = admin.node.map();
        for (&id, entry) in &map.organisers {
            let actor = SaleId(id);
            for mailing in due_mailings(&admin.node, actor).await.map(|it| it.mailings).unwrap_or_default() {
                tasks.entry((actor, mailing.content.id)).or_insert_with(|| {
                    let sender = Sender {
                        admin: Arc::clone(&admin),
                        organiser: entry.organiser.clone(),
                        actor,
                        queued: VecDeque::new(),
                        next_page: mailing.next,
                        pause: Duration::ZERO,
                    };
                    tokio::spawn(sender.run(mailing.content.id, mailing.step))
                });
            }
        }
    }
}

struct Due {
    mailings: Vec<Arc<Mailing>>,
    /// The organiser's time.
    now_ms: u64,
    sent_in_a_day: u32,
}

async fn due_mailings(node: &LocalNode, actor: SaleId) -> Option<Due> {
    let (replica, term) = (led_replica(node, actor)?, node.map().fencing.term);
    let read = replica.read_now(move |sale, now_ms| {
        // After a takeover, the resolver is about to pause them.
        let organiser = sale.organiser().filter(|_| sale.due_resolution(term, now_ms).is_none())?;
        let due = organiser.mailings.all.iter().filter(|it| it.is_due(now_ms));
        Some(Due { mailings: due.cloned().collect(), now_ms, sent_in_a_day: organiser.mailings.sent_in_a_day(now_ms) })
    });
    timeout(5 * POLL, read).await.ok()?.ok()?
}

struct Sender {
    admin: Arc<MessageAdmin>,
    organiser: String,
    actor: SaleId,
    queued: VecDeque<Key>,
    /// Where the page after the `queued` recipients starts.
    next_page: Option<Key>,
    /// Zero unless the last window failed.
    pause: Duration,
}

struct Window {
    mailing: Arc<Mailing>,
    now_ms: u64,
    /// The organiser's emails of the last day, with those that this window has started.
    sent_in_a_day: u32,
    progress: Progress,
    attempts: JoinSet<(Key, Result<(), DeliveryError>)>,
    /// Set if the mail server or the recipients are unavailable, to the delay that was asked for.
    outage: Option<Duration>,
    /// The recipients whose addresses were refused for good.
    bounced: Vec<Key>,
}

impl Sender {
    /// Runs until nothing is due, or another leader has taken over.
    async fn run(mut self, id: u128, mut step: u32) {
        let mut next = self.next_page;
        while let Some(mut window) = self.open(id, step).await {
            // A node that shuts down waits until this is dropped, so that the window gets recorded.
            let stopping = self.admin.node.dispatcher().watch_stopping();
            // Stop if the stored position is not this task's, because a former leader's record won the last step.
            if window.mailing.next != next || *stopping.borrow() {
                return;
            }
            if let Err(refusal) = self.start_emails(&mut window).await {
                window.outage = Some(Duration::ZERO);
                if let Refusal::Problem(problem) = refusal {
                    window.progress.problem = storable(&problem.detail, false);
                }
            }
            while let Some(joined) = window.attempts.join_next().await {
                let Ok((key, result)) = joined else { return };
                window.settle(key, result);
            }
            if let Ok(customers) = self.admin.customers.customer_client() {
                customers.suppress(&self.organiser, std::mem::take(&mut window.bounced)).await;
            }
            if window.has_changes() {
                next = window.progress.next;
                if !self.record(&window.mailing.content, window.progress).await {
                    return;
                }
                step = step.wrapping_add(1);
            }
            drop(stopping);
            self.pause =
                window.outage.map_or(Duration::ZERO, |asked| asked.max(2 * self.pause).clamp(PAUSE_MIN, PAUSE_MAX));
            sleep(self.pause).await;
        }
    }

    async fn open(&self, id: u128, step: u32) -> Option<Window> {
        led_replica(&self.admin.node, self.actor)?.read_barrier().await.ok()?;
        let Due { mailings, now_ms, sent_in_a_day } = due_mailings(&self.admin.node, self.actor).await?;
        let mailing = mailings.into_iter().find(|it| it.content.id == id && it.step == step)?;
        Some(Window {
            progress: mailing.progress(),
            mailing,
            now_ms,
            sent_in_a_day,
            attempts: JoinSet::new(),
            outage: None,
            bounced: Vec::new(),
        })
    }

    #[tracing::instrument(target = "onsale::task", name = "send_mailing", skip_all)]
    async fn start_emails(&mut self, window: &mut Window) -> Answer<()> {
        let content = Arc::clone(&window.mailing.content);
        // The address may have been removed since the campaign was scheduled.
        draft::check_sender(&self.admin.node, &self.organiser, &content)?;
        let recipients = Recipients::new(&self.admin, &self.organiser, &content);
        // Record the events' states before the first email. The organiser then notes the recipients who join late.
        if window.mailing.next == Some(0) {
            let (id, events) = (content.id, recipients.event_states().await?);
            if events != *window.mailing.events {
                let command = Service::CheckMailing { id, events };
                self.admin.node.run_for_organiser(&self.organiser, IdempotencyKey::NONE, command).await?;
                return Ok(());
            }
        }
        // Refill the queue before a window can empty it, because `boundary` needs the following key. Listing is slow,
        // so leave the sending to the next window, which reads the state again.
        if let Some(from) = self.next_page.filter(|_| self.queued.len() <= WINDOW) {
            let (keys, next) = recipients.page(from).await?;
            self.queued.extend(keys);
            self.next_page = next;
            return Ok(());
        }
        if self.queued.is_empty() {
            window.progress.next = None;
        }
        let keys = self.choose(window);
        let is_campaign = matches!(content.audience, Audience::Subscribers { .. });
        let mut composer = Composer::new(&self.admin.node, &self.organiser, &content).await?;
        let mut people = if is_campaign { BTreeMap::new() } else { recipients.read(keys.clone()).await? };
        let (deadline, niceness) = (Instant::now() + WINDOW_TIME, self.admin.node.dispatcher().niceness());
        for key in keys {
            if self.admin.node.dispatcher().is_rendering() {
                sleep(RENDERING_PAUSE).await;
            }
            let route = if is_campaign {
                Some(recipients.default_route()?)
            } else {
                people.get(&key).and_then(Option::as_ref).map(|it| Arc::clone(&it.route))
            };
            let mut turn = None;
            if let Some(route) = route {
                let waiting = route.bulk_turn(self.admin.assumed_quota(), window.sent_in_a_day);
                let Ok(granted) = timeout_at(deadline, waiting).await else { break };
                window.sent_in_a_day = window.sent_in_a_day.saturating_add(1);
                turn = Some(granted.map_err(|reason| Problem::new(Reason::Busy, reason))?);
            }
            while let Some(Ok((key, result))) = window.attempts.try_join_next() {
                window.settle(key, result);
            }
            if window.outage.is_some() {
                break;
            }
            // Consent is read after all waiting, so that a withdrawal counts up to the moment of sending.
            if is_campaign {
                people = recipients.read(vec![key]).await?;
            }
            // `Some(None)` is a contact that cannot be decrypted, and `None` a person who has left the audience.
            let found = people.remove(&key);
            if matches!(found, Some(None)) {
                let why = "a buyer's contact cannot be decrypted. Check this node's master key".into();
                window.settle(key, Err(DeliveryError::Deferred { why, after: None }));
            } else if let Some((turn, to)) = turn.zip(found.flatten()) {
                let sending = turn.send(composer.message(&to), to.person, niceness);
                window.attempts.spawn(async move { (key, contain_panic(sending).await) });
            } else {
                window.end_retries(key);
            }
            if self.queued.front() == Some(&key) {
                self.queued.pop_front();
                window.progress.next = self.queued.front().map(|next| boundary(key, *next));
            }
            if Instant::now() >= deadline {
                break;
            }
        }
        Ok(())
    }

    /// Returns the due retries, and then new recipients. An outage is probed with one new recipient, because those who
    /// have failed may be its cause.
    fn choose(&self, window: &Window) -> Vec<Key> {
        let retries = &window.mailing.retries;
        let mut due = Vec::from_iter(retries.iter().filter(|(_, retry)| retry.due_ms <= window.now_ms));
        due.sort_by_key(|(_, retry)| retry.due_ms);
        let due = due.into_iter().map(|(key, _)| *key);
        let new = self.queued.iter().copied().take(RETRIES_MAX.saturating_sub(retries.len()));
        if self.pause.is_zero() { due.chain(new).take(WINDOW).collect() } else { new.chain(due).take(1).collect() }
    }

    /// Keeps trying while this node leads, even after a rejection, because giving up would repeat the window.
    async fn record(&self, content: &Content, progress: Progress) -> bool {
        let recipients = Recipients::new(&self.admin, &self.organiser, content);
        let client = self.admin.node.organiser_client();
        loop {
            let command = Service::RecordMailing { progress: Box::new(progress.clone()) };
            // It must not finish while a corrected address is on its way to the organiser.
            let is_current = progress.next.is_some() || recipients.refresh().await.is_ok();
            if is_current && let Decision::Done { .. } = client.submit(self.actor, IdempotencyKey::NONE, command).await
            {
                return true;
            }
            if led_replica(&self.admin.node, self.actor).is_none() {
                return false;
            }
            sleep(POLL).await;
        }
    }
}

impl Window {
    fn settle(&mut self, key: Key, result: Result<(), DeliveryError>) {
        let attempts = self.mailing.retries.get(&key).map_or(1, |it| it.attempts.saturating_add(1));
        self.bounced.extend(result.as_ref().is_err_and(DeliveryError::is_hard_bounce).then_some(key));
        match result {
            Ok(()) => self.progress.sent += 1,
            // A slow server has the whole email, and each retry would deliver it again.
            Err(error) if error.is_unconfirmed() => self.progress.sent += 1,
            Err(DeliveryError::Refused(cause)) => self.progress.failures.push((key, cause.to_string())),
            Err(DeliveryError::Deferred { why, .. }) if attempts >= ATTEMPTS_MAX => {
                self.progress.failures.push((key, why.to_string()))
            }
            Err(error) => {
                if let DeliveryError::Later { after, .. } = &error {
                    self.outage = Some(after.unwrap_or_default());
                }
                self.progress.problem = error.reason();
                let due_ms = self.now_ms + RETRY_MS_MAX.min(1_000 << attempts.min(10));
                self.progress.retries.push((key, Some(Retry { attempts, due_ms })));
                return;
            }
        }
        self.end_retries(key);
    }

    fn end_retries(&mut self, key: Key) {
        if self.mailing.retries.contains_key(&key) || self.mailing.late.contains(&key) {
            self.progress.retries.push((key, None));
        }
    }

    fn has_changes(&self) -> bool {
        let (new, old) = (&self.progress, &self.mailing);
        let is_finished = new.next.is_none() && old.retries.is_empty();
        let has_new_problem = !new.problem.is_empty() && new.problem != old.problem;
        new.next != old.next || !new.retries.is_empty() || is_finished || has_new_problem
    }
}

/// Makes a panic fail one email, so that the others of its window are recorded.
async fn contain_panic(sending: impl Future<Output = Result<(), DeliveryError>>) -> Result<(), DeliveryError> {
    let caught = AssertUnwindSafe(sending).catch_unwind().await;
    caught.unwrap_or_else(|_| Err(DeliveryError::Refused("internal error. See the node's log".into())))
}

/// Returns the number in `last + 1..=next` with the most trailing zero bits. It is stored as the position, because
/// unlike a key it identifies nobody.
fn boundary(last: Key, next: Key) -> Key {
    next & (Key::MAX << (last ^ next).checked_ilog2().unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn panic_fails_only_its_email() {
        let result = contain_panic(std::future::poll_fn(|_| panic!("broken"))).now_or_never();
        assert!(matches!(result, Some(Err(DeliveryError::Refused(_)))));
    }

    #[test]
    fn boundary_separates_two_keys() {
        assert_eq!(boundary(0x1234, 0x1789), 0x1400);
        assert_eq!(boundary(6, 7), 7);
        assert_eq!(boundary(0, Key::MAX), 1 << 127);
    }
}
