//! Personal data for operators and box offices: an event's terms, and finding, exporting and erasing a person.

use std::sync::Arc;
use std::time::Duration;

use actors::SaleHandle;
use cluster::node::Indexes;
use domain::Feature;
use domain::command::Service;
use domain::ids::{IdempotencyKey, PartnerId};
use domain::vault::{Envelope, Purpose, Reading};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use onsale_api::operation::{Answer, Operator};
use onsale_api::privacy::{Person, receipt};
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests::{ChangePrivacy, SubjectQuery};
use onsale_api::responses;
use onsale_api::text::{id_text, moment_text};
use onsale_engine::privacy::{Decryptor, Master};
use onsale_engine::privacy_search::{self, Findings, Search, SearchFailure, TOGETHER};
use onsale_engine::routing::Router as _;
use tokio::time::{Instant, sleep};

use crate::Admin;
use crate::commands::TRY_LIMIT;

/// The longest wait of an erasure for a move: more than the default of `sale.move_keep_s`, less than a call may take.
const MOVE_LIMIT: Duration = Duration::from_secs(20);
const MOVE_LOOK: Duration = Duration::from_millis(100);

fn problem(failure: SearchFailure) -> Problem {
    match failure {
        SearchFailure::Rejected(why) => Problem::rejected(why),
        SearchFailure::Unread(event_id) => {
            let why = format!(
                "cannot search event {event_id}: its leader is not responding, or its sale is \
                 frozen"
            );
            Problem::new(Reason::NoLeader, why).with("event_id", event_id)
        }
        SearchFailure::NotReady => Problem::new(
            Reason::NotReady,
            "this node is still catching up. Try again shortly",
        ),
    }
}

impl Admin {
    pub fn sight(&self, event_id: u64) -> Decryptor {
        Decryptor::clear(self.parts.place.master_file(), event_id)
    }

    /// Returns the key under which an event's tags are made; `None` if it holds no personal data.
    pub async fn master_of(&self, replica: &SaleHandle) -> Answer<Option<Arc<Master>>> {
        if self.look(replica, |sale, _| sale.vault().held()).await? == 0 {
            return Ok(None);
        }
        let master = self
            .parts
            .place
            .master_file()
            .open()
            .map_err(Problem::rejected)?;
        let id = master.id();
        let agrees = self.look(replica, move |sale, _| sale.vault().check_master(id));
        agrees.await?.map_err(Problem::rejected)?;
        Ok(Some(master))
    }

    /// Seals a person, unless the event would refuse this node's key.
    pub async fn seal(
        &self,
        event_id: u64,
        partner: PartnerId,
        person: &Person,
    ) -> Answer<Arc<Envelope>> {
        self.require_feature(Feature::PersonalData)?;
        self.master_of(&self.leading_replica(event_id)?).await?;
        let sealed = privacy_search::seal(
            Arc::clone(&self.parts.place) as _,
            (event_id, partner),
            person,
        );
        Ok(sealed.await.map_err(Problem::rejected)?)
    }

    /// Returns once the log has it that personal data is shown.
    pub async fn note_reading(&self, event_id: u64, reading: Reading) -> Answer<()> {
        let numbers = Vec::new();
        let note = Service::NoteReading { reading, numbers };
        self.serve(event_id, IdempotencyKey(0), note)
            .await
            .map(drop)
    }

    pub async fn privacy(&self, event_id: u64) -> Answer<responses::Privacy> {
        let starts_at_ms = self.entry(event_id)?.starts_at_ms.try_into().unwrap_or(0);
        let report = self.report(event_id, move |sale, _| {
            let (vault, ends_ms) = (sale.vault(), sale.ends_ms(starts_at_ms));
            let purposes = Purpose::ALL.map(|purpose| responses::PurposeTerm {
                purpose: purpose.name().into(),
                statement: vault.terms().of(purpose).statement.clone(),
                keep_days: vault.terms().of(purpose).keep_days,
            });
            responses::Privacy {
                real_names: vault.terms().real_names,
                purposes: purposes.into(),
                counted_from: (ends_ms > 0).then(|| moment_text(ends_ms)),
                entries: vault.held(),
                erased: vault.ledger().erased,
                expired: vault.ledger().expired,
                readings: vault.ledger().readings,
            }
        });
        report.await
    }

    pub async fn change_privacy(
        &self,
        event_id: u64,
        key: IdempotencyKey,
        change: ChangePrivacy,
    ) -> Answer<responses::Privacy> {
        let known = self.report(event_id, |sale, _| sale.vault().terms().clone());
        let terms = Arc::new(change.onto(known.await?)?);
        self.serve(event_id, key, Service::SetPrivacy { terms })
            .await?;
        self.privacy(event_id).await
    }

    /// Lists a person's entries masked, which is not recorded.
    pub async fn find_subject(
        &self,
        by: &Operator,
        query: SubjectQuery,
    ) -> Answer<responses::PersonalEntries> {
        Ok(listed(&self.findings(by, &query).await?, Person::masked))
    }

    pub async fn export_subject(
        &self,
        by: &Operator,
        query: SubjectQuery,
    ) -> Answer<responses::PersonalEntries> {
        let findings = self.one_person(by, &query).await?;
        self.serve_all(findings.readings()).await?;
        Ok(listed(&findings, Person::clone))
    }

    pub async fn erase_subject(
        &self,
        by: &Operator,
        query: SubjectQuery,
    ) -> Answer<responses::Erased> {
        let (mut findings, place) = (self.one_person(by, &query).await?, &*self.parts.place);
        // An event that is being moved has a copy that no erasure reaches.
        let is_moving =
            |findings: &Findings| privacy_search::indexes(place, findings, &[]).is_err();
        if is_moving(&findings) {
            let until = Instant::now() + MOVE_LIMIT;
            while is_moving(&findings) && Instant::now() < until {
                sleep(MOVE_LOOK).await;
            }
            findings = self.one_person(by, &query).await?;
        }
        // Some events may have erased their part, so no failure from here on is certain.
        let unknown = || {
            Problem::unknown_outcome().because("the erasure may be incomplete. Repeat the request")
        };
        let mut done = Vec::new();
        for round in findings.erasures(place) {
            done.extend(self.serve_all(round).await.map_err(|_| unknown())?);
        }
        let indexes = privacy_search::indexes(place, &findings, &done).map_err(|_| {
            let why = "an event is being moved, and its copy was not erased. Repeat the request when \
                 the move has finished";
            Problem::unknown_outcome().because(why)
        })?;
        Ok(responses::Erased {
            erased: findings.entries().len() as u32,
            erasure: self.scrub_report(&indexes),
        })
    }

    /// Reports on one erasure, or on all that this node has heard of.
    pub fn erasure(&self, indexes: Option<Indexes>) -> Answer<responses::Erasure> {
        let cluster = &self.parts.cluster;
        if !cluster.ready() {
            return Err(problem(SearchFailure::NotReady).into());
        }
        if indexes
            .as_ref()
            .is_some_and(|indexes| cluster.predates_restore(indexes))
        {
            return Err(
                Problem::bad_request(format!("the receipt {}", receipt::PREDATES_RESTORE)).into(),
            );
        }
        Ok(self.scrub_report(&indexes.unwrap_or_else(|| cluster.erasures())))
    }

    fn scrub_report(&self, indexes: &Indexes) -> responses::Erasure {
        let report = self.parts.cluster.scrub_report(indexes);
        responses::Erasure {
            receipt: receipt::write(indexes),
            is_complete: report.pending.is_empty(),
            scrubbed_nodes: report.scrubbed,
            pending_nodes: report.pending,
        }
    }

    /// Works like `findings`, but refuses a query that may mean several people.
    async fn one_person(&self, by: &Operator, query: &SubjectQuery) -> Answer<Findings> {
        query.must_be_one_person()?;
        let findings = self.findings(by, query).await?;
        if findings.is_ambiguous {
            let why = "subject: several organisers use this ID. Search for it, then specify one \
                 of its entries";
            return Err(Problem::bad_request(why).into());
        }
        Ok(findings)
    }

    async fn findings(&self, by: &Operator, query: &SubjectQuery) -> Answer<Findings> {
        self.require_feature(Feature::PersonalData)?;
        let (place, until) = (Arc::clone(&self.parts.place), Instant::now() + TRY_LIMIT);
        let search = Search::new(
            place,
            |organiser| by.knows(organiser),
            query.partner(),
            until,
        );
        Ok(search.find(&query.wanted()?).await.map_err(problem)?)
    }

    /// Has each command carried out in its event. Returns the events with the log indexes.
    async fn serve_all(&self, commands: Vec<(u64, Service)>) -> Answer<Vec<(u64, u64)>> {
        let sent = stream::iter(commands).map(|(event_id, service)| async move {
            let applied = self.serve(event_id, IdempotencyKey(0), service).await?;
            Ok((event_id, applied.log_index))
        });
        sent.buffer_unordered(TOGETHER).try_collect().await
    }
}

fn listed(findings: &Findings, shown: fn(&Person) -> Person) -> responses::PersonalEntries {
    let entries = findings.entries().map(|entry| {
        let (order, place) = entry.given_for();
        responses::PersonalEntry {
            entry: entry.id(),
            event_id: entry.event_id,
            partner_id: entry.kept.partner.0,
            purpose: entry.kept.origin.purpose().name().into(),
            statement: entry.statement.clone(),
            given_at: moment_text(entry.kept.at_ms),
            kept_until: moment_text(entry.until_ms),
            order_id: order.map(|order| id_text(order.0)),
            place,
            texts: shown(&entry.person).given(),
        }
    });
    responses::PersonalEntries {
        entries: entries.collect(),
        incomplete_events: findings.incomplete.iter().copied().collect(),
    }
}
