//! An instance that has no credentials yet. It already exports metrics, so that a failure to start raises an alert.

use std::sync::Arc;

use crate::health::{ONLY_IF_SELLING, Problem};
use crate::metrics::{Metrics, RouteSeries};

#[derive(Clone)]
pub struct StartupState(pub(crate) Arc<Metrics>);

impl StartupState {
    pub fn new(registry: &prometheus::Registry) -> Result<StartupState, String> {
        let metrics = Metrics::new(registry).map_err(|error| format!("cannot register the shop's metrics: {error}"))?;
        Ok(StartupState(Arc::new(metrics)))
    }

    /// Reports that the instance needs an operator.
    pub fn fail(&self) {
        self.0.set_problem(Some(Problem::CANNOT_START));
    }

    /// Returns the whole HTTP response to a request that begins with these bytes.
    pub fn refuse(&self, request: &[u8]) -> String {
        let request = String::from_utf8_lossy(request).to_ascii_lowercase();
        let status = if request.contains(ONLY_IF_SELLING) {
            "502 Bad Gateway"
        } else {
            self.0.count_response(&RouteSeries::other(), 503);
            "503 Service Unavailable"
        };
        let body = Problem::CANNOT_START.text();
        format!("HTTP/1.1 {status}\r\ncontent-type: text/plain\r\nconnection: close\r\n\r\n{body}")
    }
}
