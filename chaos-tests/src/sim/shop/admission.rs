//! Makes the waiting-room calls that join, leave and claim a pass, and checks each response against earlier ones.
//!
//! A *pass* is the signed token that lets an admitted visitor buy. `number` is a visitor's queue number. A visitor *may
//! be gone* after an attempt to leave or to remove them, which excuses some contradictions.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use onsale_map::NodeId;
use onsale_proto::channel::v1 as pb;
use onsale_proto::channel::v1::admission_service_client::AdmissionServiceClient;
use onsale_proto::channel::v1::sales_service_client::SalesServiceClient;
use onsale_proto::channel::v1::session_call::Call;
use rand::RngExt as _;
use rand::rngs::StdRng;
use tonic::Status;
use tonic::transport::Channel;

use super::Shop;
use super::call::Transport;
use super::connections::Partner;
use super::history::{Admitted, Intent, Line};
use super::request::{id, request};
use crate::response::{Failure, classify, reason};
use crate::sim::coverage::Activity;
use crate::sim::setup::room::second_pass_key;
use crate::sim::simulator::SHOP;

/// The class of members, who may have a lane of their own.
const MEMBERS: u32 = 1;

/// The outcome of an attempt to join or leave a waiting room.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum QueueOutcome {
    Done,
    Rejected(String),
    Failed,
    Unknown,
}

impl QueueOutcome {
    pub(super) fn from_status(status: &Status) -> QueueOutcome {
        match classify(status) {
            Failure::Rejected(reason) => QueueOutcome::Rejected(reason),
            Failure::NotApplied(_) => QueueOutcome::Failed,
            Failure::Unknown => QueueOutcome::Unknown,
        }
    }
}

pub(crate) const PARTY_MAX: u16 = 3;

impl Shop {
    pub(super) fn admission_client(&self, node: NodeId) -> AdmissionServiceClient<Channel> {
        AdmissionServiceClient::new(self.inner.connections.get(node))
    }

    pub(super) fn request_as<T>(&self, partner: Partner, message: T) -> tonic::Request<T> {
        let timeout = self.inner.plan.call_timeout;
        self.inner.connections.request_as(partner, message, timeout)
    }

    pub(super) async fn join(&self, rng: &mut StdRng, partner: Partner, event_id: u64, visitor: u128) -> QueueOutcome {
        let message = pb::JoinRequest {
            event_id,
            visitor: id(visitor),
            priority_class: class_of(visitor),
            party_size: party_size_of(visitor),
            enqueue_token: self.enqueue_token(partner, event_id, visitor),
            ..pb::JoinRequest::default()
        };
        self.send_join(rng, partner, visitor, message).await
    }

    /// Like `join`, but sends the given message, which may be deliberately invalid.
    pub(super) async fn send_join(
        &self,
        rng: &mut StdRng,
        partner: Partner,
        visitor: u128,
        message: pb::JoinRequest,
    ) -> QueueOutcome {
        let node = self.random_node(rng);
        let event_id = message.event_id;
        let revision = self.known_revision(event_id);
        // Only the shop uses sessions. The other partner, a club, just sends visitors to the waiting room.
        let in_session =
            self.inner.plan.operators && partner == Partner::Shop && self.random_transport(rng) == Transport::Session;
        let call = async {
            if in_session {
                self.call_in_session(node, Call::Join(message)).await.map(|_| ())
            } else {
                let mut admission = self.admission_client(node);
                let call = admission.join(self.request_as(partner, message));
                call.await.map(|_| ())
            }
        };
        let outcome = match self.call_with_timeout("join", node, call).await {
            Ok(()) => QueueOutcome::Done,
            Err(status) => {
                self.check_refusal(node, event_id, revision, &status);
                QueueOutcome::from_status(&status)
            }
        };
        self.record_outcome(node, event_id, "join", visitor, &outcome);
        outcome
    }

    /// Joins several visitors in one call, and returns an outcome for each. All get the first one's priority class.
    pub(super) async fn join_many(
        &self,
        rng: &mut StdRng,
        partner: Partner,
        event_id: u64,
        visitors: &[u128],
    ) -> Vec<QueueOutcome> {
        let node = self.random_node(rng);
        let message = pb::JoinManyRequest {
            event_id,
            visitors: visitors.iter().copied().map(id).collect(),
            priority_class: visitors.first().map_or(0, |first| class_of(*first)),
            party_sizes: visitors.iter().copied().map(party_size_of).collect(),
            enqueue_tokens: self.enqueue_tokens(partner, event_id, visitors),
            ..Default::default()
        };
        let mut admission = self.admission_client(node);
        let call = admission.join_many(self.request_as(partner, message));
        let outcomes = match self.call_with_timeout("join_many", node, call).await {
            Ok(reply) => {
                let mut outcomes = vec![QueueOutcome::Done; visitors.len()];
                for refused in reply.into_inner().refused {
                    // `at` is the visitor's index in the request, and `again` means that a retry may succeed.
                    outcomes[refused.at as usize] = match refused.reason.as_str() {
                        "UNKNOWN_OUTCOME" => QueueOutcome::Unknown,
                        _ if refused.again => QueueOutcome::Failed,
                        _ => QueueOutcome::Rejected(refused.reason),
                    };
                }
                outcomes
            }
            Err(status) => vec![QueueOutcome::from_status(&status); visitors.len()],
        };
        for (visitor, outcome) in visitors.iter().zip(&outcomes) {
            self.record_outcome(node, event_id, "join_many", *visitor, outcome);
        }
        outcomes
    }

    pub(super) async fn leave(&self, rng: &mut StdRng, partner: Partner, event_id: u64, visitor: u128) -> QueueOutcome {
        let node = self.random_node(rng);
        let message = pb::LeaveRequest { event_id, visitor: id(visitor) };
        let revision = self.known_revision(event_id);
        self.history().queue.note_leaving(event_id, visitor);
        let mut admission = self.admission_client(node);
        let call = admission.leave(self.request_as(partner, message));
        let outcome = match self.call_with_timeout("leave", node, call).await {
            Ok(_) => QueueOutcome::Done,
            Err(status) => {
                self.check_refusal(node, event_id, revision, &status);
                QueueOutcome::from_status(&status)
            }
        };
        self.record_outcome(node, event_id, "leave", visitor, &outcome);
        outcome
    }

    /// Claims an admitted visitor's pass, and checks that repeated claims return the same one.
    pub(super) async fn claim(
        &self,
        rng: &mut StdRng,
        partner: Partner,
        event_id: u64,
        visitor: u128,
        number: u32,
    ) -> Option<Admitted> {
        let node = self.random_node(rng);
        let message = pb::ClaimRequest { event_id, visitor: id(visitor) };
        let mut admission = self.admission_client(node);
        let call = admission.claim(self.request_as(partner, message));
        let pass = match self.call_with_timeout("claim", node, call).await {
            Ok(reply) => reply.into_inner().pass_token,
            Err(status) => {
                let code = reason(&status).unwrap_or_default();
                let label = format_args!("n{node} claim {event_id} {visitor:x} {code}");
                self.inner.trace.event(SHOP, "answer", label);
                // The admission was already reported, so even a lagging replica must not deny it.
                let may_be_gone = self.may_be_gone(event_id, visitor);
                if code == "QUEUE_REQUIRED" && !may_be_gone {
                    self.report_violation(format!(
                        "sale {event_id}: n{node} denies that visitor {visitor:x} was admitted, as reported earlier"
                    ));
                }
                return None;
            }
        };
        let may_be_gone = self.may_be_gone(event_id, visitor);
        let is_second = self.uses_second_key(&pass);
        let mut history = self.history();
        if is_second {
            history.coverage.add(Activity::SecondKey, 1);
        }
        let passes = &mut history.queue.passes;
        let first = passes.entry((event_id, number)).or_insert_with(|| pass.clone());
        // The signing key may differ after a rotation, but the claims must not.
        let is_same = *first == pass || self.inner.plan.rotates_key() && claims_of(first) == claims_of(&pass);
        if !is_same && !may_be_gone {
            let violation = format!("sale {event_id}: visitor {visitor:x} has two passes");
            history.violations.push(violation);
        }
        drop(history);
        Some(Admitted { visitor, pass })
    }

    /// Checks that a hold is refused if its pass is empty or belongs to someone else.
    pub(super) async fn try_invalid_hold(
        &self,
        rng: &mut StdRng,
        partner: Partner,
        event_id: u64,
        visitor: u128,
        pass: String,
    ) {
        let node = self.random_node(rng);
        // Without a pass, the sale may also answer that it has nothing to sell.
        let expected: &[&str] =
            if pass.is_empty() { &["QUEUE_REQUIRED", "NOT_ON_SALE", "SOLD_OUT"] } else { &["PASS_INVALID"] };
        let ttl_s = self.inner.plan.hold_ttl_s;
        let intent = Intent::Place {
            lines: vec![Line::Best(1)],
            ttl_s,
            admitted: Some(Admitted { visitor, pass }),
            basket: None,
        };
        let key = self.key();
        let Call::PlaceHold(message) = request(event_id, key, key, &intent, ttl_s) else {
            return;
        };
        let mut sales = SalesServiceClient::new(self.inner.connections.get(node));
        let call = sales.place_hold(self.request_as(partner, message));
        let actual = match self.call_with_timeout("intrude", node, call).await {
            Ok(reply) => format!("{:?}", reply.into_inner()),
            Err(status) => match classify(&status) {
                Failure::Rejected(reason) if !expected.contains(&reason.as_str()) => reason,
                _ => return,
            },
        };
        self.report_violation(format!(
            "sale {event_id}: n{node} received a hold without a valid pass, \
             expected {expected:?}, but returned {actual}"
        ));
    }

    /// Returns whether a pass was signed with the rotated key.
    pub(super) fn uses_second_key(&self, pass: &str) -> bool {
        let plan = &self.inner.plan;
        plan.rotates_key() && {
            let header = pass.split('.').next().unwrap_or_default();
            let header = URL_SAFE_NO_PAD.decode(header).unwrap_or_default();
            let id = second_pass_key(plan.seed, 0).key_id;
            header.windows(id.len()).any(|part| part == id.as_bytes())
        }
    }

    pub(super) fn may_be_gone(&self, sale: u64, visitor: u128) -> bool {
        let history = self.history();
        let record = history.queue.visitors.get(&(sale, visitor));
        record.is_some_and(|record| record.may_be_gone())
    }

    pub(crate) fn report_violation(&self, violation: String) {
        self.history().violations.push(violation);
    }

    /// Traces the outcome of joining or leaving, and records a successful join.
    pub(super) fn record_outcome(&self, node: NodeId, sale: u64, label: &str, visitor: u128, outcome: &QueueOutcome) {
        self.inner.trace.event(SHOP, label, format_args!("n{node} {sale} {visitor:x} {outcome:?}"));
        if *outcome == QueueOutcome::Done && label != "leave" {
            let now_ms = self.now_ms();
            self.history().queue.record_join(sale, visitor, now_ms);
        }
    }

    fn known_revision(&self, sale: u64) -> u64 {
        self.history().revisions.get(&sale).copied().unwrap_or(0)
    }

    /// Returns a random pass of another visitor to this sale, if any was issued.
    pub(super) fn pass_of_another(&self, rng: &mut StdRng, sale: u64, number: u32) -> Option<String> {
        let history = self.history();
        let passes = history.queue.passes.range((sale, 0)..=(sale, u32::MAX));
        let others: Vec<&String> = passes.filter(|((_, owner), _)| *owner != number).map(|(_, pass)| pass).collect();
        match others.len() {
            0 => None,
            count => Some(others[rng.random_range(0..count)].clone()),
        }
    }
}

/// Returns a pass's payload, without its header and signature.
fn claims_of(pass: &str) -> Option<&str> {
    pass.split('.').nth(1)
}

/// Returns the size of a visitor's party.
pub(crate) fn party_size_of(visitor: u128) -> u32 {
    match visitor / 4 % 4 {
        2 => 2,
        3 => PARTY_MAX.into(),
        _ => 1,
    }
}

/// Returns a visitor's priority class. One in four is a member.
pub(super) fn class_of(visitor: u128) -> u32 {
    match visitor % 4 {
        0 => MEMBERS,
        _ => 0,
    }
}
