//! The link of an online event.

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;

use crate::online::{OnlineEdit, OnlineLink, OnlineStatus};
use crate::operation::{needs, operations};
use crate::responses::Applied;

operations! {
    /// Returns which of an event's tickets are attended online, without the link.
    GetOnline: GET "/v1/events/{event_id}/online" {
        policy: needs(ReadEvents),
        path: { event_id: SaleId },
        response: OnlineStatus,
    }

    /// Returns the secret link of an online event, and its note.
    GetOnlineLink: GET "/v1/events/{event_id}/online/link" {
        policy: needs(ManageEvents),
        path: { event_id: SaleId },
        response: OnlineLink,
    }

    /// Makes an event or some of its sections online, or changes their link.
    ChangeOnline: PATCH "/v1/events/{event_id}/online" {
        policy: needs(ManageEvents),
        path: { event_id: SaleId },
        body: OnlineEdit,
        response: Applied,
    }

    /// Deletes the link, so that the event is attended only in person.
    RemoveOnline: DELETE "/v1/events/{event_id}/online" {
        policy: needs(ManageEvents),
        path: { event_id: SaleId },
        response: Applied,
    }
}
