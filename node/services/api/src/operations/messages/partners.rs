//! The webhooks that partners have created.

use onsale_auth::role::Right::*;

use crate::operation::{needs, operations};
use crate::partner_webhooks::PartnerWebhookList;

operations! {
    /// Lists the webhooks that partners have created.
    ListPartnerWebhooks: GET "/v1/partner-webhooks" {
        policy: needs(ReadPartners),
        response: PartnerWebhookList,
    }

    /// Removes a partner's webhook.
    RemovePartnerWebhook: DELETE "/v1/partner-webhooks/{webhook_id}" {
        policy: needs(ManagePartners),
        path: { webhook_id: String },
    }
}
