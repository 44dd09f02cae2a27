//! Previews of an event's emails, and test messages.

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;

use crate::operation::{needs, operations};
use crate::requests::{EmailPart, EmailQuery, TestMessage};
use crate::responses::{EmailList, TestMessageSent};

operations! {
    /// Lists the event's outgoing emails, and reports whether they are being sent.
    ListEmails: GET "/v1/events/{event_id}/emails" {
        policy: needs(ReadPersonal).all_orders(),
        path: { event_id: SaleId },
        query: EmailQuery,
        response: EmailList,
    }

    /// Returns an email as it would be sent now, or one of its attachments.
    GetEmailPart: GET "/v1/events/{event_id}/emails/{sequence}" {
        policy: needs(ReadPersonal).all_orders(),
        path: { event_id: SaleId, sequence: u32 },
        query: EmailPart,
        output: Reply,
        docs: |docs| docs.file_response("text/html").file_response("application/pdf").file_response("text/calendar"),
    }

    /// Sends a test email or SMS from this node. Each request sends one.
    SendTestMessage: POST "/v1/notifications/test" {
        policy: needs(ManageNodes),
        body: TestMessage,
        response: TestMessageSent,
    }
}
