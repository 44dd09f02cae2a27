//! Reads the body, query and headers of a request.

use std::pin::Pin;
use std::time::Duration;

use actix_web::dev::Payload;
use actix_web::http::header::AUTHORIZATION;
use actix_web::{FromRequest, HttpRequest};
use bytes::{Bytes, BytesMut};
use domain::ids::IdempotencyKey;
use futures::StreamExt as _;
use onsale_api::problem::{Problem, Reason};
use serde::de::DeserializeOwned;

/// The size and time limits for the body of an unauthenticated request.
const UNKNOWN_BODY_BYTES: usize = 256 << 10;
const UNKNOWN_BODY_LIMIT: Duration = Duration::from_secs(10);

/// The body of a call that needs no key: small, and soon there.
pub struct Small(pub Bytes);

impl FromRequest for Small {
    type Error = Problem;
    type Future = Pin<Box<dyn Future<Output = Result<Small, Problem>>>>;

    fn from_request(request: &HttpRequest, payload: &mut Payload) -> Self::Future {
        let (request, payload) = (request.clone(), payload.take());
        Box::pin(async move {
            let body = read(&request, payload, UNKNOWN_BODY_BYTES, UNKNOWN_BODY_LIMIT);
            body.await.map(Small)
        })
    }
}

/// At most so much, within a time limit.
pub(super) async fn read(
    request: &HttpRequest,
    mut payload: Payload,
    max: usize,
    limit: Duration,
) -> Result<Bytes, Problem> {
    let too_large = || {
        Problem::new(
            Reason::TooLarge,
            format!("the request body must not exceed {max} bytes"),
        )
        .with("max_bytes", max)
    };
    // Nothing is ever unpacked: a small body could stand for a huge one.
    if header(request, "content-encoding").is_some_and(is_compression) {
        return Err(Problem::bad_request(
            "content-encoding: send the body uncompressed",
        ));
    }
    let announced = header(request, "content-length").and_then(|n| n.parse().ok());
    if announced.is_some_and(|length: usize| length > max) {
        return Err(too_large());
    }
    let whole = async {
        let mut body = BytesMut::with_capacity(announced.unwrap_or(0));
        while let Some(part) = payload.next().await {
            let part = part.map_err(|error| {
                Problem::bad_request(format!("cannot read the request body: {error}"))
            })?;
            if body.len() + part.len() > max {
                return Err(too_large());
            }
            body.extend_from_slice(&part);
        }
        Ok(body.freeze())
    };
    actix_web::rt::time::timeout(limit, whole)
        .await
        .map_err(|_| Problem::bad_request("timed out while reading the request body"))?
}

/// Some clients put their character set into this header, which does no harm.
fn is_compression(encoding: &str) -> bool {
    let known = ["gzip", "x-gzip", "deflate", "br", "zstd", "compress"];
    known
        .iter()
        .any(|name| encoding.trim().eq_ignore_ascii_case(name))
}

/// The token of `authorization: Bearer …`.
pub(super) fn bearer(request: &HttpRequest) -> Result<&str, Problem> {
    header(request, AUTHORIZATION.as_str())
        .and_then(|value| value.trim_start().split_once(' '))
        .filter(|(scheme, _)| scheme.eq_ignore_ascii_case("bearer"))
        .map(|(_, token)| token.trim())
        .filter(|token| !token.is_empty())
        .ok_or_else(|| {
            Problem::new(
                Reason::Unauthenticated,
                "send an API key in the header `authorization: Bearer <key>`",
            )
        })
}

pub(super) fn header<'a>(request: &'a HttpRequest, name: &str) -> Option<&'a str> {
    request.headers().get(name)?.to_str().ok()
}

/// Parses a query string. An error names the parameter that causes it on its own, if there is one.
pub(crate) fn read_query<T: DeserializeOwned>(query: &str) -> Result<T, String> {
    serde_urlencoded::from_str(query).map_err(|error| {
        let fails = |part: &str| serde_urlencoded::from_str::<T>(part).is_err_and(|it| it == error);
        let cause = query.split('&').find(|pair| fails(pair) && !fails(""));
        match cause.and_then(|pair| pair.split('=').next()) {
            Some(name) => format!("query: {name}: {error}"),
            None => format!("query: {error}"),
        }
    })
}

/// A key must be a UUIDv7: its time says when it may be forgotten. The draft of the header has it in quotes.
pub(super) fn read_key(text: &str) -> Result<IdempotencyKey, Problem> {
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
    fn query_error_names_its_parameter() {
        let read = read_query::<std::collections::BTreeMap<String, u32>>;
        assert_eq!(
            read("page=2&page_size=ten").unwrap_err(),
            "query: page_size: invalid digit found in string"
        );
    }

    #[test]
    fn a_key_may_stand_in_quotes() {
        let key = "01990000-0000-7000-8000-000000000001";
        let bare = read_key(key).expect("is a UUIDv7");
        assert_eq!(read_key(&format!("\"{key}\"")).expect("is the same"), bare);
        assert!(read_key("\"\"").is_err());
    }
}
