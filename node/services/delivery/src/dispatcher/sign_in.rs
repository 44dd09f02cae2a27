//! Sends shops' sign-in emails. They belong to no event and soon expire, so they wait in memory and not in an outbox.
//! This file also implements the rest of `Notifications`, through which the engine reaches the dispatcher.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use onsale_api::privacy::Person;
use onsale_auth::RateLimit;
use onsale_auth::breaker::BreakerState;
use onsale_core::digest::hash_key;
use onsale_core::ids::{IdempotencyKey, PartnerId};
use onsale_domain::money::invoicing::archive::Record;
use onsale_engine::notifier::{NotQueued, Notifications, SignInEmail};
use onsale_engine::profile::Profile;
use onsale_log::peer::v1::{RenderSectionRequest, RenderSectionResponse};
use onsale_post::{DeliveryError, Details, Notice, NoticeKind, Notification, Organiser, PayloadKind};
use onsale_units::lock;

use super::destination::SIGN_INS_MAX;
use super::{Dispatcher, NO_SERVER};

const PER_MAILBOX_AND_HOUR: u32 = 20;
/// An email from a mailbox's reserve counts as this many, which allows one every 15 minutes.
const RESERVE_COST: usize = 5;
/// The pause before each attempt.
const PAUSES_S: [u64; 4] = [0, 5, 30, 120];

pub(super) struct SignIns {
    recent: Mutex<VecDeque<(PartnerId, IdempotencyKey)>>,
    limit: RateLimit<(PartnerId, u128)>,
}

impl Default for SignIns {
    fn default() -> Self {
        SignIns { recent: Mutex::default(), limit: RateLimit::per_hour(PER_MAILBOX_AND_HOUR) }
    }
}

impl Notifications for Dispatcher {
    fn print_invoice(&self, record: &Record, customer: &Person) -> Option<Vec<u8>> {
        Some(self.resources.print_invoice(record, customer))
    }

    fn invoice_xml(&self, record: &Record, customer: &Person) -> Option<Vec<u8>> {
        self.resources.invoice_xml(record, customer)
    }

    fn numbers_invoices(&self, destination: &str) -> bool {
        let config = self.destinations.get(destination).map(|it| &it.config);
        config.is_some_and(|it| it.carries == PayloadKind::Invoices && !it.keeps_numbers)
    }

    fn queue_sign_in(&self, email: SignInEmail) -> Result<(), NotQueued> {
        let destination = self.sign_in_destination(&email.organiser).ok_or(NotQueued::NoServer)?;
        let map = self.router.upgrade().and_then(|router| router.map()).ok_or(NotQueued::Busy)?;
        let limit = &self.sign_ins.limit;
        let mut recent = lock(&self.sign_ins.recent);
        if recent.contains(&(email.partner, email.key)) {
            return Ok(());
        }
        if let BreakerState::Open | BreakerState::HeldOpen = destination.breaker.current_state() {
            return Err(NotQueued::Busy);
        }
        let slot = Arc::clone(&destination.sign_ins).try_acquire_owned().map_err(|_| NotQueued::Busy)?;
        let inbox = onsale_units::email::inbox(&email.to.mail).unwrap_or_default();
        limit
            .check((email.partner, hash_key(inbox)), 1)
            .or_else(|over| {
                // A stranger can use up a mailbox's allowance through `name+tag@` addresses, so the plain address
                // has a reserve, which is counted under its inverted hash.
                let address = onsale_units::email::address(&email.to.mail).filter(|it| !it.contains('+'));
                limit.check((email.partner, !hash_key(address.ok_or(over)?)), RESERVE_COST)
            })
            .map_err(NotQueued::OverLimit)?;
        recent.push_front((email.partner, email.key));
        recent.truncate(SIGN_INS_MAX);
        drop(recent);

        let message = self.sign_in_message(&email, Profile::listed(&map, &email.organiser));
        let attempts = async move {
            let _slot = slot;
            for pause_s in PAUSES_S {
                tokio::time::sleep(Duration::from_secs(pause_s)).await;
                let result = destination.send_directly(message.clone(), &email.to).await;
                if matches!(result, Ok(()) | Err(DeliveryError::Refused(_))) {
                    break;
                }
            }
        };
        let lifetime = Duration::from_secs(u64::from(email.valid_minutes) * 60);
        tokio::spawn(tokio::time::timeout(lifetime, attempts));
        Ok(())
    }

    fn sends_email(&self, organiser: &str, listed: &[String]) -> bool {
        if listed.is_empty() {
            return self.default_email(organiser, NO_SERVER) != NO_SERVER;
        }
        listed.iter().any(|name| self.kind(name) == Some(PayloadKind::Email))
    }

    fn render_section(
        &self,
        request: RenderSectionRequest,
    ) -> futures::future::BoxFuture<'_, anyhow::Result<RenderSectionResponse>> {
        Box::pin(async move { super::basket::Sections::new(self).render(request).await })
    }

    fn language(&self, tag: &str) -> onsale_locale::Language {
        self.resources.languages.find(tag).locale().clone()
    }

    fn carries_paper(&self, destination: &str) -> bool {
        self.kind(destination) == Some(PayloadKind::Paper)
    }
}

impl Dispatcher {
    fn sign_in_message(&self, email: &SignInEmail, profile: Profile) -> Notification {
        let (to, languages) = (&email.to, &self.resources.languages);
        let minutes = email.valid_minutes.to_string();
        let language = languages.find(&to.language);
        let details = Details {
            languages: languages.clone(),
            link: to.order_url.clone(),
            remarks: vec![language.fill("sign_in.expiry", &[("count", &minutes)])],
            organiser: Organiser {
                footer: profile.footer(&to.language).to_owned(),
                brand: onsale_units::color::Brand::of(&profile.color),
                name: profile.name,
                address: profile.address,
                email: profile.email,
                ..Organiser::default()
            },
            ..Details::default()
        };
        Notification {
            id: format!("sign-in-{}-{:032x}", email.partner.0, email.key.0),
            kind: "onsale.sign_in.requested".into(),
            source: format!("/v1/partners/{}", email.partner.0),
            at_ms: email.at_ms,
            notice: Some(Notice {
                to: to.mail.clone(),
                name: String::new(),
                language: to.language.clone(),
                event: String::new(),
                order: String::new(),
                about: NoticeKind::SignIn { code: email.code.clone() },
                details,
            }),
            ..Notification::default()
        }
    }
}
