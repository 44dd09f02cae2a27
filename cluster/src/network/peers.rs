//! This node's connections to its peers, created on first use. Each peer gets a channel for ordinary rpcs, and two
//! *lanes*: dedicated Raft connections, one for log entries and one for control messages.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use onsale_log::peer::v1 as pb;
use onsale_log::peer::v1::peer_service_client::PeerServiceClient;
use onsale_map::NodeId;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tonic::Response;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::Channel;

use super::dialer::{Address, Dialer, MESSAGE_BYTES_MAX};
use super::introduction::IdentityInterceptor;
use super::lane::Lane;
use super::liveness::{Liveness, OnSilence};
use crate::data_dir::{DataDir, Identity, NO_INCARNATION};
use crate::mutex::lock;

/// A channel to a peer that adds this node's identity and the shared secret to every request.
pub type PeerChannel = InterceptedService<Channel, IdentityInterceptor>;

/// The settings that all lanes share for opening connections.
pub(crate) struct DialContext {
    pub(crate) dialer: Dialer,
    /// Adds this node's identity to requests, without naming the peer that they are meant for.
    pub(crate) interceptor: IdentityInterceptor,
    pub(crate) timeout: Duration,
    rng: Mutex<StdRng>,
}

impl DialContext {
    /// Returns the delay after `failed` attempts. It doubles from 50 to 800 ms, and half of it is random, so that nodes
    /// do not retry in lockstep.
    pub(crate) fn backoff(&self, failed: u32) -> Duration {
        let max_ms = 50u64 << failed.saturating_sub(1).min(4);
        let mut rng = lock(&self.rng);
        Duration::from_millis(max_ms / 2 + rng.random_range(0..=max_ms / 2))
    }
}

pub(crate) struct PeerLink {
    pub(crate) address: Address,
    pub(crate) interceptor: IdentityInterceptor,
    pub(crate) log: Lane,
    pub(crate) control: Lane,
    channel: PeerChannel,
}

#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct HandshakeError(String);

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

#[derive(PartialEq)]
enum AddressSource {
    Membership,
    Map,
}

pub(crate) struct Peers {
    pub(crate) dialing: Arc<DialContext>,
    links: Mutex<BTreeMap<Identity, Arc<PeerLink>>>,
    /// The peer of each open incoming lane. Its server holds the only strong reference.
    inbound: Mutex<Vec<Weak<NodeId>>>,
    liveness: Mutex<BTreeMap<NodeId, Arc<Liveness>>>,
}

impl Peers {
    pub(crate) fn new(dialer: Dialer, interceptor: IdentityInterceptor, timeout: Duration, seed: u64) -> Self {
        Peers {
            dialing: Arc::new(DialContext {
                dialer,
                interceptor,
                timeout,
                rng: Mutex::new(StdRng::seed_from_u64(seed)),
            }),
            links: Mutex::default(),
            inbound: Mutex::default(),
            liveness: Mutex::default(),
        }
    }

    pub(crate) fn liveness(&self, node: NodeId) -> Arc<Liveness> {
        lock(&self.liveness).entry(node).or_default().clone()
    }

    /// Records a lane that a peer has opened to this node, until the result is dropped.
    pub(crate) fn track_inbound(&self, from: NodeId) -> Arc<NodeId> {
        let mut inbound = lock(&self.inbound);
        inbound.retain(|lane| lane.strong_count() > 0);
        let lane = Arc::new(from);
        inbound.push(Arc::downgrade(&lane));
        lane
    }

    pub(crate) fn has_inbound(&self, from: NodeId) -> bool {
        let inbound = lock(&self.inbound);
        inbound.iter().filter_map(Weak::upgrade).any(|lane| *lane == from)
    }

    pub(crate) fn backoff(&self, failed: u32) -> Duration {
        self.dialing.backoff(failed)
    }

    /// Returns the link to a peer. `hint` is its address in a Raft membership, which may be outdated and is used only
    /// for a new link.
    pub(crate) fn link(&self, id: Identity, hint: &str) -> Arc<PeerLink> {
        self.link_to(id, hint, AddressSource::Membership)
    }

    /// Returns the link to a peer at its address in the cluster map, and redirects existing links there.
    pub(crate) fn link_at(&self, id: Identity, address: &str) -> Arc<PeerLink> {
        self.link_to(id, address, AddressSource::Map)
    }

    fn link_to(&self, id: Identity, address: &str, source: AddressSource) -> Arc<PeerLink> {
        let mut links = lock(&self.links);
        let address = match links.get(&id) {
            Some(link) if source == AddressSource::Membership || *link.address.get() == address => {
                return link.clone();
            }
            Some(link) => {
                link.address.set(address);
                link.close();
                link.address.clone()
            }
            None => Address::new(address),
        };
        // A peer whose data directory was replaced has a new identity. Drop its older links once no group uses them.
        links.retain(|other, link| {
            let is_needed = other.node != id.node || Arc::strong_count(link) > 1;
            if !is_needed {
                link.close();
            }
            is_needed
        });
        let dialing = &self.dialing;
        let liveness = self.liveness(id.node);
        // The silence of a former address or data directory says nothing about this one.
        liveness.mark_heard();
        let dialer = |on_silence| dialing.dialer.watched(liveness.clone(), on_silence);
        let channel = dialer(OnSilence::Fail).lazy(address.clone());
        let interceptor = match id.incarnation {
            NO_INCARNATION => dialing.interceptor.clone(),
            _ => dialing.interceptor.to(id),
        };
        let lane = || Lane::new(dialer(OnSilence::Wait), address.clone(), interceptor.clone(), dialing.clone());
        let link = Arc::new(PeerLink {
            address: address.clone(),
            log: lane(),
            control: lane(),
            channel: InterceptedService::new(channel, interceptor.clone()),
            interceptor,
        });
        links.insert(id, link.clone());
        link
    }

    /// Asks the node at `address` for its identity.
    pub(crate) async fn handshake(&self, address: &str, own_dir: &DataDir) -> Result<pb::MeetResponse, HandshakeError> {
        self.handshake_and_notify(address, own_dir, None).await
    }

    /// Like `handshake`, but also notifies the node of an expelled data directory.
    pub(crate) async fn handshake_and_notify(
        &self,
        address: &str,
        own_dir: &DataDir,
        expelled: Option<onsale_log::v1::ExpelledFolder>,
    ) -> Result<pb::MeetResponse, HandshakeError> {
        let dialing = &self.dialing;
        let handshake = async {
            let channel = dialing.dialer.connect(address).await.map_err(HandshakeError)?;
            let interceptor = dialing.interceptor.for_handshake();
            let mut client = PeerServiceClient::with_interceptor(channel, interceptor);
            let request = pb::MeetRequest {
                node_id: own_dir.id.node,
                incarnation: own_dir.id.incarnation,
                run: own_dir.run_id,
                expelled,
            };
            let result = client.meet(request).await;
            result.map(Response::into_inner).map_err(|status| HandshakeError(status.message().into()))
        };
        match tokio::time::timeout(dialing.timeout, handshake).await {
            Ok(result) => result,
            Err(_) => Err(HandshakeError("the request timed out".into())),
        }
    }

    pub(crate) fn close(&self) {
        let mut links = lock(&self.links);
        for link in links.values() {
            link.close();
        }
        links.clear();
    }
}
