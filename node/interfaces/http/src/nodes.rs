//! Handlers for cluster membership (`/v1/nodes`) and Raft groups (`/v1/groups`).

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use actix_web::http::Method;
use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse};
use futures::future::join_all;
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests::{Invite, Join, Replace, SetAddresses, Transfer};
use onsale_api::responses::{GroupList, GroupView, LogFilter, NodeList, NodeView, Sampling};
use onsale_auth::role::Right::*;
use onsale_cluster::components::ClientIdentity;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::call::{Call, Handled, Response, task_failed};
use crate::policy::needs;
use crate::route_table::RouteTable;
use crate::state::AppState;

/// A node that does not report its groups within this time is listed as silent.
const PEER_TIMEOUT: Duration = Duration::from_secs(1);

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.public(Method::POST, "/invitations/{id}", |route| route.to(accept))
        .file_response("application/octet-stream")
        .summary("Returns an invitation's encrypted certificates to a joining node. An invitation \
             can be used once.");
    routes.get("/v1/nodes", needs(ReadNodes), list)
        .response::<NodeList>()
        .summary("Lists the nodes.");
    routes.post("/v1/nodes", needs(ManageNodes).or_new_node(), join)
        .body::<Join>()
        .summary("Adds a node as a learner.");
    routes.delete("/v1/nodes/{node_id}", needs(ManageNodes), remove)
        .query::<RemoveQuery>()
        .summary("Removes a drained node.");
    routes.post("/v1/nodes/{node_id}/promote", needs(ManageNodes), promote)
        .summary("Promotes a node, so that it can host replicas and vote.");
    routes.post("/v1/nodes/{node_id}/drain", needs(ManageNodes), drain)
        .summary("Drains a node by moving its replicas to other nodes.");
    routes.post("/v1/nodes/{node_id}/replace", needs(ManageNodes), replace)
        .body::<Replace>()
        .summary("Accepts a node's current data directory in place of a lost one.");
    routes.put("/v1/nodes/{node_id}/addresses", needs(ManageNodes), set_addresses)
        .body::<SetAddresses>()
        .summary("Updates a node's addresses.");
    routes.get("/v1/nodes/{node_id}/log-filter", needs(ReadNodes), log_filter)
        .response::<LogFilter>()
        .summary("Returns a node's log filter.");
    routes.put("/v1/nodes/{node_id}/log-filter", needs(ManageNodes), set_log_filter)
        .body::<LogFilter>().response::<LogFilter>()
        .summary("Sets a node's log filter.");
    routes.get("/v1/nodes/{node_id}/sampling", needs(ReadNodes), sampling)
        .response::<Sampling>()
        .summary("Returns a node's trace sampling ratio.");
    routes.put("/v1/nodes/{node_id}/sampling", needs(ManageNodes), set_sampling)
        .body::<Sampling>().response::<Sampling>()
        .summary("Sets a node's trace sampling ratio.");
    routes.post("/v1/invitations", needs(ManageNodes), invite)
        .body::<Invite>()
        .summary("Stores encrypted certificates for a joining node.");
    routes.get("/v1/groups", needs(ReadNodes), groups)
        .query::<GroupsQuery>().response::<GroupList>()
        .summary("Lists the Raft groups with their leaders, members and lag.");
    routes.post("/v1/groups/{group_id}/transfer", needs(ManageNodes), transfer)
        .body::<Transfer>()
        .summary("Transfers a group's leadership to another node.");
    routes.post("/v1/groups/{group_id}/snapshot", needs(ManageNodes), snapshot)
        .summary("Takes a snapshot of a group on this node.");
    routes.post("/v1/groups/{group_id}/rebuild", needs(ManageNodes), rebuild)
        .summary("Rebuilds this node's replica from the other members of the group.");
}

pub async fn list(call: Call) -> Response {
    call.reply(|admin| async move { Ok(admin.list_nodes()) }).await
}

pub async fn join(call: Call) -> Response {
    let node = call.json::<Join>()?.into_node()?;
    // A node's certificate may only add that same node, unless a member is forwarding the request.
    if let Some(ClientIdentity::Node(certified)) = call.request.conn_data()
        && !(call.is_forwarded() && call.app.admin.is_member(*certified))
        && *certified != node.node_id
    {
        let detail = format!("the certificate belongs to node {certified}, not to node {}", node.node_id);
        return Err(Problem::new(Reason::Forbidden, detail));
    }
    call.reply_empty(move |admin| async move { admin.add_node(node).await }).await
}

async fn invite(call: Call) -> Response {
    let invitation = call.json::<Invite>()?.into_invitation()?;
    call.reply_empty(move |admin| async move { admin.keep_invitation(invitation).await }).await
}

/// Returns an invitation once, without authentication. Only the invitation's secret can decrypt its contents.
pub async fn accept(request: HttpRequest, app: Data<AppState>) -> Response {
    let id = request.match_info().get("id").unwrap_or("").to_owned();
    let admin = Arc::clone(&app.admin);
    let take = async move { admin.take_invitation(id).await };
    let invitation = app.runtime.spawn(take).await.map_err(task_failed)??;
    Ok(HttpResponse::Ok().content_type("application/octet-stream").body(invitation))
}

pub async fn promote(call: Call) -> Response {
    let node_id = call.numeric_param("node_id")?;
    call.reply_empty(move |admin| async move { admin.promote(node_id).await }).await
}

pub async fn drain(call: Call) -> Response {
    let node_id = call.numeric_param("node_id")?;
    call.reply_empty(move |admin| async move { admin.drain(node_id).await }).await
}

pub async fn replace(call: Call) -> Response {
    let node_id = call.numeric_param("node_id")?;
    let Replace { peer_address } = call.json()?;
    call.reply_empty(move |admin| async move { admin.replace(node_id, peer_address.as_deref()).await }).await
}

async fn set_addresses(call: Call) -> Response {
    let node_id = call.numeric_param("node_id")?;
    let request: SetAddresses = call.json()?;
    request.check()?;
    call.reply_empty(move |admin| async move { admin.set_addresses(node_id, &request).await }).await
}

#[derive(Deserialize, JsonSchema)]
struct RemoveQuery {
    /// Removes the node even if the cluster then tolerates fewer failures.
    #[serde(default)]
    accept_reduced_redundancy: bool,
}

pub async fn remove(call: Call) -> Response {
    let node_id = call.numeric_param("node_id")?;
    let query: RemoveQuery = call.query()?;
    call.reply_empty(move |admin| async move { admin.remove(node_id, query.accept_reduced_redundancy).await }).await
}

pub async fn log_filter(call: Call) -> Response {
    get_or_set_log_filter(call, None).await
}

pub(crate) async fn set_log_filter(call: Call) -> Response {
    let LogFilter { filter } = call.json()?;
    get_or_set_log_filter(call, Some(filter)).await
}

async fn get_or_set_log_filter(call: Call, filter: Option<String>) -> Response {
    let node_id = call.numeric_param("node_id")?;
    call.reply(move |admin| async move { admin.log_filter(node_id, filter) }).await
}

pub(crate) async fn sampling(call: Call) -> Response {
    get_or_set_sampling(call, None).await
}

pub(crate) async fn set_sampling(call: Call) -> Response {
    let Sampling { ratio } = call.json()?;
    get_or_set_sampling(call, Some(ratio)).await
}

async fn get_or_set_sampling(call: Call, ratio: Option<f64>) -> Response {
    let node_id = call.numeric_param("node_id")?;
    call.reply(move |admin| async move { admin.trace_sampling(node_id, ratio) }).await
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct GroupsQuery {
    /// Returns only the responding node's own information.
    #[serde(default)]
    local: bool,
}

/// Merges the views of all nodes, because each knows only its own replicas, and only a leader knows its followers' lag.
pub async fn groups(call: Call) -> Response {
    let query: GroupsQuery = call.query()?;
    let handled = call.run(|admin| async move { Ok((admin.list_groups(), admin.list_nodes().nodes)) });
    let (local, nodes) = match handled.await? {
        Handled::Local(view) => view,
        Handled::Remote(response) => return Ok(response),
    };
    if query.local || call.is_forwarded() {
        return Ok(HttpResponse::Ok().json(local));
    }
    // `answering` marks this node.
    let others: Vec<NodeView> = nodes.into_iter().filter(|node| !node.answering).collect();
    let forward = call.app.forward.clone();
    let credentials = call.credentials();
    let task = call.app.runtime.spawn(async move {
        join_all(others.into_iter().map(|node| {
            let (forward, credentials) = (forward.clone(), credentials.clone());
            async move {
                let path = "/v1/groups?local=true";
                let response = forward.get_json::<GroupList>(&node.http_address, path, credentials, PEER_TIMEOUT).await;
                (node.node_id, response)
            }
        }))
        .await
    });
    let responses = task.await.unwrap_or_default();
    Ok(HttpResponse::Ok().json(merge(local, responses)))
}

/// Takes the leader, term, membership and lag from each group's leader, and each replica's state from its own node.
fn merge(local: GroupList, responses: Vec<(u64, Option<GroupList>)>) -> GroupList {
    let mut merged: BTreeMap<u32, GroupView> = BTreeMap::new();
    let mut silent_nodes = Vec::new();
    let mut lists = vec![local];
    for (node_id, response) in responses {
        match response {
            Some(list) => lists.push(list),
            None => silent_nodes.push(node_id),
        }
    }
    for view in lists.into_iter().flat_map(|list| list.groups) {
        match merged.get_mut(&view.group_id) {
            None => {
                merged.insert(view.group_id, view);
            }
            Some(group) => merge_group(group, view),
        }
    }
    for group in merged.values_mut() {
        group.members.sort_by_key(|member| member.node_id);
    }
    GroupList { groups: merged.into_values().collect(), silent_nodes }
}

fn merge_group(group: &mut GroupView, view: GroupView) {
    let is_newer = view.term > group.term;
    let is_from_leader = view.term >= group.term && view.members.iter().any(|member| member.state == "leader");
    if is_newer || is_from_leader {
        // Keep the known leader only within the same term.
        group.leader = view.leader.or(group.leader.filter(|_| !is_newer));
        group.term = view.term;
        group.voters = view.voters;
        group.learners = view.learners;
        group.members_changing = view.members_changing;
    }
    for member in view.members {
        let mut known = group.members.iter_mut();
        match known.find(|existing| existing.node_id == member.node_id) {
            None => group.members.push(member),
            Some(existing) => {
                let lag = existing.lag.or(member.lag);
                // Prefer a replica's own report, which has a state, to the leader's estimate, which has none.
                if existing.state.is_empty() {
                    *existing = member;
                }
                existing.lag = lag;
            }
        }
    }
}

pub async fn transfer(call: Call) -> Response {
    let group_id = call.numeric_param("group_id")?;
    let body: Transfer = call.json()?;
    call.reply_empty(move |admin| async move { admin.transfer_leadership(group_id, body.to).await }).await
}

/// Rebuilds the stopped replica on the node that receives the request.
pub async fn rebuild(call: Call) -> Response {
    let group_id = call.numeric_param("group_id")?;
    call.reply_empty(move |admin| async move { admin.rebuild_replica(group_id).await }).await
}

pub async fn snapshot(call: Call) -> Response {
    let group_id = call.numeric_param("group_id")?;
    call.reply_empty(move |admin| async move { admin.take_snapshot(group_id).await }).await
}
