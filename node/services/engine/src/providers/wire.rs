//! The blocking HTTPS client for real payment providers. It uses the system trust store, and limits the time and size
//! of each response. Every request waits for a slot in the account's budget, and is retried after a 429.

use std::cell::Cell;
use std::sync::Arc;
use std::thread::sleep;
use std::time::{Duration, UNIX_EPOCH};

use onsale_auth::trust::Trust;
use onsale_payments::account::Failure;
use onsale_payments::account::wire::{Message, Request, Response, Transport};
use tokio::time::Instant;
use ureq::Agent;

use super::budget::{self, Budget, Priority};

const FILE_TIMEOUT: Duration = Duration::from_secs(300);
/// The time that one step, an operation of one or more requests, may wait for the budget.
pub const WAIT_MAX: Duration = Duration::from_secs(15);
/// The pauses before a request is repeated after a 429.
const RETRY_AFTER_MS: [u64; 5] = [200, 400, 800, 1_600, 3_200];

// Provider adapters are unaware of budgets and circuit breakers, so this state bypasses them in thread-locals.
thread_local! {
    /// The running step's priority, and its deadline for waiting.
    static STEP: Cell<Option<(Priority, Instant)>> = const { Cell::new(None) };
    static LAST_EXCHANGE: Cell<Option<Exchange>> = const { Cell::new(None) };
}

/// A request that was sent.
pub struct Exchange {
    pub endpoint: String,
    /// `None` without a response.
    pub status: Option<u16>,
}

/// Returns whether an HTTP status shows that the provider is up. A 500 may be specific to one payment.
pub fn is_up(status: u16) -> bool {
    !matches!(status, 502..=504)
}

/// Runs blocking work at a priority. Also returns the last request that it sent.
pub(super) fn run_step<T>(priority: Priority, deadline: Instant, work: impl FnOnce() -> T) -> (T, Option<Exchange>) {
    STEP.set(Some((priority, deadline)));
    LAST_EXCHANGE.set(None);
    let result = work();
    STEP.set(None);
    (result, LAST_EXCHANGE.take())
}

pub(crate) fn exhausted() -> Failure {
    Failure::Limited("the account's request budget is used up".into())
}

pub(crate) struct Https {
    agent: Agent,
    budget: Arc<Budget>,
}

impl Https {
    pub(super) fn new(
        destination: onsale_outbound::Destination,
        timeout: Duration,
        connections: usize,
        budget: Arc<Budget>,
    ) -> anyhow::Result<Https> {
        let options = onsale_outbound::Options {
            tls: Some(Trust::default().config()?),
            timeout: Some(timeout),
            idle_connections: Some(connections),
            ..Default::default()
        };
        Ok(Https { agent: onsale_outbound::agent(destination, options), budget })
    }

    fn exchange(&self, request: &Request) -> Result<Response, ureq::Error> {
        let mut builder = ureq::http::Request::builder().method(request.method).uri(&request.url);
        for (name, value) in &request.message.headers {
            builder = builder.header(name, value);
        }
        let mut response = match request.method {
            "GET" => self.run(builder.body(())?, request.is_file),
            _ => self.run(builder.body(&request.message.body[..])?, request.is_file),
        }?;
        let headers = (response.headers().iter())
            .filter_map(|(name, value)| Some((name.to_string(), value.to_str().ok()?.to_owned())))
            .collect();
        let body = response.body_mut().with_config().limit(request.answer_bytes_max());
        let body = body.read_to_vec()?;
        Ok(Response { status: response.status().as_u16(), message: Message { headers, body } })
    }

    fn run(
        &self,
        request: ureq::http::Request<impl ureq::AsSendBody>,
        is_file: bool,
    ) -> Result<ureq::http::Response<ureq::Body>, ureq::Error> {
        if !is_file {
            return self.agent.run(request);
        }
        let builder = self.agent.configure_request(request);
        self.agent.run(builder.timeout_global(Some(FILE_TIMEOUT)).build())
    }
}

impl Transport for Https {
    fn send(&self, request: &Request) -> Result<Response, Failure> {
        // A request outside `run_step` has bulk priority.
        let default_step = (Priority::Bulk, Instant::now() + FILE_TIMEOUT);
        let (priority, deadline) = STEP.get().unwrap_or(default_step);
        let endpoint = budget::endpoint(request.method, &request.url);
        let mut pauses = RETRY_AFTER_MS.map(Duration::from_millis).into_iter();
        loop {
            // Background requests wait for the backlog to shrink before they reserve a slot.
            while let Some(at) = self.budget.backlog(&endpoint, priority, Instant::now())
                && at < deadline
            {
                sleep(at - Instant::now());
            }
            let now = Instant::now();
            let slot = self.budget.reserve(&endpoint, priority, now, deadline);
            sleep(slot.map_err(|_| exhausted())? - Instant::now());
            if !self.budget.spend(&endpoint, priority, Instant::now()) {
                // The provider asked for a pause after the slot was reserved.
                continue;
            }
            let response = self.exchange(request);
            LAST_EXCHANGE
                .set(Some(Exchange { endpoint: endpoint.clone(), status: response.as_ref().ok().map(|it| it.status) }));
            let response = response.map_err(|error| {
                Failure::Unknown(match error {
                    // This error would quote the URL, which may contain a signature.
                    ureq::Error::BadUri(_) => "the URL is not valid".into(),
                    error => error.to_string(),
                })
            })?;
            let (retry_after, now) = (response.message.header("retry-after"), Instant::now());
            self.budget.observe(&endpoint, priority, response.status, retry_after, now);
            match pauses.next() {
                Some(pause) if response.status == 429 && now + pause < deadline => sleep(pause),
                _ => return Ok(response),
            }
        }
    }

    fn now_s(&self) -> u64 {
        UNIX_EPOCH.elapsed().map_or(0, |since| since.as_secs())
    }
}
