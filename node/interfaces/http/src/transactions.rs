//! Handlers for the work that is pending between actors, and for the resolver.

use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use onsale_api::transactions::{ResolverQuery, ResolverStarted, TransactionList};
use onsale_auth::role::Right::{ManageNodes, ReadNodes};

use crate::call::{Call, Response};
use crate::policy::needs;
use crate::route_table::RouteTable;

const PEER_TIMEOUT: Duration = Duration::from_secs(5);

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/transactions", needs(ReadNodes), list)
        .response::<TransactionList>()
        .summary("Lists the undelivered messages, open transactions and discrepancies of all events and organisers.");
    routes.post("/v1/transactions/resolve", needs(ManageNodes), resolve)
        .query::<ResolverQuery>().response::<ResolverStarted>()
        .summary("Starts the resolver, which completes, compensates or reports partial work. Safe to retry.");
    routes.delete("/v1/discrepancies/{discrepancy_id}", needs(ManageNodes), dismiss)
        .summary("Dismisses a discrepancy that has been dealt with. Safe to retry.");
}

/// Reads this node's actors, and asks the other nodes about the rest.
async fn list(call: Call) -> Response {
    let (app, credentials, is_forwarded) = (Arc::clone(&call.app), call.credentials(), call.is_forwarded());
    call.reply(move |admin| async move {
        let mut list = admin.list_transactions().await;
        if !is_forwarded && !list.unreachable_actors.is_empty() {
            let mut nodes = admin.list_nodes().nodes;
            // `answering` marks this node.
            nodes.retain(|node| !node.answering);
            let requests = nodes.iter().map(|node| {
                app.forward.get_json::<TransactionList>(
                    &node.http_address,
                    "/v1/transactions",
                    credentials.clone(),
                    PEER_TIMEOUT,
                )
            });
            for other in join_all(requests).await.into_iter().flatten() {
                list.complete_with(other);
            }
        }
        Ok(list)
    })
    .await
}

async fn resolve(call: Call) -> Response {
    let ResolverQuery { actor_id } = call.query()?;
    call.reply(move |admin| async move { admin.start_resolver(actor_id).await }).await
}

async fn dismiss(call: Call) -> Response {
    let (id, key) = (call.param("discrepancy_id").to_owned(), call.key);
    call.reply_empty(move |admin| async move { admin.dismiss_discrepancy(&id, key).await }).await
}
