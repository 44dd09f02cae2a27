//! Writes a gRPC status as a Connect error.
//!
//! Beside the protocol's `code`, `message` and `details`, the error has `reason`, `metadata` and `retry` for callers
//! without a Connect library.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD_NO_PAD;
use hyper::header::{HeaderValue, RETRY_AFTER, WWW_AUTHENTICATE};
use hyper::{Response, StatusCode};
use prost::Message as _;
use serde_json::{Value, json};
use tonic::body::Body;
use tonic::{Code, Status};
use tonic_types::StatusExt as _;

use super::{JSON, body};
use crate::json::{Style, to_styled_value};

pub fn respond(error: Status) -> Response<Body> {
    let (code, http_status) = code_and_status(error.code());
    let info = error.get_details_error_info();
    let is_undecided = info.is_none()
        || matches!(
            error.code(),
            Code::Unknown | Code::DeadlineExceeded | Code::Cancelled | Code::Unavailable | Code::ResourceExhausted
        );
    let (reason, metadata) = match info {
        Some(info) => (info.reason, info.metadata),
        None => ("UNKNOWN_OUTCOME".to_owned(), Default::default()),
    };
    let retry = match metadata.get("retry") {
        Some(advice) => advice.as_str(),
        None if is_undecided => "same_request",
        None => "never",
    };
    let content = json!({
        "code": code,
        "message": error.message(),
        "details": details(&error),
        "reason": reason,
        "metadata": metadata,
        "retry": retry,
    });
    let mut response = body::respond(JSON, content.to_string().into_bytes());
    *response.status_mut() = StatusCode::from_u16(http_status).expect("has three digits");
    let headers = response.headers_mut();
    if let Some(delay) = error.get_details_retry_info().and_then(|it| it.retry_delay) {
        headers.insert(RETRY_AFTER, (delay.as_millis().div_ceil(1000) as u64).into());
    }
    if error.code() == Code::Unauthenticated {
        headers.insert(WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
    }
    response
}

fn details(error: &Status) -> Vec<Value> {
    let status = tonic_types::Status::decode(error.details()).unwrap_or_default();
    let details = status.details.iter().map(|detail| {
        let name = detail.type_url.rsplit('/').next().unwrap_or_default();
        json!({
            "type": name,
            "value": BASE64_STANDARD_NO_PAD.encode(&detail.value),
            "debug": to_styled_value(name, &detail.value, Style::Standard).ok(),
        })
    });
    details.collect()
}

fn code_and_status(code: Code) -> (&'static str, u16) {
    match code {
        Code::Cancelled => ("canceled", 499),
        Code::Ok | Code::Unknown => ("unknown", 500),
        Code::InvalidArgument => ("invalid_argument", 400),
        Code::DeadlineExceeded => ("deadline_exceeded", 504),
        Code::NotFound => ("not_found", 404),
        Code::AlreadyExists => ("already_exists", 409),
        Code::PermissionDenied => ("permission_denied", 403),
        Code::ResourceExhausted => ("resource_exhausted", 429),
        Code::FailedPrecondition => ("failed_precondition", 400),
        Code::Aborted => ("aborted", 409),
        Code::OutOfRange => ("out_of_range", 400),
        Code::Unimplemented => ("unimplemented", 501),
        Code::Internal => ("internal", 500),
        Code::Unavailable => ("unavailable", 503),
        Code::DataLoss => ("data_loss", 500),
        Code::Unauthenticated => ("unauthenticated", 401),
    }
}
