//! The details that a series owns, and that each performance inherits unless it has another value.

use std::collections::BTreeMap;

use onsale_domain::administration::series::Values;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::listing::{Listing, Medium, Text};

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SharedDetails {
    pub name: String,
    pub venue: String,
    pub address: String,
    pub kind: String,
    pub city: String,
    /// Texts by BCP 47 language tag.
    pub texts: BTreeMap<String, Text>,
    pub media: Vec<Medium>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct SeriesDescription {
    pub series_id: u64,
    #[serde(flatten)]
    pub details: SharedDetails,
    /// The performances that have values of their own, earliest first.
    pub overrides: Vec<DateOverride>,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DateOverride {
    pub event_id: u64,
    /// name, venue, address, kind, city or media; or title, description or names with a language, as in `title.en`.
    pub fields: Vec<String>,
}

/// Changes to the details of a series. Omitted fields are unchanged, and performances keep their overrides.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct DescribeSeries {
    pub name: Option<String>,
    /// Unless this is a correction, buyers are notified and offered a refund, and finished performances keep theirs.
    pub venue: Option<String>,
    pub address: Option<String>,
    pub kind: Option<String>,
    pub city: Option<String>,
    /// Replaces the texts in all languages.
    pub texts: Option<BTreeMap<String, Text>>,
    pub media: Option<Vec<Medium>>,
    /// Whether the new venue and address describe the same place, so that buyers need no notice of them.
    pub correction: bool,
    /// The overrides to remove.
    pub reset: Vec<DateOverride>,
}

impl SharedDetails {
    pub fn is_field(name: &str) -> bool {
        match name.split_once('.') {
            Some((text, _)) => ["title", "description", "names"].contains(&text),
            None => ["name", "venue", "address", "kind", "city", "media"].contains(&name),
        }
    }

    pub fn with_listing(self, listing: Listing) -> SharedDetails {
        SharedDetails { kind: listing.kind, city: listing.city, texts: listing.texts, media: listing.media, ..self }
    }

    pub fn to_listing(&self) -> Listing {
        Listing {
            kind: self.kind.clone(),
            city: self.city.clone(),
            texts: self.texts.clone(),
            media: self.media.clone(),
            ..Listing::default()
        }
    }

    /// Splits the details into the fields that can be overridden separately. Organisers store this form.
    pub fn into_values(self) -> Values {
        let plain = [
            ("name", self.name),
            ("venue", self.venue),
            ("address", self.address),
            ("kind", self.kind),
            ("city", self.city),
        ];
        let mut values = Values::from(plain.map(|(name, value)| (name.to_owned(), value)));
        if !self.media.is_empty() {
            values.insert("media".into(), json!(self.media).to_string());
        }
        for (tag, text) in self.texts {
            values.insert(format!("title.{tag}"), text.title);
            values.insert(format!("description.{tag}"), text.description);
            if !text.names.is_empty() {
                values.insert(format!("names.{tag}"), json!(text.names).to_string());
            }
        }
        values.retain(|_, value| !value.is_empty());
        values
    }

    pub fn from_values(values: &Values) -> SharedDetails {
        let get = |name: &str| values.get(name).cloned().unwrap_or_default();
        let text = |tag: &str| Text {
            title: get(&format!("title.{tag}")),
            description: get(&format!("description.{tag}")),
            names: serde_json::from_str(&get(&format!("names.{tag}"))).unwrap_or_default(),
        };
        let tags = values.keys().filter_map(|name| name.split_once('.'));
        SharedDetails {
            name: get("name"),
            venue: get("venue"),
            address: get("address"),
            kind: get("kind"),
            city: get("city"),
            texts: tags.map(|(_, tag)| (tag.to_owned(), text(tag))).collect(),
            media: serde_json::from_str(&get("media")).unwrap_or_default(),
        }
    }
}
