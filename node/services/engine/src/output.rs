//! Converts IDs and seats to the messages of the partner API.

use bytes::Bytes;
use onsale_core::outcome::{SeatRun, SeatRuns};
use onsale_proto::channel::v1 as pb;

pub fn id(id: u128) -> Bytes {
    Bytes::copy_from_slice(&id.to_be_bytes())
}

pub fn runs(runs: &SeatRuns) -> Vec<pb::SeatRun> {
    let to_message = |&SeatRun { section, count, first }: &SeatRun| pb::SeatRun {
        section: section.into(),
        first,
        count: count.into(),
    };
    runs.as_slice().iter().map(to_message).collect()
}
