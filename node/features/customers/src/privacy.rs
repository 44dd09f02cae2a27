//! Sets an event's retention terms, and finds, exports and erases the personal data of one person.
//!
//! Each sale stores personal data in its *vault*, as encrypted envelopes. A *subject* is the person whom data is
//! about. After an erasure, every node *scrubs* the data from its log and snapshot files; [`Indexes`] holds the log
//! index up to which each group must do so, and serves as the erasure's receipt.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use onsale_admin::commands::RETRY_TIMEOUT;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Caller, Refusal};
use onsale_api::operations::customers::privacy::{
    ChangePrivacyTerms, EraseSubject, ExportSubject, FindSubject, GetErasure, GetPrivacy,
};
use onsale_api::privacy::{Criterion, Field, Person, receipt};
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests::SubjectQuery;
use onsale_api::responses::{self, Erased, Erasure, PersonalEntries, PersonalEntry, Privacy};
use onsale_api::text::{id_text, time_text};
use onsale_core::ids::{IdempotencyKey, OrderId, PartnerId, SaleId};
use onsale_domain::command::Service;
use onsale_domain::customers::consents::Reach;
use onsale_domain::orders::vault::Purpose;
use onsale_engine::privacy_search::purchase::Purchase;
use onsale_engine::privacy_search::{self, CONCURRENT_EVENTS, Findings, Requester, Search, SearchFailure};
use onsale_map::Indexes;
use tokio::time::{Instant, sleep};

use crate::CustomerAdmin;

/// How long an erasure waits for a move. It is above the default of `sale.move_keep_s`, and below the request timeout.
const MOVE_TIMEOUT: Duration = Duration::from_secs(20);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

pub(crate) fn routes(routes: &mut Routes<'_, CustomerAdmin>) {
    routes.add(CustomerAdmin::get_privacy);
    routes.add(CustomerAdmin::change_privacy_terms);
    routes.add(CustomerAdmin::find_subject);
    routes.add(CustomerAdmin::export_subject);
    routes.add(CustomerAdmin::erase_subject);
    routes.add(CustomerAdmin::get_erasure);
}

fn problem(failure: SearchFailure) -> Problem {
    match failure {
        SearchFailure::Rejected(reason) => Problem::rejected(reason),
        SearchFailure::Unread(event_id) => {
            let reason = format!(
                "cannot search event {event_id}: its leader is not responding, or its sale is frozen. Try again when \
                 the event is available"
            );
            Problem::new(Reason::NoLeader, reason).with("event_id", event_id)
        }
        SearchFailure::NotReady => Problem::new(Reason::NotReady, "this node is still catching up. Try again shortly"),
    }
}

/// Adds to the error of a search that precedes an erasure that it has erased nothing.
fn nothing_erased(refusal: Refusal) -> Refusal {
    match refusal {
        Refusal::Problem(mut problem) if problem.is(Reason::NoLeader) => {
            problem.detail = format!("nothing was erased: {}", problem.detail).into();
            Refusal::Problem(problem)
        }
        other => other,
    }
}

impl CustomerAdmin {
    async fn get_privacy(&self, _: &Call, GetPrivacy { event_id }: GetPrivacy) -> Answer<Privacy> {
        self.privacy(event_id).await
    }

    async fn privacy(&self, event_id: SaleId) -> Answer<Privacy> {
        let starts_at_ms = self.starts_at_ms(event_id)?;
        let report = self.node.query(event_id, move |sale, _| {
            let (vault, since_ms) = (sale.vault(), sale.retention(starts_at_ms).latest_ms);
            let purposes = Purpose::ALL.map(|purpose| responses::PurposeTerm {
                purpose: purpose.name().into(),
                statement: vault.terms().of(purpose).statement.clone(),
                keep_days: vault.terms().of(purpose).keep_days,
            });
            Privacy {
                real_names: vault.terms().real_names,
                purposes: purposes.into(),
                counted_from: (since_ms > 0).then(|| time_text(since_ms)),
                entries: vault.live_count(),
                erased: vault.header().erased,
                expired: vault.header().expired,
                readings: vault.header().readings,
            }
        });
        report.await
    }

    async fn change_privacy_terms(
        &self,
        call: &Call,
        ChangePrivacyTerms { event_id, body: change }: ChangePrivacyTerms,
    ) -> Answer<Privacy> {
        let current = self.node.query(event_id, |sale, _| sale.vault().terms().clone());
        let terms = Arc::new(change.apply_to(current.await?)?);
        self.node.run_service(event_id, call.key, Service::SetPrivacy { terms }).await?;
        self.privacy(event_id).await
    }

    /// Lists a person's entries with their data masked, which needs no audit record.
    async fn find_subject(&self, call: &Call, FindSubject { body: query }: FindSubject) -> Answer<PersonalEntries> {
        let findings = self.find_entries(&call.caller, &query).await?;
        Ok(view(&findings, Person::masked))
    }

    async fn export_subject(
        &self,
        call: &Call,
        ExportSubject { body: query }: ExportSubject,
    ) -> Answer<PersonalEntries> {
        self.export_findings(&self.find_person(&call.caller, &query).await?).await
    }

    /// Erases a person's data, and reports the invoices that are kept.
    async fn erase_subject(&self, call: &Call, EraseSubject { body: query }: EraseSubject) -> Answer<Erased> {
        let (mut findings, router) =
            (self.find_person(&call.caller, &query).await.map_err(nothing_erased)?, &**self.node.router());
        // An event that is being moved has a copy that no erasure reaches, and `scrub_indexes` fails for it. Wait for
        // the move to finish, and search again.
        let is_moving = |findings: &Findings| privacy_search::scrub_indexes(router, findings, &[]).is_err();
        if is_moving(&findings) {
            let until = Instant::now() + MOVE_TIMEOUT;
            while is_moving(&findings) && Instant::now() < until {
                sleep(POLL_INTERVAL).await;
            }
            findings = self.find_person(&call.caller, &query).await.map_err(nothing_erased)?;
        }
        self.erase_findings(&findings).await
    }

    pub(crate) async fn export_findings(&self, findings: &Findings) -> Answer<PersonalEntries> {
        self.run_commands(findings.audit_commands()).await?;
        findings.audit_marketing(&**self.node.router()).await.map_err(problem)?;
        Ok(view(findings, Person::clone))
    }

    /// Finds these contacts, given by event and entry number, and the entries that they own.
    pub(crate) async fn find_contacts(&self, caller: &Caller, contacts: &[(SaleId, u32)]) -> Answer<Findings> {
        let search = self.personal_search(|it| caller.can_access(it), None);
        Ok(search.of_contacts(contacts).await.map_err(problem)?)
    }

    /// Reads the contacts of an order's purchase in the events of its organiser. It works on any node.
    pub fn purchase_contacts(&self, event_id: SaleId, order: OrderId) -> BoxFuture<'_, Answer<Purchase>> {
        Box::pin(async move {
            let event = self.node.event_entry(event_id)?;
            let search = self.personal_search(|it| it == event.organiser, None);
            Ok(search.purchase(event_id, order).await.map_err(problem)?)
        })
    }

    fn personal_search(&self, knows_organiser: impl Fn(&str) -> bool, partner: Option<PartnerId>) -> Search {
        let (router, until) = (Arc::clone(self.node.router()), Instant::now() + RETRY_TIMEOUT);
        Search::new(router, knows_organiser, partner, until)
    }

    pub(crate) async fn erase_findings(&self, findings: &Findings) -> Answer<Erased> {
        let router = &**self.node.router();
        let invoices_kept_until =
            findings.keep_invoices(router).await.map_err(|it| nothing_erased(problem(it).into()))?;
        // Some events may already have erased their part, so any later failure has an unknown outcome.
        let unknown =
            || Problem::unknown_outcome().with_explanation("the erasure may be incomplete. Repeat the request");
        let consents = findings.erase_consents(router).await.map_err(|_| unknown())?;
        let erased = findings.erase(Arc::clone(self.node.router()) as _, |round| self.run_commands(round));
        let applied = erased.await.ok_or_else(unknown)?;
        let mut indexes = privacy_search::scrub_indexes(router, findings, &applied).map_err(|_| {
            let reason = "an event is being moved, and its copy was not erased. Repeat the request when \
                 the move has finished";
            Problem::unknown_outcome().with_explanation(reason)
        })?;
        findings.scrub_customers(router, &mut indexes).await.map_err(|_| unknown())?;
        Ok(Erased {
            erased: findings.entries().len() as u32 + consents,
            erasure: self.scrub_report(&indexes),
            invoices_kept_until,
        })
    }

    /// Reports the progress of one erasure, or of all that this node knows of.
    async fn get_erasure(&self, _: &Call, GetErasure { query }: GetErasure) -> Answer<Erasure> {
        let indexes = query.indexes()?;
        let cluster = &self.node.parts.cluster;
        if !cluster.ready() {
            return Err(problem(SearchFailure::NotReady).into());
        }
        if let Some(indexes) = &indexes
            && cluster.predates_restore(indexes)
        {
            return Err(Problem::bad_request(format!("the receipt {}", receipt::PREDATES_RESTORE)).into());
        }
        Ok(self.scrub_report(&indexes.unwrap_or_else(|| cluster.erasures())))
    }

    fn scrub_report(&self, indexes: &Indexes) -> Erasure {
        let report = self.node.parts.cluster.scrub_report(indexes);
        Erasure {
            receipt: receipt::write(indexes),
            is_complete: report.pending.is_empty(),
            scrubbed_nodes: report.scrubbed,
            pending_nodes: report.pending,
        }
    }

    /// Like `find_entries`, but refuses a query that may match several people.
    async fn find_person(&self, caller: &Caller, query: &SubjectQuery) -> Answer<Findings> {
        query.must_be_one_person()?;
        let findings = self.find_entries(caller, query).await?;
        if findings.is_ambiguous {
            let reason = "subject: several organisers use this ID. Search for it, then specify one of its entries";
            return Err(Problem::bad_request(reason).into());
        }
        Ok(findings)
    }

    pub(crate) async fn find_entries(&self, caller: &Caller, query: &SubjectQuery) -> Answer<Findings> {
        let search = self.personal_search(|it| caller.can_access(it), query.partner());
        let criterion = query.criterion()?;
        let findings = match &criterion {
            Criterion::Text(Field::Mail, mail) => search.find_owned(mail, Requester::Staff).await,
            criterion => search.find(criterion).await,
        };
        let mut findings = findings.map_err(problem)?;
        search.add_marketing(&criterion, Reach::Always, &mut findings).await.map_err(problem)?;
        Ok(findings)
    }

    /// Runs each command on its event. Returns each event's ID with the log index of its command.
    async fn run_commands(&self, commands: Vec<(SaleId, Service)>) -> Answer<Vec<(SaleId, u64)>> {
        let results = stream::iter(commands).map(|(event_id, service)| async move {
            let applied = self.node.run_service(event_id, IdempotencyKey::NONE, service).await?;
            Ok((event_id, applied.log_index))
        });
        results.buffer_unordered(CONCURRENT_EVENTS).try_collect().await
    }
}

fn view(findings: &Findings, show: fn(&Person) -> Person) -> PersonalEntries {
    let entries = findings.entries().map(|entry| {
        let (order, place) = entry.order_and_position();
        PersonalEntry {
            entry: entry.id(),
            event_id: entry.event_id.0,
            partner_id: entry.kept.partner.0,
            purpose: entry.kept.origin.purpose().name().into(),
            statement: entry.statement.clone(),
            given_at: time_text(entry.kept.at_ms),
            kept_until: time_text(entry.until_ms),
            order_id: order.map(|order| id_text(order.0)),
            place,
            texts: show(&entry.person).non_empty_fields(),
        }
    });
    let mut entries = Vec::from_iter(entries);
    for (organiser, records) in &findings.marketing {
        entries.extend(records.consents.iter().map(|it| PersonalEntry {
            event_id: it.consent.source.event.0,
            partner_id: it.consent.source.partner.0,
            statement: it.wording().into(),
            given_at: time_text(it.consent.source.at_ms),
            order_id: Some(id_text(it.consent.source.order.0)),
            ..marketing_entry(it.texts(organiser, show))
        }));
        for tag in &records.tags {
            // A tag is masked like a note.
            let tag = show(&Person { note: tag.clone(), ..Person::default() }).note;
            entries.push(marketing_entry(vec![("organiser".into(), organiser.clone()), ("tag".into(), tag)]));
        }
    }
    PersonalEntries { entries, incomplete_events: findings.incomplete.iter().map(|id| id.0).collect() }
}

/// Describes a consent or a tag. It is in no event's vault, so it has no ID and no retention period.
fn marketing_entry(texts: Vec<(String, String)>) -> PersonalEntry {
    PersonalEntry {
        entry: String::new(),
        event_id: 0,
        partner_id: 0,
        purpose: "marketing".into(),
        statement: String::new(),
        given_at: String::new(),
        kept_until: String::new(),
        order_id: None,
        place: None,
        texts: texts.into_iter().collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refused_erasure_says_that_nothing_was_erased_and_when_to_retry() {
        let Refusal::Problem(refused) = nothing_erased(problem(SearchFailure::Unread(SaleId(7))).into()) else {
            panic!("the refusal is no longer a problem");
        };
        assert!(refused.detail.starts_with("nothing was erased: cannot search event 7"));
        assert!(refused.detail.contains("Try again"));
    }
}
