//! Stores and reads uploads across the cluster.
//!
//! A picture is synced on a majority of the root group's voters before the map lists it. All other nodes, including
//! standbys, then fetch it. Reading needs no leader.

mod maintenance;
pub(super) mod server;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use onsale_log::peer::v1 as pb;
use onsale_log::peer::v1::upload_service_client::UploadServiceClient;
use onsale_log::v1::PutUpload;
use onsale_log::v1::map_change::Change;
use onsale_map::pictures::{file_entry, is_file, is_intact};
use onsale_map::{FileReader, NodeId};
use prometheus::Registry;
use tokio::time::{Duration, Instant, sleep, timeout, timeout_at};
use tonic::Code;

use super::{AdminFailure, Cluster, MapFailure, Node};
use crate::components::Components;
use crate::network::peers::PeerChannel;
use crate::uploads::UploadFailure;
use crate::uploads::files::Files;
use crate::uploads::metrics::UploadMetrics;

/// Pictures leave room for this many log segments, so that they never take the space that sales need next.
const RESERVED_SEGMENTS: u64 = 4;

pub(super) struct UploadState {
    files: Files,
    /// Whether this node has fetched all available files at least once since it started.
    has_caught_up: AtomicBool,
    is_copying: AtomicBool,
}

impl UploadState {
    pub(super) fn start(
        components: &Components,
        registry: &Registry,
        map_reader: &FileReader,
    ) -> prometheus::Result<Self> {
        Ok(UploadState {
            files: Files::start(components, UploadMetrics::new(registry)?, map_reader),
            has_caught_up: AtomicBool::new(false),
            is_copying: AtomicBool::new(false),
        })
    }
}

impl Cluster {
    /// Stores an upload that has its `content`. Repeating it replaces lost files.
    pub async fn put_upload(&self, upload: PutUpload) -> Result<(), UploadFailure> {
        // The map enforces the quota, but checking it first keeps a refused picture off the disks.
        self.map().check_upload(&upload).map_err(MapFailure::Rejected)?;
        if !self.map().has_upload_files() {
            self.change_map(Change::PutUpload(upload)).await?;
            return Ok(());
        }
        let inner = &self.inner;
        let store = inner.store_upload(&upload, Change::PutUpload(file_entry(&upload)));
        inner.components.enter(store).await
    }

    /// Returns the verified picture of an upload, or `None` if no reachable node has an intact copy.
    pub async fn read_upload(&self, upload: &PutUpload) -> Option<Bytes> {
        if !is_file(upload) {
            return Some(upload.content.clone());
        }
        let inner = &self.inner;
        match inner.uploads.files.read(upload).await {
            Some(content) => Some(content),
            // The maintenance loop replaces the local file.
            None => inner.fetch_upload(upload, &mut inner.upload_sources()).await,
        }
    }

    /// Works like `read_upload`, but blocks and asks no other node.
    pub fn read_local_upload(&self, upload: &PutUpload) -> Option<Bytes> {
        if is_file(upload) { self.inner.uploads.files.read_blocking(upload) } else { Some(upload.content.clone()) }
    }

    pub fn has_upload_file(&self, id: &str) -> bool {
        self.inner.uploads.files.has(id)
    }

    /// Verifies a picture, and replaces this node's file with it.
    pub async fn repair_upload(&self, upload: &PutUpload, content: Bytes) -> io::Result<()> {
        self.inner.write_upload(upload, content).await
    }

    /// Returns whether this node has copied the uploads that it lacked when it started, as far as it could get them.
    /// Until then, the next node must not be replaced.
    pub fn has_copied_uploads(&self) -> bool {
        self.inner.has_copied_uploads()
    }
}

impl Node {
    fn has_copied_uploads(&self) -> bool {
        let has_caught_up = &self.uploads.has_caught_up;
        has_caught_up.load(Ordering::Acquire) || self.map().uploads.files().next().is_none()
    }

    pub(super) fn is_behind_on_uploads(&self) -> bool {
        !self.has_copied_uploads() || self.uploads.is_copying.load(Ordering::Acquire)
    }

    /// Returns how long a file that the map does not list is kept. It covers the time until a new file's entry is
    /// applied, and until the backup has a file that was deleted at once.
    fn upload_grace(&self) -> Duration {
        self.leader_timeout() * 10
    }

    /// Replicates a picture, and then proposes the change that lists its file.
    async fn store_upload(&self, upload: &PutUpload, change: Change) -> Result<(), UploadFailure> {
        let started = Instant::now();
        self.replicate_upload(upload).await?;
        self.change_map(change).await?;
        // If this process was suspended in between, the others may have deleted the unlisted file.
        if started.elapsed() > self.upload_grace() / 2 {
            self.replicate_upload(upload).await?;
        }
        Ok(())
    }

    async fn replicate_upload(&self, upload: &PutUpload) -> Result<(), UploadFailure> {
        let status = self.root().ok_or(MapFailure::NoLeader)?.status();
        let next_voters = status.pending_voters.as_ref().unwrap_or(&status.voters);
        let has_quorum =
            |stored: &BTreeSet<NodeId>| is_majority(stored, &status.voters) && is_majority(stored, next_voters);
        let mut writes = FuturesUnordered::new();
        for node in &status.voters | next_voters {
            writes.push(async move { (node, self.send_upload(node, upload).await) });
        }
        let (mut stored, mut reason) = (BTreeSet::new(), "the nodes did not answer".to_owned());
        let mut deadline = Instant::now() + self.leader_timeout();
        while let Ok(Some((node, result))) = timeout_at(deadline, writes.next()).await {
            match result {
                Ok(()) => stored.extend([node]),
                Err(error) => reason = format!("node {node}: {error}"),
            }
            if has_quorum(&stored) {
                // The others get a little longer, which saves them from fetching the file.
                deadline = deadline.min(Instant::now() + self.config.heartbeat());
            }
        }
        has_quorum(&stored).then_some(()).ok_or(UploadFailure::NoQuorum(reason))
    }

    async fn send_upload(&self, node: NodeId, upload: &PutUpload) -> Result<(), String> {
        let content = upload.content.clone();
        if node == self.config.node_id {
            return self.write_upload(upload, content).await.map_err(|error| error.to_string());
        }
        let request = pb::StoreFileRequest { id: upload.id.clone(), organiser: upload.organiser.clone(), content };
        let mut client = self.upload_client(node).ok_or("its address is unknown")?;
        match client.store_file(request).await {
            Ok(_) => Ok(()),
            Err(status) if status.code() == Code::Aborted => Err(status.message().to_owned()),
            Err(_) => Err("it is unreachable".into()),
        }
    }

    async fn write_upload(&self, upload: &PutUpload, content: Bytes) -> io::Result<()> {
        let reserve_bytes = RESERVED_SEGMENTS * self.config.log.segment_bytes;
        self.uploads.files.write(upload, content, reserve_bytes).await
    }

    /// Returns the other nodes, starting with those that respond and are at this site.
    fn upload_sources(&self) -> Vec<NodeId> {
        let (map, alive, mut nodes) = (self.map(), self.alive(), self.other_nodes());
        let site = map.site(self.config.node_id);
        nodes.sort_by_key(|node| (!alive.contains(node), map.site(*node) != site));
        nodes
    }

    /// Asks the `sources` for a picture in turn, and removes those that do not answer.
    async fn fetch_upload(&self, upload: &PutUpload, sources: &mut Vec<NodeId>) -> Option<Bytes> {
        for node in sources.clone() {
            let Some(mut client) = self.upload_client(node) else {
                continue;
            };
            let request = pb::FetchFileRequest { id: upload.id.clone(), organiser: upload.organiser.clone() };
            match timeout(self.leader_timeout(), client.fetch_file(request)).await {
                Ok(Ok(file)) if is_intact(upload, &file.get_ref().content) => {
                    return Some(file.into_inner().content);
                }
                Ok(Err(status)) if status.code() == Code::NotFound => {}
                _ => sources.retain(|source| *source != node),
            }
        }
        None
    }

    /// Waits until a majority of the voters has as many files as a node that is to be removed, if that still answers.
    pub(super) async fn wait_for_upload_copies(&self, leaving: NodeId) -> Result<(), AdminFailure> {
        if self.map().uploads.files().next().is_none() {
            return Ok(());
        }
        let voters = self.root_voters();
        let deadline = Instant::now() + self.leader_timeout();
        while let Some(needed) = self.count_uploads_on(leaving).await {
            let mut counts = BTreeMap::new();
            for voter in &voters {
                counts.insert(*voter, self.count_uploads_on(*voter).await);
            }
            counts.retain(|_, count| *count >= Some(needed));
            if is_majority(&counts.into_keys().collect(), &voters) {
                break;
            }
            if Instant::now() > deadline {
                return Err(AdminFailure::Refused(format!(
                    "the other nodes have not copied all uploads from node {leaving} yet: check their disks, and try \
                     again later"
                )));
            }
            sleep(self.config.heartbeat()).await;
        }
        Ok(())
    }

    async fn count_uploads_on(&self, node: NodeId) -> Option<u64> {
        if node == self.config.node_id {
            return Some(self.count_uploads());
        }
        let mut client = self.upload_client(node)?;
        let call = client.count_files(pb::CountFilesRequest {});
        let response = timeout(self.config.request_timeout(), call).await.ok()?;
        Some(response.ok()?.into_inner().files)
    }

    fn count_uploads(&self) -> u64 {
        let (map, files) = (self.map(), &self.uploads.files);
        map.uploads.files().filter(|it| files.has(&it.id)).count() as u64
    }

    fn upload_client(&self, node: NodeId) -> Option<UploadServiceClient<PeerChannel>> {
        Some(UploadServiceClient::new(self.link(node)?.channel()))
    }
}

fn is_majority(nodes: &BTreeSet<NodeId>, voters: &BTreeSet<NodeId>) -> bool {
    nodes.intersection(voters).count() > voters.len() / 2
}
