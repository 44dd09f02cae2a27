//! Encodes and decodes the payments in a snapshot (`onsale.log.v1.PaymentsChapter`).
//!
//! A payment `is_open` while the provider may still collect money. If its hold has ended, `ExpiredHold` keeps the seats
//! and the price in case the money arrives late. Its `deal` is the exchange, resale or voucher purchase that it pays
//! for.

use bytes::BufMut as _;
use onsale_core::ids::{BuyerId, ChannelId, HoldId, OrderId, PartnerId};
use onsale_core::orders::{Charge, ChargeDisposition, ExpiredHold, Payment, Stage};
use onsale_core::price::ShortString;
use onsale_core::stored::Stored;

use super::{put_runs, runs};
use crate::codec::FieldReader;
use crate::codec::command::options::{put_word, word};
use crate::codec::command::{flag, money, put_money, put_reference, reference};
use crate::codec::prices::{price, put_price};

pub(super) fn put_payment(payment: &Payment, out: &mut Vec<u8>) {
    let Payment {
        order,
        hold,
        buyer,
        partner,
        channel,
        provider,
        money,
        asked_at_ms: started_at_ms,
        stage,
        is_open,
        lapsed,
        charges,
        deal,
        details,
    } = payment;
    for id in [order.0, hold.0, buyer.0] {
        out.put_u128(id);
    }
    out.put_u32_le(partner.0);
    out.put_u16_le(channel.0);
    put_word(provider, out);
    put_money(money, out);
    out.put_u64_le(*started_at_ms);
    put_tag(*stage as u8, deal.as_deref(), out);
    put_tag(u8::from(*is_open), details.as_deref(), out);
    out.push(u8::from(lapsed.is_some()));
    if let Some(lapsed) = lapsed {
        let ExpiredHold { seats, price } = lapsed.as_ref();
        put_runs(seats, out);
        put_price(order.0, price, out);
    }
    out.push(charges.len() as u8);
    for charge in charges {
        let Charge {
            elsewhere: other_provider,
            reference,
            money,
            disposition,
            next_refund_number: failed_refunds,
            history: extension,
        } = charge;
        put_word(other_provider.as_deref().unwrap_or(&ShortString::default()), out);
        put_reference(reference, out);
        put_money(money, out);
        put_tag(*disposition as u8, extension.as_deref(), out);
        out.put_u16_le(*failed_refunds);
    }
}

pub(super) fn payment(fields: &mut FieldReader<'_>) -> Option<Payment> {
    let order = OrderId(fields.id()?);
    let (mut deal, mut details) = (None, None);
    Some(Payment {
        order,
        hold: HoldId(fields.id()?),
        buyer: BuyerId(fields.id()?),
        partner: PartnerId(fields.u32()?),
        channel: ChannelId(fields.u16()?),
        provider: word(fields)?,
        money: money(fields)?,
        asked_at_ms: fields.u64()?,
        stage: match read_tag(fields, &mut deal)? {
            1 => Stage::Awaiting,
            2 => Stage::Paid,
            3 => Stage::Over,
            4 => Stage::Unknown,
            _ => return None,
        },
        deal,
        is_open: read_tag(fields, &mut details).filter(|byte| *byte < 2)? == 1,
        details,
        lapsed: if flag(fields)? {
            let seats = runs(fields)?;
            let (id, price) = price(fields)?;
            // The stored price must belong to this order.
            if id != order.0 {
                return None;
            }
            Some(Box::new(ExpiredHold { seats, price }))
        } else {
            None
        },
        charges: {
            let count = fields.u8()?;
            (0..count).map(|_| charge(fields)).collect::<Option<_>>()?
        },
    })
}

fn charge(fields: &mut FieldReader<'_>) -> Option<Charge> {
    let mut extension = None;
    Some(Charge {
        elsewhere: Some(word(fields)?).filter(|provider| !provider.is_empty()).map(Box::new),
        reference: reference(fields)?,
        money: money(fields)?,
        disposition: match read_tag(fields, &mut extension)? {
            1 => ChargeDisposition::Pays,
            2 => ChargeDisposition::Owed,
            3 => ChargeDisposition::Refunded,
            4 => ChargeDisposition::Unmatched,
            _ => return None,
        },
        history: extension,
        next_refund_number: fields.u16()?,
    })
}

/// Set in a tag byte if an optional, rarely present value follows it.
const HAS_EXTENSION: u8 = 0x80;

fn put_tag(byte: u8, extension: Option<&impl Stored>, out: &mut Vec<u8>) {
    out.push(extension.map_or(byte, |_| byte | HAS_EXTENSION));
    extension.inspect(|extension| extension.put(out));
}

fn read_tag<T: Stored>(fields: &mut FieldReader<'_>, extension: &mut Option<Box<T>>) -> Option<u8> {
    let byte = fields.u8()?;
    if byte & HAS_EXTENSION != 0 {
        *extension = Some(Box::new(T::take(&mut fields.0)?));
    }
    Some(byte & !HAS_EXTENSION)
}
