//! Keeps the metadata and the authenticated caller of a request, so that further requests can be made on its behalf.

use onsale_core::orders::Payment;
use onsale_domain::holds::buyer_limits::BuyerCheck;
use onsale_proto::channel::v1 as pb;
use tonic::metadata::MetadataMap;
use tonic::{Extensions, Request};

/// A request without its message. Code that takes this is compiled once, not for each type of message.
pub(crate) trait RequestHead: Sync {
    fn metadata(&self) -> &MetadataMap;
    fn extensions(&self) -> &Extensions;
}

impl<T: Sync> RequestHead for Request<T> {
    fn metadata(&self) -> &MetadataMap {
        Request::metadata(self)
    }

    fn extensions(&self) -> &Extensions {
        Request::extensions(self)
    }
}

pub(crate) struct Call {
    metadata: MetadataMap,
    extensions: Extensions,
    /// Set if the limits per buyer apply to the contact of this call's purchase.
    pub buyer_check: Option<BuyerCheck>,
    pub is_transfer: bool,
}

impl Call {
    pub fn new(request: &dyn RequestHead) -> Call {
        Call {
            metadata: request.metadata().clone(),
            extensions: request.extensions().clone(),
            buyer_check: None,
            is_transfer: false,
        }
    }

    /// Notes how a purchase's buyer is to be checked against the limits per buyer, and whether it is a bank transfer.
    pub(crate) fn checking(self, contact: Option<&pb::Contact>, provider: &str) -> Call {
        let buyer_check = contact.and_then(|contact| match contact.buyer_check() {
            pb::BuyerCheck::Unspecified => None,
            pb::BuyerCheck::Unverified => Some(BuyerCheck::Unverified),
            pb::BuyerCheck::Verified => Some(BuyerCheck::Verified),
            pb::BuyerCheck::ReplaceUnpaid => Some(BuyerCheck::ReplaceUnpaid),
        });
        Call { buyer_check, is_transfer: provider == Payment::BANK_TRANSFER, ..self }
    }

    pub(crate) fn new_request<T>(&self, message: T) -> Request<T> {
        Request::from_parts(self.metadata.clone(), self.extensions.clone(), message)
    }
}
