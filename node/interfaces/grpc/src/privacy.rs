//! Encrypts ("seals") the personal data in partners' requests, and serves the rpcs that export and erase it.
//!
//! A *subject* is the person whom the data is about. Each stored record of a person is an *entry*.

use std::sync::Arc;

use futures::future::BoxFuture;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use onsale_api::privacy::{Criterion, Field, Person, receipt};
use onsale_auth::Caller;
use onsale_core::ids::{IdempotencyKey, PartnerId, SaleId};
use onsale_domain::command::Service;
use onsale_domain::customers::consents::Reach;
use onsale_domain::orders::vault::{Envelope, Origin, VaultEntry};
use onsale_engine::input::{HasPersonalData, Violations, WithEnvelope};
use onsale_engine::privacy_search::{self, CONCURRENT_EVENTS, Findings, Requester, Search, SearchFailure};
use onsale_proto::channel::v1 as pb;
use onsale_proto::channel::v1::person::KnownBy;
use tokio::time::Instant;
use tonic::{Request, Status};

use crate::call::{Call, RequestHead};
use crate::status::bad_field;
use crate::{Partners, Port, output, status, unary};

pub(crate) fn search_error(failure: SearchFailure) -> Status {
    match failure {
        SearchFailure::Rejected(reason) => status::refused(reason),
        SearchFailure::Unread(_) | SearchFailure::NotReady => status::no_leader(),
    }
}

/// Seals the person in a request. A malformed request stays unsealed, and is refused later with all its violations.
pub(crate) async fn seal<M: HasPersonalData + Sync>(
    port: &Port,
    request: Request<M>,
) -> Result<Request<WithEnvelope<M>>, Status> {
    let mut violations = Violations::default();
    let person = request.get_ref().person(&mut violations);
    let Ok(Some(person)) = violations.finish(person) else {
        return Ok(request.map(|message| WithEnvelope(message, None)));
    };
    let event_id = request.get_ref().event_id();
    let call = Call::new(&request);
    let envelope = seal_person(port, &call, event_id, &person).await?;
    Ok(request.map(|message| WithEnvelope(message, Some(envelope))))
}

/// Encrypts a person for an event that the caller can see.
pub(crate) fn seal_person<'a>(
    port: &'a Port,
    call: &'a Call,
    event_id: SaleId,
    person: &'a Person,
) -> BoxFuture<'a, Result<Arc<Envelope>, Status>> {
    Box::pin(async move {
        let partners = port.partners()?;
        let caller = partners.caller(&call.new_request(()))?;
        partners.check_visible(&caller, event_id)?;
        let router = Arc::clone(&partners.router);
        let envelope = privacy_search::encrypt_person(router, event_id, caller.partner, person).await;
        envelope.map_err(status::refused)
    })
}

pub(crate) async fn seal_optional(
    port: &Port,
    call: &Call,
    event_id: SaleId,
    person: Option<&Person>,
) -> Result<Option<Arc<Envelope>>, Status> {
    let Some(person) = person else { return Ok(None) };
    seal_person(port, call, event_id, person).await.map(Some)
}

pub(crate) fn parse_query(person: Option<&pb::Person>, partner: PartnerId) -> Result<Criterion, Status> {
    let (field, text) = match person.and_then(|person| person.known_by.as_ref()) {
        Some(KnownBy::Subject(text)) => (Field::Subject(partner), text),
        Some(KnownBy::Mail(text)) => (Field::Mail, text),
        Some(KnownBy::Phone(text)) => (Field::PhoneTail, text),
        Some(KnownBy::Document(text)) => (Field::Document, text),
        Some(KnownBy::Entry(id)) => {
            return Criterion::entry(id).ok_or_else(|| bad_field("person.entry", "must be an entry ID, such as 12.3"));
        }
        None => return Err(bad_field("person", "is missing")),
    };
    let mut violations = Violations::default();
    let text = violations.text_line("person", text);
    if text.is_empty() {
        violations.add("person", "must not be empty");
    }
    violations.finish(Criterion::Text(field, text)).map_err(status::bad_request)
}

pub(crate) fn check_unambiguous(findings: &Findings) -> Result<(), Status> {
    if findings.is_ambiguous {
        return Err(bad_field(
            "person.subject",
            "is used by several organisers. Search by email address or entry ID instead",
        ));
    }
    Ok(())
}

/// Returns the address whose owner the call is about, if the partner has verified it.
pub(crate) fn verified_address<'a>(person: Option<&pb::Person>, query: &'a Criterion) -> Option<&'a str> {
    let is_verified = person.is_some_and(|it| it.is_verified);
    match query {
        Criterion::Text(Field::Mail, mail) if is_verified => Some(mail),
        _ => None,
    }
}

/// A call about one person, which may span events.
pub(crate) struct SubjectCall<'a> {
    pub partners: &'a Partners,
    pub caller: Caller,
    pub deadline: Instant,
}

impl<'a> SubjectCall<'a> {
    pub fn new(partners: &'a Partners, caller: Caller, request: &dyn RequestHead) -> Result<SubjectCall<'a>, Status> {
        Ok(SubjectCall { partners, caller, deadline: partners.deadline(request)? })
    }

    /// Counts the call against the partner's rate limit for selling.
    pub fn admit(partners: &'a Partners, request: &dyn RequestHead) -> Result<SubjectCall<'a>, Status> {
        SubjectCall::new(partners, partners.admit(request)?, request)
    }

    pub fn search(&self) -> Search {
        let (router, scope) = (Arc::clone(&self.partners.router), self.caller.organiser_scope());
        Search::new(router, |organiser| scope.can_access(organiser), Some(self.caller.partner), self.deadline)
    }

    async fn find(
        port: &'a Port,
        request: &dyn RequestHead,
        person: Option<&pb::Person>,
    ) -> Result<(SubjectCall<'a>, Findings), Status> {
        let partners = port.partners()?;
        let call = SubjectCall::new(partners, partners.admit_report(request)?, request)?;
        let query = parse_query(person, call.caller.partner)?;
        // A partner does not see the entries that staff added to its orders.
        let search = call.search().without_staff_entries();
        let verified = verified_address(person, &query);
        let findings = match verified {
            Some(mail) => search.across_channels().without_disowned().find_owned(mail, Requester::Partner).await,
            None => search.find(&query).await,
        };
        let mut findings = findings.map_err(search_error)?;
        check_unambiguous(&findings)?;
        let reach = verified.map_or(Reach::Never, |_| Reach::UnlessDuplicate);
        call.search().add_marketing(&query, reach, &mut findings).await.map_err(search_error)?;
        Ok((call, findings))
    }

    /// Executes each command in its event. Returns pairs of event ID and log index.
    pub async fn send(&self, commands: Vec<(SaleId, Service)>) -> Result<Vec<(SaleId, u64)>, Status> {
        let results = stream::iter(commands).map(|(event_id, service)| async move {
            let request = onsale_domain::command::Request {
                partner: self.caller.partner,
                channel: self.caller.channel,
                key: IdempotencyKey::NONE,
                hash: 0,
                command: service.into(),
            };
            let log_index = unary::submit_command(self.partners, event_id, &request, self.deadline).await?;
            Ok((event_id, log_index))
        });
        results.buffer_unordered(CONCURRENT_EVENTS).try_collect().await
    }
}

pub(crate) async fn export(
    port: &Port,
    request: Request<pb::ExportSubjectRequest>,
) -> Result<pb::ExportSubjectResponse, Status> {
    let (call, findings) = SubjectCall::find(port, &request, request.get_ref().person.as_ref()).await?;
    // The access is recorded in the audit log before any data is returned.
    call.send(findings.audit_commands()).await?;
    findings.audit_marketing(&*call.partners.router).await.map_err(search_error)?;
    // Staff's notes may name other people, so only staff export them.
    let is_note =
        |it: &VaultEntry| it.by_staff && matches!(it.origin, Origin::Note { .. }) && !it.envelope.has_answers();
    let entries = findings.entries().filter(|entry| !is_note(&entry.kept));
    let entries = entries.map(|entry| {
        let (order, place) = entry.order_and_position();
        pb::PersonalEntry {
            entry: entry.id(),
            event_id: entry.event_id.0,
            purpose: entry.kept.origin.purpose().name().into(),
            statement: entry.statement.clone(),
            given_at_ms: entry.kept.at_ms,
            kept_until_ms: entry.until_ms,
            order_id: order.map(|order| output::id(order.0)).unwrap_or_default(),
            place: place.unwrap_or(0),
            texts: entry.person.non_empty_fields(),
        }
    });
    let mut entries = Vec::from_iter(entries);
    for (organiser, records) in &findings.marketing {
        entries.extend(records.consents.iter().map(|it| pb::PersonalEntry {
            event_id: it.consent.source.event.0,
            purpose: "marketing".into(),
            statement: it.wording().into(),
            given_at_ms: it.consent.source.at_ms,
            order_id: output::id(it.consent.source.order.0),
            texts: it.texts(organiser, Person::clone).into_iter().collect(),
            ..Default::default()
        }));
    }
    Ok(pb::ExportSubjectResponse { entries })
}

pub(crate) async fn erase(
    port: &Port,
    request: Request<pb::EraseSubjectRequest>,
) -> Result<pb::EraseSubjectResponse, Status> {
    let (call, findings) = SubjectCall::find(port, &request, request.get_ref().person.as_ref()).await?;
    let router = &*call.partners.router;
    let kept_until = findings.keep_invoices(router).await.map_err(search_error)?;
    // Some events may already have erased their part, so every failure from here on is an unknown outcome.
    let consents = findings.erase_consents(router).await.map_err(|_| status::unknown_outcome())?;
    let erased = findings.erase(Arc::clone(&call.partners.router), |round| call.send(round));
    let commits = erased.await.ok_or_else(status::unknown_outcome)?;
    // The receipt holds the erasure's log indexes, with which `GetErasure` checks its progress.
    let indexes = privacy_search::scrub_indexes(router, &findings, &commits);
    let mut indexes = indexes.map_err(|_| status::unknown_outcome())?;
    let scrubbed = findings.scrub_customers(router, &mut indexes).await;
    scrubbed.map_err(|_| status::unknown_outcome())?;
    Ok(pb::EraseSubjectResponse {
        erased: findings.entries().len() as u32 + consents,
        receipt: receipt::write(&indexes),
        invoices_kept_until: kept_until.unwrap_or_default(),
    })
}

/// Reports which nodes have removed ("scrubbed") the erased data from their disks, and which have yet to.
pub(crate) fn erasure(port: &Port, request: &Request<pb::GetErasureRequest>) -> Result<pb::GetErasureResponse, Status> {
    let partners = port.partners()?;
    partners.admit_report(request)?;
    let indexes = receipt::read(&request.get_ref().receipt);
    let indexes = indexes.ok_or_else(|| bad_field("receipt", "must be a receipt returned by EraseSubject"))?;
    let cluster = partners.router.cluster().filter(|cluster| cluster.ready());
    let cluster = cluster.ok_or_else(|| search_error(SearchFailure::NotReady))?;
    if cluster.predates_restore(&indexes) {
        return Err(bad_field("receipt", receipt::PREDATES_RESTORE));
    }
    let report = cluster.scrub_report(&indexes);
    Ok(pb::GetErasureResponse { scrubbed_nodes: report.scrubbed, pending_nodes: report.pending })
}
