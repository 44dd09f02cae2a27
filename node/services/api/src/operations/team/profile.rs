//! An organiser's profile and languages.

use onsale_auth::role::Right::*;

use crate::operation::{needs, operations};
use crate::profile::{LanguageChoice, OfferedLanguages, OrganiserQuery, Profile};

operations! {
    /// Returns an organiser's name, logo, contact and texts for buyers.
    GetProfile: GET "/v1/profile" {
        policy: needs(ReadEvents).organiser_scoped().or_agent(),
        query: OrganiserQuery,
        response: Profile,
    }

    /// Replaces an organiser's name, logo, contact and texts for buyers.
    SetProfile: PUT "/v1/profile" {
        policy: needs(ManageEvents).organiser_scoped(),
        query: OrganiserQuery,
        body: Profile,
        response: Profile,
    }

    /// Returns the languages that an organiser offers in the shop, and those that it can choose.
    GetOfferedLanguages: GET "/v1/profile/languages" {
        policy: needs(ReadEvents).organiser_scoped(),
        query: OrganiserQuery,
        response: OfferedLanguages,
    }

    /// Replaces the languages that an organiser offers in the shop.
    SetOfferedLanguages: PUT "/v1/profile/languages" {
        policy: needs(ManageEvents).organiser_scoped(),
        query: OrganiserQuery,
        body: LanguageChoice,
        response: OfferedLanguages,
    }
}
