//! A gRPC client that encodes messages from a release's protobuf descriptors, like a partner that was built against
//! that release. It takes requests and returns responses as JSON.
//!
//! Bytes are hexadecimal, and enum values are numbers.

use std::collections::BTreeMap;
use std::io::Read as _;
use std::path::Path;

use bytes::{Buf as _, BufMut as _};
use onsale_audit::waiting_room::hex;
use onsale_tools::load::TicketClient;
use prost::Message;
use prost::encoding::{decode_varint, encode_varint};
use serde_json::{Value, json};
use tonic::codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder};
use tonic::{Request, Response, Status};

use super::release::Release;
use crate::support::partner::new_runtime;

const PACKAGE: &str = "onsale.channel.v1";

// The parts of `descriptor.proto` that are needed here.
#[derive(Message)]
struct Image {
    #[prost(message, repeated, tag = "1")]
    files: Vec<ProtoFile>,
}

#[derive(Message)]
struct ProtoFile {
    #[prost(string, tag = "2")]
    package: String,
    #[prost(message, repeated, tag = "4")]
    messages: Vec<MessageType>,
    #[prost(message, repeated, tag = "6")]
    services: Vec<Service>,
}

#[derive(Message)]
struct Service {
    #[prost(string, tag = "1")]
    name: String,
    #[prost(message, repeated, tag = "2")]
    methods: Vec<Method>,
}

#[derive(Message)]
struct Method {
    #[prost(string, tag = "1")]
    name: String,
}

#[derive(Message)]
struct MessageType {
    #[prost(string, tag = "1")]
    name: String,
    #[prost(message, repeated, tag = "2")]
    fields: Vec<Field>,
    #[prost(message, repeated, tag = "3")]
    nested: Vec<MessageType>,
}

#[derive(Message)]
struct Field {
    #[prost(string, tag = "1")]
    name: String,
    #[prost(uint64, tag = "3")]
    number: u64,
    #[prost(int32, tag = "4")]
    label: i32,
    #[prost(int32, tag = "5")]
    kind: i32,
    #[prost(string, tag = "6")]
    type_name: String,
}

// Values of `Field::label` (the first) and `Field::kind` (the others).
const REPEATED: i32 = 3;
const DOUBLE: i32 = 1;
const FLOAT: i32 = 2;
const INT64: i32 = 3;
const FIXED_UINT64: i32 = 6;
const BOOL: i32 = 8;
const STRING: i32 = 9;
const MESSAGE: i32 = 11;
const BYTES: i32 = 12;

// Wire types: the low three bits of a tag. The remaining bits are the field number.
const VARINT: u64 = 0;
const FIXED64: u64 = 1;
const DELIMITED: u64 = 2;

pub struct Partner {
    /// Every rpc of the partners' API, as `SERVICE/METHOD`.
    pub rpcs: Vec<String>,
    /// The fields of each message, by its full name.
    messages: BTreeMap<String, Vec<Field>>,
    runtime: tokio::runtime::Runtime,
}

impl Partner {
    pub fn new(release: Release) -> Partner {
        let images = Path::new(env!("CARGO_MANIFEST_DIR")).join("../proto/released");
        let file = std::fs::File::open(images.join(format!("{release}.binpb.gz")));
        let mut image = Vec::new();
        let mut unpacked = flate2::read::GzDecoder::new(file.expect("the release has an image"));
        unpacked.read_to_end(&mut image).unwrap();
        let files = Image::decode(&image[..]).unwrap().files;
        let (mut rpcs, mut messages) = (Vec::new(), BTreeMap::new());
        for file in files {
            for service in file.services.iter().filter(|_| file.package == PACKAGE) {
                let methods = service.methods.iter();
                rpcs.extend(methods.map(|method| format!("{}/{}", service.name, method.name)));
            }
            for message in file.messages {
                let name = format!(".{}.{}", file.package, message.name);
                for map_entry in message.nested {
                    messages.insert(format!("{name}.{}", map_entry.name), map_entry.fields);
                }
                messages.insert(name, message.fields);
            }
        }
        Partner { rpcs, messages, runtime: new_runtime() }
    }

    /// Calls an rpc such as `SalesService/GetOrder`, retrying until it has a definite result. The error is the
    /// rejection's reason. On a stream, it sends one message and returns the first that arrives.
    pub fn call(&self, node: &str, key: &str, rpc: &str, request: &Value) -> Result<Value, String> {
        let (_, method) = rpc.split_once('/').expect("SERVICE/METHOD");
        let request = self.encode(&format!(".{PACKAGE}.{method}Request"), request);
        let response = self.runtime.block_on(async {
            // `TicketClient` is the load tool's partner client, which adds the API key and retries.
            let partner = TicketClient::new(&[node.to_owned()], key, 0, 0)?;
            let call = (format!("/{PACKAGE}.{rpc}"), request);
            let response = partner.call(call, |node, (path, request)| async move {
                let mut client = tonic::client::Grpc::new(node);
                let ready = client.ready().await;
                ready.map_err(|error| Status::unavailable(error.to_string()))?;
                let path = path.try_into().unwrap();
                let requests = Request::new(futures::stream::iter([request]));
                let mut responses = client.streaming(requests, path, Raw).await?.into_inner();
                let first = responses.message().await?.map(Response::new);
                first.ok_or_else(|| Status::failed_precondition("the stream is empty"))
            });
            response.await
        });
        let response = response.map_err(|error| error.to_string())?;
        Ok(self.decode(&format!(".{PACKAGE}.{method}Response"), &response))
    }

    fn encode(&self, message: &str, value: &Value) -> Vec<u8> {
        let mut out = Vec::new();
        for (name, value) in value.as_object().expect("a message is an object") {
            let mut fields = self.messages[message].iter();
            let field = fields.find(|field| field.name == *name);
            let field = field.unwrap_or_else(|| panic!("{message} has no field {name}"));
            let single = std::slice::from_ref(value);
            for value in value.as_array().map_or(single, Vec::as_slice) {
                let content = match value {
                    Value::Object(_) => self.encode(&field.type_name, value),
                    Value::String(id) if field.kind == BYTES => from_hex(&id.replace('-', "")),
                    Value::String(text) => text.clone().into_bytes(),
                    _ => {
                        let number = value.as_i64().or(value.as_bool().map(i64::from));
                        encode_varint(field.number << 3 | VARINT, &mut out);
                        encode_varint(number.unwrap() as u64, &mut out);
                        continue;
                    }
                };
                encode_varint(field.number << 3 | DELIMITED, &mut out);
                encode_varint(content.len() as u64, &mut out);
                out.extend(content);
            }
        }
        out
    }

    /// Skips fields that the release did not know. Scalars that were not sent get their default values.
    fn decode(&self, message: &str, mut bytes: &[u8]) -> Value {
        let fields = &self.messages[message];
        let mut decoded = json!({});
        for field in fields {
            decoded[&field.name] = match (field.label, field.kind) {
                (REPEATED, _) => json!([]),
                (_, MESSAGE) => Value::Null,
                (_, STRING | BYTES) => json!(""),
                (_, DOUBLE | FLOAT) => json!(0.0),
                _ => scalar(field, 0),
            };
        }
        let varint = |bytes: &mut &[u8]| decode_varint(bytes).unwrap();
        while !bytes.is_empty() {
            let tag = varint(&mut bytes);
            let length = match tag & 7 {
                VARINT => 1 + bytes.iter().take_while(|byte| **byte >= 0x80).count(),
                DELIMITED => varint(&mut bytes) as usize,
                FIXED64 => 8,
                _ => 4,
            };
            let mut content = bytes.split_off(..length).expect("the field is complete");
            let Some(field) = fields.iter().find(|field| field.number == tag >> 3) else {
                continue;
            };
            let mut values = Vec::new();
            match field.kind {
                MESSAGE => values.push(self.decode(&field.type_name, content)),
                STRING => values.push(String::from_utf8_lossy(content).into()),
                BYTES => values.push(hex(content).into()),
                _ => {
                    // A packed repeated field holds several numbers.
                    while !content.is_empty() {
                        values.push(match field.kind {
                            DOUBLE => json!(content.get_f64_le()),
                            FLOAT => json!(content.get_f32_le()),
                            FIXED_UINT64 => json!(content.get_u64_le()),
                            _ => scalar(field, varint(&mut content)),
                        });
                    }
                }
            }
            match &mut decoded[&field.name] {
                Value::Array(list) => list.extend(values),
                slot => *slot = values.remove(0),
            }
        }
        decoded
    }
}

fn scalar(field: &Field, varint: u64) -> Value {
    match field.kind {
        BOOL => json!(varint != 0),
        INT64 => json!(varint as i64),
        _ => json!(varint),
    }
}

fn from_hex(text: &str) -> Vec<u8> {
    let byte = |at| u8::from_str_radix(&text[at..at + 2], 16).unwrap();
    (0..text.len()).step_by(2).map(byte).collect()
}

/// A codec that passes encoded messages through.
struct Raw;

impl Codec for Raw {
    type Encode = Vec<u8>;
    type Decode = Vec<u8>;
    type Encoder = Raw;
    type Decoder = Raw;

    fn encoder(&mut self) -> Raw {
        Raw
    }

    fn decoder(&mut self) -> Raw {
        Raw
    }
}

impl Encoder for Raw {
    type Item = Vec<u8>;
    type Error = Status;

    fn encode(&mut self, message: Vec<u8>, to: &mut EncodeBuf<'_>) -> Result<(), Status> {
        to.put_slice(&message);
        Ok(())
    }
}

impl Decoder for Raw {
    type Item = Vec<u8>;
    type Error = Status;

    fn decode(&mut self, from: &mut DecodeBuf<'_>) -> Result<Option<Vec<u8>>, Status> {
        Ok(Some(from.copy_to_bytes(from.remaining()).to_vec()))
    }
}
