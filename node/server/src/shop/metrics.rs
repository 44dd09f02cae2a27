//! Serves the metrics of a shop that runs without a node.

use std::time::Duration;

use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Response, header};
use hyper_util::rt::TokioIo;
use onsale_connections::{Budget, Port};
use prometheus::{Registry, TEXT_FORMAT, TextEncoder};
use tokio::net::TcpListener;
use tokio::time::{sleep, timeout};

const SCRAPE_TIMEOUT: Duration = Duration::from_secs(2);

pub async fn serve(listener: TcpListener, registry: Registry) {
    let budget = Budget::new(Port::ShopMetrics);
    loop {
        let Ok((stream, _)) = listener.accept().await else {
            sleep(SCRAPE_TIMEOUT).await;
            continue;
        };
        let (stream, registry) = (budget.admit(stream).await, registry.clone());
        let service = service_fn(move |_| {
            let text = TextEncoder::new().encode_to_string(&registry.gather());
            let response = Response::builder().header(header::CONTENT_TYPE, TEXT_FORMAT);
            std::future::ready(response.body(text.unwrap_or_default()))
        });
        let connection = http1::Builder::new().keep_alive(false).serve_connection(TokioIo::new(stream), service);
        tokio::spawn(timeout(SCRAPE_TIMEOUT, connection));
    }
}
