//! The types of path parameters.

use onsale_core::ids::{HoldId, OrderId, SaleId};
use onsale_units::url::percent_encode;

use crate::problem::Problem;
use crate::requests;
use crate::text::id_text;

pub trait PathParameter: Sized {
    /// Parses the segment of the parameter `name`.
    fn parse(name: &str, segment: &str) -> Result<Self, Problem>;

    fn to_segment(&self) -> String;
}

/// A UUID that has no type of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Id(pub u128);

/// A ticket's zero-based index in its order. The path counts from 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TicketIndex(pub u16);

macro_rules! numbers {
    ($($number:ty),+) => { $(
        impl PathParameter for $number {
            fn parse(name: &str, segment: &str) -> Result<Self, Problem> {
                segment.parse().map_err(|_| Problem::bad_request(format!("{name}: {segment:?} is not a number")))
            }

            fn to_segment(&self) -> String {
                self.to_string()
            }
        }
    )+ };
}

numbers!(u16, u32, u64, SaleId);

macro_rules! uuids {
    ($($id:ident),+) => { $(
        impl PathParameter for $id {
            fn parse(name: &str, segment: &str) -> Result<Self, Problem> {
                requests::id(name, segment).map($id)
            }

            fn to_segment(&self) -> String {
                id_text(self.0)
            }
        }
    )+ };
}

uuids!(Id, HoldId, OrderId);

impl PathParameter for TicketIndex {
    fn parse(name: &str, segment: &str) -> Result<Self, Problem> {
        let index = u16::parse(name, segment)?.checked_sub(1).map(TicketIndex);
        index.ok_or_else(|| Problem::bad_request(onsale_units::message!("input.one").prefixed(name)))
    }

    fn to_segment(&self) -> String {
        (u32::from(self.0) + 1).to_string()
    }
}

impl PathParameter for String {
    fn parse(_: &str, segment: &str) -> Result<Self, Problem> {
        Ok(segment.to_owned())
    }

    fn to_segment(&self) -> String {
        percent_encode(self).to_string()
    }
}
