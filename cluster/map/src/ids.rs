//! The IDs of nodes, groups and terms, and their collections.

use std::collections::{BTreeMap, BTreeSet};

/// A node's configured ID.
pub type NodeId = u64;

/// A Raft group. 0 is the root group.
pub type GroupId = u32;

pub type Term = u64;

/// The group that replicates the cluster map.
pub const ROOT_GROUP: GroupId = 0;

/// Log indexes by group.
pub type Indexes = BTreeMap<GroupId, u64>;

/// Data directories, each as its node and its incarnation ID.
pub type DataDirs = BTreeSet<(NodeId, u64)>;
