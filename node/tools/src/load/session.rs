//! A bare stream of packed calls over `SessionService.Session`, which the load generators drive themselves.

use bytes::Bytes;
use onsale_proto::channel::v1::session_service_client::SessionServiceClient;
use onsale_proto::channel::v1::{SessionRequest, SessionResponse};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;
use tonic::transport::Channel;

use super::connect::Bearer;

/// One open session stream.
pub struct Stream {
    requests: mpsc::Sender<SessionRequest>,
    answers: tonic::Streaming<SessionResponse>,
}

impl Stream {
    /// `capacity` is the number of messages that may be queued for sending.
    pub async fn open(channel: Channel, key: Bearer, capacity: usize) -> Result<Stream, Status> {
        let (requests, queued) = mpsc::channel(capacity);
        let answers = SessionServiceClient::with_interceptor(channel, key)
            .max_decoding_message_size(16 << 20)
            .session(ReceiverStream::new(queued))
            .await?
            .into_inner();
        Ok(Stream { requests, answers })
    }

    /// Sends one message. An error means that the stream has closed.
    pub async fn send(&self, packed: Bytes) -> Result<(), Status> {
        let request = SessionRequest { calls: Vec::new(), packed };
        self.requests.send(request).await.map_err(|_| Status::unavailable("the stream has closed"))
    }

    /// Receives the next message of packed answers. An error means that the stream has closed.
    pub async fn answers(&mut self) -> Result<Bytes, Status> {
        match self.answers.message().await? {
            Some(response) => Ok(response.packed),
            None => Err(Status::unavailable("the node closed the stream")),
        }
    }
}
