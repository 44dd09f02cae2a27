//! Ends streams and large downloads when their caller loses access. The route table applies this to every route.

use std::future::{poll_fn, ready};
use std::io;
use std::pin::Pin;
use std::time::Duration;

use actix_web::HttpResponse;
use actix_web::body::{BodySize, BodyStream, BoxBody, MessageBody as _, SizedStream};
use actix_web::http::header::CONTENT_TYPE;
use bytes::Bytes;
use futures::{StreamExt as _, stream};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;

use crate::call::HttpCall;

/// A smaller response fits in the connection's buffers, from which it cannot be recalled.
const LARGE_BYTES: u64 = 1 << 20;
const CHUNK_BYTES: usize = 64 << 10;
/// How soon an expiry is noticed. A revocation is noticed at once.
const CHECK_EVERY: Duration = Duration::from_secs(1);

pub(crate) fn guard(call: HttpCall, response: HttpResponse) -> HttpResponse {
    stream_until(response, async move {
        let check = || call.reauthorize().map(|()| CHECK_EVERY);
        call.app.admin.node.authenticator().until_refused(check).await;
    })
}

/// Relays a large or streaming body until `revoked` resolves. An event stream then ends normally, and a download fails.
fn stream_until(response: HttpResponse, revoked: impl Future<Output = ()> + 'static) -> HttpResponse {
    let size = response.body().size();
    if matches!(size, BodySize::None | BodySize::Sized(..LARGE_BYTES)) {
        return response;
    }
    let content_type = response.headers().get(CONTENT_TYPE);
    let is_feed = content_type.is_some_and(|kind| kind == "text/event-stream");
    let (head, body) = response.into_parts();
    let (chunks, queue) = mpsc::channel(1);
    // The server does not poll the body of a client that has stopped reading, so a task must release its resources.
    let task = actix_web::rt::spawn(async move {
        tokio::select! {
            biased;
            // An incomplete download must not end like a complete one.
            () = revoked => is_feed.then_some(()).ok_or(io::Error::other("the caller has lost access")),
            () = chunks.closed() => Ok(()),
            relayed = relay(body, &chunks) => relayed,
        }
    });
    // After the last chunk, yield the task's error if it has one.
    let failure = stream::once(async { task.await? }).filter_map(|end: io::Result<()>| ready(end.err().map(Err)));
    let body = ReceiverStream::new(queue).map(Ok).chain(failure);
    head.set_body(match size {
        BodySize::Sized(bytes) => BoxBody::new(SizedStream::new(bytes, body)),
        _ => BoxBody::new(BodyStream::new(body)),
    })
}

async fn relay(mut body: BoxBody, chunks: &mpsc::Sender<Bytes>) -> io::Result<()> {
    while let Some(part) = poll_fn(|cx| Pin::new(&mut body).poll_next(cx)).await {
        let part = part.map_err(|error| io::Error::other(error.to_string()))?;
        for chunk in part.chunks(CHUNK_BYTES) {
            chunks.send(part.slice_ref(chunk)).await.map_err(io::Error::other)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use actix_web::body::to_bytes;
    use actix_web::rt::System;

    use super::*;

    #[test]
    fn download_is_complete_or_fails() {
        System::new().block_on(async {
            let file = || HttpResponse::Ok().body(vec![7; 3 << 20]);
            let whole = stream_until(file(), std::future::pending());
            assert_eq!(to_bytes(whole.into_body()).await.unwrap().len(), 3 << 20);
            let revoked = stream_until(file(), ready(()));
            assert!(to_bytes(revoked.into_body()).await.is_err());
        });
    }

    #[test]
    fn stream_that_nobody_reads_releases_its_source() {
        System::new().block_on(async {
            let (source, queue) = mpsc::channel::<io::Result<Bytes>>(1);
            let response = HttpResponse::Ok().streaming(ReceiverStream::new(queue));
            let _unread = stream_until(response, tokio::task::yield_now());
            while source.send(Ok("data".into())).await.is_ok() {}
        });
    }
}
