//! The former paths of renamed routes. Stored audit records contain them, and a node of release 0.4 uses them when it
//! calls another node. Clients cannot use them.

/// The former and the current pattern of each route. Both have their parameters in the same positions.
#[rustfmt::skip] // A table.
pub const ROUTES: [(&str, &str); 12] = [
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

/// Returns the current form of a former path or pattern, or `None` if it is not a former one.
pub fn current_path(path: &str) -> Option<String> {
    let matches = |pattern: &str| {
        // No pattern ends with a parameter, so its last bytes rule out most paths.
        if !path.ends_with(&pattern[pattern.len() - 4..]) {
            return false;
        }
        let mut segments = pattern.split('/').zip(path.split('/'));
        segments.all(|(expected, actual)| expected == actual || expected.starts_with('{'))
            && pattern.split('/').count() == path.split('/').count()
    };
    let (_, current) = ROUTES.into_iter().find(|(former, _)| matches(former))?;
    let pairs = current.split('/').zip(path.split('/'));
    let segments = pairs.map(|(name, value)| if name.starts_with('{') { value } else { name });
    Some(segments.collect::<Vec<_>>().join("/"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parameters_and_similar_paths_are_not_translated() {
        let path = current_path("/v1/events/7/post/books/rewind");
        assert_eq!(path.as_deref(), Some("/v1/events/7/notifications/books/redeliver"));
        for path in ["", "/v1/events/7", "/v1/events/7/books/", "/v1/events/7/payments/1/take-back", "/v1/keys/books"] {
            assert_eq!(current_path(path), None, "{path}");
        }
    }
}
