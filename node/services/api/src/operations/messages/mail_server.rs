//! An organiser's mail server.

use onsale_auth::role::Right::*;

use crate::mail_server::{self, MailServer, MailSettings};
use crate::operation::{needs, operations};
use crate::profile::OrganiserQuery;

operations! {
    /// Returns an organiser's mail server, without its password.
    GetMailServer: GET "/v1/mail-server" {
        policy: needs(ReadKeys).organiser_scoped(),
        query: OrganiserQuery,
        response: MailSettings,
    }

    /// Sets an organiser's mail server on all nodes. Without an organiser, it serves all that have none.
    SetMailServer: PUT "/v1/mail-server" {
        policy: needs(ManageKeys).organiser_scoped(),
        query: OrganiserQuery,
        body: MailServer,
        response: MailSettings,
    }

    /// Removes an organiser's mail server.
    RemoveMailServer: DELETE "/v1/mail-server" {
        policy: needs(ManageKeys).organiser_scoped(),
        query: OrganiserQuery,
    }

    /// Sends a test email through a mail server, without storing its settings.
    TestMailServer: POST "/v1/mail-server/test" {
        policy: needs(ManageKeys).organiser_scoped(),
        query: OrganiserQuery,
        body: mail_server::TestMailServer,
    }
}
