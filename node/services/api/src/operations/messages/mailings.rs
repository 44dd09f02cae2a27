//! Messages to buyers, and campaigns.

use onsale_auth::role::Right::*;

use crate::mailings::{
    Mailing, MailingList, MailingOwner, MailingPreview, MailingQuery, MailingTest, MailingTestResult, NewMailing,
};
use crate::operation::{Id, needs, operations};

operations! {
    /// Lists messages to buyers, reminders and campaigns, with their progress and failures.
    ListMailings: GET "/v1/mailings" {
        policy: needs(ManageEvents).organiser_scoped(),
        query: MailingQuery,
        response: MailingList,
    }

    /// Sends or schedules a message or a campaign. A retry with the same idempotency key sends nothing more.
    CreateMailing: POST "/v1/mailings" {
        policy: needs(ManageEvents).organiser_scoped(),
        body: NewMailing,
        response: Mailing,
    }

    /// Checks and renders a mailing, and counts its recipients.
    PreviewMailing: POST "/v1/mailings/preview" {
        policy: needs(ManageEvents).organiser_scoped(),
        body: NewMailing,
        response: MailingPreview,
    }

    /// Sends a mailing to one address.
    TestMailing: POST "/v1/mailings/test" {
        policy: needs(ManageEvents).organiser_scoped(),
        body: MailingTest,
        response: MailingTestResult,
    }

    /// Stops a mailing that is scheduled, being sent or paused.
    CancelMailing: POST "/v1/mailings/{mailing_id}/cancel" {
        policy: needs(ManageEvents).organiser_scoped(),
        path: { mailing_id: Id },
        query: MailingOwner,
        response: Mailing,
    }

    /// Continues a mailing that a restore or a takeover has paused.
    ResumeMailing: POST "/v1/mailings/{mailing_id}/resume" {
        policy: needs(ManageEvents).organiser_scoped(),
        path: { mailing_id: Id },
        query: MailingOwner,
        response: Mailing,
    }
}
