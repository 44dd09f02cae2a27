//! Finds the access policy of the operation that a request has matched.

use actix_web::HttpRequest;
use actix_web::http::Method;
use onsale_api::operation::Policy;

pub(crate) struct Policies(pub Vec<(Method, Option<Policy>)>);

/// Returns the policy of the operation that a request matched, if it needs a key.
pub(crate) fn policy_of(request: &HttpRequest) -> Option<Policy> {
    let Policies(policies) = request.app_data()?;
    policies.iter().find(|(method, _)| method == request.method())?.1
}

/// Returns the `Allow` header for the request's path, if an operation has that path.
pub(crate) fn allowed_methods(request: &HttpRequest) -> Option<String> {
    let Policies(policies) = request.app_data()?;
    Some(Vec::from_iter(policies.iter().map(|(method, _)| method.as_str())).join(", "))
}
