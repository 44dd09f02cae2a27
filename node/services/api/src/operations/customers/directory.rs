//! An organiser's customers.

use onsale_auth::role::Right::*;

use crate::customers::{
    CorrectCustomer, CorrectedCustomer, CustomerDetails, CustomerList, CustomerQuery, MergeCustomer,
};
use crate::operation::{Id, needs, operations};
use crate::responses::{Applied, Erased, PersonalEntries};

operations! {
    /// Finds customers, or lists the newest.
    SearchCustomers: GET "/v1/customers" {
        policy: needs(ReadPersonal).organiser_scoped(),
        query: CustomerQuery,
        response: CustomerList,
    }

    /// Returns a customer with their orders, awaited payments, gifts and places on waiting lists.
    GetCustomer: GET "/v1/customers/{customer_id}" {
        policy: needs(ReadPersonal).organiser_scoped(),
        path: { customer_id: Id },
        response: CustomerDetails,
    }

    /// Merges a duplicate into this customer, whose address then reaches the tickets of both.
    MergeCustomers: POST "/v1/customers/{customer_id}/merge" {
        policy: needs(ManagePersonal).organiser_scoped(),
        path: { customer_id: Id },
        body: MergeCustomer,
        response: Applied,
    }

    /// Undoes all merges into a customer.
    SeparateCustomer: POST "/v1/customers/{customer_id}/separate" {
        policy: needs(ManagePersonal).organiser_scoped(),
        path: { customer_id: Id },
        response: Applied,
    }

    /// Moves all of a customer's purchases to another email address. Safe to retry.
    CorrectCustomerEmail: POST "/v1/customers/{customer_id}/correct-email" {
        policy: needs(ManagePersonal).organiser_scoped(),
        path: { customer_id: Id },
        body: CorrectCustomer,
        response: CorrectedCustomer,
    }

    /// Exports a customer's personal data, unmasked.
    ExportCustomer: POST "/v1/customers/{customer_id}/export" {
        policy: needs(ManagePersonal).organiser_scoped(),
        path: { customer_id: Id },
        response: PersonalEntries,
    }

    /// Erases a customer's personal data. Orders and tickets remain valid.
    EraseCustomer: POST "/v1/customers/{customer_id}/erase" {
        policy: needs(ManagePersonal).organiser_scoped(),
        path: { customer_id: Id },
        response: Erased,
    }
}
