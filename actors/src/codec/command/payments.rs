//! Encodes and decodes the bodies of the commands for provider payments.
//!
//! A charge's `is_open` says whether the provider may still collect more. A refund has an attempt `number`, and
//! `is_done` if that attempt succeeded.

use bytes::BufMut as _;
use onsale_core::ids::{HoldId, OrderId};
use onsale_core::orders::{ChargeName, Money};
use onsale_core::payment_reference::PaymentReference;
use onsale_domain::command::{Command, CommandKind};

use super::options::{put_word, word};
use crate::codec::FieldReader;

pub(super) fn encode(command: &Command<'_>, out: &mut Vec<u8>) {
    match command {
        Command::StartPayment { hold, order, provider } => {
            out.put_u128(hold.0);
            out.put_u128(order.0);
            put_word(provider, out);
        }
        Command::RecordCharge { order, charge, money, is_open } => {
            out.put_u128(order.0);
            put_money(money, out);
            out.push(u8::from(*is_open));
            put_charge(charge, out);
        }
        Command::RecordRefund { order, charge, number, is_done } => {
            out.put_u128(order.0);
            out.put_u16_le(*number);
            out.push(u8::from(*is_done));
            put_charge(charge, out);
        }
        Command::ClosePayment { order, provider } => {
            out.put_u128(order.0);
            put_word(provider, out);
        }
        Command::RefundCharge { order, reference } => {
            out.put_u128(order.0);
            put_reference(reference, out);
        }
        // The parent module encodes all other commands.
        _ => {}
    }
}

pub(super) fn decode(kind: CommandKind, fields: &mut FieldReader<'_>) -> Option<Command<'static>> {
    Some(match kind {
        CommandKind::StartPayment => {
            Command::StartPayment { hold: HoldId(fields.id()?), order: OrderId(fields.id()?), provider: word(fields)? }
        }
        CommandKind::RecordCharge => Command::RecordCharge {
            order: OrderId(fields.id()?),
            money: money(fields)?,
            is_open: flag(fields)?,
            charge: read_charge(fields)?,
        },
        CommandKind::RecordRefund => Command::RecordRefund {
            order: OrderId(fields.id()?),
            number: fields.u16()?,
            is_done: flag(fields)?,
            charge: read_charge(fields)?,
        },
        CommandKind::ClosePayment => Command::ClosePayment { order: OrderId(fields.id()?), provider: word(fields)? },
        CommandKind::RefundCharge => {
            Command::RefundCharge { order: OrderId(fields.id()?), reference: reference(fields)? }
        }
        _ => return None,
    })
}

fn put_charge(name: &ChargeName, out: &mut Vec<u8>) {
    let ChargeName { provider, reference } = name;
    put_word(provider, out);
    put_reference(reference, out);
}

fn read_charge(fields: &mut FieldReader<'_>) -> Option<Box<ChargeName>> {
    Some(Box::new(ChargeName { provider: word(fields)?, reference: reference(fields)? }))
}

pub(in crate::codec) fn flag(fields: &mut FieldReader<'_>) -> Option<bool> {
    match fields.u8()? {
        0 => Some(false),
        1 => Some(true),
        _ => None,
    }
}

pub(in crate::codec) fn put_money(Money { currency, amount }: &Money, out: &mut Vec<u8>) {
    out.extend_from_slice(currency);
    out.put_i64_le(*amount);
}

pub(in crate::codec) fn money(fields: &mut FieldReader<'_>) -> Option<Money> {
    Some(Money { currency: fields.array()?, amount: fields.u64()? as i64 })
}

pub(in crate::codec) fn put_reference(reference: &PaymentReference, out: &mut Vec<u8>) {
    let bytes = reference.as_bytes();
    out.push(bytes.len() as u8);
    out.extend_from_slice(bytes);
}

pub(in crate::codec) fn reference(fields: &mut FieldReader<'_>) -> Option<PaymentReference> {
    let len = usize::from(fields.u8()?);
    PaymentReference::new(fields.take(len)?)
}
