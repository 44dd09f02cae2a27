//! The standard names of routes that were released under other names.
//!
//! A node translates a standard path before it routes the request. Permissions, audit records, metric labels and other
//! nodes, which may run an older version, therefore see only the released path.

/// The released and the standard pattern of each route. Both have their parameters in the same positions.
#[rustfmt::skip] // A table.
pub const ROUTES: [(&str, &str); 13] = [
    ("/payments/{provider}/news", "/payments/{provider}/webhook"),
    ("/v1/audit/groups/{group_id}/seals", "/v1/audit/groups/{group_id}/tree-heads"),
    ("/v1/events/{event_id}/books", "/v1/events/{event_id}/ledger"),
    ("/v1/events/{event_id}/books/close", "/v1/events/{event_id}/ledger/close"),
    ("/v1/events/{event_id}/books/movements", "/v1/events/{event_id}/ledger/movements"),
    ("/v1/events/{event_id}/books/postings", "/v1/events/{event_id}/ledger/postings"),
    ("/v1/events/{event_id}/books/settlement", "/v1/events/{event_id}/ledger/settlement"),
    ("/v1/events/{event_id}/books/transfers", "/v1/events/{event_id}/ledger/transfers"),
    ("/v1/events/{event_id}/gate/kit", "/v1/events/{event_id}/gate/bundle"),
    ("/v1/events/{event_id}/orders/{order_id}/take-back", "/v1/events/{event_id}/orders/{order_id}/refund"),
    ("/v1/events/{event_id}/post", "/v1/events/{event_id}/notifications"),
    ("/v1/events/{event_id}/post/{destination}/rewind", "/v1/events/{event_id}/notifications/{destination}/redeliver"),
    ("/v1/releases", "/v1/feature-flags"),
];

/// Returns the standard pattern of a released pattern, if it has one.
pub fn standard_route(pattern: &str) -> Option<&'static str> {
    let route = ROUTES.iter().find(|(released, _)| *released == pattern);
    route.map(|(_, standard)| *standard)
}

/// Translates a request's path, if it matches a standard pattern.
pub fn released_path(path: &str) -> Option<String> {
    let matches = |pattern: &str| {
        // This runs for every request. No pattern ends with a parameter, so its last bytes rule out most paths.
        if !path.ends_with(&pattern[pattern.len() - 4..]) {
            return false;
        }
        let mut segments = pattern.split('/').zip(path.split('/'));
        segments.all(|(expected, actual)| expected == actual || expected.starts_with('{'))
            && pattern.split('/').count() == path.split('/').count()
    };
    let (released, _) = ROUTES.into_iter().find(|(_, standard)| matches(standard))?;
    let pairs = released.split('/').zip(path.split('/'));
    let segments = pairs.map(|(name, value)| if name.starts_with('{') { value } else { name });
    Some(segments.collect::<Vec<_>>().join("/"))
}

/// Returns whether an audit record's route, such as `PUT /v1/releases`, contains `part` under either of its names.
pub fn route_contains(route: &str, part: &str) -> bool {
    let (method, pattern) = route.split_once(' ').unwrap_or_default();
    route.contains(part)
        || standard_route(pattern).is_some_and(|path| format!("{method} {path}").contains(part))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parameters_and_similar_paths_are_not_translated() {
        let path = released_path("/v1/events/7/notifications/ledger/redeliver");
        assert_eq!(path.as_deref(), Some("/v1/events/7/post/ledger/rewind"));
        for path in [
            "",
            "/v1/events/7",
            "/v1/events/7/ledger/",
            "/v1/events/7/payments/1/refund",
            "/v1/keys/ledger",
        ] {
            assert_eq!(released_path(path), None, "{path}");
        }
    }

    #[test]
    fn audit_routes_match_under_both_names() {
        assert!(route_contains("PUT /v1/releases", "/releases"));
        assert!(route_contains("PUT /v1/releases", "PUT /v1/feature"));
        assert!(!route_contains("PUT /v1/releases", "GET /v1/feature"));
    }
}
