//! Keeps the metadata and the authenticated caller of a request, so that further requests can be made on its behalf.

use tonic::metadata::MetadataMap;
use tonic::{Extensions, Request};

pub(crate) struct Call {
    metadata: MetadataMap,
    extensions: Extensions,
}

impl Call {
    pub fn new<T>(request: &Request<T>) -> Call {
        Call {
            metadata: request.metadata().clone(),
            extensions: request.extensions().clone(),
        }
    }

    pub fn new_request<T>(&self, message: T) -> Request<T> {
        Request::from_parts(self.metadata.clone(), self.extensions.clone(), message)
    }
}
