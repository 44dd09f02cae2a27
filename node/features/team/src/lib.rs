//! Access to the system: team members, partners, API keys and sign-in. Also the organiser's profile and uploads.

mod agents;
mod authentication;
mod confirmation;
mod derived_access;
mod key_history;
mod login;
pub mod members;
mod partners;
mod passwords;
mod profile;
mod second_factor;
mod session;
mod sso;
pub mod uploads;
pub mod usernames;

use std::sync::{Arc, OnceLock};

use onsale_admin::LocalNode;
use onsale_admin::routes::Routes;
use onsale_auth::RateLimit;
use onsale_auth::password::Passwords;
use onsale_auth::shares::TenantSemaphore;
use tokio::sync::Mutex;

pub struct TeamAdmin {
    node: Arc<LocalNode>,
    /// Serialises the assignment of partner IDs.
    partner_id_lock: Mutex<()>,
    passwords: Passwords,
    /// New keys are derived from this, so that a retried request gets the same one.
    key_seed: OnceLock<[u8; 32]>,
    /// Limits the password resets that members request, by key ID.
    reset_emails: RateLimit<String>,
    /// The steps of single sign-on, by provider. Each occupies a blocking thread.
    provider_calls: RateLimit<String>,
    /// Limits concurrent single sign-ons.
    sign_ons: TenantSemaphore,
    /// The sign-in link for a new cluster's first operator.
    first_link: session::FirstLink,
}

impl TeamAdmin {
    pub fn new(node: &Arc<LocalNode>) -> TeamAdmin {
        TeamAdmin {
            node: Arc::clone(node),
            partner_id_lock: Default::default(),
            passwords: Default::default(),
            key_seed: Default::default(),
            reset_emails: RateLimit::per_hour(3),
            provider_calls: RateLimit::per_minute(600),
            sign_ons: TenantSemaphore::new(16),
            first_link: Default::default(),
        }
    }
}

pub fn routes(routes: &mut Routes<'_, TeamAdmin>) {
    agents::routes(routes);
    derived_access::routes(routes);
    members::routes(routes);
    partners::routes(routes);
    profile::routes(routes);
    second_factor::routes(routes);
    sso::routes(routes);
    uploads::routes(routes);
}
