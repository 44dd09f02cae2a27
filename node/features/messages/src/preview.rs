//! Shows an event's outgoing emails, with or without an email server.
//!
//! They are rendered from the outbox on request, so there is no stored copy of personal data to erase.

use std::ops::Range;
use std::sync::Arc;

use futures::future::BoxFuture;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Caller};
use onsale_api::operation::Reply;
use onsale_api::operations::messages::emails::{GetEmailPart, ListEmails};
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses::{EmailList, EmailSummary};
use onsale_api::text::{id_text, time_text};
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_delivery::context::{RenderContext, SaleFacts};
use onsale_delivery::dispatcher::mail_servers::STORED_SERVER;
use onsale_delivery::dispatcher::serves;
use onsale_delivery::messages::Draft;
use onsale_domain::orders::vault::DisclosureKind;
use onsale_post::{DestinationConfig, Email, PayloadKind};

use crate::MessageAdmin;

const PAGE_EMAILS_MAX: usize = 20;
/// The most outbox entries that are scanned for one page. The scan blocks the sale's actor.
const PAGE_ENTRIES_MAX: usize = 2_000;

pub(crate) fn routes(routes: &mut Routes<'_, MessageAdmin>) {
    routes.add(MessageAdmin::list_emails);
}

impl MessageAdmin {
    /// Lists a page of emails, newest first, and whether an email server is set up to send them. `before` is a sequence
    /// number, which is the outbox index plus one.
    async fn list_emails(&self, call: &Call, ListEmails { event_id, query }: ListEmails) -> Answer<EmailList> {
        let end = query.before.map_or(u32::MAX, |sequence| sequence.saturating_sub(1));
        let (emails, unread) =
            self.render_emails(&call.caller, event_id, call.key, 0..end, |summary, _| summary).await?;
        let read = self.node.query(event_id, |sale, _| {
            (sale.after_sale_header().uses_default_email(), sale.policy().destinations.clone())
        });
        let (uses_default, chosen) = read.await?;
        let organiser = self.node.event_entry(event_id)?.organiser;
        // The candidates are the servers in the node's configuration, and the organiser's stored one.
        let stored = self.node.dispatcher().stored_server(&organiser).map(|_| DestinationConfig {
            name: STORED_SERVER.into(),
            carries: PayloadKind::Email,
            ..Default::default()
        });
        let servers = self.node.parts.settings.destinations.iter().chain(&stored);
        let servers = Vec::from_iter(servers.filter(|it| it.carries == PayloadKind::Email && serves(it, &organiser)));
        Ok(EmailList {
            has_server: !servers.is_empty(),
            // A server sends if the event's policy names it, or by default unless it is reserved for a partner.
            is_sending: servers
                .iter()
                .any(|server| (uses_default && server.partner.is_empty()) || chosen.contains(&server.name)),
            emails,
            before: (unread > 0).then_some(unread + 1),
        })
    }

    /// Returns an email's HTML or one of its attachments. The HTTP server adds the headers that sandbox it.
    pub fn email_part<'a>(
        &'a self,
        call: &'a Call,
        GetEmailPart { event_id, sequence, query }: GetEmailPart,
    ) -> BoxFuture<'a, Answer<Reply>> {
        Box::pin(async move {
            let part = move |_: EmailSummary, email: Email| match &query.attachment {
                None => Some(Reply::file("text/html; charset=utf-8", email.standalone_html())),
                Some(name) => {
                    let file = email.attachments.iter().find(|file| file.name == *name)?;
                    Some(Reply::file(&file.content_type, file.bytes.to_vec()))
                }
            };
            let entries = sequence.saturating_sub(1)..sequence;
            let (mut parts, _) = self.render_emails(&call.caller, event_id, call.key, entries, part).await?;
            let reason =
                "the email or attachment does not exist, or its recipient was erased. List the event's emails again";
            Ok(parts.pop().flatten().ok_or_else(|| Problem::new(Reason::UnknownPath, reason))?)
        })
    }

    /// Renders one page of emails, going backwards from the end of a range of outbox indexes. Also returns the index at
    /// which the scan stopped: all entries below it are still unread.
    async fn render_emails<T: Send + 'static>(
        &self,
        caller: &Caller,
        event_id: SaleId,
        key: IdempotencyKey,
        mut entries: Range<u32>,
        extract: impl Fn(EmailSummary, Email) -> T + Send + 'static,
    ) -> Answer<(Vec<T>, u32)> {
        let replica = self.node.fresh_replica(event_id).await?;
        let busy = "the node is rendering other emails. Try again in a moment";
        let permit = Arc::clone(&self.previews).try_acquire_owned().map_err(|_| Problem::new(Reason::Busy, busy))?;
        let scope = self.node.order_scope(caller);
        let sees_gift_cards = caller.role.may(onsale_auth::role::Right::Refund);
        let read = self.node.read(&replica, move |sale, _| {
            entries.end = entries.end.min(sale.outbox_len());
            let drafts: Vec<Draft> = (entries.by_ref().rev().take(PAGE_ENTRIES_MAX))
                .filter_map(|number| Draft::read(sale, number, PayloadKind::Email, None))
                // Hide emails about other partners' leases, which contain the codes of unsold tickets.
                .filter(|draft| !scope.zip(draft.order()).is_some_and(|(scope, id)| scope.hides_lease(sale, id)))
                .filter(|draft| {
                    let has_card = |id| sale.sells_gift_cards() || sale.refund_gift_card(id).is_some();
                    sees_gift_cards || !draft.order().is_some_and(has_card)
                })
                .take(PAGE_EMAILS_MAX)
                .collect();
            (drafts, entries.end)
        });
        let (drafts, unread) = read.await?;
        if drafts.is_empty() {
            return Ok((Vec::new(), unread));
        }
        self.node.audit_read(event_id, DisclosureKind::List).await?;
        // Rendering tickets needs the event's ticket secret, which this call creates on first use.
        self.box_office.scanner_key(event_id, key).await?;
        let facts = self.node.read(&replica, |sale, _| SaleFacts::read(sale)).await?;
        let seats = self.node.seat_names(&replica).await?;
        let (map, event) = (self.node.map(), self.node.event_entry(event_id)?);
        let decryptor = self.node.decryptor(event_id);
        let resources = Arc::clone(self.node.dispatcher().resources());
        let own_shop = self.node.dispatcher().own_shop.clone();
        let cluster = self.node.parts.cluster.clone();
        let router = Arc::clone(self.node.router());
        let render = move || -> Result<Vec<T>, Problem> {
            let _permit = permit;
            let context = RenderContext::new(&resources, &map, &event, facts, seats).with_logo(Some(&cluster));
            let destination = DestinationConfig { carries: PayloadKind::Email, ..Default::default() };
            let mut results = Vec::new();
            for mut draft in drafts {
                draft.decrypt(&decryptor).map_err(Problem::rejected)?;
                draft.renew_link(own_shop.as_ref(), &router, event_id);
                let message = draft.render(&context, &destination, 0);
                let Some(notice) = message.notice else { continue };
                let email = notice.email();
                let summary = EmailSummary {
                    sequence: draft.sequence,
                    at: time_text(message.at_ms),
                    order_id: draft.order().map(|order| id_text(order.0)),
                    to: notice.to,
                    subject: email.subject.clone(),
                    text: email.text.clone(),
                    attachments: email.attachments.iter().map(|it| it.name.clone()).collect(),
                };
                results.push(extract(summary, email));
            }
            Ok(results)
        };
        Ok((onsale_admin::type_erased::blocking(render).await??, unread))
    }
}
