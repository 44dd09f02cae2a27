//! Decides whether a local replica may answer reads.

use onsale_cluster::Cluster;
use onsale_map::GroupId;

/// Returns whether this node's replica of a group may answer reads: it has caught up, and is placed here or leads.
///
/// A replica that has moved away gets no more entries, but is kept until the group's leader confirms its removal. If
/// that leader is down, this can take any time.
pub(crate) fn is_readable(cluster: &Cluster, group: GroupId) -> bool {
    let (map, node) = (cluster.map(), cluster.node_id());
    let is_placed = map.groups.get(&group).is_none_or(|it| it.replicas.contains(&node)) || map.is_standby(node);
    (is_placed || cluster.leader(group) == Some(node)) && cluster.has_caught_up(group)
}
