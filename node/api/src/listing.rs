//! The public description of an event, which requests and responses share.

use std::collections::BTreeMap;

use proto::channel::v1 as pb;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What a shop shows of an event.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Listing {
    /// In your own word, like concert or theatre.
    pub kind: String,
    pub city: String,
    /// The venue's time zone, like Europe/Berlin. Reports count days by it. Empty: UTC.
    pub zone: String,
    /// By language: a tag of BCP 47, like en or zh-Hant.
    pub texts: BTreeMap<String, Text>,
    pub media: Vec<Medium>,
    /// Partners' searches leave a draft out. Whether it is on sale is the phase's matter.
    pub draft: bool,
}

/// Plain text, never markup.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Text {
    pub title: String,
    pub description: String,
}

/// A link to a picture or a video that you host.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Medium {
    pub url: String,
    pub video: bool,
    /// Empty: for all languages.
    pub language: String,
    pub caption: String,
}

impl From<pb::Listing> for Listing {
    fn from(listing: pb::Listing) -> Listing {
        let pb::Listing {
            kind,
            city,
            zone,
            texts,
            media,
            draft,
        } = listing;
        let texts = texts.into_iter().map(
            |pb::EventText {
                 language,
                 title,
                 description,
             }| (language, Text { title, description }),
        );
        let media = media.into_iter().map(
            |pb::EventMedium {
                 url,
                 video,
                 language,
                 caption,
             }| Medium {
                url,
                video,
                language,
                caption,
            },
        );
        Listing {
            kind,
            city,
            zone,
            texts: texts.collect(),
            media: media.collect(),
            draft,
        }
    }
}
