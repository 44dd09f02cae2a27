//! Second factors. A member's own operations need a session but no permission, and work before enrolment.

use onsale_auth::role::Right::*;
use schemars::JsonSchema;
use serde::Deserialize;

use super::partners::KeyId;
use super::session::Session;
use crate::operation::{PUBLIC, needs, operations};
use crate::profile::OrganiserQuery;
use crate::team_security::{
    RecoveryCodes, SecondFactorPolicy, SecondFactorSecret, SetSecondFactor, SetSecondFactorPolicy,
};

operations! {
    /// Generates a secret for an authenticator app. Requires a member's session and the header X-Onsale-Console.
    CreateSecondFactorSecret: POST "/v1/second-factor-secret" {
        policy: PUBLIC,
        response: SecondFactorSecret,
    }

    /// Sets the caller's second factor and ends their other sessions. Requires a member's session and the header
    /// X-Onsale-Console.
    EnrolSecondFactor: POST "/v1/second-factor" {
        policy: PUBLIC,
        body: SetSecondFactor,
        response: RecoveryCodes,
    }

    /// Removes the caller's second factor. Requires a member's session and the header X-Onsale-Console.
    DisableSecondFactor: POST "/v1/second-factor-removal" {
        policy: PUBLIC,
        body: RemoveSecondFactor,
        response: Session,
    }

    /// Returns whether a team requires a second factor, and who has one.
    GetSecondFactorPolicy: GET "/v1/second-factor-policy" {
        policy: needs(ReadKeys).organiser_scoped(),
        query: OrganiserQuery,
        response: SecondFactorPolicy,
    }

    /// Sets whether a team requires a second factor. This also applies to open sessions.
    ChangeSecondFactorPolicy: PUT "/v1/second-factor-policy" {
        policy: needs(ManageKeys).organiser_scoped(),
        query: OrganiserQuery,
        body: SetSecondFactorPolicy,
    }

    /// Removes a member's second factor and ends their sessions. Only for operators.
    ResetSecondFactor: DELETE "/v1/team/{key_id}/second-factor" {
        policy: needs(ManageKeys).organiser_scoped(),
        path: { key_id: KeyId },
    }
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RemoveSecondFactor {
    /// A code from the authenticator app, or a recovery code.
    pub code: Option<String>,
}
