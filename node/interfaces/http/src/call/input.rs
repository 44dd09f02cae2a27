//! Reads the body, query and headers of a request.

use std::time::Duration;

use actix_web::dev::Payload;
use actix_web::http::header::AUTHORIZATION;
use actix_web::{FromRequest, HttpRequest};
use bytes::{Bytes, BytesMut};
use futures::StreamExt as _;
use onsale_api::problem::{Problem, Reason};
use onsale_core::ids::IdempotencyKey;

/// The size and time limits for the body of an unauthenticated request.
const PUBLIC_BODY_BYTES: usize = 256 << 10;
const PUBLIC_BODY_TIMEOUT: Duration = Duration::from_secs(10);

/// Extracts the body of an unauthenticated request, within tight size and time limits.
pub struct Body(pub Bytes);

impl FromRequest for Body {
    type Error = Problem;
    type Future = super::Pending<'static, Body>;

    fn from_request(request: &HttpRequest, payload: &mut Payload) -> Self::Future {
        let (request, payload) = (request.clone(), payload.take());
        Box::pin(async move {
            let body = read_body(&request, payload, PUBLIC_BODY_BYTES, PUBLIC_BODY_TIMEOUT);
            body.await.map(Body)
        })
    }
}

pub(super) async fn read_body(
    request: &HttpRequest,
    mut payload: Payload,
    max_bytes: usize,
    timeout: Duration,
) -> Result<Bytes, Problem> {
    let too_large = || {
        Problem::new(Reason::TooLarge, format!("the request body must not exceed {max_bytes} bytes"))
            .with("max_bytes", max_bytes)
    };
    // Bodies are never decompressed, because a small one could expand to a huge one.
    if header(request, "content-encoding").is_some_and(is_compression) {
        return Err(Problem::bad_request("content-encoding: send the body uncompressed"));
    }
    let content_length = header(request, "content-length").and_then(|n| n.parse().ok());
    if content_length.is_some_and(|length: usize| length > max_bytes) {
        return Err(too_large());
    }
    let collect = async {
        let mut body = BytesMut::with_capacity(content_length.unwrap_or(0));
        while let Some(chunk) = payload.next().await {
            let chunk =
                chunk.map_err(|error| Problem::bad_request(format!("cannot read the request body: {error}")))?;
            if body.len() + chunk.len() > max_bytes {
                return Err(too_large());
            }
            body.extend_from_slice(&chunk);
        }
        Ok(body.freeze())
    };
    actix_web::rt::time::timeout(timeout, collect)
        .await
        .map_err(|_| Problem::bad_request("timed out while reading the request body"))?
}

/// Recognises only compression codings, because some clients put their character set in `Content-Encoding`.
fn is_compression(encoding: &str) -> bool {
    let codings = ["gzip", "x-gzip", "deflate", "br", "zstd", "compress"];
    codings.iter().any(|name| encoding.trim().eq_ignore_ascii_case(name))
}

pub(super) fn bearer(request: &HttpRequest) -> Result<&str, Problem> {
    header(request, AUTHORIZATION.as_str())
        .and_then(|value| value.trim_start().split_once(' '))
        .filter(|(scheme, _)| scheme.eq_ignore_ascii_case("bearer"))
        .map(|(_, token)| token.trim())
        .filter(|token| !token.is_empty())
        .ok_or_else(|| {
            Problem::new(Reason::Unauthenticated, "send an API key in the header `authorization: Bearer <key>`")
        })
}

pub(super) fn header<'a>(request: &'a HttpRequest, name: &str) -> Option<&'a str> {
    request.headers().get(name)?.to_str().ok()
}

/// Parses an idempotency key, which the header's draft standard puts in quotes. It must be a UUIDv7, because its
/// timestamp determines when it expires.
pub(super) fn parse_key(text: &str) -> Result<IdempotencyKey, Problem> {
    let bare = text.trim().trim_matches('"');
    uuid::Uuid::try_parse(bare)
        .ok()
        .filter(|key| key.get_version_num() == 7)
        .map(|key| IdempotencyKey(key.as_u128()))
        .ok_or_else(|| Problem::bad_request(format!("Idempotency-Key: {text:?} is not a UUIDv7")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn idempotency_key_may_be_quoted() {
        let key = "01990000-0000-7000-8000-000000000001";
        let bare = parse_key(key).expect("is a UUIDv7");
        assert_eq!(parse_key(&format!("\"{key}\"")).expect("is the same"), bare);
        assert!(parse_key("\"\"").is_err());
    }
}
