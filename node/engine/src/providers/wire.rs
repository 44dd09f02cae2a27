//! The connections to a real provider: HTTPS by the authorities of this machine, with a deadline and a limit on each answer.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use onsale_auth::trust::Trust;
use payments::account::Failure;
use payments::account::wire::{Answer, Message, Request, Wire};
use ureq::Agent;

/// A statement may take this long.
const FILE_LIMIT: Duration = Duration::from_secs(300);
/// `Retry-After` is obeyed up to this.
const PAUSE_MAX_S: u64 = 60;

thread_local! {
    /// Whether the provider was up for this thread's last request.
    static WAS_UP: Cell<Option<bool>> = const { Cell::new(None) };
}

/// Returns whether an HTTP status says that the provider is up. A 500 may be the fault of one payment.
pub fn is_up(status: u16) -> bool {
    !matches!(status, 429 | 502..=504)
}

/// Does blocking work, and returns whether the provider was up for its last request; `None`: it made none.
pub fn watched<T>(work: impl FnOnce() -> T) -> (T, Option<bool>) {
    WAS_UP.set(None);
    (work(), WAS_UP.take())
}

pub struct Https {
    agent: Agent,
    /// The parts of the API that have asked to be left alone, and until when.
    pauses: Mutex<BTreeMap<String, Instant>>,
}

impl Https {
    pub fn new(limit: Duration, connections: usize) -> anyhow::Result<Https> {
        let options = outbound::Options {
            tls: Some(Trust::default().config()?),
            timeout: Some(limit),
            idle_connections: Some(connections),
            ..Default::default()
        };
        Ok(Https {
            agent: outbound::agent(outbound::Destination::PaymentProvider, options),
            pauses: Mutex::default(),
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
        let pauses = || self.pauses.lock().unwrap_or_else(PoisonError::into_inner);
        // The host and two segments: callbacks that anybody can send must not pause the checkout.
        let path = request.url.split('?').next().unwrap_or_default();
        let part: String = path.split('/').take(5).collect();
        if pauses()
            .get(&part)
            .is_some_and(|until| *until > Instant::now())
        {
            return Err(Failure::Unknown(
                "the provider has asked to retry later".into(),
            ));
        }
        let answer = self.exchange(request);
        WAS_UP.set(Some(answer.as_ref().is_ok_and(|it| is_up(it.status))));
        let answer = answer.map_err(|error| {
            Failure::Unknown(match error {
                // It would quote the address, which may carry a signature.
                ureq::Error::BadUri(_) => "the URL is not valid".into(),
                error => error.to_string(),
            })
        })?;
        let pause_s = answer.message.header("retry-after").parse::<u64>();
        if let (429 | 503, Ok(pause_s)) = (answer.status, pause_s) {
            let (now, mut pauses) = (Instant::now(), pauses());
            pauses.retain(|_, until| *until > now);
            pauses.insert(part, now + Duration::from_secs(pause_s.min(PAUSE_MAX_S)));
        }
        Ok(answer)
    }

    fn now_s(&self) -> u64 {
        let since = SystemTime::now().duration_since(UNIX_EPOCH);
        since.map_or(0, |since| since.as_secs())
    }
}
