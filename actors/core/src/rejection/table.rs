//! The `rejections!` macro, which generates the `Rejection` enum from a table, and the types of the table's columns.

use super::{PassFault, Phase};
use crate::ids::SeatRef;

/// The kind of a rejection. gRPC and HTTP have one status for each.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Class {
    /// The request is invalid.
    Unusable,
    /// The request's idempotency key has expired.
    Outdated,
    /// The resource was not found.
    Unknown,
    /// The caller lacks permission.
    Forbidden,
    /// The ID that the caller chose is already in use.
    Taken,
    /// The request conflicts with the current state.
    Conflict,
    /// A quota or capacity is exhausted.
    UsedUp,
    /// An internal error occurred.
    Fault,
}

/// Whether and how the caller should retry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Retry {
    Never,
    Later,
    WithOtherSeats,
}

/// One row of the table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RejectionInfo {
    /// The same as in `onsale.channel.v1.RejectionReason`.
    pub number: u16,
    pub class: Class,
    /// The default advice. `Rejection::retry` also considers the rejection's details.
    pub retry: Retry,
    /// The human-readable message.
    pub sentence: &'static str,
}

/// The value of one detail of a rejection, such as the seat that is taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DetailValue {
    Number(u64),
    Seat(SeatRef),
    Phase(Phase),
    Pass(PassFault),
}

macro_rules! impl_from_for_detail {
    ($( $kind:ident of $type:ty ),*) => {
        $(
            impl From<$type> for DetailValue {
                fn from(detail: $type) -> DetailValue {
                    DetailValue::$kind(detail.into())
                }
            }
        )*
    };
}

impl_from_for_detail!(Number of u16, Number of u32, Number of u64, Seat of SeatRef, Phase of Phase, Pass of PassFault);

/// Each row reads `number Name { detail: Type => slot } Class Retry "message";`. The details are optional, and `slot`
/// says where one is stored in `Packed`, the compact encoding of a rejection.
macro_rules! rejections {
    ($(
        $(#[$doc:meta])*
        $number:literal $name:ident $({ $( $detail:ident: $type:ty => $slot:ident ),* })?
        $class:ident $retry:ident $sentence:literal;
    )*) => {
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Rejection {
            $( $(#[$doc])* $name $({ $( $detail: $type ),* })?, )*
        }

        impl Rejection {
            /// The numbers of all rejections, which are consecutive from 1.
            pub const NUMBERS: &[u16] = &[ $( $number, )* ];

            /// Returns the rejection's row of the table.
            #[inline]
            pub const fn about(self) -> RejectionInfo {
                match self {
                    $( Rejection::$name { .. } => RejectionInfo {
                        number: $number,
                        class: Class::$class,
                        retry: Retry::$retry,
                        sentence: $sentence,
                    }, )*
                }
            }

            /// Returns the rejection's details with their field names.
            pub fn facts(self) -> Vec<(&'static str, DetailValue)> {
                match self {
                    $( Rejection::$name $({ $( $detail ),* })? => {
                        vec![ $( $( (stringify!($detail), $detail.into()) ),* )? ]
                    } )*
                }
            }

            pub fn pack(self) -> Packed {
                let mut packed = Packed {
                    reason: self.about().number,
                    ..Packed::default()
                };
                match self {
                    $( Rejection::$name $({ $( $detail ),* })? => {
                        $( $( packed::$slot::put(&mut packed, $detail); )* )?
                    } )*
                }
                packed
            }

            /// Returns `None` if `packed` is not a valid rejection.
            pub fn unpack(packed: Packed) -> Option<Rejection> {
                Some(match packed.reason {
                    $( $number => Rejection::$name $({
                        $( $detail: packed::$slot::get(&packed)? ),*
                    })?, )*
                    _ => return None,
                })
            }
        }
    };
}
