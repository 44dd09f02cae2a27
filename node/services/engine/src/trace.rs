//! Distributed tracing of sampled calls. An unsampled call costs one header lookup and one comparison, and sends no
//! trace data to other nodes.
//!
//! ```text
//! grpc, http ── Tracer ── CallSpan ─┬─ Leg      one gateway attempt, local or forwarded
//!                                   └─ reply
//!    leader's end of a link ── Visit ── sale ── mailbox, collect, prove, log, decide (`onsale_actors::trace`)
//! ```
//!
//! When a call ends, each node builds its own spans from timestamps taken on its own clock. Only the trace and parent
//! IDs travel between nodes. Spans go to a [`Sink`]: the log, or a collector with the `otlp` feature. They contain no
//! data from the caller except its trace IDs and its `tracestate`, which is forwarded unchanged.

mod config;
pub mod context;
mod lines;
mod metrics;
#[cfg(feature = "otlp")]
pub mod otlp;
mod span;
#[cfg(test)]
pub(crate) mod testing;
mod tracer;
mod visit;

pub use self::config::TraceConfig;
pub use self::context::{STATE_HEADER, TRACE_HEADER};
pub use self::lines::LOG_TARGET;
pub use self::metrics::TraceMetrics;
pub use self::span::{Kind, Sink, Span, TracePart, Value};
pub use self::tracer::call::leg::AttemptSpan;
pub use self::tracer::call::{CallSpan, current, with_span};
pub use self::tracer::{InvalidRatio, Settings, Tracer};
pub use self::visit::ForwardedSpan;
