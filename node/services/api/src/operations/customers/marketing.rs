//! Customers' tags, and their consent to marketing.

use onsale_auth::role::Right::*;

use crate::marketing::{AssignTags, SaveTag, SavedTag, SubscriberQuery, TagList};
use crate::operation::{Id, needs, operations};
use crate::profile::OrganiserQuery;
use crate::reports::CSV;
use crate::responses::Applied;

operations! {
    /// Lists an organiser's tags, with their rules and their numbers of customers and subscribers.
    ListCustomerTags: GET "/v1/customer-tags" {
        policy: needs(ReadPersonal).organiser_scoped(),
        query: OrganiserQuery,
        response: TagList,
    }

    /// Creates a tag. Its rules apply to past and future orders.
    CreateCustomerTag: POST "/v1/customer-tags" {
        policy: needs(ManagePersonal).organiser_scoped(),
        query: OrganiserQuery,
        body: SaveTag,
        response: SavedTag,
    }

    /// Replaces a tag's name and rules.
    ReplaceCustomerTag: PUT "/v1/customer-tags/{tag_id}" {
        policy: needs(ManagePersonal).organiser_scoped(),
        path: { tag_id: String },
        query: OrganiserQuery,
        body: SaveTag,
        response: SavedTag,
    }

    /// Deletes a tag, and removes it from all customers.
    DeleteCustomerTag: DELETE "/v1/customer-tags/{tag_id}" {
        policy: needs(ManagePersonal).organiser_scoped(),
        path: { tag_id: String },
        query: OrganiserQuery,
        response: Applied,
    }

    /// Adds tags to a customer, or removes them.
    AssignCustomerTags: POST "/v1/customers/{customer_id}/tags" {
        policy: needs(ManagePersonal).organiser_scoped(),
        path: { customer_id: Id },
        body: AssignTags,
        response: Applied,
    }

    /// Records that a customer has withdrawn their consent to marketing, for all of their addresses.
    UnsubscribeCustomer: POST "/v1/customers/{customer_id}/unsubscribe" {
        policy: needs(ManagePersonal).organiser_scoped(),
        path: { customer_id: Id },
        response: Applied,
    }

    /// Exports the addresses with an active consent, with its record and their unsubscribe links.
    ExportSubscribers: GET "/v1/subscribers/export" {
        policy: needs(ManagePersonal).organiser_scoped(),
        query: SubscriberQuery,
        output: Reply,
        docs: |docs| docs.file_response(CSV),
    }
}
