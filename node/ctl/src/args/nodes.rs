//! Arguments of `onsale ctl nodes`, `groups` and `upgrade`.

use std::path::PathBuf;

use clap::Subcommand;
use onsale_core::ids::SaleId;

#[derive(Subcommand, Debug)]
pub enum Nodes {
    /// List nodes with their state and addresses.
    List,
    /// Add a node to the cluster. It hosts no sales until you run `nodes promote`.
    Join {
        /// ID of the new node (`node.id` in its configuration).
        node: u64,
        /// Address for traffic between nodes, as HOST:PORT.
        #[arg(long)]
        peer_address: String,
        /// Address of its gRPC API, as HOST:PORT.
        #[arg(long)]
        partner_address: String,
        /// Address of its HTTP API, as HOST:PORT.
        #[arg(long)]
        http_address: String,
    },
    /// Create a single-use invitation for `onsale certs accept` on a new node. It expires after one hour.
    Invite {
        /// ID of the new node.
        node: u64,
        /// CA directory created by `onsale certs init`.
        #[arg(long, value_name = "DIR", default_value = "certs")]
        certs: PathBuf,
        /// Host name or IP address that clients use to reach the node. Can be repeated.
        #[arg(long = "host", value_name = "NAME")]
        hosts: Vec<String>,
    },
    /// Allow a node to host sales and vote, once it responds and has caught up.
    Promote {
        /// Node ID, from `nodes list`.
        node: u64,
    },
    /// Move leadership and replicas off a node before maintenance or removal. The node keeps any votes that the cluster
    /// needs.
    Drain {
        /// Node ID, from `nodes list`.
        node: u64,
    },
    /// Readmit a node that lost its data and runs on an empty data directory. Repeat the command to see its progress.
    Replace {
        /// Node ID, from `nodes list`.
        node: u64,
        /// The node's peer address, if it has changed.
        #[arg(long, value_name = "HOST:PORT")]
        at: Option<String>,
    },
    /// Record a node's new addresses after restarting it with them. Change one node at a time.
    SetAddress {
        /// Node ID, from `nodes list`.
        node: u64,
        /// Address for traffic between nodes.
        #[arg(long, value_name = "HOST:PORT")]
        peer_address: String,
        /// Address of its gRPC API. Defaults to the node's configured address.
        #[arg(long, value_name = "HOST:PORT")]
        partner_address: Option<String>,
        /// Address of its HTTP API. Defaults to the node's configured address.
        #[arg(long, value_name = "HOST:PORT")]
        http_address: Option<String>,
    },
    /// Recover from the permanent loss of a majority of nodes. Point --url at a surviving node.
    Recover {
        /// IDs of the nodes whose data is lost, such as 2,3.
        #[arg(long, required = true, value_name = "NODES", value_delimiter = ',')]
        lost: Vec<u64>,
        /// Accept that orders which neither the survivors nor the backup have are gone, and that their seats go on sale again.
        #[arg(long)]
        accept_data_loss: bool,
        /// Accept the loss of an event that the command has reported. Can be repeated.
        #[arg(long, value_name = "EVENT")]
        lose_event: Vec<SaleId>,
    },
    /// Permanently remove a drained node.
    Remove {
        /// Node ID, from `nodes list`.
        node: u64,
        /// Remove it even if the cluster then tolerates fewer failures, as when three nodes become two.
        #[arg(long)]
        accept_reduced_redundancy: bool,
    },
    /// Show the number of replicas of each group, or change it for the whole cluster while it sells.
    Replicas {
        /// New number: 1, 3, 5 or 7. Raising it needs as many active nodes. It overrides `cluster.replicas`.
        count: Option<u32>,
        /// Allow a lower number, with which the cluster tolerates fewer failures.
        #[arg(long, requires = "count")]
        accept_reduced_redundancy: bool,
    },
    /// Show a node's log filter, or change it until the node restarts.
    LogFilter {
        /// Node ID, from `nodes list`.
        node: u64,
        /// Default level followed by TARGET=LEVEL pairs, such as `info,onsale::grpc=debug`.
        filter: Option<String>,
    },
    /// Show a node's trace sampling ratio, or change it until the node restarts.
    Sampling {
        /// Node ID, from `nodes list`.
        node: u64,
        /// Ratio from 0 to 1. For example, 0.01 traces one call in a hundred.
        ratio: Option<f64>,
    },
}

#[derive(Subcommand, Debug)]
pub enum Upgrade {
    /// Enable the new version's features. Every node must run it, and you cannot downgrade afterwards.
    Finish {
        /// List the events whose behaviour would change, and change nothing.
        #[arg(long)]
        dry_run: bool,
        /// Migrate old data without waiting for these lost nodes, such as 2,3.
        #[arg(long, value_name = "NODES", value_delimiter = ',', conflicts_with = "dry_run")]
        without: Vec<u64>,
    },
}

#[derive(Subcommand, Debug)]
pub enum Groups {
    /// List groups with their leaders and replicas.
    List,
    /// Transfer a group's leadership to another of its nodes.
    Transfer {
        /// Group ID, from `groups list`.
        group: u32,
        /// ID of the new leader.
        to: u64,
    },
    /// Take a snapshot of a group on the node at --url.
    Snapshot {
        /// Group ID, from `groups list`.
        group: u32,
    },
    /// Rebuild a diverged, stopped replica on the node at --url from the other replicas.
    Rebuild {
        /// Group ID, from `groups list`.
        group: u32,
    },
}
