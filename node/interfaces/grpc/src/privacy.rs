//! Personal data for partners: sealing what they bring, and exporting and erasing what they have brought.

use std::sync::Arc;

use actors::codec::record;
use domain::Feature;
use domain::command::Service;
use domain::ids::{IdempotencyKey, PartnerId, SaleId};
use domain::vault::Envelope;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use onsale_api::privacy::{Field, Person, Wanted, receipt};
use onsale_auth::Caller;
use onsale_engine::input::{Personal, Sealed, Violations};
use onsale_engine::privacy_search::{self, Findings, Search, SearchFailure, TOGETHER};
use proto::channel::v1 as pb;
use proto::channel::v1::FailureReason;
use proto::channel::v1::person::KnownBy;
use tokio::time::Instant;
use tonic::{Request, Status};

use crate::call::Call;
use crate::{Entrance, Partners, deadline, status, unary};

pub(crate) fn partners(entrance: &Entrance) -> Result<&Partners, Status> {
    let Entrance::Partners(partners) = entrance else {
        return Err(Status::unimplemented(
            "this method is not available on the peer port",
        ));
    };
    if !Feature::PersonalData.is_active_at(partners.router.log_level()) {
        return Err(status::upgrade_unfinished(Feature::PersonalData.level()));
    }
    Ok(partners)
}

fn malformed(field: &str, why: &str) -> Status {
    status::bad_request(vec![tonic_types::FieldViolation::new(field, why)])
}

pub(crate) fn failed(failure: SearchFailure) -> Status {
    match failure {
        SearchFailure::Rejected(why) => status::rejected(why, 0),
        SearchFailure::Unread(_) | SearchFailure::NotReady => {
            status::failed(FailureReason::NoLeader, 0)
        }
    }
}

/// Seals the person in a request. A malformed request stays unsealed, to be refused with all its faults.
pub(crate) async fn seal<M: Personal>(
    entrance: &Entrance,
    request: Request<M>,
) -> Result<Request<Sealed<M>>, Status> {
    let mut check = Violations::default();
    let person = request.get_ref().person(&mut check);
    let Ok(Some(person)) = check.none(person) else {
        return Ok(request.map(|message| Sealed(message, None)));
    };
    let event_id = request.get_ref().event_id();
    let call = Call::of(&request);
    let level = Feature::PersonalData.level();
    let envelope = seal_person(entrance, &call, event_id, &person, level).await?;
    Ok(request.map(|message| Sealed(message, Some(envelope))))
}

/// Seals a person for a command that needs this log level.
pub(crate) async fn seal_person(
    entrance: &Entrance,
    call: &Call,
    event_id: u64,
    person: &Person,
    level: cluster::level::Level,
) -> Result<Arc<Envelope>, Status> {
    let (partners, level) = (partners(entrance)?, level.max(person.level()));
    if partners.router.log_level() < level {
        return Err(status::upgrade_unfinished(level));
    }
    let caller = partners.caller(&call.with(()))?;
    partners.must_know(&caller, SaleId(event_id))?;
    let router = Arc::clone(&partners.router);
    let envelope = privacy_search::seal(router, (event_id, caller.partner), person).await;
    envelope.map_err(|why| status::rejected(why, 0))
}

pub(crate) fn wanted(person: Option<&pb::Person>, partner: PartnerId) -> Result<Wanted, Status> {
    let (field, text) = match person.and_then(|person| person.known_by.as_ref()) {
        Some(KnownBy::Subject(text)) => (Field::Subject(partner), text),
        Some(KnownBy::Mail(text)) => (Field::Mail, text),
        Some(KnownBy::Phone(text)) => (Field::PhoneTail, text),
        Some(KnownBy::Document(text)) => (Field::Document, text),
        Some(KnownBy::Entry(id)) => {
            return Wanted::entry(id)
                .ok_or_else(|| malformed("person.entry", "must be an entry ID, such as 12.3"));
        }
        None => return Err(malformed("person", "is missing")),
    };
    let mut check = Violations::default();
    let text = check.line("person", text);
    if text.is_empty() {
        check.add("person", "must not be empty");
    }
    check
        .none(Wanted::Text(field, text))
        .map_err(status::bad_request)
}

pub(crate) fn check_unambiguous(findings: &Findings) -> Result<(), Status> {
    if findings.is_ambiguous {
        return Err(malformed(
            "person.subject",
            "is used by several organisers. Search by email address or entry ID instead",
        ));
    }
    Ok(())
}

/// A call about one person, after the search.
struct Asked<'a> {
    partners: &'a Partners,
    caller: Caller,
    until: Instant,
    findings: Findings,
}

impl<'a> Asked<'a> {
    async fn find<M>(
        entrance: &'a Entrance,
        request: &Request<M>,
        person: Option<&pb::Person>,
    ) -> Result<Asked<'a>, Status> {
        let partners = partners(entrance)?;
        let caller = partners.admitted_to_report(request)?;
        let until = deadline::of_call(request.metadata(), partners.config.timeout)?;
        let (wanted, bound) = (wanted(person, caller.partner)?, caller.bound());
        let router = Arc::clone(&partners.router);
        let search = Search::new(
            router,
            |organiser| bound.knows(organiser),
            Some(caller.partner),
            until,
        );
        let findings = search
            .without_staffs()
            .find(&wanted)
            .await
            .map_err(failed)?;
        check_unambiguous(&findings)?;
        Ok(Asked {
            partners,
            caller,
            until,
            findings,
        })
    }

    /// Has each command carried out in its event. Returns the events with the log indexes.
    async fn send(&self, commands: Vec<(u64, Service)>) -> Result<Vec<(u64, u64)>, Status> {
        let sent = stream::iter(commands).map(|(event_id, service)| async move {
            let request = domain::command::Request {
                partner: self.caller.partner,
                channel: self.caller.channel,
                key: IdempotencyKey(0),
                hash: 0,
                command: service.into(),
            };
            let mut record = Vec::new();
            record::encode(&request, &mut record)
                .map_err(|fault| status::internal(&fault.to_string()))?;
            let answer = unary::ask(
                &self.partners.gateway,
                SaleId(event_id),
                record,
                self.until,
                None,
            )
            .await;
            Ok((
                event_id,
                status::of_answer(answer, self.partners.wall.now_ms())?.0,
            ))
        });
        sent.buffer_unordered(TOGETHER).try_collect().await
    }
}

pub(crate) async fn export(
    entrance: &Entrance,
    request: Request<pb::ExportSubjectRequest>,
) -> Result<pb::ExportSubjectResponse, Status> {
    let asked = Asked::find(entrance, &request, request.get_ref().person.as_ref()).await?;
    asked.send(asked.findings.readings()).await?;
    let entries = asked.findings.entries().map(|entry| {
        let (order, place) = entry.given_for();
        pb::PersonalEntry {
            entry: entry.id(),
            event_id: entry.event_id,
            purpose: entry.kept.origin.purpose().name().into(),
            statement: entry.statement.clone(),
            given_at_ms: entry.kept.at_ms,
            kept_until_ms: entry.until_ms,
            order_id: order
                .map_or_else(Vec::new, |order| order.0.to_be_bytes().to_vec())
                .into(),
            place: place.unwrap_or(0),
            texts: entry.person.given(),
        }
    });
    Ok(pb::ExportSubjectResponse {
        entries: entries.collect(),
    })
}

pub(crate) async fn erase(
    entrance: &Entrance,
    request: Request<pb::EraseSubjectRequest>,
) -> Result<pb::EraseSubjectResponse, Status> {
    let asked = Asked::find(entrance, &request, request.get_ref().person.as_ref()).await?;
    let router = &*asked.partners.router;
    // Some events may have erased their part, so no failure from here on is certain.
    let mut done = Vec::new();
    for round in asked.findings.erasures(router) {
        done.extend(asked.send(round).await.map_err(|_| status::unknown())?);
    }
    let indexes = privacy_search::indexes(router, &asked.findings, &done);
    Ok(pb::EraseSubjectResponse {
        erased: asked.findings.entries().len() as u32,
        receipt: receipt::write(&indexes.map_err(|_| status::unknown())?),
    })
}

pub(crate) fn erasure(
    entrance: &Entrance,
    request: &Request<pb::GetErasureRequest>,
) -> Result<pb::GetErasureResponse, Status> {
    let partners = partners(entrance)?;
    partners.admitted_to_report(request)?;
    let indexes = receipt::read(&request.get_ref().receipt);
    let indexes = indexes
        .ok_or_else(|| malformed("receipt", "must be a receipt returned by EraseSubject"))?;
    let cluster = partners.router.cluster().filter(|cluster| cluster.ready());
    let cluster = cluster.ok_or_else(|| failed(SearchFailure::NotReady))?;
    if cluster.predates_restore(&indexes) {
        return Err(malformed("receipt", receipt::PREDATES_RESTORE));
    }
    let report = cluster.scrub_report(&indexes);
    Ok(pb::GetErasureResponse {
        scrubbed_nodes: report.scrubbed,
        pending_nodes: report.pending,
    })
}
