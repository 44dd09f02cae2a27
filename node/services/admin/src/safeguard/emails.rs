//! Writes the emails that notify an organiser's owners of a changed destination. They go through the mail servers that
//! were in use before the change. The empty organiser name stands for the platform.

use std::collections::{BTreeMap, BTreeSet};

use onsale_auth::role::Right;
use onsale_auth::username;
use onsale_log::v1::OwnerEmail;

use super::{ChangedValue, DestinationChange, MAIL_SERVER, RECOVERY_FILE, Requester};
use crate::LocalNode;
use crate::accounts::{member, roles_of};

impl LocalNode {
    pub(super) fn owner_deliveries(&self, by: &Requester, change: &DestinationChange) -> Vec<OwnerEmail> {
        let dispatcher = self.dispatcher();
        let mut recipients = BTreeMap::new();
        for organiser in change.successor.iter().chain([&change.organiser]) {
            let mut owners = self.owners(organiser);
            // Somebody besides the person who made the change must learn of it.
            if owners.keys().all(|it| it == username::without_suffix(&by.key_id)) {
                owners.extend(self.owners(""));
            }
            recipients.extend(owners.into_iter().map(|(to, language)| (to, (language, organiser))));
        }
        let mut deliveries = Vec::new();
        for (to, (language, organiser)) in recipients {
            let has_own = dispatcher.stored_server(organiser).is_some_and(|it| !it.organiser.is_empty());
            let own = dispatcher.staff_server(organiser);
            let shared = if has_own { dispatcher.staff_server("") } else { None };
            // Each route is a list of servers to try for one email.
            let routes = match (own, shared) {
                // The same person may control the old server too, but not the platform's.
                (Some(own), Some(shared)) if change.kind == MAIL_SERVER => vec![vec![own], vec![shared]],
                (own, shared) => vec![own.into_iter().chain(shared).collect()],
            };
            // Without any server, the audit log is the only record.
            for servers in routes.into_iter().filter(|it| !it.is_empty()) {
                deliveries.push(OwnerEmail {
                    to: to.clone(),
                    organiser: organiser.clone(),
                    servers,
                    ..self.owner_email(by, change, language.clone())
                });
            }
        }
        deliveries
    }

    fn owner_email(&self, by: &Requester, change: &DestinationChange, tag: String) -> OwnerEmail {
        let language = self.dispatcher().resources().languages.find(&tag);
        let sentences = change.values.iter().map(|ChangedValue { name, old, new }| {
            let label = format!("destination_value.{name}");
            let name = if language.has(&label) { language.text(&label) } else { name.as_str() };
            let phrase = match (old.as_str(), new.as_str()) {
                ("", _) => "destination.added",
                (_, "") => "destination.removed",
                _ if old == new => "destination.hidden",
                _ => "destination.replaced",
            };
            language.fill(phrase, &[("name", name), ("old", old), ("new", new)])
        });
        let organiser = match change.organiser.as_str() {
            "" => language.text("destination.platform"),
            name => name,
        };
        let (map, id) = (self.map(), username::without_suffix(&by.key_id));
        let key = map.keys.get(&by.key_id).filter(|it| member(it).is_none());
        let person = match key.and_then(|it| it.access.as_ref()) {
            Some(access) if !access.holder.is_empty() => format!("{} ({id})", access.holder),
            _ => id.to_owned(),
        };
        let names = [("name", change.subject.as_str()), ("organiser", organiser)];
        OwnerEmail {
            is_recovery_download: change.kind == RECOVERY_FILE,
            what: language.fill(&format!("destination.{}", change.kind), &names),
            person,
            values: language.paragraph(&Vec::from_iter(sentences)),
            link: format!("{}/#/audit?kind=destinations", self.console_url("")),
            language: tag,
            ..OwnerEmail::default()
        }
    }

    pub fn owner_addresses(&self, organiser: &str) -> BTreeSet<String> {
        self.owners(organiser).into_keys().collect()
    }

    /// Returns the address and language of each member who manages the team, has joined, and does not expire.
    fn owners(&self, organiser: &str) -> BTreeMap<String, String> {
        let map = self.map();
        let owners = map.keys.values().filter(|key| {
            member(key).is_some_and(|it| it.organiser == organiser && it.invited_until_ms == 0 && it.until_ms == 0)
                && roles_of(key).may(Right::ManageKeys)
                && self.authenticator().identify_certified(&key.key_id).is_ok()
        });
        owners
            .filter_map(|key| Some((username::without_suffix(&key.key_id).to_owned(), member(key)?.language.clone())))
            .filter(|(name, _)| onsale_units::email::to_ascii(name).is_ok())
            .collect()
    }
}
