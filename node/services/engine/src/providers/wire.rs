//! The connections to a real provider: HTTPS by the authorities of this machine, with a deadline and a limit on each answer.
//! Every request waits for its turn in the account's budget, and is repeated after a 429.

use std::cell::Cell;
use std::sync::Arc;
use std::thread::sleep;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use onsale_auth::trust::Trust;
use payments::account::Failure;
use payments::account::wire::{Answer, Message, Request, Wire};
use tokio::time::Instant;
use ureq::Agent;

use super::budget::{self, Budget, Priority};

/// A statement may take this long.
const FILE_LIMIT: Duration = Duration::from_secs(300);
/// The time that one step may spend waiting for the budget.
pub const PATIENCE: Duration = Duration::from_secs(15);
/// The pauses before a request is repeated after a 429.
const RETRY_AFTER_MS: [u64; 5] = [200, 400, 800, 1_600, 3_200];

// Adapters know nothing of budgets and breakers, so a step's thread carries these past them.
thread_local! {
    /// The priority of the running step, and the end of its patience.
    static STEP: Cell<Option<(Priority, Instant)>> = const { Cell::new(None) };
    static LAST: Cell<Option<Exchange>> = const { Cell::new(None) };
}

/// A request that was sent.
pub struct Exchange {
    pub endpoint: String,
    /// `None` without a response.
    pub status: Option<u16>,
}

/// Returns whether an HTTP status says that the provider is up. A 500 may be the fault of one payment.
pub fn is_up(status: u16) -> bool {
    !matches!(status, 502..=504)
}

/// Does blocking work at a priority, and returns its last request too.
pub(super) fn watched<T>(
    priority: Priority,
    deadline: Instant,
    work: impl FnOnce() -> T,
) -> (T, Option<Exchange>) {
    STEP.set(Some((priority, deadline)));
    LAST.set(None);
    let done = work();
    STEP.set(None);
    (done, LAST.take())
}

pub fn exhausted() -> Failure {
    Failure::Limited("the account's request budget is used up".into())
}

pub struct Https {
    agent: Agent,
    budget: Arc<Budget>,
}

impl Https {
    pub(super) fn new(
        destination: outbound::Destination,
        limit: Duration,
        connections: usize,
        budget: Arc<Budget>,
    ) -> anyhow::Result<Https> {
        let options = outbound::Options {
            tls: Some(Trust::default().config()?),
            timeout: Some(limit),
            idle_connections: Some(connections),
            ..Default::default()
        };
        Ok(Https {
            agent: outbound::agent(destination, options),
            budget,
        })
    }

    fn exchange(&self, request: &Request) -> Result<Answer, ureq::Error> {
        let mut head = ureq::http::Request::builder()
            .method(request.method)
            .uri(&request.url);
        for (name, value) in &request.message.headers {
            head = head.header(name, value);
        }
        let mut answer = match request.method {
            "GET" => self.run(head.body(())?, request.is_file),
            _ => self.run(head.body(&request.message.body[..])?, request.is_file),
        }?;
        let headers = (answer.headers().iter())
            .filter_map(|(name, value)| Some((name.to_string(), value.to_str().ok()?.to_owned())))
            .collect();
        let body = answer
            .body_mut()
            .with_config()
            .limit(request.answer_bytes_max());
        let body = body.read_to_vec()?;
        Ok(Answer {
            status: answer.status().as_u16(),
            message: Message { headers, body },
        })
    }

    fn run(
        &self,
        request: ureq::http::Request<impl ureq::AsSendBody>,
        is_file: bool,
    ) -> Result<ureq::http::Response<ureq::Body>, ureq::Error> {
        if !is_file {
            return self.agent.run(request);
        }
        let patient = self.agent.configure_request(request);
        self.agent
            .run(patient.timeout_global(Some(FILE_LIMIT)).build())
    }
}

impl Wire for Https {
    fn send(&self, request: &Request) -> Result<Answer, Failure> {
        let (priority, deadline) = STEP
            .get()
            .unwrap_or((Priority::Bulk, Instant::now() + FILE_LIMIT));
        let endpoint = budget::endpoint(request.method, &request.url);
        let mut pauses = RETRY_AFTER_MS.map(Duration::from_millis).into_iter();
        loop {
            while let Some(at) = self.budget.backlog(&endpoint, priority, Instant::now())
                && at < deadline
            {
                sleep(at - Instant::now());
            }
            let turn = self
                .budget
                .reserve(&endpoint, priority, Instant::now(), deadline);
            sleep(turn.map_err(|_| exhausted())? - Instant::now());
            if !self.budget.spend(&endpoint, priority, Instant::now()) {
                continue;
            }
            let answer = self.exchange(request);
            LAST.set(Some(Exchange {
                endpoint: endpoint.clone(),
                status: answer.as_ref().ok().map(|it| it.status),
            }));
            let answer = answer.map_err(|error| {
                Failure::Unknown(match error {
                    // It would quote the address, which may carry a signature.
                    ureq::Error::BadUri(_) => "the URL is not valid".into(),
                    error => error.to_string(),
                })
            })?;
            let (retry_after, now) = (answer.message.header("retry-after"), Instant::now());
            self.budget
                .observe(&endpoint, priority, answer.status, retry_after, now);
            match pauses.next() {
                Some(pause) if answer.status == 429 && now + pause < deadline => sleep(pause),
                _ => return Ok(answer),
            }
        }
    }

    fn now_s(&self) -> u64 {
        let since = SystemTime::now().duration_since(UNIX_EPOCH);
        since.map_or(0, |since| since.as_secs())
    }
}
