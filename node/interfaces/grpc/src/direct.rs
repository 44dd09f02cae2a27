//! Serves a unary call without tonic's streaming codec, when its message arrives whole in one frame.
//!
//! Every other request goes to tonic with the frames that were read, so tonic still produces the errors.

use std::convert::Infallible;
use std::pin::Pin;
use std::task::{Context, Poll};

use bytes::Bytes;
use futures::stream;
use http_body_util::{BodyExt as _, BodyStream, StreamBody};
use hyper::body::{Body as HttpBody, Frame};
use hyper::header::{CONTENT_TYPE, HeaderName, HeaderValue};
use hyper::{HeaderMap, Request, Response};
use prost::Message;
use tonic::Status;
use tonic::body::Body;

/// The compression flag and the length that precede a message.
pub const PREFIX_BYTES: usize = 5;

static ENCODING: HeaderName = HeaderName::from_static("grpc-encoding");

/// Returns the decoded request, or an equivalent of `request` for tonic.
pub async fn read<M, B>(mut request: Request<B>, bytes_max: usize) -> Result<tonic::Request<M>, Request<Body>>
where
    M: Message + Default,
    B: HttpBody<Data = Bytes> + Send + Unpin + 'static,
    B::Error: std::error::Error + Send + Sync,
{
    if request.headers().get(&ENCODING).is_some_and(|name| name != "identity") {
        return Err(request.map(Body::new));
    }
    let first = request.body_mut().frame().await;
    let mut second = None;
    let message = data(&first).and_then(|frame| decode::<M>(frame, bytes_max));
    if let Some(message) = message {
        // Some clients end the stream with an empty frame.
        if !request.body().is_end_stream() {
            second = request.body_mut().frame().await;
        }
        // The fast path applies only if nothing follows the message.
        if second.is_none() || data(&second).is_some_and(Bytes::is_empty) && request.body().is_end_stream() {
            return Ok(tonic::Request::from_http(request.map(|_| message)));
        }
    }
    let consumed = stream::iter(first.into_iter().chain(second));
    let replay = |rest| stream::StreamExt::chain(consumed, BodyStream::new(rest));
    Err(request.map(|rest| Body::new(StreamBody::new(replay(rest)))))
}

fn data<E>(frame: &Option<Result<Frame<Bytes>, E>>) -> Option<&Bytes> {
    frame.as_ref()?.as_ref().ok()?.data_ref()
}

fn decode<M: Message + Default>(frame: &[u8], bytes_max: usize) -> Option<M> {
    let (head, message) = frame.split_first_chunk::<PREFIX_BYTES>()?;
    if message.len() > bytes_max || *head != prefix(message.len()) {
        return None;
    }
    // Without the copy, a call that waits would keep the connection's whole read buffer.
    M::decode(Bytes::copy_from_slice(message)).ok()
}

pub fn prefix(length: usize) -> [u8; PREFIX_BYTES] {
    let [a, b, c, d] = (length as u32).to_be_bytes();
    [0, a, b, c, d]
}

/// Encodes a service's result as an HTTP response.
pub fn respond<M: Message>(result: Result<M, Status>) -> Response<Body> {
    let message = match result {
        Ok(message) => message,
        Err(status) => return status.into_http(),
    };
    let length = message.encoded_len();
    let mut bytes = Vec::with_capacity(PREFIX_BYTES + length);
    bytes.extend_from_slice(&prefix(length));
    message.encode(&mut bytes).expect("a vector grows");
    let mut response = Response::new(Body::new(Reply::Message(bytes.into())));
    response.headers_mut().insert(CONTENT_TYPE, tonic::metadata::GRPC_CONTENT_TYPE);
    response
}

/// The body of a successful call. The variant names the next frame.
enum Reply {
    Message(Bytes),
    Trailers,
    Nothing,
}

impl HttpBody for Reply {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(mut self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        Poll::Ready(match std::mem::replace(&mut *self, Reply::Nothing) {
            Reply::Message(bytes) => {
                *self = Reply::Trailers;
                Some(Ok(Frame::data(bytes)))
            }
            Reply::Trailers => {
                let mut trailers = HeaderMap::with_capacity(1);
                trailers.insert(const { HeaderName::from_static("grpc-status") }, HeaderValue::from_static("0"));
                Some(Ok(Frame::trailers(trailers)))
            }
            Reply::Nothing => None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The number 7 as a message, with its prefix.
    const SEVEN: &[u8] = &[0, 0, 0, 0, 2, 8, 7];

    fn request(frames: &[&[u8]]) -> Request<Body> {
        let frame = |bytes: &&[u8]| Ok::<_, Status>(Frame::data(Bytes::copy_from_slice(bytes)));
        let frames: Vec<_> = frames.iter().map(frame).collect();
        Request::new(Body::new(StreamBody::new(stream::iter(frames))))
    }

    #[tokio::test]
    async fn whole_message_is_decoded_and_encoded() {
        let number = read::<u32, _>(request(&[SEVEN]), 2).await.unwrap().into_inner();
        let response = respond(Ok(number));
        let body = response.into_body().collect().await.unwrap();
        assert_eq!(body.trailers().unwrap()["grpc-status"], "0");
        assert_eq!(body.to_bytes(), SEVEN);
    }

    #[tokio::test]
    async fn other_requests_reach_tonic_unchanged() {
        let cases: [(&str, &[&[u8]]); 7] = [
            ("empty", &[]),
            ("split", &[&SEVEN[..6], &SEVEN[6..]]),
            ("two messages", &[SEVEN, SEVEN]),
            ("more after an empty frame", &[SEVEN, &[], SEVEN]),
            ("compressed", &[&[1, 0, 0, 0, 2, 8, 7]]),
            ("malformed", &[&[0, 0, 0, 0, 1, 8]]),
            ("too long", &[&[0, 0, 0, 0, 3, 8, 128, 1]]),
        ];
        for (case, frames) in cases {
            let fallback = read::<u32, _>(request(frames), 2).await.expect_err(case);
            let body = fallback.into_body().collect().await.unwrap();
            assert_eq!(body.to_bytes(), frames.concat(), "{case}");
        }
    }
}
