//! A search of the catalogue, and the check of an event's listing.

use prost::Message as _;
use proto::channel::v1::{EventOrder, SearchEventsRequest};
use proto::log::v1::{ListedMedium, ListedName, ListedText, PutListing};
use schemars::JsonSchema;
use serde::Deserialize;
use units::message;

use super::{moment, text};
use crate::listing::{Listing, Medium, Text};
use crate::problem::{Problem, Reason};
use crate::time_zone::Zone;

/// Every node keeps all listings in its cluster map.
const LISTING_BYTES_MAX: usize = 16_000;

/// Everything that is given must match. Letter case does not count.
#[derive(Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct CatalogueQuery {
    /// Search words. Each must occur in the name, venue, city, category or a text in any language.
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
        let at = |field, text: &Option<String>| {
            text.as_deref().map_or(Ok(0), |text| moment(field, text))
        };
        let amount = |field: &str, text: &String| {
            let currency = prices::Currency::of(&self.currency);
            let currency =
                currency.ok_or_else(|| Problem::bad_request(message!("input.currency")))?;
            prices::amount(text, &currency)
                .map_err(|why| Problem::bad_request(format!("{field}: {why}")))
        };
        let order = match self.order {
            CatalogueOrder::Start => EventOrder::Start,
            CatalogueOrder::Price => EventOrder::Price,
            CatalogueOrder::Hot => EventOrder::Hot,
            CatalogueOrder::Upcoming => EventOrder::Upcoming,
        };
        Ok(SearchEventsRequest {
            from_ms: at("from", &self.from)?,
            until_ms: at("until", &self.until)?,
            price_least: self
                .price_least
                .as_ref()
                .map(|text| amount("price_least", text))
                .transpose()?,
            price_most: self
                .price_most
                .as_ref()
                .map(|text| amount("price_most", text))
                .transpose()?,
            words: self.q,
            series_id: self.series,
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

/// Checks a listing and returns it as the cluster map keeps it.
pub fn listing(event_id: u64, listing: Listing) -> Result<PutListing, Problem> {
    let Listing {
        kind,
        city,
        zone,
        texts,
        media,
        draft,
    } = listing;
    text("kind", &kind, false)?;
    text("city", &city, false)?;
    let unknown = || Problem::bad_request(message!("input.zone", zone));
    let mut texts = texts
        .into_iter()
        .map(listed_text)
        .collect::<Result<Vec<_>, _>>()?;
    texts.sort_by(|a, b| a.language.cmp(&b.language));
    if let Some(pair) = texts
        .windows(2)
        .find(|pair| pair[0].language == pair[1].language)
    {
        return Err(Problem::bad_request(format!(
            "texts: {} is listed twice",
            pair[0].language
        )));
    }
    let put = PutListing {
        sale_id: event_id,
        kind: kind.trim().to_lowercase(),
        city: city.trim().to_owned(),
        zone: match zone.trim() {
            "" => String::new(),
            name => Zone::find(name).ok_or_else(unknown)?.name().to_owned(),
        },
        texts,
        media: media
            .into_iter()
            .map(listed_medium)
            .collect::<Result<_, _>>()?,
        is_draft: draft,
    };
    if put.encoded_len() > LISTING_BYTES_MAX {
        let problem = Problem::new(Reason::TooLarge, message!("input.texts"));
        return Err(problem.with("bytes", put.encoded_len()));
    }
    Ok(put)
}

fn listed_text(
    (
        tag,
        Text {
            title,
            description,
            names,
        },
    ): (String, Text),
) -> Result<ListedText, Problem> {
    text("texts.title", &title, false)?;
    let description = description.replace("\r\n", "\n");
    if description
        .contains(|letter: char| units::text::is_forbidden(letter) && !"\n\t".contains(letter))
    {
        return Err(Problem::bad_request(
            "texts.description: must not contain control characters other than line breaks \
             and tabs",
        ));
    }
    for (name, shown) in &names {
        text("texts.names", name, true)?;
        text("texts.names", shown, true)?;
    }
    Ok(ListedText {
        names: names
            .into_iter()
            .map(|(name, text)| ListedName { name, text })
            .collect(),
        language: language("texts", &tag)?,
        title,
        description,
    })
}

fn listed_medium(
    Medium {
        url,
        upload,
        video,
        language: tag,
        caption,
    }: Medium,
) -> Result<ListedMedium, Problem> {
    text("media.caption", &caption, false)?;
    let url = url.trim();
    // Shops put it into their pages, so no other scheme and nothing that ends an attribute.
    let is_web = url.split_once("://").is_some_and(|(scheme, rest)| {
        ["http", "https"].contains(&scheme.to_lowercase().as_str()) && !rest.is_empty()
    });
    let upload_id = upload.trim().to_ascii_lowercase();
    if !upload_id.is_empty() {
        if video || !url.is_empty() {
            return Err(Problem::bad_request(
                "media.upload: an upload is a picture, so leave out url and video",
            ));
        }
    } else if !is_web
        || url.contains(|letter: char| letter.is_control() || " \"<>".contains(letter))
    {
        return Err(Problem::bad_request(message!("input.url", url)));
    }
    let language = if tag.is_empty() {
        tag
    } else {
        language("media.language", &tag)?
    };
    Ok(ListedMedium {
        url: url.to_owned(),
        upload_id,
        is_video: video,
        language,
        caption,
    })
}

/// Reads `en`, `zh-Hant` or `pt_BR`.
pub fn language(field: &str, tag: &str) -> Result<String, Problem> {
    let language = tag.trim().to_lowercase().replace('_', "-");
    let mut parts = language.split('-');
    let is_tag = parts.next().is_some_and(|first| {
        (2..=3).contains(&first.len()) && first.bytes().all(|byte| byte.is_ascii_lowercase())
    }) && parts.all(|part| {
        (1..=8).contains(&part.len()) && part.bytes().all(|byte| byte.is_ascii_alphanumeric())
    });
    is_tag
        .then_some(language)
        .ok_or_else(|| Problem::bad_request(message!("input.language", field, tag)))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn read(body: Value) -> Result<PutListing, String> {
        listing(7, serde_json::from_value(body).unwrap()).map_err(|problem| problem.detail)
    }

    #[test]
    fn spellings_of_kind_zone_and_language_come_out_alike() {
        let put = read(json!({ "kind": " Opera", "zone": "asia/shanghai", "texts": { "pt_BR": {}, "EN": {} } })).unwrap();
        assert_eq!((&*put.kind, &*put.zone), ("opera", "Asia/Shanghai"));
        assert!(
            put.texts
                .iter()
                .map(|text| &text.language)
                .eq(["en", "pt-br"])
        );
    }

    #[test]
    fn a_refusal_names_its_cause() {
        for (body, cause) in [
            (json!({ "zone": "Berlin" }), "not a valid time zone"),
            (
                json!({ "texts": { "English": {} } }),
                "not a valid language",
            ),
            (json!({ "texts": { "en": {}, "EN": {} } }), "twice"),
            (
                json!({ "texts": { "en": { "description": "x".repeat(16_000) } } }),
                "16,000 bytes",
            ),
            (
                json!({ "media": [{ "url": "javascript://%0aalert(1)" }] }),
                "not a valid URL",
            ),
            (
                json!({ "media": [{ "url": "https://example.org/\"onload=x" }] }),
                "not a valid URL",
            ),
        ] {
            let refused = read(body).unwrap_err();
            assert!(refused.contains(cause), "{refused}");
        }
    }
}
