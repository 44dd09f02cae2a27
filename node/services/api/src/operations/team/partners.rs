//! Partners and API keys.

use onsale_auth::role::Right::*;

use crate::operation::{PathParameter, needs, operations};
use crate::problem::Problem;
use crate::requests::{AddKey, AddPartner, RevokeKeyQuery};
use crate::responses::{KeyList, NewKey, PartnerList, PartnerView};

operations! {
    /// Lists the partners.
    ListPartners: GET "/v1/partners" {
        policy: needs(ReadPartners).organiser_scoped(),
        response: PartnerList,
    }

    /// Adds a partner.
    CreatePartner: POST "/v1/partners" {
        policy: needs(ManagePartners),
        body: AddPartner,
        response: PartnerView,
        output: Reply,
        docs: |docs| docs.created(),
    }

    /// Lists API keys and users, without their secrets.
    ListKeys: GET "/v1/keys" {
        policy: needs(ReadKeys).organiser_scoped(),
        response: KeyList,
    }

    /// Creates an API key or a user. The secret is returned only in this response.
    CreateKey: POST "/v1/keys" {
        policy: needs(ManageKeys).organiser_scoped(),
        body: AddKey,
        response: NewKey,
        output: Reply,
        docs: |docs| docs.created(),
    }

    /// Revokes a key, including its tokens and sessions.
    RevokeApiKey: DELETE "/v1/keys/{key_id}" {
        policy: needs(ManageKeys).organiser_scoped(),
        path: { key_id: KeyId },
        query: RevokeKeyQuery,
    }
}

/// A key's ID or a username, as a path parameter.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyId(pub String);

impl PathParameter for KeyId {
    fn parse(_: &str, segment: &str) -> Result<Self, Problem> {
        // The router leaves an escaped plus sign as it is, and email addresses may have one.
        Ok(KeyId(segment.replace("%2B", "+").replace("%2b", "+")))
    }

    fn to_segment(&self) -> String {
        self.0.to_segment()
    }
}
