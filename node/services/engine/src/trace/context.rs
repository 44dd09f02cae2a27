//! Parses and formats W3C Trace Context, as HTTP headers and in the packed form used between nodes. As the standard
//! requires, a malformed header is treated as absent. OpenTelemetry's propagator would accept IDs of the wrong length,
//! and allocates for calls that are not traced.

use std::sync::Arc;

use bytes::Bytes;
use onsale_actors::trace::Context;
use opentelemetry::trace::{SpanContext, TraceContextExt as _, TraceFlags};

pub const TRACE_HEADER: &str = "traceparent";
pub const STATE_HEADER: &str = "tracestate";

/// The standard allows a longer `tracestate` to be dropped.
const STATE_LEN_MAX: usize = 512;
const TRACE_ID_LEN: usize = 16;
const SPAN_ID_LEN: usize = 8;
const SAMPLED: u8 = 1;

/// A parsed `traceparent` header.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Parent {
    pub trace_id: u128,
    pub span_id: u64,
    /// Whether the caller records this trace, and asks callees to do the same.
    pub is_sampled: bool,
}

impl Parent {
    /// Builds a context, which includes the caller's `tracestate` if that is short and ASCII.
    pub fn context(self, state: Option<&str>) -> Context {
        let is_valid = |state: &&str| state.len() <= STATE_LEN_MAX && state.is_ascii();
        Context {
            trace_id: self.trace_id,
            span_id: self.span_id,
            state: Arc::from(state.filter(is_valid).unwrap_or("")),
        }
    }
}

/// Parses `version-trace-parent-flags`. Versions after 00 may append more fields.
pub fn read(header: &str) -> Option<Parent> {
    let mut fields = header.split('-');
    let mut number = |digits: usize| {
        let field = fields.next().filter(|field| field.len() == digits)?;
        let is_hex = |byte: u8| matches!(byte, b'0'..=b'9' | b'a'..=b'f');
        let is_valid = field.bytes().all(is_hex);
        u128::from_str_radix(field, 16).ok().filter(|_| is_valid)
    };
    let version = number(2).filter(|version| *version != 0xff)?;
    let trace_id = number(2 * TRACE_ID_LEN).filter(|id| *id != 0)?;
    let span_id = number(2 * SPAN_ID_LEN).filter(|id| *id != 0)?;
    let flags = number(2)?;
    if version == 0 && fields.next().is_some() {
        return None;
    }
    Some(Parent { trace_id, span_id: span_id as u64, is_sampled: flags as u8 & SAMPLED != 0 })
}

/// Formats the `traceparent` of a sampled span.
pub fn write(trace_id: u128, span_id: u64) -> String {
    format!("00-{trace_id:032x}-{span_id:016x}-01")
}

/// Returns the context that identifies a span of this node to another.
pub(super) fn of(span: &opentelemetry::Context) -> Context {
    let span = span.span();
    let span = span.span_context();
    Context {
        trace_id: u128::from_be_bytes(span.trace_id().to_bytes()),
        span_id: u64::from_be_bytes(span.span_id().to_bytes()),
        state: span.trace_state().header().into(),
    }
}

/// Returns a span of a caller or another node as a parent. A malformed `tracestate` is dropped.
pub(super) fn remote(context: &Context) -> opentelemetry::Context {
    let state = context.state.parse().unwrap_or_default();
    let span = SpanContext::new(context.trace_id.into(), context.span_id.into(), TraceFlags::SAMPLED, true, state);
    opentelemetry::Context::new().with_remote_span_context(span)
}

/// Encodes a context for `onsale.cluster.v1.ForwardBatch.trace`.
pub fn pack(context: &Context) -> Bytes {
    [&context.trace_id.to_be_bytes()[..], &context.span_id.to_be_bytes(), context.state.as_bytes()].concat().into()
}

pub fn unpack(packed: &[u8]) -> Option<Context> {
    let (trace_id, rest) = packed.split_first_chunk()?;
    let (span_id, state) = rest.split_first_chunk()?;
    let parent =
        Parent { trace_id: u128::from_be_bytes(*trace_id), span_id: u64::from_be_bytes(*span_id), is_sampled: true };
    Some(parent.context(std::str::from_utf8(state).ok()))
}

#[cfg(test)]
mod tests {
    use super::*;

    const TRACE: &str = "4bf92f3577b34da6a3ce929d0e0e4736";
    const SPAN: &str = "00f067aa0ba902b7";

    #[test]
    fn valid_header_round_trips() {
        let header = format!("00-{TRACE}-{SPAN}-01");
        let parent = read(&header).unwrap();
        assert!(parent.is_sampled);
        assert_eq!(write(parent.trace_id, parent.span_id), header);
        let unsampled = read(&format!("00-{TRACE}-{SPAN}-00")).unwrap();
        assert!(!unsampled.is_sampled);
        // Unknown flags are ignored, and a later version may have more fields.
        let later = read(&format!("cc-{TRACE}-{SPAN}-03-what-the-future-holds"));
        assert!(later.unwrap().is_sampled);
    }

    #[test]
    fn malformed_header_is_ignored() {
        let zeros = "0".repeat(32);
        for header in [
            String::new(),
            "00".into(),
            format!("00-{TRACE}-{SPAN}"),
            format!("00-{TRACE}-{SPAN}-1"),
            format!("ff-{TRACE}-{SPAN}-01"),
            format!("00-{TRACE}-{SPAN}-01-more"),
            format!("00-{zeros}-{SPAN}-01"),
            format!("00-{TRACE}-0000000000000000-01"),
            format!("00-{}-{SPAN}-01", TRACE.to_uppercase()),
            format!("00-+{}-{SPAN}-01", &TRACE[1..]),
            format!("00-{}-{SPAN}-01", &TRACE[1..]),
            "somebody@example.org".into(),
        ] {
            assert_eq!(read(&header), None, "{header}");
        }
    }

    #[test]
    fn packed_context_round_trips() {
        let parent = read(&format!("00-{TRACE}-{SPAN}-01")).unwrap();
        for state in [None, Some("vendor=1,other=a:b"), Some("")] {
            let context = parent.context(state);
            let packed = pack(&context);
            assert_eq!(unpack(&packed), Some(context.clone()));
            assert_eq!(unpack(&packed[..20]), None);
            assert_eq!(&*context.state, state.unwrap_or(""));
        }
        let long = "v=1,".repeat(200);
        assert_eq!(&*parent.context(Some(&long)).state, "");
    }
}
