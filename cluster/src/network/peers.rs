//! The peers this node talks to: two lanes and one ordinary channel to each folder that a membership
//! names, made when first asked for.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::Duration;

use proto::cluster::v1 as pb;
use proto::cluster::v1::peer_service_client::PeerServiceClient;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tonic::service::interceptor::InterceptedService;
use tonic::transport::Channel;
use tonic::{Code, Response};

use super::dialer::{Address, Dialer, MESSAGE_BYTES_MAX};
use super::introduction::Introduction;
use super::lane::Lane;
use crate::folder::{Folder, Name};
use crate::types::NodeId;

/// A channel to a peer's listener that introduces this node with every request.
pub type PeerChannel = InterceptedService<Channel, Introduction>;

/// What a lane needs to open connections.
pub(crate) struct Dialing {
    pub(crate) dialer: Dialer,
    /// To whoever is there.
    pub(crate) introduction: Introduction,
    pub(crate) limit: Duration,
    rng: Mutex<StdRng>,
}

impl Dialing {
    /// How long to wait after so many failed attempts: 50 ms doubled up to 800 ms, half of it by
    /// chance so that nodes do not knock in step.
    pub(crate) fn backoff(&self, failed: u32) -> Duration {
        let whole_ms = 50u64 << failed.saturating_sub(1).min(4);
        let mut rng = self.rng.lock().unwrap_or_else(PoisonError::into_inner);
        Duration::from_millis(whole_ms / 2 + rng.random_range(0..=whole_ms / 2))
    }
}

pub(crate) struct PeerLink {
    pub(crate) address: Address,
    pub(crate) introduction: Introduction,
    pub(crate) log: Lane,
    pub(crate) control: Lane,
    channel: PeerChannel,
}

/// Why nobody told who is at an address.
#[derive(Debug, thiserror::Error)]
pub(crate) enum NotMet {
    #[error("{0}")]
    Nobody(String),
    #[error("it runs an older version that cannot report its identity")]
    Older,
}

impl PeerLink {
    fn close(&self) {
        self.log.close();
        self.control.close();
    }

    pub(crate) fn channel(&self) -> PeerChannel {
        self.channel.clone()
    }

    pub(crate) fn client(&self) -> PeerServiceClient<PeerChannel> {
        PeerServiceClient::new(self.channel())
            .max_decoding_message_size(MESSAGE_BYTES_MAX)
            .max_encoding_message_size(MESSAGE_BYTES_MAX)
    }
}

pub(crate) struct Peers {
    pub(crate) dialing: Arc<Dialing>,
    links: Mutex<BTreeMap<Name, Arc<PeerLink>>>,
    inbound: Mutex<Vec<Weak<NodeId>>>,
}

impl Peers {
    pub(crate) fn new(
        dialer: Dialer,
        introduction: Introduction,
        limit: Duration,
        seed: u64,
    ) -> Self {
        Peers {
            dialing: Arc::new(Dialing {
                dialer,
                introduction,
                limit,
                rng: Mutex::new(StdRng::seed_from_u64(seed)),
            }),
            links: Mutex::default(),
            inbound: Mutex::default(),
        }
    }

    /// Records a lane that a peer has opened to this node, until the result is dropped.
    pub(crate) fn track_inbound(&self, from: NodeId) -> Arc<NodeId> {
        let mut inbound = self.inbound.lock().unwrap_or_else(PoisonError::into_inner);
        inbound.retain(|lane| lane.strong_count() > 0);
        let lane = Arc::new(from);
        inbound.push(Arc::downgrade(&lane));
        lane
    }

    pub(crate) fn has_inbound(&self, from: NodeId) -> bool {
        let inbound = self.inbound.lock().unwrap_or_else(PoisonError::into_inner);
        inbound
            .iter()
            .filter_map(Weak::upgrade)
            .any(|lane| *lane == from)
    }

    pub(crate) fn backoff(&self, failed: u32) -> Duration {
        self.dialing.backoff(failed)
    }

    /// Returns the link to a folder. `hint` is the address in a membership, which a change of address leaves as it was.
    pub(crate) fn link(&self, name: Name, hint: &str) -> Arc<PeerLink> {
        self.link_to(name, hint, false)
    }

    /// Returns the link to a folder at the address that the cluster map has. Earlier links to it follow.
    pub(crate) fn link_at(&self, name: Name, address: &str) -> Arc<PeerLink> {
        self.link_to(name, address, true)
    }

    fn link_to(&self, name: Name, address: &str, is_current: bool) -> Arc<PeerLink> {
        let mut links = self.links.lock().unwrap_or_else(PoisonError::into_inner);
        let address = match links.get(&name) {
            Some(link) if !is_current || *link.address.get() == address => return link.clone(),
            Some(link) => {
                link.address.set(address);
                link.close();
                link.address.clone()
            }
            None => Address::new(address),
        };
        // A folder that was replaced is called by nobody any more once all groups have followed.
        links.retain(|known, link| {
            let stays = known.node != name.node || Arc::strong_count(link) > 1;
            if !stays {
                link.close();
            }
            stays
        });
        let dialing = &self.dialing;
        let channel = dialing.dialer.lazy(address.clone());
        let introduction = match name.life {
            // A membership from before folders had lives.
            0 => dialing.introduction.clone(),
            _ => dialing.introduction.to(name),
        };
        let lane = || Lane::new(address.clone(), introduction.clone(), dialing.clone());
        let link = Arc::new(PeerLink {
            address: address.clone(),
            log: lane(),
            control: lane(),
            channel: InterceptedService::new(channel, introduction.clone()),
            introduction,
        });
        links.insert(name, link.clone());
        link
    }

    /// Asks whoever is at an address who that is.
    pub(crate) async fn meet(
        &self,
        address: &str,
        asks: &Folder,
    ) -> Result<pb::MeetResponse, NotMet> {
        self.meet_telling(address, asks, None).await
    }

    /// Does the same, and tells whoever is there of a folder that was expelled.
    pub(crate) async fn meet_telling(
        &self,
        address: &str,
        asks: &Folder,
        expelled: Option<proto::log::v1::ExpelledFolder>,
    ) -> Result<pb::MeetResponse, NotMet> {
        let dialing = &self.dialing;
        let meeting = async {
            let channel = dialing.dialer.connect(address).await;
            let channel = channel.map_err(NotMet::Nobody)?;
            let introduction = dialing.introduction.clone();
            let mut client = PeerServiceClient::with_interceptor(channel, introduction);
            let request = pb::MeetRequest {
                node_id: asks.name.node,
                life: asks.name.life,
                run: asks.run,
                expelled,
            };
            let met = client.meet(request).await;
            met.map(Response::into_inner)
                .map_err(|status| match status.code() {
                    Code::Unimplemented => NotMet::Older,
                    _ => NotMet::Nobody(status.message().into()),
                })
        };
        match tokio::time::timeout(dialing.limit, meeting).await {
            Ok(met) => met,
            Err(_) => Err(NotMet::Nobody("the request timed out".into())),
        }
    }

    /// Closes every lane: the node stops.
    pub(crate) fn close(&self) {
        let mut links = self.links.lock().unwrap_or_else(PoisonError::into_inner);
        for link in links.values() {
            link.close();
        }
        links.clear();
    }
}
