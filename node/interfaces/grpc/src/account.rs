//! `AccountService`: a partner's feed and statement across events.

use std::sync::Arc;
use std::time::Duration;

use futures::stream::BoxStream;
use futures::{StreamExt as _, TryStreamExt as _};
use onsale_api::accounting::LocalPeriod;
use onsale_api::ledger::statement::totals;
use onsale_engine::account::{Account, AccountError};
use onsale_engine::routing::Router;
use onsale_proto::channel::v1 as pb;
use tokio::time::{Instant, sleep};
use tonic::{Request, Status};

use crate::meter::CallMeter;
use crate::metrics::Method;
use crate::seats::until_ended;
use crate::stream_end::partner_stream_end;
use crate::{Partners, deadline, status};

/// The pause after a stream has caught up. It doubles for as long as nothing happens.
const PAUSE_MIN: Duration = Duration::from_millis(25);
const PAUSE_MAX: Duration = Duration::from_millis(500);
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(5);
const STATEMENT_TIMEOUT: Duration = Duration::from_secs(60);
const LINES_PER_PAGE: usize = 5_000;

pub(crate) struct Accounts {
    pub partners: Partners,
}

pub(crate) fn account_error(error: AccountError) -> Status {
    match error {
        AccountError::Invalid { field, why } => status::bad_field(field, why),
        AccountError::Failed(reason) => status::failed(reason, 0),
    }
}

impl Accounts {
    pub async fn read_feed(&self, request: Request<pb::ReadFeedRequest>) -> Result<pb::ReadFeedResponse, Status> {
        let account = Account::of(&self.partners.admit_report(&request)?);
        let deadline = self.partners.deadline(&request)?;
        let pb::ReadFeedRequest { position, limit } = request.into_inner();
        let page = account.read_feed(&*self.partners.router, &position, limit, deadline);
        page.await.map_err(account_error)
    }

    pub async fn watch_feed(
        &self,
        request: Request<pb::WatchFeedRequest>,
    ) -> Result<BoxStream<'static, Result<pb::WatchFeedResponse, Status>>, Status> {
        let caller = self.partners.admit_report(&request)?;
        let timeout = deadline::timeout(request.metadata())?;
        let watch = FeedWatch {
            router: Arc::clone(&self.partners.router),
            account: Account::of(&caller),
            position: request.into_inner().position,
            caught_up_at: None,
        };
        let end = partner_stream_end(&self.partners, Method::WATCH_FEED, caller, None, timeout);
        // The first page is read now, so that "now" is fixed by the time that the call returns.
        let (first, watch) = watch.next().await?;
        let rest = futures::stream::try_unfold(watch, |watch| async move { watch.next().await.map(Some) });
        let pages = futures::stream::iter([Ok(first)]).chain(rest).boxed();
        let mut meter = CallMeter::begin(&self.partners.metrics, Method::WATCH_FEED);
        let pages = until_ended(pages, end).inspect_err(move |status| meter.set_code(status.code()));
        Ok(pages.boxed())
    }

    pub async fn get_statement(
        &self,
        request: Request<pb::GetStatementRequest>,
    ) -> Result<pb::GetStatementResponse, Status> {
        let account = Account::of(&self.partners.admit_report(&request)?);
        let deadline = deadline::for_call(request.metadata(), STATEMENT_TIMEOUT)?;
        let message = request.into_inner();
        let [from, until] = [message.from, message.until].map(|day| (!day.trim().is_empty()).then_some(day));
        let period = LocalPeriod { from, until };
        let lines = account.statement(&*self.partners.router, &period, message.test_mode, deadline);
        let mut lines = lines.await.map_err(account_error)?;
        let totals = totals(&lines);
        // The totals cover all pages. A page ends between two events.
        lines.retain(|line| line.event_id >= message.from_event_id);
        let next = lines.get(LINES_PER_PAGE).map(|line| line.event_id);
        lines.retain(|line| next.is_none_or(|next| line.event_id < next));
        Ok(pb::GetStatementResponse { lines, totals, next_event_id: next.unwrap_or(0) })
    }
}

struct FeedWatch {
    router: Arc<dyn Router>,
    account: Account,
    position: String,
    /// When the last message was sent, if it had `caught_up`.
    caught_up_at: Option<Instant>,
}

impl FeedWatch {
    /// Polls until there are entries to send, or a heartbeat is due.
    async fn next(mut self) -> Result<(pb::WatchFeedResponse, FeedWatch), Status> {
        let mut pause = PAUSE_MIN;
        loop {
            if self.caught_up_at.is_some() {
                sleep(pause).await;
                pause = PAUSE_MAX.min(2 * pause);
            }
            let deadline = Instant::now() + HEARTBEAT_INTERVAL;
            let page = self.account.read_feed(&*self.router, &self.position, 0, deadline);
            let pb::ReadFeedResponse { entries, position, caught_up, unavailable_event_ids } =
                page.await.map_err(account_error)?;
            self.position.clone_from(&position);
            let is_due = self.caught_up_at.is_none_or(|at| at.elapsed() + pause >= HEARTBEAT_INTERVAL);
            if is_due || !caught_up || !entries.is_empty() {
                self.caught_up_at = caught_up.then(Instant::now);
                return Ok((pb::WatchFeedResponse { entries, position, caught_up, unavailable_event_ids }, self));
            }
        }
    }
}
