//! Shows an event's outgoing emails, with or without an email server.
//!
//! They are rendered from the outbox on request, so there is no stored copy of personal data to erase.

use std::ops::Range;
use std::sync::Arc;

use onsale_api::operation::{Answer, Operator};
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses::{EmailList, EmailSummary};
use onsale_api::text::id_text;
use onsale_api::timestamp;
use onsale_domain::ids::IdempotencyKey;
use onsale_domain::vault::DisclosureKind;
use onsale_post::{DestinationConfig, Email, PayloadKind};

use super::dispatcher::{STORED_SERVER, serves};
use super::messages::{Draft, RenderContext, SaleFacts};
use crate::Admin;

const PAGE_EMAILS_MAX: usize = 20;
/// The most outbox entries that are scanned for one page. The scan blocks the sale's actor.
const PAGE_ENTRIES_MAX: usize = 2_000;

impl Admin {
    /// Lists a page of emails, newest first, and whether an email server is set up to send them. `before` is a sequence
    /// number, which is the outbox index plus one.
    pub async fn list_emails(
        &self,
        caller: &Operator,
        event_id: u64,
        key: IdempotencyKey,
        before: Option<u32>,
    ) -> Answer<EmailList> {
        let end = before.map_or(u32::MAX, |sequence| sequence.saturating_sub(1));
        let (emails, unread) = self.render_emails(caller, event_id, key, 0..end, |summary, _| summary).await?;
        let read = self.query(event_id, |sale, _| {
            let chosen = sale.policy().destinations.clone();
            (sale.after_sale_header().uses_default_email(), chosen)
        });
        let (uses_default, chosen) = read.await?;
        let organiser = self.event_entry(event_id)?.organiser;
        // The candidates are the servers in the node's configuration, and the organiser's stored one.
        let stored = self.dispatcher().stored_server(&organiser).map(|_| DestinationConfig {
            name: STORED_SERVER.into(),
            carries: PayloadKind::Email,
            ..Default::default()
        });
        let servers = self.parts.settings.destinations.iter().chain(&stored);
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

    /// Returns the media type and the content of an email's HTML or of one of its attachments.
    pub async fn email_part(
        &self,
        caller: &Operator,
        event_id: u64,
        key: IdempotencyKey,
        sequence: u32,
        attachment: Option<String>,
    ) -> Answer<(String, Vec<u8>)> {
        let part = move |_: EmailSummary, email: Email| match &attachment {
            None => Some(("text/html; charset=utf-8".to_owned(), email.standalone_html().into_bytes())),
            Some(name) => {
                let file = email.attachments.iter().find(|file| file.name == *name)?;
                Some((file.content_type.clone(), file.bytes.to_vec()))
            }
        };
        let entries = sequence.saturating_sub(1)..sequence;
        let (mut parts, _) = self.render_emails(caller, event_id, key, entries, part).await?;
        let reason =
            "the email or attachment does not exist, or its recipient was erased. List the event's emails again";
        let part = parts.pop().flatten();
        Ok(part.ok_or_else(|| Problem::new(Reason::UnknownPath, reason))?)
    }

    /// Renders one page of emails, going backwards from the end of a range of outbox indexes. Also returns the index at
    /// which the scan stopped: all entries below it are still unread.
    async fn render_emails<T: Send + 'static>(
        &self,
        caller: &Operator,
        event_id: u64,
        key: IdempotencyKey,
        mut entries: Range<u32>,
        extract: impl Fn(EmailSummary, Email) -> T + Send + 'static,
    ) -> Answer<(Vec<T>, u32)> {
        let replica = self.fresh_replica(event_id).await?;
        let busy = "the node is rendering other emails. Try again in a moment";
        let permit = Arc::clone(&self.previews).try_acquire_owned();
        let permit = permit.map_err(|_| Problem::new(Reason::Busy, busy))?;
        let scope = self.order_scope(caller);
        let sees_gift_cards = caller.role.may(onsale_auth::role::Right::Refund);
        let read = self.read(&replica, move |sale, _| {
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
        self.audit_read(event_id, DisclosureKind::List).await?;
        // Rendering tickets needs the event's ticket secret, which this call creates on first use.
        self.scanner_key(event_id, key).await?;
        let facts = self.read(&replica, |sale, _| SaleFacts::read(sale)).await?;
        let seats = self.seat_names(&replica).await?;
        let (map, event) = (self.map(), self.event_entry(event_id)?);
        let decryptor = self.decryptor(event_id);
        let resources = Arc::clone(self.dispatcher().resources());
        let own_shop = self.dispatcher().own_shop.clone();
        let cluster = self.parts.cluster.clone();
        let router = Arc::clone(self.router());
        let render = move || -> Result<Vec<T>, Problem> {
            let _permit = permit;
            let context = RenderContext::new(&resources, &map, &event, facts, seats);
            let context = context.with_logo(Some(&cluster));
            let destination = DestinationConfig { carries: PayloadKind::Email, ..Default::default() };
            let mut results = Vec::new();
            for mut draft in drafts {
                draft.decrypt(&decryptor).map_err(Problem::rejected)?;
                draft.renew_link(own_shop.as_ref(), &router, event_id);
                let message = draft.render(&context, &destination, 0);
                let Some(notice) = message.notice else {
                    continue;
                };
                let email = notice.email();
                let summary = EmailSummary {
                    sequence: draft.sequence,
                    at: timestamp::format(message.at_ms as i64),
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
        Ok((crate::blocking(render).await??, unread))
    }
}
