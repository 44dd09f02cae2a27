//! The query string of the searches for orders and holds.

use onsale_core::ids::SaleId;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{parse_partner_key, parse_unix_ms};
use crate::call::Search;
use crate::problem::Problem;

#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SearchQuery {
    pub event: Option<u64>,
    pub partner: Option<u32>,
    pub buyer: Option<String>,
    pub state: Option<String>,
    pub from: Option<String>,
    pub to: Option<String>,
    pub page: Option<String>,
    pub page_size: Option<usize>,
}

impl SearchQuery {
    /// Validates the query. `states` lists the valid states, which differ between orders and holds.
    pub fn into_search(self, states: &[&str]) -> Result<Search, Problem> {
        if let Some(state) = &self.state
            && !states.contains(&state.as_str())
        {
            return Err(Problem::bad_request(format!("state: must be one of {}, not {state:?}", states.join(", "))));
        }
        let page_size = super::page_size(self.page_size)?;
        let buyer = self.buyer.map(|text| parse_partner_key("buyer", &text));
        Ok(Search {
            event: self.event.map(SaleId),
            partner: self.partner,
            buyer: buyer.transpose()?,
            state: self.state,
            from_ms: self.from.map(|text| parse_unix_ms("from", &text)).transpose()?,
            to_ms: self.to.map(|text| parse_unix_ms("to", &text)).transpose()?,
            page: self.page,
            page_size,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn query_sets_every_filter() {
        let query = "partner=3&buyer=00000000-0000-0000-0000-0000000000ff&state=paid&event=100\
                     &from=1970-01-02&to=1970-01-03&page=x";
        let query = actix_web::web::Query::<SearchQuery>::from_query(query).unwrap();
        let search = query.into_inner().into_search(&["paid"]).unwrap();
        let expected = Search {
            event: Some(SaleId(100)),
            partner: Some(3),
            buyer: Some(0xff),
            state: Some("paid".into()),
            from_ms: Some(86_400_000),
            to_ms: Some(172_800_000),
            page: Some("x".into()),
            page_size: crate::requests::DEFAULT_PAGE_SIZE,
        };
        assert_eq!(search, expected);
    }

    #[test]
    fn buyer_key_is_accepted_as_text_or_uuid() {
        let key = |text| parse_partner_key("buyer", text).map(crate::text::key_text).ok();
        assert_eq!(key("1001"), Some(Some("1001".into())));
        assert_eq!(key("31303031-0000-0000-0000-000000000000"), key("1001"));
        assert_eq!(key("a key of 16 byte"), Some(Some("a key of 16 byte".into())));
        assert_eq!(key("a key of 17 bytes"), Some(None));
        assert_eq!(key(""), None);
        assert_eq!(key(" 1001\t"), key("1001"));
        // A key with a trailing space, or one that is not text, is shown only as a UUID.
        assert_eq!(key("31303031-2000-0000-0000-000000000000"), Some(None));
        assert_eq!(key("00000000-0000-0000-0000-0000000000ff"), Some(None));
    }
}
