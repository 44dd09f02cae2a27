//! Several real nodes in one process over loopback gRPC, with a toy machine: elections,
//! replication, restarts, snapshots, partitions, members. Each node has its own runtime, so that
//! killing it kills every task at once, as the end of a process does.

mod digests;
mod failover;
mod folders;
mod full_disk;
mod hand_over;
mod members;
mod network;
mod one_way;
mod partition;
mod redundancy;
mod replication;
mod restart;
mod returning;
mod secret;
mod sites;
mod snapshots;
mod stage;
mod too_large;
mod toy;
mod watchdog;
