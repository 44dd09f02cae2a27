//! The reasons for rejecting a change to the cluster map. Every replica reaches the same result.

use onsale_log::peer::v1 as pb;

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MapRejection {
    #[error("the change is empty, or this version does not support it")]
    Empty,
    #[error("a value is missing or out of range")]
    BadValue,
    #[error("no such node")]
    UnknownNode,
    #[error("the node still has replicas: drain it and wait until they have moved")]
    NodeInUse,
    #[error("no such group")]
    UnknownGroup,
    /// A compare-and-swap has failed. This also applies to sale assignments and feature flags.
    #[error("the replica placement changed after this change was planned: try again")]
    EpochMoved,
    #[error("a group needs distinct nodes that are eligible to hold replicas")]
    BadPlacement,
    #[error("the sale already exists with different properties")]
    SaleExists,
    #[error("no such sale")]
    UnknownSale,
    #[error("a sale cannot return to this state")]
    BadSaleState,
    #[error("no such partner")]
    UnknownPartner,
    #[error("no such key")]
    UnknownKey,
    #[error("the key already exists with different properties")]
    KeyExists,
    #[error("the list of payments for unknown events is full: refund some of them first")]
    TooManyStrays,
    #[error("too many invitations are unused: use them or wait until they expire")]
    TooManyInvitations,
    #[error("no such invitation: it has been used or has expired")]
    UnknownInvitation,
    #[error("no such upload: see `onsale ctl uploads list`")]
    UnknownUpload,
    #[error("the upload is the organiser's logo or an event's picture: change the profile or listing first")]
    UploadInUse,
    #[error("the quota for uploads is used up: delete some first, or ask an operator to raise it")]
    UploadQuotaExceeded,
    #[error("somebody saved or deleted this hall after you opened it: save yours as a copy, or reload it")]
    HallChanged,
    #[error(
        "halls are limited to 16 MiB for an organiser and 64 MiB for the cluster: delete a hall or a background picture"
    )]
    HallQuotaExceeded,
    #[error("a till with this name is already open: use it, close it, or choose another name")]
    TillAlreadyOpen,
    #[error("this till has been closed: open a new one")]
    TillClosed,
    #[error("an organiser can have 200 open tills, each with 100 cash movements and joins: close a till first")]
    TillLimitReached,
    #[error("the change does not fit into a log entry: increase log.segment_mib to 8 or more on every node")]
    TooLarge,
    #[error("the payment account was changed by someone else: reload it and try again")]
    PaymentAccountChanged,
    #[error("the platform still has connected accounts: remove them first")]
    PaymentPlatformInUse,
    #[error("an organiser can have 20 payment accounts: remove one first")]
    TooManyPaymentAccounts,
}

/// Converts to and from the protobuf enum, whose variants have the same names.
macro_rules! convert {
    ($($variant:ident,)*) => {
        impl From<MapRejection> for pb::MapRejection {
            fn from(rejection: MapRejection) -> Self {
                match rejection {
                    $(MapRejection::$variant => Self::$variant,)*
                }
            }
        }

        impl From<pb::MapRejection> for MapRejection {
            fn from(rejection: pb::MapRejection) -> Self {
                match rejection {
                    // A newer peer gave a reason that this version does not know.
                    pb::MapRejection::Unspecified => Self::Empty,
                    $(pb::MapRejection::$variant => Self::$variant,)*
                }
            }
        }
    };
}

convert! {
    Empty, BadValue, TooLarge,
    UnknownNode, NodeInUse, UnknownGroup, EpochMoved, BadPlacement,
    SaleExists, UnknownSale, BadSaleState,
    UnknownPartner, UnknownKey, KeyExists,
    TooManyInvitations, UnknownInvitation,
    UnknownUpload, UploadInUse, UploadQuotaExceeded, HallChanged, HallQuotaExceeded,
    TillAlreadyOpen, TillClosed, TillLimitReached,
    TooManyStrays, PaymentAccountChanged, PaymentPlatformInUse, TooManyPaymentAccounts,
}
