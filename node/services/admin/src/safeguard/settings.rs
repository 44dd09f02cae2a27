//! Finds the destinations that a change to the cluster map replaces.

use onsale_core::ids::SaleId;
use onsale_engine::providers::stored;
use onsale_engine::providers::stored::Field;
use onsale_engine::routing::Router as _;
use onsale_log::v1::map_change::Change;
use onsale_log::v1::{MailSecurity, PutMailServer, PutPaymentAccount};
use onsale_map::Map;

use super::{DestinationChange, MAIL_SERVER};
use crate::LocalNode;

impl LocalNode {
    pub(crate) fn destination_in_map(&self, change: &Change) -> Option<DestinationChange> {
        let map = self.map();
        Some(match change {
            Change::PutMailServer(new) => mail_server(&map, new),
            Change::PutPaymentAccount(new) => self.account_destination(&map, new),
            Change::PutProfile(new) => {
                let old = map.profile(&new.organiser).map_or("", |it| it.email.as_str());
                DestinationChange::new("reply_address", &new.organiser).value("reply_address", old, &new.email)
            }
            Change::BindPaymentAccounts(new) => {
                let mut change = self.event_destination(SaleId(new.sale_id)).ok()?;
                let defaults = self.providers().defaults(&map, &change.organiser);
                let old = map.payment_bindings.get(&new.sale_id).cloned().unwrap_or_default();
                let [before, after] = [&old, &new.names]
                    .map(|names| if names.is_empty() { defaults.join(", ") } else { names.join(", ") });
                change.is_routine = old.is_empty() && new.names.iter().all(|it| defaults.contains(&it.as_str()));
                change.value("payment_accounts", before, after)
            }
            Change::DescribeSale(new) => {
                let mut change = self.event_destination(SaleId(new.sale_id)).ok()?;
                let old = change.organiser.clone();
                change.successor = Some(new.organiser.clone());
                change.value("organiser", old, &new.organiser)
            }
            _ => return None,
        })
    }

    fn account_destination(&self, map: &Map, new: &PutPaymentAccount) -> DestinationChange {
        let none = PutPaymentAccount::default();
        let old = map.payment_accounts.get(&new.name).map_or(&none, |it| &**it);
        let mut change = DestinationChange::new("payment_account", &new.organiser)
            .value("provider", &old.kind, &new.kind)
            .value("is_active", old.is_active, new.is_active)
            .value("public_url", &old.public_url, &new.public_url);
        change.subject.clone_from(&new.name);
        // Every save encrypts the secrets again, so only their plain text shows whether they differ.
        let master = self.router().master_file().open().ok();
        let secrets = [old, new].map(|it| stored::decrypt(it, master.as_ref()?));
        let settings = [old, new].map(stored::settings);
        let kind = if new.kind.is_empty() { &old.kind } else { &new.kind };
        for (name, field) in stored::fields(kind) {
            change = if matches!(field, Field::Secret | Field::OptionalSecret) {
                let is_changed = match &secrets {
                    [Some(old), Some(new)] => old.get(*name) != new.get(*name),
                    _ => old.encrypted_secrets != new.encrypted_secrets,
                };
                change.secret(name, is_changed)
            } else {
                let [old, new] = settings.each_ref().map(|it| it.get(*name).map_or("", String::as_str));
                change.value(name, old, new)
            };
        }
        change
    }
}

fn mail_server(map: &Map, new: &PutMailServer) -> DestinationChange {
    let old = &map.mail_servers.get(&new.organiser).cloned().unwrap_or_default();
    let address = |server: &PutMailServer| {
        let security = match server.security() {
            _ if server.host.is_empty() => return String::new(),
            MailSecurity::Unspecified | MailSecurity::Starttls => " (STARTTLS)",
            MailSecurity::Tls => " (TLS)",
            MailSecurity::Plain => "",
        };
        format!("{}:{}{security}", server.host, server.port)
    };
    let [old_oauth, new_oauth] = [old, new].map(|it| it.oauth.clone().unwrap_or_default());
    DestinationChange::new(MAIL_SERVER, &new.organiser)
        .value("server", address(old), address(new))
        .value("username", &old.username, &new.username)
        .value("sender", &old.sender, &new.sender)
        .value("token_url", old_oauth.token_url, new_oauth.token_url)
        .value("client_id", old_oauth.client_id, new_oauth.client_id)
        .value("scope", old_oauth.scope, new_oauth.scope)
        .secret("password", old.encrypted_password != new.encrypted_password)
}
