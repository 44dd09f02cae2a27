//! Shows an event's outgoing emails, with or without an email server.
//!
//! They are rendered from the outbox on request. No copy exists that an erasure would have to find.

use std::ops::Range;
use std::sync::Arc;

use domain::ids::IdempotencyKey;
use domain::vault::Reading;
use onsale_api::operation::{Answer, Operator};
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses::{EmailList, EmailSummary};
use onsale_api::text::id_text;
use onsale_api::timestamp;
use post::{Carries, DestinationConfig, Email};

use super::dispatcher::{STORED_SERVER, serves};
use super::messages::{Draft, Letterhead, SaleFacts};
use crate::Admin;

const PAGE_EMAILS_MAX: usize = 20;
/// The outbox entries that one page looks through, while the sale waits.
const PAGE_ENTRIES_MAX: usize = 2_000;

impl Admin {
    pub async fn list_emails(
        &self,
        by: &Operator,
        event_id: u64,
        key: IdempotencyKey,
        before: Option<u32>,
    ) -> Answer<EmailList> {
        let end = before.map_or(u32::MAX, |sequence| sequence.saturating_sub(1));
        let (emails, unread) = self
            .render_emails(by, event_id, key, 0..end, |summary, _| summary)
            .await?;
        let used = self.report(event_id, |sale, _| {
            (
                sale.desk().uses_default_email(),
                sale.policy().destinations.clone(),
            )
        });
        let ((uses_default, chosen), organiser) = (used.await?, self.entry(event_id)?.organiser);
        let stored = self
            .parts
            .courier
            .stored_server(&organiser)
            .map(|_| DestinationConfig {
                name: STORED_SERVER.into(),
                carries: Carries::Mail,
                ..Default::default()
            });
        let servers = self.parts.settings.destinations.iter().chain(&stored);
        let servers = Vec::from_iter(
            servers.filter(|one| one.carries == Carries::Mail && serves(one, &organiser)),
        );
        Ok(EmailList {
            has_server: !servers.is_empty(),
            is_sending: servers.iter().any(|server| {
                (uses_default && server.partner.is_empty()) || chosen.contains(&server.name)
            }),
            emails,
            before: (unread > 0).then_some(unread + 1),
        })
    }

    /// Returns the media type and the content of an email's HTML or of one of its attachments.
    pub async fn email_part(
        &self,
        by: &Operator,
        event_id: u64,
        key: IdempotencyKey,
        sequence: u32,
        attachment: Option<String>,
    ) -> Answer<(String, Vec<u8>)> {
        let part = move |_: EmailSummary, email: Email| match &attachment {
            None => Some((
                "text/html; charset=utf-8".to_owned(),
                email.standalone_html().into_bytes(),
            )),
            Some(name) => {
                let file = email.attachments.iter().find(|file| file.name == *name)?;
                Some((file.content_type.clone(), file.bytes.to_vec()))
            }
        };
        let entries = sequence.saturating_sub(1)..sequence;
        let (mut parts, _) = self.render_emails(by, event_id, key, entries, part).await?;
        let why = "the email or attachment does not exist, or its recipient was erased. List the event's emails again";
        Ok(parts
            .pop()
            .flatten()
            .ok_or_else(|| Problem::new(Reason::UnknownPath, why))?)
    }

    /// Renders one page from the end of a range of outbox entries. Also returns the end of the unread entries.
    async fn render_emails<T: Send + 'static>(
        &self,
        by: &Operator,
        event_id: u64,
        key: IdempotencyKey,
        mut entries: Range<u32>,
        keep: impl Fn(EmailSummary, Email) -> T + Send + 'static,
    ) -> Answer<(Vec<T>, u32)> {
        let replica = self.proved(event_id).await?;
        let turn = Arc::clone(&self.previews)
            .try_acquire_owned()
            .map_err(|_| {
                Problem::new(
                    Reason::Busy,
                    "the node is rendering other emails. Try again in a moment",
                )
            })?;
        let scope = self.order_scope(by);
        let read = self.look(&replica, move |sale, _| {
            entries.end = entries.end.min(sale.news_len());
            let drafts: Vec<Draft> = (entries.by_ref().rev().take(PAGE_ENTRIES_MAX))
                .filter_map(|number| Draft::of(sale, number, Carries::Mail, None))
                .filter(|draft| {
                    !scope
                        .zip(draft.order())
                        .is_some_and(|(scope, id)| scope.hides_lease(sale, id))
                })
                .take(PAGE_EMAILS_MAX)
                .collect();
            (drafts, entries.end)
        });
        let (drafts, unread) = read.await?;
        if drafts.is_empty() {
            return Ok((Vec::new(), unread));
        }
        self.note_reading(event_id, Reading::List).await?;
        // This creates the secret of the ticket codes, if nothing has needed it yet.
        self.scanner_key(event_id, key).await?;
        let facts = self.look(&replica, |sale, _| SaleFacts::of(sale)).await?;
        let seats = self.seat_names(&replica).await?;
        let (map, event, sight) = (
            self.parts.cluster.map(),
            self.entry(event_id)?,
            self.sight(event_id),
        );
        let stationery = Arc::clone(self.parts.courier.stationery());
        let own_shop = self.parts.courier.own_shop.clone();
        let router = Arc::clone(&self.parts.place);
        let render = move || -> Result<Vec<T>, Problem> {
            let _turn = turn;
            let head = Letterhead::new(&stationery, &map, &event, facts, seats);
            let destination = DestinationConfig {
                carries: Carries::Mail,
                ..Default::default()
            };
            let mut kept = Vec::new();
            for mut draft in drafts {
                draft.open(&sight).map_err(Problem::rejected)?;
                draft.renew_link(own_shop.as_ref(), &router, event_id);
                let message = draft.write(&head, &destination, 0);
                let Some(notice) = message.notice else {
                    continue;
                };
                let email = notice.email();
                let summary = EmailSummary {
                    sequence: draft.sequence,
                    at: timestamp::show(message.at_ms as i64),
                    order_id: draft.order().map(|order| id_text(order.0)),
                    to: notice.to,
                    subject: email.subject.clone(),
                    text: email.text.clone(),
                    attachments: email
                        .attachments
                        .iter()
                        .map(|file| file.name.clone())
                        .collect(),
                };
                kept.push(keep(summary, email));
            }
            Ok(kept)
        };
        Ok((crate::apart(render).await??, unread))
    }
}
