//! Distributed tracing of sampled calls and background work, on one OpenTelemetry provider for each node. An unsampled
//! call costs one header lookup and one comparison, and sends no trace data to other nodes.
//!
//! ```text
//! grpc, http ── CallSpan ─┬─ AttemptSpan     one gateway attempt, local or forwarded
//!                         ├─ reply
//!                         └─ any `tracing` span in an HTTP handler (see [`Bridge`])
//! leader's end of a link ── ForwardedSpan ── mailbox, collect, prove, log, decide (`onsale_actors::trace`)
//! background work ── a `tracing` span with the target `onsale::task`
//! ```
//!
//! The spans of a command are built afterwards from timestamps, so they use OpenTelemetry directly: a `tracing` span
//! cannot start in the past. Spans go to a [`Sink`]: the log, or a collector with the `otlp` feature. They contain no
//! data from the caller except its trace IDs and its `tracestate`.

mod bridge;
mod config;
pub mod context;
mod metrics;
#[cfg(feature = "otlp")]
pub mod otlp;
mod parts;
mod random;
#[cfg(test)]
pub(crate) mod testing;
mod tracer;

pub use self::bridge::Bridge;
pub use self::config::TraceConfig;
pub use self::context::{STATE_HEADER, TRACE_HEADER};
pub use self::metrics::TraceMetrics;
pub use self::parts::lines::LOG_TARGET;
pub use self::parts::{Sink, TracePart};
pub use self::tracer::call::attempt::AttemptSpan;
pub use self::tracer::call::{CallSpan, current, with_span};
pub use self::tracer::forwarded::ForwardedSpan;
pub use self::tracer::{InvalidRatio, Settings, Tracer};
