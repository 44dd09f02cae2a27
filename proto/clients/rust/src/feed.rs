//! Reads the account's feed, and resumes it on another node when its stream ends or falls silent.

use std::time::Duration;

use tokio::time::{Instant, sleep, timeout_at};

use crate::api::{WatchFeedRequest, WatchFeedResponse};
use crate::client::{Client, Stream};
use crate::error::{Error, Failure, UNREACHABLE};

/// A node sends a page at least this often.
const HEARTBEAT: Duration = Duration::from_secs(5);
const RESUME_DELAY: Duration = Duration::from_millis(100);

/// A reader of the partner's orders, refunds, date changes and check-ins in all events.
#[non_exhaustive]
pub struct Feed {
    client: Client,
    position: String,
    /// The stream, and when it last delivered a page.
    open: Option<(Stream<WatchFeedResponse>, Instant)>,
}

impl Client {
    /// Reads the feed after a stored position. An empty one starts at the first order, and `now` at the present.
    pub fn feed(&self, position: impl Into<String>) -> Feed {
        Feed { client: self.clone(), position: position.into(), open: None }
    }
}

impl Feed {
    /// Returns the next page, which may be empty. Store its `position` after you have processed its entries. An entry
    /// can be delivered again, with the same `id`.
    ///
    /// After an error or a dropped future, the next call continues at the same position.
    pub async fn next(&mut self) -> Result<WatchFeedResponse, Error> {
        let deadline = Instant::now() + self.client.timeout;
        let silence_max = HEARTBEAT + 2 * self.client.retrier.attempt_timeout;
        loop {
            let Some((stream, heard)) = &mut self.open else {
                let position = self.position.clone();
                let stream = self.client.watch(WatchFeedRequest { position }).await?;
                self.open = Some((stream, Instant::now()));
                continue;
            };
            let error = match timeout_at(*heard + silence_max, stream.next()).await {
                Ok(Ok(Some(page))) => {
                    *heard = Instant::now();
                    self.position.clone_from(&page.position);
                    return Ok(page);
                }
                Ok(Ok(None)) => stream.fail(Failure::new(UNREACHABLE, "the node ended the feed")),
                Ok(Err(error)) => error,
                Err(_) => stream.fail(Failure::timeout()),
            };
            self.open = None;
            let delay = error.retry_after.unwrap_or_default().max(RESUME_DELAY);
            if !error.is_transient() || delay >= deadline.saturating_duration_since(Instant::now()) {
                return Err(error);
            }
            sleep(delay).await;
        }
    }
}
