//! Sale actors on a solo in-memory replica with a manual clock: the real actor, mailbox, codec and
//! domain; only consensus is absent.

mod digests;
mod failing;
mod freezing;
mod handling;
mod keys;
mod later;
mod leadership;
mod levels;
mod moves;
mod post;
mod resting;
mod seasons;
mod selling;
mod solo;
mod traced;
mod trails;
mod watching;
