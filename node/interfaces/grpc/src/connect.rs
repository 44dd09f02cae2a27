//! Serves unary calls by the Connect protocol: a POST with one message in JSON or Protobuf.
//!
//! Each request becomes a gRPC call to the same layers and services. Its body is read only when the service asks for
//! it, which is after the guard has admitted the call. See <https://connectrpc.com/docs/protocol>.

mod body;
mod cache;
mod error;

use std::convert::Infallible;
use std::time::Duration;

use futures::future::BoxFuture;
use http_body_util::BodyExt as _;
use hyper::header::{ACCEPT_ENCODING, ALLOW, CONTENT_ENCODING, CONTENT_TYPE, HeaderValue};
use hyper::http::request::Parts;
use hyper::{HeaderMap, Request, Response, StatusCode};
use prost_reflect::{DescriptorPool, MethodDescriptor};
use tonic::body::Body;
use tonic::metadata::GRPC_CONTENT_TYPE;
use tonic::{Code, Status};
use tower::Service as _;
use tower::util::BoxCloneSyncService;

use self::body::{Codec, ConvertedSeatMaps, Format, Upload};
use crate::deadline::TIMEOUT_MS_MAX;
use crate::json::{self, Style};
use crate::metrics::Method;
use crate::status;
use crate::timed_body::TimedBody;

const JSON: &str = "application/json";
const PROTO: &str = "application/proto";
const TIMEOUT: &str = "connect-timeout-ms";
const VERSION: &str = "connect-protocol-version";
/// Over HTTP/1, the answer to a shed call is held back for the delay that it suggests, but at most for this long, and
/// for this part of the caller's timeout.
const PAUSE_MS_MAX: u64 = 1_000;
const PAUSE_PERCENT: u64 = 33;

#[derive(Clone)]
pub struct Connect {
    /// The gRPC services behind their layers. They must always be ready.
    pub services: BoxCloneSyncService<Request<Body>, Response<Body>, Infallible>,
    pub bytes_max: usize,
    /// The limit for a health check, which needs no API key.
    pub keyless_bytes_max: usize,
    pub seat_maps: ConvertedSeatMaps,
}

/// Returns whether an HTTP/2 request is gRPC.
pub(crate) fn is_grpc(request: &Request<TimedBody>) -> bool {
    request.headers().get(CONTENT_TYPE).is_some_and(|media| media.as_bytes().starts_with(b"application/grpc"))
}

impl Connect {
    pub fn serve(&self, request: Request<TimedBody>) -> BoxFuture<'static, Result<Response<Body>, Infallible>> {
        let connect = self.clone();
        Box::pin(async move { Ok(connect.call(request).await.unwrap_or_else(|error| error)) })
    }

    async fn call(mut self, request: Request<TimedBody>) -> Result<Response<Body>, Response<Body>> {
        let (mut head, incoming) = request.into_parts();
        let upload = Upload::new(incoming, head.version);
        let is_http1 = head.version < hyper::Version::HTTP_2;
        let descriptors = json::descriptors().await;
        let rpc = find_rpc(descriptors, &head)?;
        let format = format(&head)?;
        let input = Codec { message: rpc.input(), format, is_gzip: is_gzip(&head.headers)? };
        let output = Codec { message: rpc.output(), format, is_gzip: accepts_gzip(&head.headers) };
        let timeout = translate_headers(&mut head.headers).map_err(error::respond)?;
        let bytes_max =
            if Method::from_path(head.uri.path()).is_partner_rpc() { self.bytes_max } else { self.keyless_bytes_max };
        let call = self.services.call(Request::from_parts(head, input.request(upload, bytes_max)));
        let Ok(Ok(response)) = tokio::time::timeout(timeout, call).await else {
            let unknown = status::unknown_outcome();
            let details = unknown.details().to_vec().into();
            return Err(error::respond(Status::with_details(Code::DeadlineExceeded, unknown.message(), details)));
        };
        if is_http1 && let Some(pushback) = response.headers().get(status::PUSHBACK) {
            // Callers that retry at once would spend the node's time on refusals. Over HTTP/2, a waiting answer would
            // occupy a stream that a confirmation may need.
            let suggested_ms: u64 = pushback.to_str().ok().and_then(|it| it.parse().ok()).unwrap_or(0);
            let pause_ms = suggested_ms.min(PAUSE_MS_MAX).min(timeout.as_millis() as u64 * PAUSE_PERCENT / 100);
            tokio::time::sleep(Duration::from_millis(pause_ms)).await;
        }
        let (head, body) = response.into_parts();
        let mut response =
            translate_response(&head.headers, body, output, &self.seat_maps).await.unwrap_or_else(error::respond);
        for (name, value) in &head.headers {
            if !name.as_str().starts_with("grpc-") && !name.as_str().starts_with("content-") {
                response.headers_mut().append(name, value.clone());
            }
        }
        Ok(response)
    }
}

fn find_rpc(descriptors: &DescriptorPool, head: &Parts) -> Result<MethodDescriptor, Response<Body>> {
    let path = head.uri.path();
    let find = || {
        let (service, name) = path.strip_prefix('/')?.split_once('/')?;
        let service = descriptors.get_service_by_name(service)?;
        service.methods().find(|rpc| rpc.name() == name)
    };
    let unknown = |message: &str| error::respond(status::unimplemented("UNKNOWN_METHOD", message));
    let Some(rpc) = find().filter(|_| Method::from_path(path) != Method::OTHER) else {
        let mut response = unknown(
            "there is no such method. This port serves the partner API, at paths such as \
             /onsale.channel.v1.SalesService/PlaceHold",
        );
        *response.status_mut() = StatusCode::NOT_FOUND;
        return Err(response);
    };
    if rpc.is_client_streaming() || rpc.is_server_streaming() {
        return Err(unknown(
            "this method is a stream, which needs gRPC. Use a unary method, such as ReadFeed or GetSeats",
        ));
    }
    if head.method != hyper::Method::POST {
        let mut response = error::respond(status::bad_field("method", "must be POST"));
        *response.status_mut() = StatusCode::METHOD_NOT_ALLOWED;
        response.headers_mut().insert(ALLOW, HeaderValue::from_static("POST"));
        return Err(response);
    }
    Ok(rpc)
}

/// Returns a header's value in lower case, without spaces and quotes. It is empty if the header is missing.
fn normalised(headers: &HeaderMap, name: &str) -> String {
    let bytes = headers.get(name).map(HeaderValue::as_bytes);
    String::from_utf8_lossy(bytes.unwrap_or_default()).to_ascii_lowercase().replace([' ', '\t', '"'], "")
}

fn format(head: &Parts) -> Result<Format, Response<Body>> {
    let style = match head.uri.query().unwrap_or_default() {
        "" => Style::Standard,
        query if query.eq_ignore_ascii_case("style=plain") => Style::Plain,
        _ => {
            let reason = "can only be style=plain. Send the request's fields in the body";
            return Err(error::respond(status::bad_field("query", reason)));
        }
    };
    let media = normalised(&head.headers, CONTENT_TYPE.as_str());
    match media.split_once(';').unwrap_or((media.as_str(), "")) {
        (JSON, "" | "charset=utf-8" | "charset=utf8") => Ok(Format::Json(style)),
        (PROTO, _) => Ok(Format::Proto),
        // This also keeps a form on another site from using a browser's client certificate.
        _ => {
            let reason = "must be application/json in UTF-8, or application/proto. gRPC needs HTTP/2";
            let mut response = error::respond(status::bad_field("content-type", reason));
            *response.status_mut() = StatusCode::UNSUPPORTED_MEDIA_TYPE;
            Err(response)
        }
    }
}

fn is_gzip(headers: &HeaderMap) -> Result<bool, Response<Body>> {
    match normalised(headers, CONTENT_ENCODING.as_str()).as_str() {
        "" | "identity" => Ok(false),
        "gzip" => Ok(true),
        _ => Err(error::respond(status::unimplemented(
            "ENCODING_UNKNOWN",
            "this content encoding is not supported. Use gzip or identity",
        ))),
    }
}

fn accepts_gzip(headers: &HeaderMap) -> bool {
    normalised(headers, ACCEPT_ENCODING.as_str()).split(',').any(|choice| {
        let (name, weight) = choice.split_once(";q=").unwrap_or((choice, "1"));
        name == "gzip" && weight.parse::<f32>().is_ok_and(|weight| weight > 0.0)
    })
}

/// Replaces Connect's headers with gRPC's, and returns the caller's timeout.
fn translate_headers(headers: &mut HeaderMap) -> Result<Duration, Status> {
    if headers.get(VERSION).is_some_and(|version| version != "1") {
        return Err(status::bad_field(VERSION, "must be 1"));
    }
    headers.insert(CONTENT_TYPE, GRPC_CONTENT_TYPE);
    for name in ["grpc-encoding", "grpc-accept-encoding", "grpc-timeout"] {
        headers.remove(name);
    }
    let mut timeout_ms = TIMEOUT_MS_MAX;
    if let Some(value) = headers.get(TIMEOUT) {
        let given = value.to_str().ok().and_then(|text| text.parse::<u64>().ok());
        let given = given.ok_or_else(|| status::bad_field(TIMEOUT, "must be a whole number of milliseconds"))?;
        timeout_ms = timeout_ms.min(given);
        let value = HeaderValue::try_from(format!("{timeout_ms}m")).expect("is ASCII");
        headers.insert("grpc-timeout", value);
    }
    Ok(Duration::from_millis(timeout_ms))
}

async fn translate_response(
    headers: &HeaderMap,
    body: Body,
    output: Codec,
    seat_maps: &ConvertedSeatMaps,
) -> Result<Response<Body>, Status> {
    let body = body.collect().await?;
    match Status::from_header_map(body.trailers().unwrap_or(headers)) {
        Some(error) if error.code() != Code::Ok => Err(error),
        // The call has taken effect, so a failure to encode its response must not look like a refusal.
        _ => output.response(body.to_bytes(), seat_maps).await.map_err(|_| status::unknown_outcome()),
    }
}
