//! Converts a buyer's calls to `SalesService` to and from protobuf, and makes single attempts as plain gRPC calls.

use std::time::Duration;

use bytes::Bytes;
use onsale_proto::channel::v1 as pb;
use onsale_proto::channel::v1::sales_service_client::SalesServiceClient;
use onsale_proto::channel::v1::session_call::Call as Request;
use tonic::client::GrpcService;
use tonic::codegen::{Body, StdError};
use tonic::{Code, Status};
use tonic_types::StatusExt as _;

use super::call::{Answer, Call, Id, Line, Rejected, Run};
use super::connect::AuthenticatedChannel;
use super::rejection;

pub(super) const RETRY_DELAY: Duration = Duration::from_millis(20);

/// The generated client, with the API key attached.
pub type Sales = SalesServiceClient<AuthenticatedChannel>;

/// The way to handle a call's error status.
#[derive(Debug, PartialEq)]
pub enum Verdict {
    Rejected {
        revision: u64,
        why: Rejected,
    },
    /// The call may have been applied. Retry it with the same key.
    Unknown,
    /// Retry on the same node after this delay.
    Later(Duration),
    /// Retry on another node.
    Elsewhere,
    /// The error is permanent.
    Final,
}

pub fn classify(status: &Status) -> Verdict {
    let details = status.get_error_details();
    if let Some(info) = details.error_info() {
        if let Some(rejection) = rejection::parse(&info.reason, &info.metadata) {
            return Verdict::Rejected { revision: rejection::number(&info.metadata, "revision"), why: rejection };
        }
        if info.reason == "UNKNOWN_OUTCOME" {
            return Verdict::Unknown;
        }
    }
    match status.code() {
        Code::ResourceExhausted => {
            let delay = details.retry_info().and_then(|info| info.retry_delay);
            Verdict::Later(delay.unwrap_or(RETRY_DELAY).max(RETRY_DELAY))
        }
        Code::Unavailable | Code::DeadlineExceeded | Code::Cancelled | Code::Unknown => Verdict::Elsewhere,
        // A connection that breaks during a call is reported like this.
        Code::Internal if details.error_info().is_none() => Verdict::Elsewhere,
        _ => Verdict::Final,
    }
}

/// Makes a single attempt.
pub async fn send(sales: Sales, event_id: u64, key: Id, call: &Call) -> Result<Answer, Status> {
    let done = send_message(sales, tonic::Request::new(request(event_id, key, call))).await?;
    Ok(done_answer(done.revision, done.log_index, done.deadline_ms, &done.seats))
}

/// Makes a single attempt with a message that [`request`] could have built, and returns the response in a session's
/// form. An extension has no seats, and a price has only its total.
pub async fn send_message<T>(
    mut sales: SalesServiceClient<T>,
    request: tonic::Request<Request>,
) -> Result<pb::SessionDone, Status>
where
    T: GrpcService<tonic::body::Body>,
    T::Error: Into<StdError>,
    T::ResponseBody: Body<Data = Bytes> + Send + 'static,
    <T::ResponseBody as Body>::Error: Into<StdError> + Send,
{
    let (metadata, extensions, message) = request.into_parts();
    let envelope = tonic::Request::from_parts(metadata, extensions, ());
    let done = |revision, log_index, seats| pb::SessionDone { revision, log_index, seats, ..Default::default() };
    Ok(match message {
        Request::PlaceHold(body) => {
            let reply = sales.place_hold(envelope.map(|()| body)).await?.into_inner();
            pb::SessionDone {
                deadline_ms: reply.deadline_ms,
                price: reply.price.map(|it| pb::SessionPrice { total: it.total, ..Default::default() }),
                ..done(reply.revision, reply.log_index, reply.seats)
            }
        }
        Request::ExtendHold(body) => {
            let reply = sales.extend_hold(envelope.map(|()| body)).await?.into_inner();
            pb::SessionDone { deadline_ms: reply.deadline_ms, ..done(reply.revision, reply.log_index, Vec::new()) }
        }
        Request::ReleaseHold(body) => {
            let reply = sales.release_hold(envelope.map(|()| body)).await?.into_inner();
            done(reply.revision, reply.log_index, reply.seats)
        }
        Request::ConfirmHold(body) => {
            let reply = sales.confirm_hold(envelope.map(|()| body)).await?.into_inner();
            done(reply.revision, reply.log_index, reply.seats)
        }
        Request::CancelOrder(body) => {
            let reply = sales.cancel_order(envelope.map(|()| body)).await?.into_inner();
            done(reply.revision, reply.log_index, reply.seats)
        }
        _ => unreachable!("a `Call` is one of these requests"),
    })
}

/// Converts a call to its protobuf message.
pub fn request(event_id: u64, key: Id, call: &Call) -> Request {
    let idempotency_key = bytes(&key);
    match call {
        Call::PlaceHold { pass, hold, buyer, ttl_s, lines } => Request::PlaceHold(pb::PlaceHoldRequest {
            pass_token: pass.clone(),
            event_id,
            idempotency_key,
            hold_id: bytes(hold),
            buyer: bytes(buyer),
            ttl_s: *ttl_s,
            lines: lines.iter().map(line).collect(),
            ..Default::default()
        }),
        Call::ExtendHold { hold, ttl_s } => Request::ExtendHold(pb::ExtendHoldRequest {
            event_id,
            idempotency_key,
            hold_id: bytes(hold),
            ttl_s: *ttl_s,
            ..Default::default()
        }),
        Call::ReleaseHold { hold } => Request::ReleaseHold(pb::ReleaseHoldRequest {
            event_id,
            idempotency_key,
            hold_id: bytes(hold),
            ..Default::default()
        }),
        Call::ConfirmHold { hold, order, payment } => Request::ConfirmHold(pb::ConfirmHoldRequest {
            event_id,
            idempotency_key,
            hold_id: bytes(hold),
            order_id: bytes(order),
            payment_reference: payment.clone(),
            ..Default::default()
        }),
        Call::CancelOrder { order } => Request::CancelOrder(pb::CancelOrderRequest {
            event_id,
            idempotency_key,
            order_id: bytes(order),
            ..Default::default()
        }),
    }
}

pub(crate) fn bytes(id: &Id) -> Bytes {
    Bytes::copy_from_slice(id)
}

pub(super) fn done_answer(revision: u64, log_index: u64, deadline_ms: u64, seats: &[pb::SeatRun]) -> Answer {
    Answer::Done { revision, log_index, deadline_ms, seats: runs(seats) }
}

pub fn runs(seats: &[pb::SeatRun]) -> Vec<Run> {
    seats.iter().map(|run| Run { section: run.section as u16, count: run.count as u16, first: run.first }).collect()
}

pub fn line(line: &Line) -> pb::HoldLine {
    use pb::hold_line::Line as Wire;
    let wire = match line {
        Line::Seats(seats) => Wire::Seats(pb::ChosenSeats {
            seats: seats
                .iter()
                .map(|(section, seat)| pb::SeatRef { section: u32::from(*section), seat: *seat })
                .collect(),
            ..Default::default()
        }),
        Line::Best { quantity, category, or_cheaper, accessible, split, sections } => {
            Wire::BestAvailable(pb::BestAvailable {
                quantity: u32::from(*quantity),
                category: category.map(u32::from),
                or_cheaper: *or_cheaper,
                sections: sections.iter().map(|section| u32::from(*section)).collect(),
                accessible: *accessible,
                allow_split: *split,
            })
        }
        Line::General { section, quantity } => Wire::GeneralAdmission(pb::GeneralAdmission {
            section: u32::from(*section),
            quantity: u32::from(*quantity),
        }),
    };
    pb::HoldLine { line: Some(wire), ..Default::default() }
}

#[cfg(test)]
mod tests {
    use std::collections::HashMap;

    use tonic_types::ErrorDetails;

    use super::*;

    fn refusal(code: Code, reason: &str, metadata: &[(&str, &str)]) -> Status {
        let metadata: HashMap<String, String> =
            metadata.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        let details = ErrorDetails::with_error_info(reason, "onsale.dev", metadata);
        Status::with_error_details(code, "no", details)
    }

    #[test]
    fn statuses_are_classified() {
        let status = refusal(Code::ResourceExhausted, "SOLD_OUT", &[("free", "1"), ("held", "4"), ("revision", "9")]);
        let Verdict::Rejected { revision: 9, why: rejection } = classify(&status) else {
            panic!("{:?}", classify(&status));
        };
        assert_eq!((rejection.reason, rejection.a, rejection.b), (18, 1, 4));
        let unknown = refusal(Code::Unknown, "UNKNOWN_OUTCOME", &[]);
        assert_eq!(classify(&unknown), Verdict::Unknown);
        let busy = refusal(Code::ResourceExhausted, "BUSY", &[]);
        assert_eq!(classify(&busy), Verdict::Later(RETRY_DELAY));
        assert_eq!(classify(&Status::unavailable("connection refused")), Verdict::Elsewhere);
        assert_eq!(classify(&refusal(Code::PermissionDenied, "FORBIDDEN", &[])), Verdict::Final);
    }
}
