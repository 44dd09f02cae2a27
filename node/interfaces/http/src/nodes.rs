//! Handlers for a node that joins the cluster, which has an invitation or a certificate instead of a key.

use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse};
use onsale_api::operations::platform::nodes::{AcceptInvitation, AddNode};
use onsale_api::problem::{Problem, Reason};
use onsale_cluster::components::ClientIdentity;

use crate::call::{Handled, HttpCall, Response};
use crate::route_table::Handlers;
use crate::state::AppState;

pub(crate) fn handlers(handlers: &mut Handlers) {
    handlers.add_public::<AcceptInvitation>(|route| route.to(accept));
    handlers.add::<AddNode>(join);
}

async fn join(call: HttpCall) -> Response {
    let node = call.operation::<AddNode>()?.body.checked()?;
    // A node's certificate may only add that same node, unless a member is forwarding the request.
    if let Some(ClientIdentity::Node(certified)) = call.request.conn_data()
        && !(call.is_forwarded() && call.app.admin.node.is_member(*certified))
        && *certified != node.node_id
    {
        let detail = format!("the certificate belongs to node {certified}, not to node {}", node.node_id);
        return Err(Problem::new(Reason::Forbidden, detail));
    }
    Ok(match call.run(|admin| async move { admin.platform.add_node(node).await }).await? {
        Handled::Local(()) => HttpResponse::NoContent().finish(),
        Handled::Remote(response) => response,
    })
}

/// Returns an invitation once, without authentication. Only the invitation's secret can decrypt its contents.
async fn accept(request: HttpRequest, app: Data<AppState>) -> Response {
    let id = request.match_info().get("id").unwrap_or("").to_owned();
    let invitation = app.run(|admin| async move { admin.platform.take_invitation(id).await }).await??;
    Ok(HttpResponse::Ok().content_type("application/octet-stream").body(invitation))
}
