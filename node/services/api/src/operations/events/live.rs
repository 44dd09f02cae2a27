//! The stream that keeps a page of the console up to date.

use onsale_auth::role::Right::*;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::operation::{needs, operations};
use crate::responses;

operations! {
    /// Streams an event's seats, counts and waiting room, and node status. Resumes from Last-Event-ID.
    FollowTopics: GET "/v1/live" {
        policy: needs(ReadEvents).organiser_scoped().or_agent(),
        query: LiveQuery,
        output: Reply,
        docs: |docs| docs
            .streams::<responses::Seats>("seats")
            .streams::<responses::Changes>("changes")
            .streams::<responses::EventSummary>("event")
            .streams::<Option<responses::Queue>>("queue")
            .streams::<responses::NodeList>("nodes")
            .streams::<u64>("beat"),
    }
}

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct LiveQuery {
    /// A comma-separated list of `seats:ID`, `event:ID`, `queue:ID` and `nodes`, all for the same event. Seats start
    /// with a snapshot, and send another if the client falls too far behind. Other topics are sent in full when they
    /// change.
    pub topics: String,
    /// The last seat revision that the client received.
    pub from: Option<u64>,
}
