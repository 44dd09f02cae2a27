//! Handlers of `/v1/nodes` and `/v1/groups`: who carries what.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use actix_web::http::Method;
use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse};
use cluster::components::Certified;
use futures::future::join_all;
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests::{Invite, Join, Replace, SetAddresses, Transfer};
use onsale_api::responses::{GroupList, GroupView, LogFilter, NodeList, NodeView, Sampling};
use onsale_auth::role::Right::*;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::call::{Call, Reached};
use crate::policy::needs;
use crate::route_table::RouteTable;
use crate::state::AppState;

type Response = Result<HttpResponse, Problem>;

/// Other nodes have this long to say what they know; then the list is shown without them.
const ASK_LIMIT: Duration = Duration::from_secs(1);

#[rustfmt::skip] // A table.
pub fn rows(rows: &mut RouteTable) {
    rows.open(Method::POST, "/invitations/{id}", |route| route.to(accept))
        .answers_file("application/octet-stream")
        .says("Returns an invitation's encrypted certificates to a joining node. An invitation \
             can be used once.");
    rows.get("/v1/nodes", needs(ReadNodes), list)
        .answers::<NodeList>()
        .says("Lists the nodes.");
    rows.post("/v1/nodes", needs(ManageNodes).or_new_node(), join)
        .takes::<Join>()
        .says("Adds a node as a learner.");
    rows.delete("/v1/nodes/{node_id}", needs(ManageNodes), remove)
        .asks::<RemoveQuery>()
        .says("Removes a drained node.");
    rows.post("/v1/nodes/{node_id}/promote", needs(ManageNodes), promote)
        .says("Promotes a node, so that it can host replicas and vote.");
    rows.post("/v1/nodes/{node_id}/drain", needs(ManageNodes), drain)
        .says("Drains a node by moving its replicas to other nodes.");
    rows.post("/v1/nodes/{node_id}/replace", needs(ManageNodes), replace)
        .takes::<Replace>()
        .says("Accepts a node's current data directory in place of a lost one.");
    rows.put("/v1/nodes/{node_id}/addresses", needs(ManageNodes), set_addresses)
        .takes::<SetAddresses>()
        .says("Updates a node's addresses.");
    rows.get("/v1/nodes/{node_id}/log-filter", needs(ReadNodes), log_filter)
        .answers::<LogFilter>()
        .says("Returns a node's log filter.");
    rows.put("/v1/nodes/{node_id}/log-filter", needs(ManageNodes), set_log_filter)
        .takes::<LogFilter>().answers::<LogFilter>()
        .says("Sets a node's log filter.");
    rows.get("/v1/nodes/{node_id}/sampling", needs(ReadNodes), sampling)
        .answers::<Sampling>()
        .says("Returns a node's trace sampling ratio.");
    rows.put("/v1/nodes/{node_id}/sampling", needs(ManageNodes), set_sampling)
        .takes::<Sampling>().answers::<Sampling>()
        .says("Sets a node's trace sampling ratio.");
    rows.post("/v1/invitations", needs(ManageNodes), invite)
        .takes::<Invite>()
        .says("Stores encrypted certificates for a joining node.");
    rows.get("/v1/groups", needs(ReadNodes), groups)
        .asks::<GroupsQuery>().answers::<GroupList>()
        .says("Lists the Raft groups with their leaders, members and lag.");
    rows.post("/v1/groups/{group_id}/transfer", needs(ManageNodes), transfer)
        .takes::<Transfer>()
        .says("Transfers a group's leadership to another node.");
    rows.post("/v1/groups/{group_id}/snapshot", needs(ManageNodes), snapshot)
        .says("Takes a snapshot of a group on this node.");
    rows.post("/v1/groups/{group_id}/rebuild", needs(ManageNodes), rebuild)
        .says("Rebuilds this node's replica from the other members of the group.");
}

pub async fn list(call: Call) -> Response {
    call.answer(|admin| async move { Ok(admin.list_nodes()) })
        .await
}

pub async fn join(call: Call) -> Response {
    let node = call.json::<Join>()?.into_node()?;
    if let Some(Certified::Node(certified)) = call.request.conn_data()
        && !(call.came_over_a_hop() && call.app.admin.is_member(*certified))
        && *certified != node.node_id
    {
        let why = format!(
            "the certificate belongs to node {certified}, not to node {}",
            node.node_id
        );
        return Err(Problem::new(Reason::Forbidden, why));
    }
    call.done(move |admin| async move { admin.take_in(node).await })
        .await
}

/// Keeps certificates for a node until it takes them.
async fn invite(call: Call) -> Response {
    let invitation = call.json::<Invite>()?.into_invitation()?;
    call.done(move |admin| async move { admin.keep_invitation(invitation).await })
        .await
}

/// Answers whoever knows an invitation's name, once. What is in it only its secret opens.
pub async fn accept(request: HttpRequest, app: Data<AppState>) -> Response {
    let id = request.match_info().get("id").unwrap_or("").to_owned();
    let admin = Arc::clone(&app.admin);
    let taken = app
        .runtime
        .spawn(async move { admin.take_invitation(id).await });
    match taken.await {
        Ok(taken) => Ok(HttpResponse::Ok()
            .content_type("application/octet-stream")
            .body(taken?)),
        Err(_panicked) => Err(Problem::new(
            Reason::Internal,
            "the request failed unexpectedly: check the node's log",
        )),
    }
}

pub async fn promote(call: Call) -> Response {
    let node_id = call.number("node_id")?;
    call.done(move |admin| async move { admin.promote(node_id).await })
        .await
}

pub async fn drain(call: Call) -> Response {
    let node_id = call.number("node_id")?;
    call.done(move |admin| async move { admin.drain(node_id).await })
        .await
}

pub async fn replace(call: Call) -> Response {
    let node_id = call.number("node_id")?;
    let Replace { peer_address } = call.json()?;
    call.done(move |admin| async move { admin.replace(node_id, peer_address.as_deref()).await })
        .await
}

async fn set_addresses(call: Call) -> Response {
    let node_id = call.number("node_id")?;
    let asked: SetAddresses = call.json()?;
    asked.check()?;
    call.done(move |admin| async move { admin.set_addresses(node_id, &asked).await })
        .await
}

#[derive(Deserialize, JsonSchema)]
struct RemoveQuery {
    /// Removes the node even if the cluster then tolerates fewer failures.
    #[serde(default)]
    accept_reduced_redundancy: bool,
}

pub async fn remove(call: Call) -> Response {
    let node_id = call.number("node_id")?;
    let query: RemoveQuery = call.query()?;
    call.done(
        move |admin| async move { admin.remove(node_id, query.accept_reduced_redundancy).await },
    )
    .await
}

pub async fn log_filter(call: Call) -> Response {
    told(call, None).await
}

pub async fn set_log_filter(call: Call) -> Response {
    let LogFilter { filter } = call.json()?;
    told(call, Some(filter)).await
}

async fn told(call: Call, filter: Option<String>) -> Response {
    let node_id = call.number("node_id")?;
    call.answer(move |admin| async move { admin.tell(node_id, filter) })
        .await
}

pub async fn sampling(call: Call) -> Response {
    sampled(call, None).await
}

pub async fn set_sampling(call: Call) -> Response {
    let Sampling { ratio } = call.json()?;
    sampled(call, Some(ratio)).await
}

async fn sampled(call: Call, ratio: Option<f64>) -> Response {
    let node_id = call.number("node_id")?;
    call.answer(move |admin| async move { admin.sample(node_id, ratio) })
        .await
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct GroupsQuery {
    /// Returns only the responding node's own information.
    #[serde(default)]
    local: bool,
}

/// Every node knows its own replicas, and only a leader knows how far the others are behind: the
/// answer is put together from all of them.
pub async fn groups(call: Call) -> Response {
    let query: GroupsQuery = call.query()?;
    let asked =
        call.run(|admin| async move { Ok((admin.list_groups(), admin.list_nodes().nodes)) });
    let (mine, nodes) = match asked.await? {
        Reached::Here(known) => known,
        Reached::There(response) => return Ok(response),
    };
    if query.local || call.came_over_a_hop() {
        return Ok(HttpResponse::Ok().json(mine));
    }
    let others: Vec<NodeView> = nodes.into_iter().filter(|node| !node.answering).collect();
    let forward = call.app.forward.clone();
    let credentials = call.credentials();
    let asked = call.app.runtime.spawn(async move {
        join_all(others.into_iter().map(|node| {
            let (forward, credentials) = (forward.clone(), credentials.clone());
            async move {
                let path = "/v1/groups?local=true";
                let answer = forward
                    .ask::<GroupList>(&node.http_address, path, credentials, ASK_LIMIT)
                    .await;
                (node.node_id, answer)
            }
        }))
        .await
    });
    let answers = asked.await.unwrap_or_default();
    Ok(HttpResponse::Ok().json(merge(mine, answers)))
}

/// The leader's word counts for leader, term, membership and lag; each node's for its own replica.
fn merge(mine: GroupList, answers: Vec<(u64, Option<GroupList>)>) -> GroupList {
    let mut merged: BTreeMap<u32, GroupView> = BTreeMap::new();
    let mut silent_nodes = Vec::new();
    let known = answers.into_iter().filter_map(|(node_id, answer)| {
        if answer.is_none() {
            silent_nodes.push(node_id);
        }
        answer
    });
    let lists: Vec<GroupList> = std::iter::once(mine).chain(known).collect();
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
    GroupList {
        groups: merged.into_values().collect(),
        silent_nodes,
    }
}

fn merge_group(group: &mut GroupView, view: GroupView) {
    let newer = view.term > group.term;
    let leads =
        view.term >= group.term && view.members.iter().any(|member| member.state == "leader");
    if newer || leads {
        group.leader = view.leader.or(group.leader.filter(|_| !newer));
        group.term = view.term;
        group.voters = view.voters;
        group.learners = view.learners;
        group.members_changing = view.members_changing;
    }
    for member in view.members {
        match group
            .members
            .iter_mut()
            .find(|known| known.node_id == member.node_id)
        {
            None => group.members.push(member),
            Some(known) => {
                let lag = known.lag.or(member.lag);
                // A replica's own word on itself has a state; the leader's guess has none.
                if known.state.is_empty() {
                    *known = member;
                }
                known.lag = lag;
            }
        }
    }
}

pub async fn transfer(call: Call) -> Response {
    let group_id = call.number("group_id")?;
    let body: Transfer = call.json()?;
    call.done(move |admin| async move { admin.hand_over(group_id, body.to).await })
        .await
}

/// On the node that is asked, like a snapshot: its replica is the one that stopped.
pub async fn rebuild(call: Call) -> Response {
    let group_id = call.number("group_id")?;
    call.done(move |admin| async move { admin.rebuild_replica(group_id).await })
        .await
}

pub async fn snapshot(call: Call) -> Response {
    let group_id = call.number("group_id")?;
    call.done(move |admin| async move { admin.take_snapshot(group_id).await })
        .await
}
