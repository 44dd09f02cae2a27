//! Writes a mailing's email to one recipient. The layout is prepared once for each language and visit.

use std::collections::BTreeMap;

use onsale_admin::LocalNode;
use onsale_api::problem::Problem;
use onsale_api::text::id_text;
use onsale_core::digest::hash_key;
use onsale_core::ids::SaleId;
use onsale_core::stored::Stored as _;
use onsale_delivery::context::load_logo;
use onsale_domain::customers::mailings::{Content, Text};
use onsale_engine::performance::Performance;
use onsale_engine::profile::Profile;
use onsale_post::{Details, Notice, NoticeKind, Notification};
use serde_json::json;

use super::recipients::Recipient;
use super::template;

/// The event and start time that an email is about. A campaign has none.
type Visit = Option<(SaleId, Option<u64>)>;

/// The sender makes a new one for each window, so that a changed profile or date reaches the remaining recipients.
pub(crate) struct Composer<'a> {
    node: &'a LocalNode,
    content: &'a Content,
    profile: Profile,
    layouts: BTreeMap<(String, Visit), Notice>,
}

impl<'a> Composer<'a> {
    pub async fn new(node: &'a LocalNode, organiser: &str, content: &'a Content) -> Result<Self, Problem> {
        let (mut profile, cluster) = (Profile::listed(&node.map(), organiser), node.parts.cluster.clone());
        let profile = onsale_admin::type_erased::blocking(move || {
            load_logo(&mut profile, Some(&cluster));
            profile
        })
        .await?;
        Ok(Composer { node, content, profile, layouts: BTreeMap::new() })
    }

    pub fn message(&mut self, to: &Recipient) -> Notification {
        let kind = if to.visit.is_none() {
            "onsale.campaign.sent"
        } else if self.content.is_reminder() {
            "onsale.event.starting_soon"
        } else {
            "onsale.message.sent"
        };
        Notification {
            // A repeated email has the same ID, by which mail programs drop it.
            id: format!("mailing-{:032x}", hash_key((self.content.id, to.key).to_bytes())),
            kind: kind.into(),
            source: format!("/v1/mailings/{}", id_text(self.content.id)),
            at_ms: self.node.now_ms(),
            data: match to.visit {
                Some((event, _)) => json!({ "name": to.person.name, "event_id": event.0 }),
                None => json!({ "name": to.person.name, "unsubscribe_url": to.unsubscribe_url }),
            },
            notice: Some(self.notice(to)),
            ..Notification::default()
        }
    }

    pub fn notice(&mut self, to: &Recipient) -> Notice {
        let person = &to.person;
        let text = closest(&self.content.texts, &person.language);
        // The dates in a text, and the layout around it, are in the text's language.
        let tag = text.map(|it| &it.language).filter(|it| !it.is_empty()).unwrap_or(&person.language);
        let prepared = self.layouts.entry((tag.clone(), to.visit));
        let mut notice = prepared.or_insert_with(|| layout(self.node, &self.profile, tag, to.visit)).clone();
        (notice.to, notice.name) = (person.mail.clone(), person.name.clone());
        if to.visit.is_some() {
            notice.details.link.clone_from(&person.order_url);
            notice.details.order_number.clone_from(&to.order_number);
        }
        if let Some(text) = text {
            let date = notice.details.dates.first().map_or("", String::as_str);
            let values = [person.name.trim(), &self.profile.name, &notice.event, date, &notice.details.venue];
            let [subject, body] =
                [&text.subject, &text.body].map(|it| template::fill(it, &values).unwrap_or_else(|_| it.clone()));
            let mut link = to.unsubscribe_url.clone();
            if !link.is_empty() {
                link.push_str("?lang=");
                link.push_str(notice.details.languages.find(tag).tag());
            }
            notice.about = NoticeKind::Mailing { subject, body, unsubscribe_url: link };
        }
        notice
    }
}

/// Returns the text in a language, or else in another variant of it, or else the first.
fn closest<'t>(texts: &'t [Text], language: &str) -> Option<&'t Text> {
    let wanted = language.trim().to_lowercase().replace('_', "-");
    texts.iter().min_by_key(|text| {
        let own = text.language.to_lowercase();
        (own != wanted, own.split('-').next() != wanted.split('-').next())
    })
}

/// Returns a notice without a recipient. Its text is the standard reminder, which a mailing's own text replaces.
fn layout(node: &LocalNode, profile: &Profile, tag: &str, visit: Visit) -> Notice {
    let (map, languages) = (node.map(), &node.dispatcher().resources().languages);
    let language = languages.find(tag);
    let tag = if tag.is_empty() { language.tag() } else { tag };
    let mut event = String::new();
    let mut details = Details {
        languages: languages.clone(),
        organiser: node.dispatcher().resources().organiser(profile, tag, true),
        ..Details::default()
    };
    if let Some((id, starts_ms)) = visit
        && let Some(performance) = Performance::in_map(&map, id)
    {
        event.push_str(performance.title(tag));
        details.venue = performance.translate(&performance.venue, tag).to_owned();
        details.address = performance.address;
        if let Some(at) = starts_ms.map(|it| performance.zone.civil(it as i64)) {
            details.dates.push(language.date("date.long", at));
            details.short_date = language.date("date.short", at);
            details.time_zone = performance.zone.name().to_owned();
        }
        if map.sales.get(&id.0).is_some_and(|it| it.test_mode) {
            details.remarks.push(language.text("remark.test_mode").to_owned());
        }
    }
    Notice {
        to: String::new(),
        name: String::new(),
        language: tag.to_owned(),
        order: String::new(),
        about: NoticeKind::Phrased { occasion: "event_reminder", values: vec![("event", event.clone())] },
        event,
        details,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reader_gets_the_closest_language_or_the_first_text() {
        let texts = ["fr", "de", "de-CH"].map(|tag| Text { language: tag.into(), ..Text::default() });
        let chosen = ["de_ch", "de-AT", "ja", ""].map(|tag| closest(&texts, tag).unwrap().language.as_str());
        assert_eq!(chosen, ["de-CH", "de", "fr", "fr"]);
    }
}
