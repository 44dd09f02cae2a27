//! Mailings: messages to buyers, reminders and campaigns. `onsale_domain::customers::mailings` has their state.
//!
//! Staff's requests are checked in `draft`. The organiser's leader runs the `sender`, which reads `recipients` and has
//! `compose` fill each `template`. An event's leader creates its `reminders`.

mod attention;
mod compose;
mod draft;
mod recipients;
mod reminders;
mod sender;
mod template;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt as _;
use onsale_actors::SaleHandle;
use onsale_admin::LocalNode;
use onsale_admin::refusals::conflict;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Caller};
use onsale_api::mailings::{
    Mailing, MailingAudience, MailingFailure, MailingList, MailingPreview, MailingTestResult, MailingText,
};
use onsale_api::operation::Id;
use onsale_api::operations::messages::mailings::{
    CancelMailing, CreateMailing, ListMailings, PreviewMailing, ResumeMailing, TestMailing,
};
use onsale_api::problem::{Problem, Reason};
use onsale_api::text::{id_text, time_text};
use onsale_api::time_zone::Zone;
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_customers::directory::public_id;
use onsale_domain::command::Service;
use onsale_domain::customers::mailings::{self as stored, Audience, GetMailing, Status};
use onsale_units::message;
use tokio::time::{Instant, timeout_at};

use self::compose::Composer;
use self::recipients::Recipients;
use crate::MessageAdmin;

const PAGE_MAX: u32 = 25;
/// An HTTP call ends after 30 seconds.
const TEST_TIMEOUT: Duration = Duration::from_secs(20);

pub(crate) fn routes(routes: &mut Routes<'_, MessageAdmin>) {
    routes.add(MessageAdmin::list_mailings);
    routes.add(MessageAdmin::preview_mailing);
    routes.add(MessageAdmin::test_mailing);
    routes.add(MessageAdmin::create_mailing);
    routes.add(MessageAdmin::cancel_mailing);
    routes.add(MessageAdmin::resume_mailing);
}

impl MessageAdmin {
    pub fn start_mailings(self: &Arc<Self>) {
        tokio::spawn(sender::run(Arc::clone(self)).boxed());
        tokio::spawn(reminders::run(Arc::clone(&self.node)).boxed());
        tokio::spawn(onsale_admin::email_backlog::run(Arc::clone(&self.node)).boxed());
    }

    async fn list_mailings(&self, call: &Call, ListMailings { query }: ListMailings) -> Answer<MailingList> {
        let event_id = query.event.map(SaleId);
        let organiser = self.mailing_owner(&call.caller, query.organiser, event_id)?;
        let skip = query.page.unwrap_or(0);
        let event = event_id.map(|id| (id, self.node.map().series_of(id.0)));
        let list = stored::ListMailings { event, skip, count: PAGE_MAX + 1 };
        let found = self.node.query_organiser(&organiser, &list).await?;
        Ok(MailingList {
            time_zone: self.mailing_zone(&organiser, event_id).name().to_owned(),
            has_server: self.node.sends_email(&organiser),
            next_page: (found.len() > PAGE_MAX as usize).then(|| skip + PAGE_MAX),
            mailings: found.iter().take(PAGE_MAX as usize).map(|it| self.show_mailing(&organiser, it)).collect(),
            organiser,
        })
    }

    async fn preview_mailing(
        &self,
        call: &Call,
        PreviewMailing { body: request }: PreviewMailing,
    ) -> Answer<MailingPreview> {
        let (organiser, content) = self.check_mailing(&call.caller, request, 0).await?;
        draft::check_time(&content, self.node.now_ms())?;
        draft::check_sender(&self.node, &organiser, &content)?;
        let (recipients, sample) = Recipients::new(self, &organiser, &content).count().await?;
        let (mut composer, mut emails) = (Composer::new(&self.node, &organiser, &content).await?, Vec::new());
        for text in &content.texts {
            let email = composer.notice(&sample.in_language(&text.language)).email();
            emails.push(MailingText { language: text.language.clone(), subject: email.subject, body: email.text });
        }
        Ok(MailingPreview {
            recipients,
            send_at: (content.send_at_ms > 0).then(|| time_text(content.send_at_ms)),
            emails,
        })
    }

    async fn test_mailing(&self, call: &Call, TestMailing { body: request }: TestMailing) -> Answer<MailingTestResult> {
        let deadline = Instant::now() + TEST_TIMEOUT;
        let (organiser, mut content) = self.check_mailing(&call.caller, request.mailing, call.key.0).await?;
        for text in &mut content.texts {
            text.subject.insert_str(0, "[TEST] ");
        }
        let to = request.to.trim();
        onsale_units::email::to_ascii(to)
            .map_err(|reason| Problem::bad_request(format!("to: is not a valid email address, because {reason}")))?;
        let mut sample = Recipients::new(self, &organiser, &content).sample().await?;
        sample.person.mail = to.to_owned();
        let limit = "too many emails were sent to staff in the last hour. Try again later";
        let allowed = self.node.link_emails.check(organiser.clone(), content.texts.len());
        allowed.map_err(|_| Problem::new(Reason::Busy, limit))?;
        let (mut composer, mut sent) = (Composer::new(&self.node, &organiser, &content).await?, 0_u32);
        for text in &content.texts {
            sample.key = u128::from(sent);
            let message = composer.message(&sample.in_language(&text.language));
            let result = timeout_at(deadline, sample.route.send_directly(message, &sample.person)).await;
            let result = result.map_err(|_| "the mail server did not answer in time".to_owned());
            let result = result.and_then(|it| it.map_err(|error| error.reason()));
            result.map_err(|cause| conflict(format!("cannot send the email: {cause}")))?;
            sent += 1;
        }
        Ok(MailingTestResult { sent })
    }

    async fn create_mailing(&self, call: &Call, CreateMailing { body: request }: CreateMailing) -> Answer<Mailing> {
        let key = call.key;
        let (organiser, mut content) = self.check_mailing(&call.caller, request, key.0).await?;
        // A retry must succeed even if the time has passed, or the recipients have gone.
        if self.node.query_organiser(&organiser, &GetMailing { id: key.0 }).await?.is_none() {
            draft::check_time(&content, self.node.now_ms())?;
            draft::check_sender(&self.node, &organiser, &content)?;
            let (count, _) = Recipients::new(self, &organiser, &content).count().await?;
            if count == 0 && content.send_at_ms == 0 {
                return Err(conflict(message!("mailing.nobody")));
            }
            content.expected = count;
        }
        // The sender compares them with the events as they are when the message is due.
        let events = match content.send_at_ms {
            0 => stored::Events::new(),
            _ => Recipients::new(self, &organiser, &content).event_states().await?,
        };
        let command = Service::CreateMailing { content: Box::new(content) };
        self.node.run_for_organiser(&organiser, key, command).await?;
        if !events.is_empty() {
            let command = Service::CheckMailing { id: key.0, events };
            self.node.run_for_organiser(&organiser, IdempotencyKey::NONE, command).await?;
        }
        self.read_mailing(&organiser, key.0).await
    }

    async fn cancel_mailing(
        &self,
        call: &Call,
        CancelMailing { mailing_id: Id(id), query }: CancelMailing,
    ) -> Answer<Mailing> {
        let organiser = self.mailing_owner(&call.caller, query.organiser, None)?;
        self.change_mailing(&organiser, call.key, id, Service::CancelMailing { id }, "sent").await
    }

    async fn resume_mailing(
        &self,
        call: &Call,
        ResumeMailing { mailing_id: Id(id), query }: ResumeMailing,
    ) -> Answer<Mailing> {
        let organiser = self.mailing_owner(&call.caller, query.organiser, None)?;
        self.change_mailing(&organiser, call.key, id, Service::ResumeMailing { id }, "cancelled").await
    }

    /// Fails if the mailing turns out to be in the state `too_late`.
    async fn change_mailing(
        &self,
        organiser: &str,
        key: IdempotencyKey,
        id: u128,
        command: Service,
        too_late: &str,
    ) -> Answer<Mailing> {
        let before = self.read_mailing(organiser, id).await?;
        self.node.run_for_organiser(organiser, key, command).await?;
        // A reminder without recipients may already have left the list.
        let after = self.node.query_organiser(organiser, &GetMailing { id }).await?;
        let mailing = after.map_or(before, |it| self.show_mailing(organiser, &it));
        if mailing.state == too_late {
            return Err(conflict(message!("mailing.finished")));
        }
        Ok(mailing)
    }

    async fn read_mailing(&self, organiser: &str, id: u128) -> Answer<Mailing> {
        let found = self.node.query_organiser(organiser, &GetMailing { id }).await?;
        let unknown = "the organiser has no such mailing. Check the ID and the parameter `organiser`";
        let found = found.ok_or_else(|| Problem::new(Reason::UnknownPath, unknown))?;
        Ok(self.show_mailing(organiser, &found))
    }

    /// Returns the event's organiser, or else the one that is named, the key's, or the only one.
    fn mailing_owner(&self, caller: &Caller, name: Option<String>, event: Option<SaleId>) -> Result<String, Problem> {
        let name = onsale_admin::caller::organiser(name, caller)?;
        if let Some(id) = event {
            let owner = self.node.event_entry(id)?.organiser;
            return if name.is_none_or(|it| it == owner) { Ok(owner) } else { Err(Problem::unknown_event(id)) };
        }
        let map = self.node.map();
        let mut all = BTreeSet::from_iter(map.sales.values().map(|it| &it.organiser));
        let only = all.pop_first().filter(|_| all.is_empty());
        Ok(name.or(only.cloned()).unwrap_or_default())
    }

    fn mailing_zone(&self, organiser: &str, event: Option<SaleId>) -> Zone {
        let map = self.node.map();
        let mut own = map.sales.values().rev().filter(|it| it.organiser == organiser);
        event.map(|id| self.node.zone(id)).or_else(|| own.find_map(|it| self.node.zone_of(it))).unwrap_or_default()
    }

    fn show_mailing(&self, organiser: &str, mailing: &stored::Mailing) -> Mailing {
        let content = &mailing.content;
        let mut audience = MailingAudience { organiser: Some(organiser.to_owned()), ..MailingAudience::default() };
        let kind = match &content.audience {
            Audience::Holders { event, series, filter } => {
                audience.event_id = Some(event.0);
                audience.whole_series = series.is_some();
                audience.upcoming_only = filter.is_upcoming;
                audience.day = filter.day_ms.map(|it| self.node.zone(*event).civil(it.0 as i64).date().to_string());
                audience.section = filter.section;
                audience.ticket_type.clone_from(&filter.ticket_type);
                if content.is_reminder() { "reminder" } else { "message" }
            }
            Audience::Subscribers { tag } => {
                audience.subscribers = true;
                audience.tag = tag.as_ref().map(|(_, name)| name.clone());
                "campaign"
            }
        };
        let state = match mailing.status {
            Status::Active if mailing.step == 0 && content.send_at_ms > self.node.now_ms() => "scheduled",
            Status::Active => "sending",
            Status::Paused => "paused",
            Status::Sent => "sent",
            Status::Cancelled => "cancelled",
        };
        let texts = content.texts.iter().cloned().map(|stored::Text { language, subject, body }| MailingText {
            language,
            subject,
            body,
        });
        let failures = mailing.failures.iter().map(|(customer, cause)| MailingFailure {
            customer_id: customer.map(|id| id_text(public_id(organiser, id))),
            cause: cause.clone(),
        });
        let event = audience.event_id.and_then(|id| self.node.event_entry(SaleId(id)).ok());
        Mailing {
            mailing_id: id_text(content.id),
            kind: kind.into(),
            state: state.into(),
            event_changed: mailing.is_outdated,
            event_name: event.filter(|it| it.organiser == organiser).map(|it| it.name),
            audience,
            texts: texts.collect(),
            send_at: time_text(content.send_at_ms),
            expected: content.expected,
            sent: mailing.sent,
            retrying: mailing.retries.len() as u32,
            failed: mailing.failed,
            failures: failures.collect(),
            problem: Some(mailing.problem.clone()).filter(|it| !it.is_empty()),
        }
    }
}

/// Returns an actor's replica if this node leads it, and no takeover is in progress.
fn led_replica(node: &LocalNode, actor: SaleId) -> Option<SaleHandle> {
    let cluster = &node.parts.cluster;
    node.router().assigned_actor(actor).filter(|it| {
        cluster.leader(it.group()) == Some(cluster.node_id()) && cluster.takeover_term() == node.map().fencing.term
    })
}
