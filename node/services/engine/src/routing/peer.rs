//! Reads that one node passes on to another on behalf of a partner.

use domain::ids::{ChannelId, PartnerId, SaleId};
use domain::rejection::Rejection;
use onsale_api::rejection;
use onsale_auth::{Bound, Caller};
use proto::channel::v1::catalogue_service_client::CatalogueServiceClient;
use proto::channel::v1::{Event, GetEventRequest};
use tokio::time::Instant;
use tonic::metadata::MetadataValue;
use tonic::{Request, Status};
use tonic_types::StatusExt as _;

use crate::gateway::PeerChannel;

/// Who reads: what a read may show depends on it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Reader {
    pub partner: PartnerId,
    pub channel: ChannelId,
    /// Whose events are theirs to know of.
    pub bound: Bound,
}

impl Reader {
    /// Returns the reader that stands for staff between nodes. It sees the tickets of all channels.
    pub fn staff() -> Reader {
        Reader {
            partner: PartnerId(0),
            channel: ChannelId(0),
            bound: Bound::default(),
        }
    }

    pub fn of(caller: &Caller) -> Reader {
        Reader {
            partner: caller.partner,
            channel: caller.channel,
            bound: caller.bound(),
        }
    }
}

/// The metadata by which a peer names the partner it reads for.
pub const READER: &str = "x-onsale-reader";

/// The request as it goes to another node: for whom it reads, and how long he still waits.
pub fn passed_on<T>(message: T, reader: Reader, until: Option<Instant>) -> Request<T> {
    let mut request = Request::new(message);
    // Whether the event is theirs to know of was looked at here.
    let Reader {
        partner,
        channel,
        bound: _,
    } = reader;
    if let Ok(value) = MetadataValue::try_from(format!("{}/{}", partner.0, channel.0)) {
        request.metadata_mut().insert(READER, value);
    }
    if let Some(until) = until {
        request.set_timeout(until.duration_since(Instant::now()));
    }
    request
}

/// Asks the node that leads a sale for its event, as a partner sees it, or else as staff do.
pub async fn event_at_peer(
    channel: PeerChannel,
    sale: SaleId,
    reader: Option<Reader>,
    until: Instant,
) -> Option<Event> {
    let reader = reader.unwrap_or_else(Reader::staff);
    let request = self::passed_on(GetEventRequest { event_id: sale.0 }, reader, Some(until));
    let answer = CatalogueServiceClient::new(channel)
        .get_event(request)
        .await;
    answer.ok()?.into_inner().event
}

/// Returns whether a status tells of this rejection.
pub fn is_rejected_with(status: &Status, rejection: Rejection) -> bool {
    let info = status.get_details_error_info();
    info.is_some_and(|info| info.reason == rejection::name(rejection))
}
