//! The delivery of notifications: its progress, and the messages that were not delivered.
//!
//! A *destination* is a webhook endpoint, email server or SMS service.

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;

use crate::operation::{needs, operations};
use crate::requests::{SelectMessages, Through};
use crate::responses::{Applied, PostReport};

operations! {
    /// Returns the delivery progress of each notification destination, and the undelivered messages.
    GetDeliveryReport: GET "/v1/events/{event_id}/notifications" {
        policy: needs(ReadEvents),
        path: { event_id: SaleId },
        response: PostReport,
    }

    /// Redelivers notifications to a destination, starting after a sequence number.
    RedeliverMessages: POST "/v1/events/{event_id}/notifications/{destination}/redeliver" {
        policy: needs(ManageEvents),
        path: { event_id: SaleId, destination: String },
        body: Through,
        response: Applied,
    }

    /// Resends one undelivered message, optionally to a corrected address, or all failed ones.
    ResendMessages: POST "/v1/events/{event_id}/notifications/{destination}/resend" {
        policy: needs(ManageEvents),
        path: { event_id: SaleId, destination: String },
        body: SelectMessages,
        response: Applied,
    }

    /// Gives up on one undelivered message, or on all failed ones.
    DismissMessages: POST "/v1/events/{event_id}/notifications/{destination}/dismiss" {
        policy: needs(ManageEvents),
        path: { event_id: SaleId, destination: String },
        body: SelectMessages,
        response: Applied,
    }
}
