//! The query for searching the event catalogue, and the validation of an event's public listing.

use onsale_core::ids::SaleId;
use onsale_log::v1::{ListedMedium, ListedName, ListedText, PutListing};
use onsale_proto::channel::v1::{EventOrder, SearchEventsRequest};
use onsale_units::message;
use prost::Message as _;
use schemars::JsonSchema;
use serde::Deserialize;

use super::{parse_time, require_text, validate_text};
use crate::listing::{DraftAccess, Listing, Medium, Text};
use crate::problem::{Problem, Reason, invalid};
use crate::sale_kind::{self, SaleKindName};
use crate::time_zone::Zone;

/// The limit exists because every node keeps all listings in its cluster map.
const LISTING_BYTES_MAX: usize = 16_000;

/// An event must match every filter that is set. Matching ignores letter case.
#[derive(Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct CatalogueQuery {
    /// Words to find in the name, organiser, venue, city, category or a text in any language. If no event matches, typing
    /// errors and one unknown word are forgiven.
    q: String,
    kind: String,
    /// Part of the venue's name or city.
    place: String,
    /// Only events that start at or after this time.
    from: Option<String>,
    /// Only events that start before this time.
    until: Option<String>,
    currency: String,
    /// Only events with an all-in price of at least this amount, such as 12.50. Requires `currency`.
    price_least: Option<String>,
    /// Only events with an all-in price of at most this amount. Requires `currency`.
    price_most: Option<String>,
    /// Only the performances of the series with this ID.
    series: u64,
    /// Only sales of this kind. Without it, only events match, except in a search by `q`.
    sale_kind: Option<SaleKindName>,
    /// Matches sales of every kind.
    all_sale_kinds: bool,
    order: CatalogueOrder,
    page: String,
    /// Events per page, up to 1,000. 0 selects the default of 100.
    page_size: u32,
}

#[derive(Clone, Copy, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum CatalogueOrder {
    #[default]
    Start,
    Price,
    Hot,
    Upcoming,
}

impl CatalogueQuery {
    pub fn into_request(self) -> Result<SearchEventsRequest, Problem> {
        let time = |field, text: &Option<String>| text.as_deref().map_or(Ok(0), |text| parse_time(field, text));
        let amount = |field: &str, text: &Option<String>| {
            let Some(text) = text else { return Ok(None) };
            let currency = onsale_prices::Currency::from_code(&self.currency);
            let currency = currency.ok_or_else(|| Problem::bad_request(message!("input.currency")))?;
            onsale_prices::amount(text, &currency)
                .map(Some)
                .map_err(|detail| Problem::bad_request(detail.prefixed(field)))
        };
        let order = match self.order {
            CatalogueOrder::Start => EventOrder::Start,
            CatalogueOrder::Price => EventOrder::Price,
            CatalogueOrder::Hot => EventOrder::Hot,
            CatalogueOrder::Upcoming => EventOrder::Upcoming,
        };
        Ok(SearchEventsRequest {
            from_ms: time("from", &self.from)?,
            until_ms: time("until", &self.until)?,
            price_least: amount("price_least", &self.price_least)?,
            price_most: amount("price_most", &self.price_most)?,
            words: self.q,
            series_id: self.series,
            sale_kinds: Vec::from_iter(self.sale_kind.map(|kind| i32::from(sale_kind::to_proto(kind.into())))),
            all_sale_kinds: self.all_sale_kinds,
            kind: self.kind,
            place: self.place,
            currency: self.currency,
            order: order.into(),
            page_size: self.page_size,
            page_token: self.page,
            ..SearchEventsRequest::default()
        })
    }
}

/// Validates a listing, and returns it in the form that the cluster map stores. `current` is the event's access
/// as a draft, or `None` if it is published.
pub fn listing(event_id: SaleId, listing: Listing, current: Option<DraftAccess>) -> Result<PutListing, Problem> {
    let draft_access = crate::defaults::draft_access(&listing, current);
    let Listing { kind, city, zone, texts, media, draft: _, draft_access: _ } = listing;
    validate_text("kind", &kind)?;
    validate_text("city", &city)?;
    let unknown = || Problem::bad_request(message!("input.zone", zone));
    let texts = texts.into_iter().map(|(tag, input)| listed_text(tag, input));
    let mut texts = texts.collect::<Result<Vec<_>, _>>()?;
    texts.sort_by(|a, b| a.language.cmp(&b.language));
    if let Some(pair) = texts.windows(2).find(|pair| pair[0].language == pair[1].language) {
        return invalid(format!("texts: {} is listed twice", pair[0].language));
    }
    let mut put = PutListing {
        sale_id: event_id.0,
        kind: kind.trim().to_lowercase(),
        city: city.trim().to_owned(),
        zone: match zone.trim() {
            "" => String::new(),
            name => Zone::find(name).ok_or_else(unknown)?.name().to_owned(),
        },
        texts,
        media: media.into_iter().map(listed_medium).collect::<Result<_, _>>()?,
        ..PutListing::default()
    };
    DraftAccess::set(&mut put, draft_access);
    if put.encoded_len() > LISTING_BYTES_MAX {
        let problem = Problem::new(Reason::TooLarge, message!("input.texts"));
        return Err(problem.with("bytes", put.encoded_len()));
    }
    Ok(put)
}

fn listed_text(tag: String, input: Text) -> Result<ListedText, Problem> {
    validate_text("texts.title", &input.title)?;
    let description = input.description.replace("\r\n", "\n");
    if description.contains(|letter: char| onsale_units::text::is_forbidden(letter) && !"\n\t".contains(letter)) {
        return invalid("texts.description: must not contain control characters other than line breaks and tabs");
    }
    for (name, translation) in &input.names {
        require_text("texts.names", name)?;
        require_text("texts.names", translation)?;
    }
    let names = input.names.into_iter().map(|(name, text)| ListedName { name, text });
    Ok(ListedText { names: names.collect(), language: language("texts", &tag)?, title: input.title, description })
}

fn listed_medium(medium: Medium) -> Result<ListedMedium, Problem> {
    validate_text("media.caption", &medium.caption)?;
    let url = medium.url.trim();
    // Shops embed the URL in HTML, so refuse other schemes and any character that could end an attribute.
    let is_web = url
        .split_once("://")
        .is_some_and(|(scheme, rest)| ["http", "https"].contains(&scheme.to_lowercase().as_str()) && !rest.is_empty());
    let upload_id = medium.upload.trim().to_ascii_lowercase();
    if !upload_id.is_empty() {
        if medium.video || !url.is_empty() {
            return invalid("media.upload: an upload is a picture, so leave out url and video");
        }
    } else if !is_web || url.contains(|letter: char| letter.is_control() || " \"<>".contains(letter)) {
        return invalid(message!("input.url", url));
    }
    let language = match medium.language.as_str() {
        "" => String::new(),
        tag => language("media.language", tag)?,
    };
    Ok(ListedMedium { url: url.to_owned(), upload_id, is_video: medium.video, language, caption: medium.caption })
}

/// Validates and normalises a language tag, such as `en`, `zh-Hant` or `pt_BR`.
pub fn language(field: &str, tag: &str) -> Result<String, Problem> {
    let language = tag.trim().to_lowercase().replace('_', "-");
    let mut parts = language.split('-');
    let is_tag = parts
        .next()
        .is_some_and(|first| (2..=3).contains(&first.len()) && first.bytes().all(|byte| byte.is_ascii_lowercase()))
        && parts.all(|part| (1..=8).contains(&part.len()) && part.bytes().all(|byte| byte.is_ascii_alphanumeric()));
    is_tag.then_some(language).ok_or_else(|| Problem::bad_request(message!("input.language", field, tag)))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn read(body: Value) -> Result<PutListing, String> {
        listing(SaleId(7), serde_json::from_value(body).unwrap(), None).map_err(|problem| problem.detail.into_text())
    }

    #[test]
    fn kind_zone_and_language_are_normalised() {
        let put =
            read(json!({ "kind": " Opera", "zone": "asia/shanghai", "texts": { "pt_BR": {}, "EN": {} } })).unwrap();
        assert_eq!((&*put.kind, &*put.zone), ("opera", "Asia/Shanghai"));
        let languages = put.texts.iter().map(|text| &text.language);
        assert!(languages.eq(["en", "pt-br"]));
    }

    #[test]
    fn errors_name_their_cause() {
        for (body, cause) in [
            (json!({ "zone": "Berlin" }), "not a valid time zone"),
            (json!({ "texts": { "English": {} } }), "not a valid language"),
            (json!({ "texts": { "en": {}, "EN": {} } }), "twice"),
            (json!({ "texts": { "en": { "description": "x".repeat(16_000) } } }), "16,000 bytes"),
            (json!({ "media": [{ "url": "javascript://%0aalert(1)" }] }), "not a valid URL"),
            (json!({ "media": [{ "url": "https://example.org/\"onload=x" }] }), "not a valid URL"),
        ] {
            let error = read(body).unwrap_err();
            assert!(error.contains(cause), "{error}");
        }
    }
}
