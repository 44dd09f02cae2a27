//! Adds error details to the errors that tonic raises before a service runs: an undecodable or oversized
//! message, or an unknown method. All other errors already have details and, like successes, pass unchanged.
//!
//! The listener's timeout is outside all layers, so it does not pass through here. Its caller has given up by then, and
//! a service that received the call responds earlier.

use hyper::Response;
use tonic::Status;
use tonic::body::Body;

use crate::status;

/// `bytes_max` is the maximum size of a request message.
pub(crate) fn add(mut response: Response<Body>, bytes_max: usize) -> Response<Body> {
    // A successful response has its status in the trailers, not in these headers.
    if let Some(error) = Status::from_header_map(response.headers())
        && let Some(detailed) = status::from_transport_error(&error, bytes_max)
    {
        // This fails only on text that is invalid in a header, and the text is our own.
        let _ = detailed.add_header(response.headers_mut());
    }
    response
}
