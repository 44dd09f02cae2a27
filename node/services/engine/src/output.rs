//! Converts IDs and seats to the messages of the partner API.

use bytes::Bytes;
use onsale_core::outcome::{SeatRun, SeatRuns};

pub fn id(id: u128) -> Bytes {
    Bytes::copy_from_slice(&id.to_be_bytes())
}

pub fn runs(runs: &SeatRuns) -> Vec<onsale_proto::channel::v1::SeatRun> {
    runs.as_slice()
        .iter()
        .map(|run| {
            let SeatRun { section, count, first } = *run;
            onsale_proto::channel::v1::SeatRun { section: section.into(), first, count: count.into() }
        })
        .collect()
}
