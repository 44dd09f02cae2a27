//! Forwards reads to another node on behalf of a partner.

use onsale_api::rejection;
use onsale_auth::{Caller, OrganiserScope};
use onsale_core::ids::{ChannelId, PartnerId, SaleId};
use onsale_core::rejection::Rejection;
use onsale_proto::channel::v1::catalogue_service_client::CatalogueServiceClient;
use onsale_proto::channel::v1::{Event, GetEventRequest};
use tokio::time::Instant;
use tonic::metadata::MetadataValue;
use tonic::{Request, Status};
use tonic_types::StatusExt as _;

use crate::gateway::PeerChannel;

/// The identity behind a read, which determines what it may see.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReaderIdentity {
    pub partner: PartnerId,
    pub channel: ChannelId,
    /// The organisers whose events the reader may see.
    pub bound: OrganiserScope,
}

impl ReaderIdentity {
    /// Returns the reader that stands for staff between nodes. It sees the tickets of all channels.
    pub fn staff() -> ReaderIdentity {
        ReaderIdentity { partner: PartnerId(0), channel: ChannelId(0), bound: OrganiserScope::default() }
    }

    pub fn of(caller: &Caller) -> ReaderIdentity {
        ReaderIdentity { partner: caller.partner, channel: caller.channel, bound: caller.organiser_scope() }
    }
}

/// The metadata key that identifies the partner for which a peer reads.
pub const READER_HEADER: &str = "x-onsale-reader";

/// Builds a request for a peer, with the reader's identity and the remaining time.
pub fn peer_request<T>(message: T, reader: ReaderIdentity, deadline: Option<Instant>) -> Request<T> {
    let mut request = Request::new(message);
    // `bound` is not sent, because this node has already checked that the reader may see the event.
    let identity = format!("{}/{}", reader.partner.0, reader.channel.0);
    if let Ok(value) = MetadataValue::try_from(identity) {
        request.metadata_mut().insert(READER_HEADER, value);
    }
    if let Some(deadline) = deadline {
        request.set_timeout(deadline.duration_since(Instant::now()));
    }
    request
}

/// Fetches an event from its leader, as `reader` sees it. `None` stands for staff.
pub(crate) async fn event_at_peer(
    channel: PeerChannel,
    sale: SaleId,
    reader: Option<ReaderIdentity>,
    deadline: Instant,
) -> Option<Event> {
    let reader = reader.unwrap_or_else(ReaderIdentity::staff);
    let request = self::peer_request(GetEventRequest { event_id: sale.0 }, reader, Some(deadline));
    let mut client = CatalogueServiceClient::new(channel);
    client.get_event(request).await.ok()?.into_inner().event
}

/// Returns whether a gRPC status carries this rejection.
pub fn is_rejected_with(status: &Status, rejection: Rejection) -> bool {
    let info = status.get_details_error_info();
    info.is_some_and(|info| info.reason == rejection::name(rejection))
}
