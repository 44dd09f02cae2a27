//! Checks a mailing that staff have written, and resolves its names and times.

use onsale_admin::LocalNode;
use onsale_api::call::{Answer, Caller};
use onsale_api::mailings::{MailingAudience, MailingText, NewMailing};
use onsale_api::problem::{Problem, Reason};
use onsale_api::time_zone::Zone;
use onsale_core::ids::SaleId;
use onsale_domain::customers::mailings::{Audience, Content, Filter, TEXT_BYTES_MAX, Text};
use onsale_engine::profile::Profile;
use onsale_units::message;

use super::template::{self, NAMES};
use crate::MessageAdmin;

const TEXTS_MAX: usize = 20;
const SUBJECT_MAX: usize = 200;
const AHEAD_MS_MAX: u64 = 731 * 86_400_000;
/// A time is typed in whole minutes, and may pass while staff read the preview.
const LATE_MS_MAX: u64 = 300_000;

impl MessageAdmin {
    /// Returns the organiser and the content, whose `send_at_ms` is 0 if it is to be sent at once.
    pub(super) async fn check_mailing(
        &self,
        caller: &Caller,
        request: NewMailing,
        id: u128,
    ) -> Answer<(String, Content)> {
        let wanted = request.audience;
        let organiser = self.mailing_owner(caller, wanted.organiser.clone(), wanted.event_id.map(SaleId))?;
        let zone = self.mailing_zone(&organiser, wanted.event_id.map(SaleId));
        let names = if wanted.subscribers { &NAMES[..2] } else { &NAMES[..] };
        let texts = texts(request.texts, names)?;
        let send_at_ms = match given(&request.send_at) {
            Some(text) => zone.parse_time(text).ok_or_else(bad_time)?.max(1) as u64,
            None => 0,
        };
        let audience = self.mailing_audience(&organiser, &wanted, &zone).await?;
        Ok((organiser, Content { id, audience, texts, send_at_ms, expected: 0 }))
    }

    async fn mailing_audience(&self, organiser: &str, wanted: &MailingAudience, zone: &Zone) -> Answer<Audience> {
        let mut filter = Filter {
            section: wanted.section,
            ticket_type: given(&wanted.ticket_type).map(str::to_owned),
            day_ms: given(&wanted.day).map(|it| day(it, zone)).transpose()?,
            is_upcoming: wanted.upcoming_only,
            ..Filter::default()
        };
        match (wanted.event_id.map(SaleId), wanted.subscribers, given(&wanted.tag)) {
            (None, true, name) if filter == Filter::default() && !wanted.whole_series => {
                let tag = match name {
                    Some(name) => Some((self.customers.marketing_tag(organiser, name).await?, name.to_owned())),
                    None => None,
                };
                Ok(Audience::Subscribers { tag })
            }
            (Some(event), false, None) => {
                if wanted.whole_series && filter.section.is_some() {
                    return Err(Problem::bad_request("section: belongs to one date. Omit it, or `whole_series`").into());
                }
                let read = self.node.query(event, |sale, _| (sale.venue().sections.len(), sale.price_list()));
                let (sections, prices) = read.await?;
                if filter.section.is_some_and(|it| usize::from(it) >= sections) {
                    return Err(Problem::bad_request(format!("section: must be below {sections}")).into());
                }
                if let Some(typed) = &mut filter.ticket_type {
                    let types = prices.iter().flat_map(|(_, prices)| &prices.list.types);
                    let similar = types.filter(|it| it.id.to_lowercase() == typed.to_lowercase());
                    let found = similar.min_by_key(|it| it.id != *typed);
                    let unknown = "ticket_type: is not in the event's price list. Give the ID of one of its types";
                    *typed = found.ok_or_else(|| Problem::bad_request(unknown))?.id.clone();
                }
                let series = self.node.map().series_of(event.0).filter(|_| wanted.whole_series);
                Ok(Audience::Holders { event, series, filter })
            }
            _ => {
                let reason =
                    "audience: needs either `event_id` with its conditions, or `subscribers` with an optional `tag`";
                Err(Problem::bad_request(reason).into())
            }
        }
    }
}

/// Advertising must name the sender's postal address, by law in the United States and elsewhere.
pub(crate) fn check_sender(node: &LocalNode, organiser: &str, content: &Content) -> Result<(), Problem> {
    let is_campaign = matches!(content.audience, Audience::Subscribers { .. });
    if is_campaign && Profile::listed(&node.map(), organiser).address.trim().is_empty() {
        return Err(Problem::new(Reason::Conflict, message!("mailing.no_address")));
    }
    Ok(())
}

pub(crate) fn check_time(content: &Content, now_ms: u64) -> Result<(), Problem> {
    let allowed = now_ms.saturating_sub(LATE_MS_MAX)..now_ms + AHEAD_MS_MAX;
    if content.send_at_ms != 0 && !allowed.contains(&content.send_at_ms) {
        return Err(bad_time());
    }
    Ok(())
}

fn bad_time() -> Problem {
    Problem::bad_request(message!("mailing.time"))
}

fn given(text: &Option<String>) -> Option<&str> {
    text.as_deref().map(str::trim).filter(|it| !it.is_empty())
}

fn day(text: &str, zone: &Zone) -> Result<(u64, u64), Problem> {
    let start = |date: jiff::civil::Date| u64::try_from(zone.parse_time(&format!("{date}T00:00"))?).ok();
    let date = text.parse::<jiff::civil::Date>().ok();
    date.and_then(|date| start(date).zip(start(date.tomorrow().ok()?)))
        .ok_or_else(|| Problem::bad_request("day: must be a date such as 2031-03-01"))
}

fn texts(typed: Vec<MailingText>, names: &[&str]) -> Result<Vec<Text>, Problem> {
    if !(1..=TEXTS_MAX).contains(&typed.len()) {
        return Err(Problem::bad_request(format!("texts: needs 1 to {TEXTS_MAX} languages")));
    }
    if typed.iter().map(|it| it.language.len() + it.subject.len() + it.body.len()).sum::<usize>() > TEXT_BYTES_MAX {
        return Err(Problem::bad_request(message!("mailing.long", TEXT_BYTES_MAX)));
    }
    let mut texts = Vec::<Text>::new();
    for MailingText { language, subject, body } in typed {
        let language = match language.trim() {
            "" if texts.is_empty() => Some(String::new()),
            tag => onsale_locale::canonical_tag(tag),
        };
        let language = language
            .filter(|tag| texts.iter().all(|it| it.language != *tag))
            .ok_or_else(|| Problem::bad_request("language: each text needs a different tag, such as de or pt-BR"))?;
        let subject = subject.trim().to_owned();
        if !(1..=SUBJECT_MAX).contains(&subject.chars().count())
            || subject.contains(char::is_control)
            || body.trim().is_empty()
        {
            return Err(Problem::bad_request(message!("mailing.incomplete")));
        }
        for (field, text) in [("subject", &subject), ("body", &body)] {
            template::fill(text, names).map_err(|unknown| {
                let field = if language.is_empty() { field.to_owned() } else { format!("{field} ({language})") };
                let known = Vec::from_iter(names.iter().map(|name| format!("{{{name}}}"))).join(" ");
                let reason = message!("mailing.placeholder", field, unknown.line, unknown.text, known);
                Problem::bad_request(reason).with("line", unknown.line)
            })?;
        }
        texts.push(Text { language, subject, body });
    }
    Ok(texts)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn day_follows_the_venue_through_a_clock_change() {
        let zone = Zone::find("Europe/Berlin").unwrap();
        let (from_ms, until_ms) = day("2031-03-30", &zone).unwrap();
        assert_eq!(until_ms - from_ms, 23 * 3_600_000);
        day("2031-02-30", &zone).unwrap_err();
    }
}
