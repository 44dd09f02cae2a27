//! Converts between the bodies of Connect and gRPC, within limits of size and time.

use std::io::Read as _;
use std::time::Duration;

use bytes::Bytes;
use flate2::Compression;
use flate2::bufread::{GzEncoder, MultiGzDecoder};
use http_body_util::{BodyExt as _, Full, StreamBody};
use hyper::body::{Frame, Incoming};
use hyper::header::{CONTENT_ENCODING, CONTENT_TYPE, HeaderValue};
use hyper::{Response, Version};
use prost_reflect::MessageDescriptor;
use tokio::sync::Semaphore;
use tokio::time::timeout;
use tonic::Status;
use tonic::body::Body;

use super::{JSON, PROTO};
use crate::direct::{PREFIX_BYTES, prefix};
use crate::json::{self, Style};
use crate::status;

const UPLOAD_TIMEOUT: Duration = Duration::from_secs(30);
const DISCARD_TIMEOUT: Duration = Duration::from_secs(2);
const GZIP_BYTES_MIN: usize = 1 << 10;
/// Larger messages, such as a stadium's seat map, are not converted on the threads that sell.
const INLINE_BYTES_MAX: usize = 16 << 10;

/// Bounds the CPU time and memory of large conversions.
static LARGE_CONVERSIONS: Semaphore = Semaphore::const_new(2);

#[derive(Clone, Copy)]
pub enum Format {
    Json(Style),
    Proto,
}

/// The encoding of a request or a response.
pub struct Codec {
    pub message: MessageDescriptor,
    pub format: Format,
    pub is_gzip: bool,
}

impl Codec {
    /// Returns a gRPC body that reads and converts `upload` when it is first polled.
    pub fn request(self, upload: Upload, bytes_max: usize) -> Body {
        Body::new(StreamBody::new(futures::stream::once(async move {
            let read = timeout(UPLOAD_TIMEOUT, upload.read(bytes_max)).await;
            let mut bytes = read.map_err(|_| status::deadline_passed())??;
            if self.is_gzip {
                bytes = inflate(&bytes, bytes_max)?;
            }
            if let Format::Json(style) = self.format {
                bytes = convert(bytes.len(), move || json::parse(&self.message, &bytes, style)).await?;
            }
            let framed = [&prefix(bytes.len())[..], &bytes[..]].concat();
            Ok::<_, Status>(Frame::data(Bytes::from(framed)))
        })))
    }

    /// Converts the body of a successful gRPC call.
    pub async fn response(self, framed: Bytes) -> Result<Response<Body>, Status> {
        convert(framed.len(), move || {
            let message = framed.get(PREFIX_BYTES..).ok_or_else(status::unknown_outcome)?;
            let (media, bytes) = match self.format {
                Format::Json(style) => (JSON, json::print(&self.message, message, style)?),
                Format::Proto => (PROTO, message.to_vec()),
            };
            if !self.is_gzip || bytes.len() < GZIP_BYTES_MIN {
                return Ok(respond(media, bytes));
            }
            let mut compressed = Vec::new();
            GzEncoder::new(&bytes[..], Compression::fast()).read_to_end(&mut compressed)?;
            let mut response = respond(media, compressed);
            response.headers_mut().insert(CONTENT_ENCODING, HeaderValue::from_static("gzip"));
            Ok(response)
        })
        .await
    }
}

pub fn respond(media: &'static str, bytes: Vec<u8>) -> Response<Body> {
    let length = bytes.len();
    let mut response = Response::new(Body::new(Full::new(Bytes::from(bytes))));
    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static(media));
    headers.insert(hyper::header::CONTENT_LENGTH, length.into());
    response
}

async fn convert<T: Send + 'static>(
    bytes: usize,
    work: impl FnOnce() -> Result<T, Status> + Send + 'static,
) -> Result<T, Status> {
    if bytes <= INLINE_BYTES_MAX {
        return work();
    }
    let permit = LARGE_CONVERSIONS.acquire().await;
    let done = tokio::task::spawn_blocking(move || {
        let _permit = permit;
        work()
    });
    done.await.map_err(|_| status::unknown_outcome())?
}

fn inflate(compressed: &[u8], bytes_max: usize) -> Result<Vec<u8>, Status> {
    let mut bytes = Vec::new();
    // The protocol sends an empty message uncompressed, whatever the header says.
    if !compressed.is_empty() {
        MultiGzDecoder::new(compressed)
            .take(bytes_max as u64 + 1)
            .read_to_end(&mut bytes)
            .map_err(|error| status::bad_field("body", format!("is not valid gzip: {error}")))?;
    }
    if bytes.len() > bytes_max {
        return Err(status::too_large(bytes_max));
    }
    Ok(bytes)
}

/// A request's body. Over HTTP/1.1, its unread rest is discarded when it is dropped. Otherwise the connection would be
/// reset, and a refused caller might never see the reason.
pub struct Upload {
    unread: Option<Incoming>,
    version: Version,
}

impl Upload {
    pub fn new(body: Incoming, version: Version) -> Upload {
        Upload { unread: Some(body), version }
    }

    async fn read(mut self, bytes_max: usize) -> Result<Vec<u8>, Status> {
        let mut bytes = Vec::new();
        while let Some(body) = &mut self.unread {
            let Some(frame) = body.frame().await else {
                break;
            };
            let frame = frame.map_err(|error| status::bad_field("body", format!("is incomplete: {error}")))?;
            let data = frame.into_data().unwrap_or_default();
            if bytes.len() + data.len() > bytes_max {
                return Err(status::too_large(bytes_max));
            }
            bytes.extend_from_slice(&data);
        }
        self.unread = None;
        Ok(bytes)
    }
}

impl Drop for Upload {
    fn drop(&mut self) {
        if self.version < Version::HTTP_2
            && let Some(mut body) = self.unread.take()
            && let Ok(runtime) = tokio::runtime::Handle::try_current()
        {
            runtime.spawn(async move {
                let discard = async { while let Some(Ok(_)) = body.frame().await {} };
                let _ = timeout(DISCARD_TIMEOUT, discard).await;
            });
        }
    }
}
