//! Converts between the bodies of Connect and gRPC, within limits of size and time.

use std::io::Read as _;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use flate2::Compression;
use flate2::bufread::{GzEncoder, MultiGzDecoder};
use http_body_util::{BodyExt as _, Full, StreamBody};
use hyper::body::Frame;
use hyper::header::{CONTENT_ENCODING, CONTENT_TYPE, HeaderValue};
use hyper::{Response, Version};
use prost_reflect::MessageDescriptor;
use tokio::sync::Semaphore;
use tokio::time::timeout;
use tonic::Status;
use tonic::body::Body;

use super::cache::{Cache, Lookup};
use super::{JSON, PROTO};
use crate::direct::{PREFIX_BYTES, prefix};
use crate::json::{self, Style};
use crate::status;
use crate::timed_body::TimedBody;

const UPLOAD_TIMEOUT: Duration = Duration::from_secs(30);
const DISCARD_TIMEOUT: Duration = Duration::from_secs(2);
const GZIP_BYTES_MIN: usize = 1 << 10;
/// Neither JSON nor Protobuf can begin with these bytes.
const GZIP_MAGIC: &[u8] = b"\x1f\x8b";
/// Larger messages, such as a stadium's seat map, are not converted on the threads that sell.
const INLINE_BYTES_MAX: usize = 16 << 10;

/// Bounds the CPU time and memory of large conversions.
static LARGE_CONVERSIONS: Semaphore = Semaphore::const_new(2);
/// Seat maps take far longer than anything else, so they have a queue of their own.
static SEAT_MAP_CONVERSIONS: Semaphore = Semaphore::const_new(2);

const SEAT_MAP: &str = "onsale.channel.v1.GetSeatMapResponse";
const SEAT_MAPS_BYTES_MAX: usize = 64 << 20;

#[derive(Clone)]
pub struct ConvertedSeatMaps(Arc<Cache<Codec>>);

impl Default for ConvertedSeatMaps {
    fn default() -> Self {
        ConvertedSeatMaps(Cache::new(SEAT_MAPS_BYTES_MAX))
    }
}

#[derive(Clone, Copy, PartialEq)]
pub enum Format {
    Json(Style),
    Proto,
}

/// The encoding of a request or a response.
#[derive(Clone, PartialEq)]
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
                bytes =
                    convert(&LARGE_CONVERSIONS, bytes.len(), move || json::parse(&self.message, &bytes, style)).await?;
            }
            let framed = [&prefix(bytes.len())[..], &bytes[..]].concat();
            Ok::<_, Status>(Frame::data(Bytes::from(framed)))
        })))
    }

    /// Converts the body of a successful gRPC call.
    pub async fn response(self, framed: Bytes, seat_maps: &ConvertedSeatMaps) -> Result<Response<Body>, Status> {
        if framed.len() < PREFIX_BYTES {
            return Err(status::unknown_outcome());
        }
        let message = framed.slice(PREFIX_BYTES..);
        let media = if self.format == Format::Proto { PROTO } else { JSON };
        let bytes = if self.format == Format::Proto && !self.is_gzip {
            message
        } else if message.len() > INLINE_BYTES_MAX && self.message.full_name() == SEAT_MAP {
            self.encode_seat_map(message, seat_maps).await?
        } else {
            convert(&LARGE_CONVERSIONS, message.len(), move || self.encode(&message)).await?
        };
        let is_compressed = bytes.starts_with(GZIP_MAGIC);
        let mut response = respond(media, bytes);
        if is_compressed {
            response.headers_mut().insert(CONTENT_ENCODING, HeaderValue::from_static("gzip"));
        }
        Ok(response)
    }

    async fn encode_seat_map(self, message: Bytes, seat_maps: &ConvertedSeatMaps) -> Result<Bytes, Status> {
        let vacancy = match seat_maps.0.look_up(self.clone(), &message).await {
            Lookup::Hit(bytes) => return Ok(bytes),
            Lookup::Miss(vacancy) => vacancy,
        };
        // The converting thread stores the result, so a caller that has timed out finds it when it retries.
        convert(&SEAT_MAP_CONVERSIONS, message.len(), move || {
            let bytes = self.encode(&message)?;
            vacancy.fill(bytes.clone());
            Ok(bytes)
        })
        .await
    }

    fn encode(&self, message: &[u8]) -> Result<Bytes, Status> {
        let mut bytes = match self.format {
            Format::Json(style) => json::print(&self.message, message, style)?,
            Format::Proto => message.to_vec(),
        };
        if self.is_gzip && bytes.len() >= GZIP_BYTES_MIN {
            let mut compressed = Vec::new();
            GzEncoder::new(&bytes[..], Compression::fast()).read_to_end(&mut compressed)?;
            bytes = compressed;
        }
        // Spare capacity would be kept by the cache, but not counted.
        Ok(bytes.into_boxed_slice().into())
    }
}

pub fn respond(media: &'static str, bytes: impl Into<Bytes>) -> Response<Body> {
    let bytes: Bytes = bytes.into();
    let length = bytes.len();
    let mut response = Response::new(Body::new(Full::new(bytes)));
    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static(media));
    headers.insert(hyper::header::CONTENT_LENGTH, length.into());
    response
}

async fn convert<T: Send + 'static>(
    queue: &'static Semaphore,
    bytes: usize,
    work: impl FnOnce() -> Result<T, Status> + Send + 'static,
) -> Result<T, Status> {
    if bytes <= INLINE_BYTES_MAX {
        return work();
    }
    let permit = queue.acquire().await;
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
    unread: Option<TimedBody>,
    version: Version,
}

impl Upload {
    pub fn new(body: TimedBody, version: Version) -> Upload {
        Upload { unread: Some(body), version }
    }

    async fn read(mut self, bytes_max: usize) -> Result<Vec<u8>, Status> {
        let mut bytes = Vec::new();
        while let Some(body) = &mut self.unread {
            let Some(frame) = body.frame().await else {
                break;
            };
            let frame =
                frame.map_err(|error| status::bad_field("body", format!("is incomplete: {}", error.message())))?;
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
