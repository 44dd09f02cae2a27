//! The public description of an event, which requests and responses share.

use std::collections::BTreeMap;

use onsale_log::v1 as log;
use onsale_proto::channel::v1 as pb;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The public description of an event, for display in shops.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Listing {
    /// A category of your choice, such as concert or theatre.
    pub kind: String,
    pub city: String,
    /// The venue's time zone, such as Europe/Berlin. It is the event's `time_zone`, and an empty one leaves that as it is.
    pub zone: String,
    /// Texts by BCP 47 language tag, such as en or zh-Hant.
    pub texts: BTreeMap<String, Text>,
    pub media: Vec<Medium>,
    /// Hides the event from the public. A draft can still be on sale. If this is omitted, it stays as it is.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "bool", !skip_serializing_if, transform = remove_default)]
    pub draft: Option<bool>,
    /// Who can open a draft in the shop. With `draft`, this defaults to `private_link`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub draft_access: Option<DraftAccess>,
}

/// A response always has `draft`, and a request without it has no fixed value.
fn remove_default(schema: &mut schemars::Schema) {
    schema.remove("default");
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum DraftAccess {
    /// Those who have its private link, until opening the sale or enabling a waiting room publishes it.
    UntilOpening,
    /// Those who have its private link.
    PrivateLink,
    /// Anybody who knows its ID, once it is on sale or has a waiting room.
    AnyLink,
}

impl From<DraftAccess> for log::DraftAccess {
    fn from(access: DraftAccess) -> log::DraftAccess {
        match access {
            DraftAccess::UntilOpening => log::DraftAccess::UntilOpening,
            DraftAccess::PrivateLink => log::DraftAccess::PrivateLink,
            DraftAccess::AnyLink => log::DraftAccess::Unspecified,
        }
    }
}

impl DraftAccess {
    /// Returns `None` for a published listing.
    pub fn of(stored: &log::PutListing) -> Option<DraftAccess> {
        stored.is_draft.then(|| match stored.draft_access() {
            log::DraftAccess::UntilOpening => DraftAccess::UntilOpening,
            log::DraftAccess::PrivateLink => DraftAccess::PrivateLink,
            log::DraftAccess::Unspecified => DraftAccess::AnyLink,
        })
    }

    /// Makes a stored listing a draft, or with `None` publishes it.
    pub fn set(stored: &mut log::PutListing, access: Option<DraftAccess>) {
        stored.is_draft = access.is_some();
        stored.set_draft_access(access.map(Into::into).unwrap_or_default());
    }
}

/// Plain text, never markup.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Text {
    pub title: String,
    pub description: String,
    /// What buyers read in place of the names of categories, sections, ticket types, fees, price rules, stops, the
    /// venue, the city and the kind.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub names: BTreeMap<String, String>,
}

/// An uploaded picture, or a link to an image or a video that you host.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Medium {
    pub url: String,
    /// The ID of one of the organiser's uploads, in place of `url`.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub upload: String,
    pub video: bool,
    /// The language tag. Empty means all languages.
    pub language: String,
    pub caption: String,
}

impl From<pb::Listing> for Listing {
    fn from(listing: pb::Listing) -> Listing {
        let texts = listing.texts.into_iter().map(|text| {
            let names = text.names.into_iter().map(|it| (it.name, it.text));
            (text.language, Text { title: text.title, description: text.description, names: names.collect() })
        });
        let media = listing.media.into_iter().map(|medium| Medium {
            url: medium.url,
            upload: medium.upload_id,
            video: medium.video,
            language: medium.language,
            caption: medium.caption,
        });
        Listing {
            kind: listing.kind,
            city: listing.city,
            zone: listing.zone,
            texts: texts.collect(),
            media: media.collect(),
            draft: Some(listing.draft),
            draft_access: None,
        }
    }
}
