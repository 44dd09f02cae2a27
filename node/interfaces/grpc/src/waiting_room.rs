//! `AdmissionService`: lets visitors join a waiting room, reports their queue positions (`Place`), and issues the
//! passes with which admitted visitors buy.

mod batch;
mod captcha;
mod entry;
mod overview;
mod people;
mod position;
mod reader;
mod watchers;

use std::sync::Arc;

use futures::StreamExt as _;
use futures::stream::BoxStream;
use onsale_actors::codec::answer::Answer;
use onsale_api::rejection;
use onsale_auth::enqueue::JoinPolicy;
use onsale_auth::pass::{self, Claims};
use onsale_core::ids::{SaleId, VisitorId};
use onsale_core::outcome::Done;
use onsale_core::rejection::Rejection;
use onsale_core::waiting_room::shuffle;
use onsale_domain::command::Service;
use onsale_engine::input::{self, CallerIdentity, EncryptedCommand, InputError, ToRecord, Violations};
use onsale_engine::routing::peer::ReaderIdentity;
use onsale_engine::trace::CallSpan;
use onsale_proto::channel::v1::{
    ClaimRequest, ClaimResponse, FailureReason, GetRoomRequest, GetRoomResponse, JoinBatchRequest, JoinBatchResponse,
    JoinManyRequest, JoinManyResponse, JoinRefused, JoinRequest, JoinResponse, JoinWaitlistRequest,
    JoinWaitlistResponse, LeaveRequest, LeaveResponse, ListPassKeysRequest, ListPassKeysResponse, PassKey, Place,
    ProofRequest, ProofResponse, StatusManyRequest, StatusManyResponse, StatusRequest, StatusResponse, VisitorPhase,
    WatchPlaceRequest, WatchPlaceResponse,
};
use tokio::time::Instant;
use tonic::{Request, Status};

pub(crate) use self::captcha::CaptchaCheck;
pub use self::captcha::CaptchaError;
pub use self::entry::Refusal;
pub use self::reader::Rooms;
use self::watchers::Watchers;
use crate::call::Call;
use crate::meter::CallMeter;
use crate::metrics::Method;
use crate::reads::{self, Consistency, Location};
use crate::stream_end::partner_stream_end;
use crate::{CallCategory, Partners, contacts, deadline, peer, status, unary};

pub(crate) const VISITORS_MAX: usize = 1000;

/// A batch yields to other tasks after verifying this many tokens, which take about 50 microseconds each.
const TOKENS_AT_ONCE: u32 = 20;

#[derive(Clone)]
pub struct Admission {
    rooms: Rooms,
    watchers: Watchers,
}

impl Admission {
    pub(crate) fn new(rooms: Rooms) -> Admission {
        Admission { rooms, watchers: Watchers::default() }
    }

    fn partners(&self) -> Result<&Partners, Status> {
        self.rooms.port.partners()
    }

    /// Executes a message's command in the sale, and returns its log index and result.
    async fn execute(
        &self,
        message: &(dyn ToRecord + Sync),
        identity: CallerIdentity,
        deadline: Instant,
        span: Option<Arc<CallSpan>>,
    ) -> Result<(u64, Done), Status> {
        let partners = self.partners()?;
        let mut record = Vec::with_capacity(64);
        input::encode(message, identity, partners.pass_keys.as_ref(), &mut record).map_err(status::invalid_input)?;
        let answer = unary::submit(&partners.gateway, message.event_id(), record, deadline, span).await;
        status::into_result(answer, partners.clock.now_ms())
    }
}

impl From<Refusal> for Status {
    fn from(error: Refusal) -> Status {
        match error {
            Refusal::Malformed(violations) => status::bad_request(violations),
            Refusal::UnknownEvent => status::unknown_event(),
            Refusal::OverLimit(limit) => status::over_limit(limit),
            Refusal::PassInvalid(fault) => status::invalid_input(InputError::PassInvalid(fault)),
            Refusal::Challenge(challenge) => status::challenge_required(challenge),
        }
    }
}

fn parse_visitor(bytes: &[u8]) -> Result<VisitorId, Status> {
    entry::parse_visitor(bytes).map_err(status::bad_request)
}

pub(crate) fn parse_visitors(bytes: &[bytes::Bytes]) -> Result<Vec<VisitorId>, Status> {
    let mut violations = Violations::default();
    if !(1..=VISITORS_MAX).contains(&bytes.len()) {
        violations.add("visitors", format!("must have 1 to {VISITORS_MAX} entries"));
    }
    let visitors = bytes.iter().take(VISITORS_MAX).enumerate();
    let visitors = visitors.map(|(at, bytes)| violations.visitor(&format!("visitors[{at}]"), bytes)).collect();
    violations.finish(visitors).map_err(status::bad_request)
}

/// Returns each visitor's party size, which defaults to 1.
fn party_sizes(message: &JoinManyRequest) -> Result<impl Iterator<Item = u32>, Status> {
    let (sizes, visitors) = (&message.party_sizes, message.visitors.len());
    let mut violations = Violations::default();
    if !sizes.is_empty() && sizes.len() != visitors {
        violations.add("party_sizes", "must be empty, or have one entry for each visitor");
    }
    let sizes = sizes.iter().copied().chain(std::iter::repeat(1)).take(visitors);
    violations.finish(sizes).map_err(status::bad_request)
}

impl Admission {
    pub async fn join(&self, request: Request<JoinRequest>) -> Result<JoinResponse, Status> {
        let partners = self.partners()?;
        let caller = partners.admit(&request)?;
        let deadline = partners.deadline(&request)?;
        let span = crate::call_span(&request);
        let contact = contacts::visitor_command(&self.rooms.port, &request).await?;
        let holders_call = (!request.get_ref().holders.is_empty()).then(|| Call::new(&request));
        let mut message = request.into_inner();
        partners.check_visible(&caller, SaleId(message.event_id))?;
        let identity = CallerIdentity::of(&caller);
        // Screen the join for rate limits and bots. This may leave a CAPTCHA to verify.
        if let Some(captcha_check) = partners.screen_join(identity, &mut message)? {
            // Validate the join first, so that a malformed one does not use up its CAPTCHA token.
            message.to_record(identity, &mut Vec::new()).map_err(status::bad_request)?;
            captcha_check.finish(deadline).await?;
        }
        // To rejoin, the visitor's earlier admission must be ended first.
        if message.rejoin {
            let end = EncryptedCommand {
                event_id: SaleId(message.event_id),
                key: None,
                service: Service::EndTurn { visitor: parse_visitor(&message.visitor)? },
            };
            Box::pin(self.execute(&end, identity, deadline, None)).await?;
        }
        let (log_index, _) = match holders_call {
            Some(call) => {
                let join = Box::pin(people::named_join(&self.rooms.port, &call, &message)).await?;
                self.execute(&join, identity, deadline, span).await?
            }
            None => self.execute(&message, identity, deadline, span).await?,
        };
        if let Some(contact) = contact {
            self.execute(&contact, identity, deadline, None).await?;
        }
        Ok(JoinResponse { log_index })
    }

    pub async fn join_many(&self, request: Request<JoinManyRequest>) -> Result<JoinManyResponse, Status> {
        let partners = self.partners()?;
        let caller = partners.caller(&request)?;
        let deadline = partners.deadline(&request)?;
        let span = crate::call_span(&request);
        let message = request.into_inner();
        let visitors = parse_visitors(&message.visitors)?;
        partners.call_limit.check(caller.partner, visitors.len()).map_err(status::over_limit)?;
        let mut violations = Violations::default();
        if message.enqueue_tokens.len() > visitors.len() {
            violations.add("enqueue_tokens", "must not have more entries than there are visitors");
        }
        for (field, hashes) in [("address_hashes", &message.address_hashes), ("device_hashes", &message.device_hashes)]
        {
            if !hashes.is_empty() && hashes.len() != visitors.len() {
                violations.add(field, "must be empty, or have one entry for each visitor");
            }
        }
        violations.finish(()).map_err(status::bad_request)?;
        let identity = CallerIdentity::of(&caller);
        let parties = party_sizes(&message)?;
        let sale = SaleId(message.event_id);
        partners.check_visible(&caller, sale)?;
        let policy = JoinPolicy::of(partners.pass_keys.as_ref(), sale, caller.partner);
        let now_ms = partners.clock.now_ms();
        let mut response = JoinManyResponse::default();
        // Verify each visitor's token, and encode the accepted joins. `indexes` maps each record to its position in the
        // request.
        let (mut records, mut indexes) = (Vec::new(), Vec::with_capacity(visitors.len()));
        let tokens = message.enqueue_tokens.iter().map(String::as_str).chain(std::iter::repeat(""));
        let inputs = tokens.zip(parties);
        for ((at, visitor), (token, party_size)) in (0..).zip(&visitors).zip(inputs) {
            if !token.is_empty() && at % TOKENS_AT_ONCE == 0 {
                tokio::task::yield_now().await;
            }
            let class = message.priority_class;
            let priority_class = match policy.verify_join(*visitor, token, class, now_ms) {
                Ok(class) => class,
                Err(fault) => {
                    response.refused.push(join_rejection(at, Rejection::PassInvalid { fault }));
                    continue;
                }
            };
            let hash = |hashes: &[bytes::Bytes]| hashes.get(at as usize).cloned().unwrap_or_default();
            let mut join = JoinRequest {
                event_id: message.event_id,
                visitor: crate::output::id(visitor.0),
                priority_class,
                party_size,
                address_hash: hash(&message.address_hashes),
                device_hash: hash(&message.device_hashes),
                ..JoinRequest::default()
            };
            if !policy.requires_token() {
                partners.screen_without_challenge(caller.partner, *visitor, &mut join);
            }
            join.to_record(identity, &mut records).map_err(status::bad_request)?;
            indexes.push(at);
        }
        if indexes.is_empty() {
            return Ok(response);
        }
        let (gateway, count) = (&partners.gateway, indexes.len());
        let answers = unary::submit_all(gateway, sale, records, count, deadline, span).await;
        for (at, answer) in indexes.into_iter().zip(answers) {
            match join_refusal(at, &answer) {
                None => response.joined += 1,
                Some(refusal) => response.refused.push(refusal),
            }
        }
        Ok(response)
    }

    pub async fn join_batch(&self, request: Request<JoinBatchRequest>) -> Result<JoinBatchResponse, Status> {
        Ok(JoinBatchResponse { results: batch::join(&self.rooms, request).await? })
    }

    pub async fn status(&self, request: Request<StatusRequest>) -> Result<StatusResponse, Status> {
        let (reader, deadline) = reads::admit(&self.rooms.port, CallCategory::Reporting, &request)?;
        let StatusRequest { event_id, visitor } = request.into_inner();
        let visitors = vec![parse_visitor(&visitor)?];
        let places = self.rooms.places(reader, SaleId(event_id), visitors, deadline).await?;
        Ok(StatusResponse { place: places.into_iter().next() })
    }

    pub async fn status_many(&self, request: Request<StatusManyRequest>) -> Result<StatusManyResponse, Status> {
        let (reader, deadline) = reads::admit(&self.rooms.port, CallCategory::Reporting, &request)?;
        self.read_places(reader, request.into_inner(), deadline).await
    }

    pub async fn watch_place(
        &self,
        request: Request<WatchPlaceRequest>,
    ) -> Result<BoxStream<'static, Result<WatchPlaceResponse, Status>>, Status> {
        let partners = self.partners()?;
        let caller = partners.caller(&request)?;
        let timeout = deadline::timeout(request.metadata())?;
        let (reader, deadline) = reads::admit(&self.rooms.port, CallCategory::Reporting, &request)?;
        let WatchPlaceRequest { event_id, visitor } = request.into_inner();
        let (sale, visitor) = (SaleId(event_id), parse_visitor(&visitor)?);
        let places = self.rooms.places(reader, sale, vec![visitor], deadline).await?;
        crate::staleness::check(&self.rooms.port, sale)?;
        let place = places.into_iter().next().unwrap_or_default();
        let mut updates = self.watchers.watch(&self.rooms, reader, sale, visitor, place);
        updates.mark_changed();
        let end = partner_stream_end(partners, Method::WATCH_PLACE, caller, Some(sale), timeout);
        let meter = CallMeter::begin(&partners.metrics, Method::WATCH_PLACE);
        let stream = PlaceStream { updates, end: Box::pin(end), meter, is_over: false };
        Ok(futures::stream::unfold(stream, PlaceStream::next).boxed())
    }

    pub async fn leave(&self, request: Request<LeaveRequest>) -> Result<LeaveResponse, Status> {
        let partners = self.partners()?;
        let caller = partners.admit(&request)?;
        let deadline = partners.deadline(&request)?;
        let span = crate::call_span(&request);
        let message = request.into_inner();
        partners.check_visible(&caller, SaleId(message.event_id))?;
        let identity = CallerIdentity::of(&caller);
        let (log_index, _) = self.execute(&message, identity, deadline, span).await?;
        Ok(LeaveResponse { log_index })
    }

    pub async fn claim(&self, request: Request<ClaimRequest>) -> Result<ClaimResponse, Status> {
        let partners = self.partners()?;
        let (reader, deadline) = reads::admit(&self.rooms.port, CallCategory::Selling, &request)?;
        let ClaimRequest { event_id, visitor } = request.into_inner();
        let (event, visitor) = (SaleId(event_id), parse_visitor(&visitor)?);
        let place = self.rooms.place_for_claim(reader, event, visitor, deadline).await?;
        let now_ms = partners.clock.now_ms();
        if place.phase() != VisitorPhase::Admitted {
            return Err(status::rejected(not_admitted(&place), now_ms));
        }
        let claims = Claims {
            event,
            visitor,
            partner: reader.partner,
            channel: reader.channel,
            tickets: u16::try_from(place.tickets_max).unwrap_or(u16::MAX),
            from_ms: place.pass_from_ms,
            ends_ms: place.pass_ends_ms,
            number: place.number,
        };
        let pass = pass::sign(&partners.pass_keys.pass_keys(), &claims, now_ms)
            .ok_or_else(|| status::internal("cannot issue a pass: no signing key is available"))?;
        Ok(ClaimResponse {
            pass_token: pass,
            ends_ms: place.pass_ends_ms,
            tickets_left: place.tickets_left,
            number: place.number,
        })
    }

    /// Returns the evidence with which a visitor can verify the shuffle of the lobby (those who joined before the
    /// opening): a Merkle path, the seed, and the public random value (`beacon`) that was mixed in.
    pub async fn proof(&self, request: Request<ProofRequest>) -> Result<ProofResponse, Status> {
        let (reader, deadline) = reads::admit(&self.rooms.port, CallCategory::Reporting, &request)?;
        let message = request.into_inner();
        let (sale, visitor) = (SaleId(message.event_id), parse_visitor(&message.visitor)?);
        let replica = match reads::find_replica(&self.rooms.port, reader, sale, Consistency::Any, deadline).await? {
            Location::Local(replica) => replica,
            Location::Remote(channel) => return peer::forward(channel, message, reader, deadline).await,
        };
        let proof = reads::await_local(deadline, replica.proof(visitor, reader.partner)).await?;
        let proof = proof
            .filter(|proof| proof.status.partner == reader.partner)
            .ok_or_else(|| status::refused(Rejection::UnknownVisitor))?;
        let hash = |hash: &[u8; 32]| bytes::Bytes::copy_from_slice(hash);
        let evidence = proof.evidence;
        Ok(ProofResponse {
            number: proof.number,
            lane: proof.status.lane.into(),
            path: proof.path.iter().map(hash).collect(),
            lobby_root: hash(&evidence.lobby_root),
            lobby_len: evidence.lobby_len,
            commitment: hash(&evidence.commitment),
            seed: evidence.seed.map_or_else(Default::default, |seed| hash(&seed.0)),
            beacon: evidence.beacon.as_ref().map_or_else(Default::default, hash),
            party_size: proof.status.party.into(),
            listed_as: crate::output::id(shuffle::published_id(visitor, proof.salt).0),
            salt: proof.salt.as_ref().map_or_else(Default::default, hash),
        })
    }

    pub async fn get_room(&self, request: Request<GetRoomRequest>) -> Result<GetRoomResponse, Status> {
        let (reader, deadline) = reads::admit(&self.rooms.port, CallCategory::Reporting, &request)?;
        let sale = SaleId(request.get_ref().event_id);
        self.rooms.overview(reader, sale, deadline).await
    }

    pub async fn join_waitlist(&self, request: Request<JoinWaitlistRequest>) -> Result<JoinWaitlistResponse, Status> {
        let partners = self.partners()?;
        let caller = partners.admit(&request)?;
        let deadline = partners.deadline(&request)?;
        let (call, span) = (Call::new(&request), crate::call_span(&request));
        let entry = people::waitlist_entry(&self.rooms.port, &call, request.into_inner()).await?;
        let (log_index, _) = self.execute(&entry, CallerIdentity::of(&caller), deadline, span).await?;
        Ok(JoinWaitlistResponse { log_index })
    }

    pub async fn list_pass_keys(&self, request: Request<ListPassKeysRequest>) -> Result<ListPassKeysResponse, Status> {
        let partners = self.partners()?;
        partners.admit(&request)?;
        let keys = partners.pass_keys.pass_keys();
        let keys = keys.into_iter().map(|key| PassKey {
            key_id: key.key_id,
            public_key: key.public.to_vec().into(),
            made_at_ms: key.made_at_ms,
        });
        Ok(ListPassKeysResponse { keys: keys.collect() })
    }
}

/// Returns the reason why a visitor cannot claim a pass.
fn not_admitted(place: &Place) -> Rejection {
    match place.phase() {
        VisitorPhase::Unknown => Rejection::UnknownVisitor,
        VisitorPhase::Served | VisitorPhase::Expired => Rejection::PassExpired,
        VisitorPhase::Removed => Rejection::VisitorRemoved { reason: place.removal_reason },
        _ => Rejection::QueueRequired,
    }
}

fn join_rejection(at: u32, rejection: Rejection) -> JoinRefused {
    JoinRefused {
        at,
        reason: rejection::name(rejection).to_owned(),
        again: false,
        detail: rejection::explanation(rejection).into_text(),
    }
}

fn join_refusal(at: u32, answer: &Answer) -> Option<JoinRefused> {
    let (reason, may_retry) = match answer {
        Answer::Done { .. } => return None,
        Answer::Rejected { rejection, .. } => return Some(join_rejection(at, *rejection)),
        Answer::Failed { reason, .. } => {
            let may_retry =
                !matches!(reason, FailureReason::UnknownEvent | FailureReason::BadRequest | FailureReason::Forbidden);
            (status::failure_name(*reason), may_retry)
        }
        Answer::Unknown => ("UNKNOWN_OUTCOME", true),
    };
    Some(JoinRefused { at, reason: reason.to_owned(), again: may_retry, detail: String::new() })
}

/// Streams a visitor's queue position until it is final.
struct PlaceStream {
    updates: tokio::sync::watch::Receiver<Place>,
    end: std::pin::Pin<Box<dyn Future<Output = Status> + Send>>,
    meter: CallMeter,
    is_over: bool,
}

impl PlaceStream {
    async fn next(mut self) -> Option<(Result<WatchPlaceResponse, Status>, PlaceStream)> {
        if self.is_over {
            return None;
        }
        let next = tokio::select! {
            changed = self.updates.changed() => match changed {
                Ok(()) => {
                    let place = *self.updates.borrow_and_update();
                    self.is_over = position::is_final(&place);
                    Ok(WatchPlaceResponse { place: Some(place) })
                }
                Err(_) => Err(status::stale()),
            },
            status = &mut self.end => Err(status),
        };
        match &next {
            Ok(_) if self.is_over => self.meter.set_code(tonic::Code::Ok),
            Ok(_) => {}
            Err(status) => {
                self.meter.set_code(status.code());
                self.is_over = true;
            }
        }
        Some((next, self))
    }
}

impl Admission {
    /// Serves `StatusMany`, both as a unary call and in a session.
    pub(crate) async fn read_places(
        &self,
        reader: ReaderIdentity,
        message: StatusManyRequest,
        deadline: Instant,
    ) -> Result<StatusManyResponse, Status> {
        let visitors = parse_visitors(&message.visitors)?;
        let consistency = if message.linearizable { Consistency::Linearizable } else { Consistency::Any };
        let places = self.rooms.read(reader, SaleId(message.event_id), visitors, consistency, deadline).await?;
        Ok(StatusManyResponse { places })
    }
}
