//! The work that is pending between actors, and the resolver.

use onsale_auth::role::Right::*;

use crate::operation::{needs, operations};
use crate::transactions::{ResolverQuery, ResolverStarted, TransactionList};

operations! {
    /// Lists the undelivered messages, open transactions and discrepancies of all events and organisers.
    ListTransactions: GET "/v1/transactions" {
        policy: needs(ReadNodes),
        response: TransactionList,
    }

    /// Starts the resolver, which completes, compensates or reports partial work. Safe to retry.
    StartResolver: POST "/v1/transactions/resolve" {
        policy: needs(ManageNodes),
        query: ResolverQuery,
        response: ResolverStarted,
    }

    /// Dismisses a discrepancy that has been dealt with. Safe to retry.
    DismissDiscrepancy: DELETE "/v1/discrepancies/{discrepancy_id}" {
        policy: needs(ManageNodes),
        path: { discrepancy_id: String },
    }
}
