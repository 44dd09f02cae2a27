//! Documents (`onsale.log.v1.Document`) carry commands that exceed a record's 16-bit length. They use the same kinds
//! and bodies as records, so a command means the same in both.

use onsale_core::ids::{ChannelId, IdempotencyKey, PartnerId};
use onsale_domain::command::{CommandKind, Request};
use onsale_log::v1 as log;

use super::command::{Malformed, Scratch, encode_body};
use super::record::{Header, read};

pub fn to_proto(request: &Request<'_>) -> Result<log::Document, Malformed> {
    let Request { partner, channel, key, hash: _, command } = request;
    let mut body = Vec::new();
    encode_body(command, &mut body)?;
    Ok(log::Document {
        kind: command.kind() as u32,
        partner: partner.0,
        channel: u32::from(channel.0),
        key: key.0.to_be_bytes().to_vec().into(),
        bytes: body.into(),
        principal: Default::default(),
    })
}

pub fn from_proto<'a>(document: &'a log::Document, scratch: &'a mut Scratch) -> Result<Request<'a>, Malformed> {
    let log::Document {
        kind,
        partner,
        channel,
        key,
        bytes,
        // The sale reads this audit principal when it applies the request.
        principal: _,
    } = document;
    let key: [u8; 16] = key.as_ref().try_into().map_err(|_| Malformed)?;
    let header = Header {
        kind: u8::try_from(*kind).ok().and_then(CommandKind::from_number).ok_or(Malformed)?,
        // A document needs no later log level than its kind does.
        body_level: 0,
        partner: PartnerId(*partner),
        channel: ChannelId(u16::try_from(*channel).map_err(|_| Malformed)?),
        key: IdempotencyKey(u128::from_be_bytes(key)),
    };
    read(header, bytes, None, scratch)
}
