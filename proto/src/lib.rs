//! The messages and services of Onsale's partner API: almost only generated code.
//!
//! One message is written by hand: [`seat_map`] keeps its largest field as bytes. `codec` sizes the services' buffers,
//! and `names` joins the names of a trip's legs.

mod codec;
#[doc(hidden)]
pub mod multiplex;
mod names;
pub mod seat_map;

/// The partner API.
pub mod channel {
    pub mod v1 {
        #![allow(clippy::all, missing_docs)] // generated
        tonic::include_proto!("onsale.channel.v1");
        pub use crate::seat_map::GetSeatMapResponse;
    }
}

/// The descriptors of the partner API, for the reflection service.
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
    /// The rpc's index in [`PARTNER_METHODS`].
    const METHOD: usize;

    /// Returns the field for the idempotency key, if the request needs one.
    #[doc(hidden)]
    fn idempotency_key_mut(&mut self) -> Option<&mut bytes::Bytes> {
        None
    }
}

include!(concat!(env!("OUT_DIR"), "/methods.rs"));
