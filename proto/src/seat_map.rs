//! The answer with a venue's layout, whose map stays the bytes it is sent as: a node hands the same
//! bytes to everybody who asks and decodes nothing. On the wire, and for every other language, it
//! is `onsale.channel.v1.GetSeatMapResponse` as `catalogue.proto` has it.

use bytes::Bytes;

/// See `catalogue.proto`.
#[derive(Clone, PartialEq, Eq, Hash, prost::Message)]
pub struct GetSeatMapResponse {
    /// Of the layout; the same for the life of the event.
    #[prost(string, tag = "1")]
    pub etag: String,
    /// An encoded `SeatMap`; absent when the caller has it already.
    #[prost(bytes = "bytes", optional, tag = "2")]
    pub seat_map: Option<Bytes>,
    /// Empty with the last page.
    #[prost(string, tag = "3")]
    pub next_page_token: String,
}
