//! Converts a season ticket and its refusals to the messages and statuses of the partner API.
//!
//! A season ticket is bought or cancelled in all its events by a *round* of two-phase commit. `SeasonStatus` is the
//! last decided state, and `Stage::Settled` means that no round is in progress.

use onsale_core::ids::SaleId;
use onsale_core::rejection::{Packed, Rejection};
use onsale_domain::orders::season_part::{Season, SeasonStatus, Stage, Terms};
use onsale_domain::protocol::Refusal;
use onsale_proto::channel::v1 as pb;
use onsale_proto::channel::v1::SeasonState;
use tonic::Status;
use tonic_types::StatusExt as _;

use crate::{output, status};

pub fn season(season: Season) -> pb::GetSeasonResponse {
    let (is_undecided, is_returned) = (season.is_pinned(), season.is_returned());
    let Season {
        terms: Terms { first, partner: _, hold, payment },
        others,
        standing,
        round: _,
        stage,
        refusal,
        share: _,
        kept: _,
        dispute: _,
        is_return: _,
        final_refunds: _,
        lost_parts: _,
    } = season;
    let state = match standing {
        SeasonStatus::Unsold if is_undecided => SeasonState::Confirming,
        SeasonStatus::Unsold => SeasonState::Refused,
        SeasonStatus::Sold if is_undecided => SeasonState::Cancelling,
        SeasonStatus::Sold if is_returned => SeasonState::Cancelled,
        SeasonStatus::Sold => SeasonState::Sold,
        SeasonStatus::Cancelled => SeasonState::Cancelled,
    };
    let parts = [first].into_iter().chain(others).map(|event| pb::SeasonPart { event_id: event.0, order: None });
    pb::GetSeasonResponse {
        state: state.into(),
        settled: stage == Stage::Settled,
        hold_id: output::id(hold.0),
        payment_reference: String::from_utf8_lossy(payment.as_bytes()).into_owned(),
        parts: parts.collect(),
        refusal: refusal.map(refusal_message),
    }
}

fn refusal_message(Refusal { event, why: reason }: Refusal) -> pb::SeasonRefusal {
    let Packed { reason, section, seat, a, b } = reason.pack();
    pb::SeasonRefusal {
        event_id: event.0,
        reason: reason.into(),
        // The meaning of `a` and `b` depends on the reason. `refusal_status` unpacks them.
        facts: vec![section.into(), seat.into(), a, b],
    }
}

/// Returns the status for the refusal of a season ticket's last round.
pub(crate) fn refusal_status(season: &pb::GetSeasonResponse) -> Status {
    let read = || {
        let refusal = season.refusal.as_ref()?;
        let [section, seat, a, b] = refusal.facts[..] else {
            return None;
        };
        let reason = Rejection::unpack(Packed {
            reason: refusal.reason.try_into().ok()?,
            section: section.try_into().ok()?,
            seat: seat.try_into().ok()?,
            a,
            b,
        })?;
        Some(with_event_id(SaleId(refusal.event_id), status::refused(reason)))
    };
    read().unwrap_or_else(|| status::internal("cannot decode the reason why the season ticket was rejected"))
}

/// Adds the ID of the event that raised an error to its details and message.
pub(crate) fn with_event_id(event_id: SaleId, error: Status) -> Status {
    let mut details = error.get_error_details();
    let Some(mut info) = details.error_info().cloned() else {
        return error;
    };
    info.metadata.insert("event_id".into(), event_id.to_string());
    details.set_error_info(info.reason, info.domain, info.metadata);
    Status::with_error_details(error.code(), format!("event {event_id}: {}", error.message()), details)
}

/// Returns whether an event has decided against a request, so that sending it again would not help.
pub(crate) fn is_rejection(error: &Status) -> bool {
    // Only a sale's rejections carry the `retry` key, which advises what to change in a new request.
    let info = error.get_details_error_info();
    info.is_some_and(|info| info.metadata.contains_key("retry"))
}
