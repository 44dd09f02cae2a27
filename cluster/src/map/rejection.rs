//! Why a change of the map is refused: the same on every replica.

use proto::cluster::v1 as pb;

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
    #[error(
        "the upload is the organiser's logo or an event's picture: change the profile or listing first"
    )]
    UploadInUse,
    #[error(
        "uploads are limited to 32 MiB for an organiser and 128 MiB for the cluster: delete some first"
    )]
    UploadQuotaExceeded,
    #[error(
        "somebody saved or deleted this hall after you opened it: save yours as a copy, or reload it"
    )]
    HallChanged,
    #[error(
        "halls are limited to 16 MiB for an organiser and 64 MiB for the cluster: delete a hall or a background picture"
    )]
    HallQuotaExceeded,
    #[error("a till with this name is already open: use it, close it, or choose another name")]
    TillAlreadyOpen,
    #[error("this till has been closed: open a new one")]
    TillClosed,
    #[error(
        "an organiser can have 200 open tills, each with 100 cash movements and joins: close a till first"
    )]
    TillLimitReached,
    #[error(
        "the change does not fit into a log entry: increase log.segment_mib to 8 or more on every node"
    )]
    TooLarge,
    #[error("the payment account was changed by someone else: reload it and try again")]
    PaymentAccountChanged,
    #[error("the platform still has connected accounts: remove them first")]
    PaymentPlatformInUse,
    #[error("an organiser can have 20 payment accounts: remove one first")]
    TooManyPaymentAccounts,
}

impl From<MapRejection> for pb::MapRejection {
    fn from(rejection: MapRejection) -> Self {
        match rejection {
            MapRejection::Empty => pb::MapRejection::Empty,
            MapRejection::BadValue => pb::MapRejection::BadValue,
            MapRejection::UnknownNode => pb::MapRejection::UnknownNode,
            MapRejection::NodeInUse => pb::MapRejection::NodeInUse,
            MapRejection::UnknownGroup => pb::MapRejection::UnknownGroup,
            MapRejection::EpochMoved => pb::MapRejection::EpochMoved,
            MapRejection::BadPlacement => pb::MapRejection::BadPlacement,
            MapRejection::SaleExists => pb::MapRejection::SaleExists,
            MapRejection::UnknownSale => pb::MapRejection::UnknownSale,
            MapRejection::BadSaleState => pb::MapRejection::BadSaleState,
            MapRejection::UnknownPartner => pb::MapRejection::UnknownPartner,
            MapRejection::UnknownKey => pb::MapRejection::UnknownKey,
            MapRejection::KeyExists => pb::MapRejection::KeyExists,
            MapRejection::TooManyStrays => pb::MapRejection::TooManyStrays,
            MapRejection::TooManyInvitations => pb::MapRejection::TooManyInvitations,
            MapRejection::UnknownInvitation => pb::MapRejection::UnknownInvitation,
            MapRejection::UnknownUpload => pb::MapRejection::UnknownUpload,
            MapRejection::UploadInUse => pb::MapRejection::UploadInUse,
            MapRejection::UploadQuotaExceeded => pb::MapRejection::UploadQuotaExceeded,
            MapRejection::HallChanged => pb::MapRejection::HallChanged,
            MapRejection::HallQuotaExceeded => pb::MapRejection::HallQuotaExceeded,
            MapRejection::TillAlreadyOpen => pb::MapRejection::TillAlreadyOpen,
            MapRejection::TillClosed => pb::MapRejection::TillClosed,
            MapRejection::TillLimitReached => pb::MapRejection::TillLimitReached,
            MapRejection::TooLarge => pb::MapRejection::TooLarge,
            MapRejection::PaymentAccountChanged => pb::MapRejection::PaymentAccountChanged,
            MapRejection::PaymentPlatformInUse => pb::MapRejection::PaymentPlatformInUse,
            MapRejection::TooManyPaymentAccounts => pb::MapRejection::TooManyPaymentAccounts,
        }
    }
}

impl From<pb::MapRejection> for MapRejection {
    fn from(rejection: pb::MapRejection) -> Self {
        match rejection {
            // A newer peer's reason: known to be a rejection, not which.
            pb::MapRejection::Unspecified | pb::MapRejection::Empty => MapRejection::Empty,
            pb::MapRejection::BadValue => MapRejection::BadValue,
            pb::MapRejection::UnknownNode => MapRejection::UnknownNode,
            pb::MapRejection::NodeInUse => MapRejection::NodeInUse,
            pb::MapRejection::UnknownGroup => MapRejection::UnknownGroup,
            pb::MapRejection::EpochMoved => MapRejection::EpochMoved,
            pb::MapRejection::BadPlacement => MapRejection::BadPlacement,
            pb::MapRejection::SaleExists => MapRejection::SaleExists,
            pb::MapRejection::UnknownSale => MapRejection::UnknownSale,
            pb::MapRejection::BadSaleState => MapRejection::BadSaleState,
            pb::MapRejection::UnknownPartner => MapRejection::UnknownPartner,
            pb::MapRejection::UnknownKey => MapRejection::UnknownKey,
            pb::MapRejection::KeyExists => MapRejection::KeyExists,
            pb::MapRejection::TooManyStrays => MapRejection::TooManyStrays,
            pb::MapRejection::TooManyInvitations => MapRejection::TooManyInvitations,
            pb::MapRejection::UnknownInvitation => MapRejection::UnknownInvitation,
            pb::MapRejection::UnknownUpload => MapRejection::UnknownUpload,
            pb::MapRejection::UploadInUse => MapRejection::UploadInUse,
            pb::MapRejection::UploadQuotaExceeded => MapRejection::UploadQuotaExceeded,
            pb::MapRejection::HallChanged => MapRejection::HallChanged,
            pb::MapRejection::HallQuotaExceeded => MapRejection::HallQuotaExceeded,
            pb::MapRejection::TillAlreadyOpen => MapRejection::TillAlreadyOpen,
            pb::MapRejection::TillClosed => MapRejection::TillClosed,
            pb::MapRejection::TillLimitReached => MapRejection::TillLimitReached,
            pb::MapRejection::TooLarge => MapRejection::TooLarge,
            pb::MapRejection::PaymentAccountChanged => MapRejection::PaymentAccountChanged,
            pb::MapRejection::PaymentPlatformInUse => MapRejection::PaymentPlatformInUse,
            pb::MapRejection::TooManyPaymentAccounts => MapRejection::TooManyPaymentAccounts,
        }
    }
}
