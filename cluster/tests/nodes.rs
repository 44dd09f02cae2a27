//! Tests of several real nodes in one process, over loopback gRPC and with a toy state machine. Each node has its own
//! runtime, so killing it stops all its tasks at once, like a process exit.

mod data_dirs;
mod digests;
mod failover;
mod full_disk;
mod harness;
mod leader_transfer;
mod lease;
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
mod too_large;
mod toy;
mod uploads;
mod watchdog;
