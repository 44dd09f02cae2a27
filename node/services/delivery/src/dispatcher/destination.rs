//! Renders and sends single messages to one destination. All events on this node share its connections and rate limit.

pub mod bulk;

use std::sync::{Arc, LazyLock, Mutex, Weak};
use std::time::Duration;

use onsale_actors::SaleHandle;
use onsale_api::privacy::Person;
use onsale_auth::breaker::Breaker;
use onsale_core::ids::{PartnerId, SaleId};
use onsale_domain::command::Service;
use onsale_domain::orders::outbox::CAUSE_MAX;
use onsale_engine::customers::Customers;
use onsale_engine::privacy::Decryptor;
use onsale_engine::routing::ClusterRouter;
use onsale_post::{Adapter, Cause, DeliveryError, DestinationConfig, EmailSection, Notification, PayloadKind};
use onsale_units::lock;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, sleep_until};

use super::basket::Sections;
use super::metrics::DeliveryMetrics;
use super::queue::{Job, Outcome};
use super::window::{Claim, Slot, Window};
use super::{basket, invoices, threads};
use crate::context::RenderContext;
use crate::links::OwnShop;
use crate::messages::{Draft, format_for};

/// How many events can call a webhook at once, if each uses one connection.
const EVENTS_MAX: usize = 4;
/// The most sign-in emails that can wait for one destination.
pub(crate) const SIGN_INS_MAX: usize = 2_000;
const STOPPING: &str = "the node is shutting down";

pub struct Destination {
    pub config: DestinationConfig,
    pub adapter: Arc<dyn Adapter>,
    pub breaker: Breaker,
    pub sign_ins: Arc<Semaphore>,
    pub window: Window,
    metrics: DeliveryMetrics,
    connections: Arc<Semaphore>,
    next_start: Mutex<Instant>,
    bulk: bulk::Share,
    last_error: Mutex<String>,
}

pub(crate) type MakeContext = Box<dyn FnOnce() -> anyhow::Result<RenderContext> + Send>;

pub(crate) struct EventState {
    pub sale: SaleHandle,
    /// How many times the test sale had been reset. A further reset makes its messages obsolete.
    pub resets: u32,
    /// The last move to another hall that `context` reflects.
    pub hall_move: Option<u128>,
    /// A forced takeover or a recovery may have lost messages without changing `resets`.
    pub follows_takeover: bool,
    pub partner: Option<PartnerId>,
    pub decryptor: Decryptor,
    pub router: Arc<ClusterRouter>,
    pub own_shop: Option<OwnShop>,
    pub sections: Sections,
    pub rendering: Weak<()>,
    pub niceness: i32,
    /// The first sending thread that needs this builds it.
    pub context: LazyLock<anyhow::Result<RenderContext>, MakeContext>,
}

pub(crate) struct AttemptResult {
    pub outcome: Outcome,
    /// The command that stores the receiver's reference.
    pub receipt: Option<Service>,
    /// Held by a delivered message.
    pub slot: Option<Slot>,
}

impl From<Outcome> for AttemptResult {
    fn from(outcome: Outcome) -> AttemptResult {
        AttemptResult { outcome, receipt: None, slot: None }
    }
}

/// Returns whether a destination is a webhook or a directory, which a program reads.
pub fn is_webhook(config: &DestinationConfig) -> bool {
    config.service.is_none() && !config.to.to_ascii_lowercase().starts_with("smtp")
}

impl EventState {
    fn decrypt(&self, draft: &mut Draft) -> Result<(), DeliveryError> {
        draft.decrypt(&self.decryptor).map_err(|reason| unavailable(onsale_api::rejection::explanation(reason)))
    }

    /// Makes sure that the document of an outbox entry has its number.
    async fn file_invoice(&self, index: u32) -> anyhow::Result<()> {
        let customers = Customers::of(&*self.router).ok_or_else(|| anyhow::anyhow!("the node is starting"))?;
        let due = self.sale.read(move |sale| {
            let order = sale.nth_order(sale.outbox_entry(index)?.subject)?;
            sale.needs_filing(order).then_some(order)
        });
        let due = due.await?;
        customers.invoices.file(&self.sale, due.as_slice(), false).await
    }
}

impl Destination {
    pub(crate) fn new(
        config: DestinationConfig,
        adapter: Arc<dyn Adapter>,
        breaker: Breaker,
        metrics: DeliveryMetrics,
    ) -> Destination {
        let min = if is_webhook(&config) { EVENTS_MAX } else { 1 };
        Destination {
            connections: Arc::new(Semaphore::new(config.connections().max(min))),
            window: Window::new(config.connections(), is_webhook(&config)),
            bulk: bulk::Share::new(config.connections()),
            config,
            adapter,
            breaker,
            metrics,
            sign_ins: Arc::new(Semaphore::new(SIGN_INS_MAX)),
            next_start: Mutex::new(Instant::now()),
            last_error: Mutex::default(),
        }
    }

    pub(crate) async fn attempt(self: Arc<Self>, event: Arc<EventState>, job: Job, claim: Claim) -> AttemptResult {
        let event_id = event.sale.id();
        match Arc::clone(&self).start(event, job, claim).await {
            Ok(result) => result,
            Err(mut error) => {
                self.metrics.count_attempt(self.config.carries, Some(&error));
                self.record_error(event_id, error.reason());
                self.disable_if_gone(&error);
                make_storable(error.cause_mut(), is_webhook(&self.config));
                Outcome::Undelivered(error).into()
            }
        }
    }

    /// Waits for a connection and the rate limit, reads the message, and sends it on another thread.
    async fn start(
        self: Arc<Self>,
        event: Arc<EventState>,
        job: Job,
        claim: Claim,
    ) -> Result<AttemptResult, DeliveryError> {
        let connection = self.turn().await?;
        let (kind, partner, resets) = (self.config.carries, event.partner, event.resets);
        // Only emails are costly to render.
        let niceness = (kind == PayloadKind::Email).then_some(event.niceness);
        let rendering = niceness.and(event.rendering.upgrade());
        if kind == PayloadKind::Invoices {
            event.file_invoice(job.sequence - 1).await.map_err(unavailable)?;
        }
        // Reading only now lets a correction or an erasure apply to a message that has waited.
        let draft = event.sale.read(move |sale| {
            // Sequence numbers start at 1, and outbox indexes at 0.
            Draft::read(sale, job.sequence - 1, kind, partner)
                .filter(|_| sale.reset_count() == resets)
                .map(|draft| (draft, sale.extensions().moved.last_request))
        });
        let Some((mut draft, hall_move)) = draft.await.map_err(unavailable)? else {
            return Ok(Outcome::Obsolete.into());
        };
        // Only the next attempt knows the new venue and the names of its seats.
        if hall_move != event.hall_move {
            return Err(unavailable("the event has just moved to another hall"));
        }
        let mut sections = self.sections(&event, &mut draft).await?;
        let mut billed = None;
        if kind == PayloadKind::Email && !is_webhook(&self.config) {
            billed = invoices::find(&event.router, event.sale.id(), &draft).await;
        }
        let (router, event_id) = (Arc::clone(&event.router), event.sale.id());
        let send = move || {
            if let Some(billed) = billed
                && let Ok(context) = event.context.as_ref()
            {
                sections.extend(billed.iter().map(|it| invoices::attach(&context.resources, it)));
            }
            let _connection = connection;
            let result = self.send(&event, &mut draft, sections, job.previous, rendering, claim);
            (result, std::mem::take(&mut draft.to.mail))
        };
        let sending = threads::spawn(niceness, send).map_err(unavailable)?;
        let panicked = |_| DeliveryError::Refused("the message could not be rendered; see the node's log".into());
        let (result, address) = sending.await.map_err(panicked)?;
        if result.as_ref().is_err_and(DeliveryError::is_hard_bounce) {
            super::opt_in::suppress(&router, event_id, &address).await;
        }
        result
    }

    /// Returns the other orders that a basket's confirmation includes.
    async fn sections(&self, event: &EventState, draft: &mut Draft) -> Result<Vec<EmailSection>, DeliveryError> {
        let Some(basket) = draft.basket.clone().filter(|_| draft.order().is_some()) else {
            return Ok(Vec::new());
        };
        event.decrypt(draft)?;
        let sections = event.sections.collect(&basket, &draft.to.mail, !is_webhook(&self.config));
        // Another event's outage delays only this message.
        let (sections, dates) = sections
            .await
            .map_err(|error| DeliveryError::Deferred { why: format!("{error:#}").into(), after: None })?;
        draft.basket_dates = dates;
        Ok(sections)
    }

    fn send(
        &self,
        event: &EventState,
        draft: &mut Draft,
        mut sections: Vec<EmailSection>,
        previous: u32,
        rendering: Option<Arc<()>>,
        claim: Claim,
    ) -> Result<AttemptResult, DeliveryError> {
        draft.has_stable_id |= event.follows_takeover;
        let context = event.context.as_ref().map_err(unavailable)?;
        event.decrypt(draft)?;
        draft.renew_link(event.own_shop.as_ref(), &event.router, context.event_id);
        let mut message = draft.render(context, &self.config, previous);
        drop(rendering);
        if let (Some(notice), Some(basket)) = (&mut message.notice, &draft.basket) {
            basket::describe(notice, basket, &draft.basket_dates, &event.router, format_for(&self.config));
        }
        if let (Some(notice), PayloadKind::Email) = (&message.notice, self.config.carries) {
            sections.extend(super::opt_in::section(&event.router, event.sale.id(), draft, notice));
        }
        let ready = || claim.wait().then_some(()).ok_or_else(|| unavailable("the delivery was interrupted"));
        let result = self.adapter.deliver_when(&message, &sections, &ready);
        if claim.was_refused() {
            return Ok(Outcome::Cancelled.into());
        }
        let receipt = result.map_err(|mut error| {
            let cause = error.cause_mut().text_mut();
            *cause = masked(cause, |it| draft.to.redact(it));
            error
        })?;
        self.metrics.count_attempt(self.config.carries, None);
        // Printing and invoicing services return a reference, which is stored with the order.
        let has_receipt =
            matches!(self.config.carries, PayloadKind::Paper | PayloadKind::Invoices) && !receipt.reference.is_empty();
        let record = draft.order().filter(|_| has_receipt).map(|order| Service::RecordReceipt {
            order,
            destination: self.config.name.clone(),
            text: receipt.reference,
        });
        Ok(AttemptResult { outcome: Outcome::Delivered, receipt: record, slot: claim.into_slot() })
    }

    /// Makes one attempt at a message that is in no outbox.
    pub async fn send_directly(&self, message: Notification, to: &Person) -> Result<(), DeliveryError> {
        let connection = self.turn().await?;
        let permit = self.breaker.admit().map_err(|_| unavailable("the circuit breaker is open"))?;
        let adapter = Arc::clone(&self.adapter);
        let sending = threads::spawn(None, move || {
            let _connection = connection;
            adapter.deliver(&message).map(drop)
        });
        let result = sending.map_err(unavailable)?.await.map_err(unavailable)?;
        // Anybody can ask for such a message, so refused recipients must not open the breaker.
        let failure = result.as_ref().err().and_then(DeliveryError::smtp_failure);
        if failure.is_none_or(|it| it.concerns_sender()) {
            permit.record_outcome(!matches!(result, Err(DeliveryError::Later { .. })));
        }
        self.metrics.count_attempt(self.config.carries, result.as_ref().err());
        if let Err(error) = &result {
            self.disable_if_gone(error);
            // Such a message may contain a sign-in link, which the response could quote. It has no event, hence ID 0.
            let mut cause = error.cause().clone();
            let text = cause.text_mut();
            *text = masked(text, |it| to.redact(it));
            self.record_error(SaleId(0), storable(&cause.to_string(), is_webhook(&self.config)));
        }
        result
    }

    /// Fails all attempts that have not got a connection yet.
    pub fn close(&self) {
        self.connections.close();
    }

    /// Waits for a connection and the rate limit.
    async fn turn(&self) -> Result<OwnedSemaphorePermit, DeliveryError> {
        let connection = Arc::clone(&self.connections).acquire_owned().await;
        let connection = connection.map_err(|_| unavailable(STOPPING))?;
        self.throttle().await;
        if self.connections.is_closed() {
            return Err(unavailable(STOPPING));
        }
        Ok(connection)
    }

    /// Reserves the next start time under the rate limit, and waits for it.
    async fn throttle(&self) {
        let now = Instant::now();
        let start = {
            let mut next = lock(&self.next_start);
            let start = now.max(*next);
            let configured = Duration::from_secs(1) / self.config.per_s.max(1);
            *next = start + configured.max(self.adapter.interval());
            start
        };
        // The timer cannot wait for less than a millisecond.
        if start > now + Duration::from_millis(1) {
            sleep_until(start).await;
        }
    }

    pub fn last_error(&self) -> String {
        if self.breaker.is_disabled() {
            let name = &self.config.name;
            return format!(
                "the receiver answered HTTP 410, which disables the webhook. Run `onsale ctl breakers close \
                 post:{name}` to send again"
            );
        }
        lock(&self.last_error).clone()
    }

    fn disable_if_gone(&self, error: &DeliveryError) {
        if error.is_gone() {
            self.breaker.disable();
        }
    }

    /// Records an open circuit breaker as the last error, unless a failure opened it.
    pub(crate) fn record_open_breaker(&self) {
        if self.breaker.failures() == 0 && !self.breaker.is_disabled() {
            *lock(&self.last_error) = "an operator has opened its circuit breaker".into();
        }
    }

    pub(crate) fn record_error(&self, event_id: SaleId, reason: String) {
        tracing::warn!(
            destination = self.config.name,
            event_id = event_id.0,
            why = reason,
            "a notification could not be delivered"
        );
        *lock(&self.last_error) = reason;
    }
}

fn unavailable(reason: impl ToString) -> DeliveryError {
    DeliveryError::Later { why: reason.to_string().into(), after: None }
}

/// Removes the recipient from a cause. A test copy's refusal quotes nobody, even if it shares a word with an address.
fn masked(cause: &str, redact: impl FnOnce(&str) -> String) -> String {
    let refusal = onsale_post::COPY_REFUSAL;
    if cause.contains(refusal) { refusal.to_owned() } else { without_addresses(&redact(cause)) }
}

/// Masks addresses that a server quotes in a different form from the one that the buyer typed.
fn without_addresses(cause: &str) -> String {
    // `xn--` begins the ASCII form of an international domain name.
    let is_address = |word: &str| word.len() > 1 && word.contains('@') || word.contains("xn--");
    let mask = |word| if is_address(word) { "***" } else { word };
    Vec::from_iter(cause.split(' ').map(mask)).join(" ")
}

/// Returns the part of a cause that is safe to keep after personal data is erased. A webhook's response can quote
/// anything from its payload.
pub fn storable(cause: &str, is_webhook: bool) -> String {
    // Of a response, keep only "HTTP" and the status.
    let words_max = if is_webhook && cause.starts_with("HTTP ") { 2 } else { usize::MAX };
    let mut cause = Vec::from_iter(cause.split(' ').take(words_max)).join(" ");
    cause.truncate(cause.floor_char_boundary(CAUSE_MAX));
    cause
}

/// Shortens a cause until its whole sentence is `storable`.
fn make_storable(cause: &mut Cause, is_webhook: bool) {
    let text = cause.text_mut();
    *text = storable(text, is_webhook);
    // An SMTP failure also shows its step and code.
    while cause.to_string().len() > CAUSE_MAX {
        cause.text_mut().pop();
    }
}

#[cfg(test)]
mod tests {
    use onsale_post::{SmtpFailure, SmtpStep};

    use super::*;

    #[test]
    fn long_smtp_reply_is_cut_to_fit_with_its_step_and_code() {
        let mut cause = Cause::Smtp(SmtpFailure::reply(SmtpStep::Recipient, 550, &"x".repeat(300)));
        make_storable(&mut cause, false);
        assert_eq!(cause.to_string(), format!("{:x<CAUSE_MAX$}", "SMTP recipient: 550 "));
    }

    #[test]
    fn stored_causes_are_short_and_anonymous() {
        assert_eq!(without_addresses("550 <a@b.example> at xn--mller-kva.example"), "550 *** at ***");
        let redact = |it: &str| it.replace("test", "***");
        assert_eq!(masked("no test", redact), "no ***");
        assert_eq!(masked(onsale_post::COPY_REFUSAL, redact), onsale_post::COPY_REFUSAL);
        assert_eq!(storable("HTTP 422 unknown holder Ada", true), "HTTP 422");
        assert_eq!(storable(&"满".repeat(99), false), "满".repeat(CAUSE_MAX / 3));
    }
}
