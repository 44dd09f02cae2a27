//! Lets the partner API reach this node's notification dispatcher, which starts later and is connected then.

use std::fmt;
use std::sync::{Arc, OnceLock};

use futures::future::BoxFuture;
use onsale_api::privacy::Person;
use onsale_auth::OverLimit;
use onsale_core::ids::{IdempotencyKey, PartnerId};
use onsale_domain::money::invoicing::archive::Record;
use onsale_log::peer::v1::notice_service_server::NoticeService;
use onsale_log::peer::v1::{RenderSectionRequest, RenderSectionResponse};
use tonic::{Request, Response, Status};

use crate::webhooks::Webhooks;

/// An email with which a buyer signs in to a shop. It is never stored.
pub struct SignInEmail {
    pub partner: PartnerId,
    pub key: IdempotencyKey,
    pub at_ms: u64,
    pub organiser: String,
    /// The recipient, whose `order_url` holds the sign-in link.
    pub to: Person,
    pub code: String,
    pub valid_minutes: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NotQueued {
    NoServer,
    Busy,
    /// The address has had too many of these emails.
    OverLimit(OverLimit),
}

pub trait Notifications: Send + Sync {
    fn queue_sign_in(&self, email: SignInEmail) -> Result<(), NotQueued>;

    /// Returns whether a destination delivers printed tickets.
    fn carries_paper(&self, destination: &str) -> bool;

    /// Returns whether a destination issues invoices under its own numbers.
    fn numbers_invoices(&self, destination: &str) -> bool;

    /// Returns whether any of the `listed` destinations sends email. If none is listed, the default is checked.
    fn sends_email(&self, organiser: &str, listed: &[String]) -> bool;

    /// Returns the language in which the node writes to a reader of `tag`.
    fn language(&self, _tag: &str) -> onsale_locale::Language {
        onsale_locale::Language::default()
    }

    /// Returns the PDF of an invoice. This blocks.
    fn print_invoice(&self, _record: &Record, _customer: &Person) -> Option<Vec<u8>> {
        None
    }

    /// Returns a structured invoice as UBL.
    fn invoice_xml(&self, record: &Record, customer: &Person) -> Option<Vec<u8>>;

    /// Renders an order of an event that this node leads, for its basket's email.
    fn render_section(&self, _request: RenderSectionRequest) -> BoxFuture<'_, anyhow::Result<RenderSectionResponse>> {
        Box::pin(async { Err(anyhow::anyhow!("this node renders no emails")) })
    }
}

/// Cheap to clone. It has no destinations until it is connected.
#[derive(Clone, Default)]
pub struct Notifier {
    notifications: Arc<OnceLock<Arc<dyn Notifications>>>,
    webhooks: Arc<OnceLock<Arc<Webhooks>>>,
}

impl Notifier {
    pub fn connect(&self, notifications: Arc<dyn Notifications>) {
        self.notifications.get_or_init(|| notifications);
    }

    pub fn connect_webhooks(&self, webhooks: Arc<Webhooks>) {
        self.webhooks.get_or_init(|| webhooks);
    }

    pub fn webhooks(&self) -> Option<&Arc<Webhooks>> {
        self.webhooks.get()
    }

    pub fn queue_sign_in(&self, email: SignInEmail) -> Result<(), NotQueued> {
        self.notifications.get().ok_or(NotQueued::Busy)?.queue_sign_in(email)
    }

    pub fn sends_email(&self, organiser: &str, listed: &[String]) -> bool {
        self.notifications.get().is_some_and(|it| it.sends_email(organiser, listed))
    }

    pub fn print_invoice(&self, record: &Record, customer: &Person) -> Option<Vec<u8>> {
        self.notifications.get()?.print_invoice(record, customer)
    }

    pub fn invoice_xml(&self, record: &Record, customer: &Person) -> Option<Vec<u8>> {
        self.notifications.get()?.invoice_xml(record, customer)
    }

    pub fn numbers_invoices(&self, destination: &str) -> bool {
        self.notifications.get().is_some_and(|it| it.numbers_invoices(destination))
    }

    pub fn carries_paper(&self, destination: &str) -> bool {
        self.notifications.get().is_some_and(|it| it.carries_paper(destination))
    }

    pub fn language(&self, tag: &str) -> onsale_locale::Language {
        self.notifications.get().map(|it| it.language(tag)).unwrap_or_default()
    }
}

#[tonic::async_trait]
impl NoticeService for Notifier {
    async fn render_section(
        &self,
        request: Request<RenderSectionRequest>,
    ) -> Result<Response<RenderSectionResponse>, Status> {
        let notifications = self.notifications.get().ok_or_else(|| Status::unavailable("the node is starting"))?;
        let section = notifications.render_section(request.into_inner()).await;
        section.map(Response::new).map_err(|error| Status::unavailable(error.to_string()))
    }
}

impl fmt::Debug for Notifier {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Notifier")
    }
}

/// A notifier is not a setting, so it makes no difference between two configurations.
impl PartialEq for Notifier {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}
