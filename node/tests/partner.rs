//! What a channel partner meets: the gRPC services of one node, over loopback, with a real client.

mod bad_input;
mod baskets;
mod cluster;
mod discovery;
mod full;
mod house;
mod metrics;
mod payments;
mod prices;
mod room;
mod selling;
mod session;
mod tickets;
mod tracing;
mod watching;
