//! Tests of sale actors on a single in-memory replica with a manual clock. The actor, mailbox, codec and domain are
//! real, and only consensus is mocked.

mod actor_crash;
mod archive;
mod audit_log;
mod batching;
mod digests;
mod freezing;
mod group_commit;
mod idle;
mod keys;
mod leadership;
mod levels;
mod moves;
mod newer_version;
mod outbox;
mod provisional;
mod seasons;
mod selling;
mod solo;
mod stats;
mod timing;
mod traced;
mod watching;
