//! Sale actors on a solo in-memory replica with a manual clock: the real actor, mailbox, codec and
//! domain; only consensus is absent.

mod archive;
mod audit_log;
mod batching;
mod digests;
mod failing;
mod freezing;
mod handling;
mod idle;
mod keys;
mod later;
mod leadership;
mod levels;
mod moves;
mod outbox;
mod seasons;
mod selling;
mod solo;
mod stats;
mod traced;
mod watching;
