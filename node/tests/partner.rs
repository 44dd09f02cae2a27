//! Tests the partners' gRPC services with a real client, over loopback.

mod bad_input;
mod baskets;
mod client_library;
mod cluster;
mod connect;
mod discovery;
mod fixture;
mod metrics;
mod multiplex;
mod overload;
mod payments;
mod prices;
mod queries;
mod selling;
mod session;
mod tickets;
mod tracing;
mod waiting_room;
mod watching;
