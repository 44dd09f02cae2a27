//! A Protobuf codec that hides the types of its messages. tonic's code is generic over the codec, so it is compiled
//! once for this one instead of once for each rpc.

use std::any::Any;

use prost::{DecodeError, Message};
use tonic::Status;
use tonic::codec::{BufferSettings, DecodeBuf, Decoder, EncodeBuf, Encoder};

/// tonic's default limit for a received message.
pub(crate) const DEFAULT_BYTES_MAX: usize = 4 << 20;

/// A decoded message.
pub(crate) struct Received(Box<dyn Any + Send + Sync>);

impl Received {
    pub fn downcast<M: 'static>(self) -> M {
        *self.0.downcast().expect("the codec was made for this type")
    }
}

/// A message to be encoded.
pub(crate) struct Outgoing(Box<dyn Encode>);

impl Outgoing {
    pub fn new(message: impl Message + 'static) -> Outgoing {
        Outgoing(Box::new(message))
    }
}

/// The part of `Message` that encodes, in a form that allows a trait object.
trait Encode: Send + Sync {
    fn encode_into(&self, buffer: &mut EncodeBuf<'_>);
}

impl<M: Message> Encode for M {
    fn encode_into(&self, buffer: &mut EncodeBuf<'_>) {
        buffer.reserve(self.encoded_len());
        self.encode_raw(buffer);
    }
}

/// Encodes any message, and decodes those of one type.
#[derive(Clone, Copy)]
pub(crate) struct Codec(fn(&mut DecodeBuf<'_>) -> Result<Received, DecodeError>);

impl Codec {
    pub fn decoding<M: Message + Default + 'static>() -> Codec {
        Codec(|buffer| Ok(Received(Box::new(M::decode(buffer)?))))
    }
}

/// Fits a typical call, and grows as needed. tonic would allocate 8 KiB.
fn small_buffer() -> BufferSettings {
    BufferSettings::new(256, 32 << 10)
}

impl tonic::codec::Codec for Codec {
    type Encode = Outgoing;
    type Decode = Received;
    type Encoder = Codec;
    type Decoder = Codec;

    fn encoder(&mut self) -> Codec {
        *self
    }

    fn decoder(&mut self) -> Codec {
        *self
    }
}

impl Encoder for Codec {
    type Item = Outgoing;
    type Error = Status;

    fn encode(&mut self, message: Outgoing, buffer: &mut EncodeBuf<'_>) -> Result<(), Status> {
        message.0.encode_into(buffer);
        Ok(())
    }

    fn buffer_settings(&self) -> BufferSettings {
        small_buffer()
    }
}

impl Decoder for Codec {
    type Item = Received;
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<Received>, Status> {
        self.0(buffer).map(Some).map_err(|error| Status::internal(error.to_string()))
    }

    fn buffer_settings(&self) -> BufferSettings {
        small_buffer()
    }
}
