//! A minimal HTTP server on the simulated network, for the payment provider and the nodes' test endpoints.

use std::error::Error;
use std::future::Future;
use std::io;

use bytes::Bytes;
use futures::StreamExt as _;
use http_body_util::{BodyExt as _, Full};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use onsale_cluster::components::Net as _;

use super::components::SimNet;

/// A status and a body.
pub type Reply = (u16, Vec<u8>);

/// Passes every request to `handler`, for as long as the host runs.
pub async fn serve<F, Fut>(net: &SimNet, address: &str, handler: F) -> io::Result<()>
where
    F: Fn(Request<Bytes>) -> Fut + Clone + Send + Sync + 'static,
    Fut: Future<Output = Reply> + Send,
{
    let mut incoming = net.listen(address).await?;
    while let Some(accepted) = incoming.next().await {
        let Ok(stream) = accepted else { continue };
        let handler = handler.clone();
        tokio::spawn(async move {
            let service = service_fn(|request| respond(&handler, request));
            let mut server = http1::Builder::new();
            server.auto_date_header(false).header_read_timeout(None);
            // The client notices a broken connection itself.
            let _ = server.serve_connection(TokioIo::new(stream), service).await;
        });
    }
    Ok(())
}

async fn respond<F, Fut>(
    handler: &F,
    request: Request<Incoming>,
) -> Result<Response<Full<Bytes>>, Box<dyn Error + Send + Sync>>
where
    F: Fn(Request<Bytes>) -> Fut,
    Fut: Future<Output = Reply>,
{
    let (head, body) = request.into_parts();
    let body = body.collect().await?.to_bytes();
    let (status, body) = handler(Request::from_parts(head, body)).await;
    let response = Response::builder().status(status);
    Ok(response.body(Full::new(body.into()))?)
}
