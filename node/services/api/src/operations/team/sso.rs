//! Single sign-on: configuring an organiser's identity provider, and signing in through it.

use onsale_auth::role::Right::*;

use super::session::Session;
use crate::operation::{PUBLIC, needs, operations};
use crate::profile::OrganiserQuery;
use crate::sso::{FinishSignOn, IdentityProvider, SetIdentityProvider, SignOnOptions, SignOnStarted, StartSignOn};

operations! {
    /// Returns the OpenID Connect provider of an organiser's team, without its secret.
    GetIdentityProvider: GET "/v1/identity-provider" {
        policy: needs(ReadKeys).organiser_scoped(),
        query: OrganiserQuery,
        response: IdentityProvider,
    }

    /// Sets the OpenID Connect provider of an organiser's team, after checking that it responds.
    ConfigureIdentityProvider: PUT "/v1/identity-provider" {
        policy: needs(ManageKeys).organiser_scoped(),
        query: OrganiserQuery,
        body: SetIdentityProvider,
    }

    /// Turns off single sign-on for an organiser's team.
    RemoveIdentityProvider: DELETE "/v1/identity-provider" {
        policy: needs(ManageKeys).organiser_scoped(),
        query: OrganiserQuery,
    }

    /// Lists the providers that the sign-in page offers.
    ListSignOnOptions: GET "/v1/sso" {
        policy: PUBLIC,
        query: OrganiserQuery,
        response: SignOnOptions,
    }

    /// Starts a sign-in at a provider. Requires the header X-Onsale-Console.
    BeginSignOn: POST "/v1/sso" {
        policy: PUBLIC,
        body: StartSignOn,
        response: SignOnStarted,
    }

    /// Redeems a provider's response and sets a session cookie. Requires the header X-Onsale-Console.
    CompleteSignOn: POST "/v1/sso-session" {
        policy: PUBLIC,
        body: FinishSignOn,
        response: Session,
    }
}
