//! Wire and durable formats: generated code only, no behaviour.
//!
//! One message is written by hand: [`seat_map`] keeps its largest field as bytes. `codec` sizes the services' buffers.
//!
//! Each package has its own compatibility promise: [`channel`] stays stable for partners for years, [`cluster`] works
//! between nodes one version apart, and [`log`] stays readable indefinitely.

mod codec;
#[doc(hidden)]
pub mod multiplex;
pub mod seat_map;

/// The partner API.
pub mod channel {
    pub mod v1 {
        #![allow(clippy::all, missing_docs)] // generated
        tonic::include_proto!("onsale.channel.v1");
        pub use crate::seat_map::GetSeatMapResponse;
    }
}

/// The protocol between nodes.
pub mod cluster {
    pub mod v1 {
        #![allow(clippy::all, missing_docs)] // generated
        tonic::include_proto!("onsale.cluster.v1");
    }
}

/// The durable log and its snapshots.
pub mod log {
    pub mod v1 {
        #![allow(clippy::all, missing_docs)] // generated
        tonic::include_proto!("onsale.log.v1");
    }
}

/// Descriptors of all packages, for the reflection service.
pub const DESCRIPTORS: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/descriptors.bin"));

/// An rpc that partners may call.
#[derive(Clone, Copy, Debug)]
pub struct Method {
    /// The path of its HTTP requests.
    pub path: &'static str,
    /// Its name in metrics.
    pub label: &'static str,
    /// Whether the server streams its responses.
    pub is_stream: bool,
}

/// The request of an rpc that partners may call.
pub trait Rpc: prost::Message + 'static {
    /// The message that the rpc returns or streams.
    type Response: prost::Message + Default + 'static;
    /// The rpc's index in [`PARTNER_METHODS`], or beyond its end if it was added after release 0.3.
    const METHOD: usize;

    /// Returns the field for the idempotency key, if the request needs one.
    #[doc(hidden)]
    fn idempotency_key_mut(&mut self) -> Option<&mut bytes::Bytes> {
        None
    }
}

include!(concat!(env!("OUT_DIR"), "/methods.rs"));
