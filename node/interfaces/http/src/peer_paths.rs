//! Translates the paths of requests from other nodes during a rolling upgrade. A node of release 0.4 forwards a renamed
//! route under its former path, even if its client called the current one.

use actix_web::dev::ServiceRequest;
use actix_web::http::Uri;
use onsale_api::former_routes::current_path;
use onsale_engine::forward::HOP_HEADER;

/// Gives a forwarded request its current path. Must run before the request is routed or cloned.
pub(crate) fn translate(request: &mut ServiceRequest) {
    if !request.headers().contains_key(HOP_HEADER) {
        return;
    }
    let Some(mut target) = current_path(request.path()) else {
        return;
    };
    if let Some(query) = request.uri().query() {
        target = format!("{target}?{query}");
    }
    // Parsing fails only if the URI has become too long. The request then keeps its path, which matches no route.
    if let Ok(uri) = target.parse::<Uri>() {
        request.match_info_mut().get_mut().update(&uri);
        request.head_mut().uri = uri;
    }
}

#[cfg(test)]
mod tests {
    use actix_web::test::TestRequest;
    use onsale_api::former_routes::ROUTES;

    use super::*;

    #[test]
    fn former_paths_lead_to_routes_without_shadowing_any() {
        let paths = Vec::from_iter(onsale_api::operations::all().map(|operation| operation.path));
        for (former, current) in ROUTES {
            assert_eq!(current_path(former).as_deref(), Some(current));
            assert!(paths.contains(&current), "{current}");
        }
        for path in paths {
            assert_eq!(current_path(path), None);
        }
    }

    #[test]
    fn only_forwarded_requests_are_translated() {
        let former = "/v1/events/7/books/settlement?from=2020-01-01";
        let translated = |request: TestRequest| {
            let mut request = request.uri(former).to_srv_request();
            translate(&mut request);
            request.uri().to_string()
        };
        assert_eq!(translated(TestRequest::get()), former);
        assert_eq!(
            translated(TestRequest::get().insert_header((HOP_HEADER, "1"))),
            "/v1/events/7/ledger/settlement?from=2020-01-01"
        );
    }
}
