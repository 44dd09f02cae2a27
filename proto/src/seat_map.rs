//! A handwritten `GetSeatMapResponse` that keeps the seat map encoded, so that a node can send the same bytes to every
//! caller without decoding them. On the wire it is identical to the message in `catalogue.proto`.

use bytes::Bytes;

/// See `catalogue.proto`.
#[derive(Clone, PartialEq, Eq, Hash, prost::Message)]
pub struct GetSeatMapResponse {
    /// Identifies the layout. It changes when the event's plan is revised.
    #[prost(string, tag = "1")]
    pub etag: String,
    /// An encoded `SeatMap`; absent when the caller has it already.
    #[prost(bytes = "bytes", optional, tag = "2")]
    pub seat_map: Option<Bytes>,
    /// Empty on the last page.
    #[prost(string, tag = "3")]
    pub next_page_token: String,
}
