//! Records in an event who *holds* (owns) each account that takes its money: an organiser, or the platform.
//!
//! The payment worker records a provider's account when a payment starts. This file covers bank accounts, the payments
//! of earlier releases, and an operator's corrections.

use std::collections::BTreeSet;
use std::sync::Arc;

use futures::future::BoxFuture;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::ledger::AccountHolder;
use onsale_api::operations::money::ledger::SetHolder;
use onsale_api::problem::Problem;
use onsale_api::responses::HolderChange;
use onsale_core::features::Feature;
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_core::orders::Payment;
use onsale_core::price::ShortString;
use onsale_domain::Sale;
use onsale_domain::command::Service;
use onsale_domain::money::ledger::holders::{Holders, Holding};
use onsale_domain::money::ledger::{Custodian, HolderId};
use onsale_domain::payments::slow::Transfer;
use onsale_engine::archive::ArchiveSummary;
use onsale_log::v1::SetIbanHolder;
use onsale_log::v1::map_change::Change;
use onsale_units::Message;

use crate::MoneyAdmin;

pub(crate) fn routes(routes: &mut Routes<'_, MoneyAdmin>) {
    routes.add(MoneyAdmin::set_holder);
}

/// The accounts that an event uses.
struct Accounts {
    holders: Arc<Holders>,
    currency: String,
    providers: Vec<ShortString>,
    /// The IBANs that buyers were given.
    ibans: BTreeSet<String>,
    /// The IBAN in the current policy.
    policy_iban: Option<String>,
}

impl Accounts {
    fn read(sale: &Sale, _: u64) -> Accounts {
        let payments = (0..sale.payment_slot_count()).filter_map(|index| sale.payment_at(index));
        let ibans = BTreeSet::from_iter(payments.filter_map(|it| Some(&it.transfer()?.account.iban)));
        let mut providers = sale.ledger().providers();
        providers.extend(accounts_awaiting_first_money(sale));
        providers.retain(|it| !it.is(Payment::TEST_PROVIDER));
        let terms = sale.policy().bank_transfer.as_ref();
        Accounts {
            holders: Arc::clone(&sale.extensions().holders),
            currency: crate::currency(sale).0,
            providers,
            ibans: ibans.into_iter().cloned().collect(),
            policy_iban: terms.map(|it| it.account.iban.clone()),
        }
    }
}

/// Returns the accounts that have open payments, but are not in the ledger yet.
pub(crate) fn accounts_awaiting_first_money(sale: &Sale) -> Vec<ShortString> {
    let payments = (0..sale.payment_slot_count()).filter_map(|index| sale.payment_at(index));
    let (mut names, posted) = (Vec::new(), sale.ledger().providers());
    for name in payments.filter(|it| it.is_open).map(|it| it.provider) {
        if !names.contains(&name) && !posted.contains(&name) {
            names.push(name);
        }
    }
    names
}

fn bank_account(iban: String, organiser: &str) -> Holding {
    Holding {
        provider: ShortString::new(Payment::BANK_TRANSFER).unwrap_or_default(),
        iban,
        organiser: organiser.to_owned(),
        ..Holding::default()
    }
}

/// Returns the organiser that holds an IBAN, an empty name for the platform, or `None` if it is not recorded yet.
pub(super) fn iban_holder<'a>(holders: &'a Holders, iban: &str) -> Option<&'a str> {
    let records = holders.records.iter().filter(|it| it.iban == iban);
    records.max_by_key(|it| it.is_override).map(|it| it.organiser.as_str())
}

impl MoneyAdmin {
    /// Records the holders that an event lacks. Returns the payment accounts whose holder nobody knows any more.
    pub fn record_holders(&self, event_id: SaleId) -> BoxFuture<'_, Answer<Vec<String>>> {
        Box::pin(async move {
            let used = self.node.query(event_id, Accounts::read).await?;
            let organiser = self.node.event_entry(event_id)?.organiser;
            // An event without an organiser may have been prepared for one, with that organiser's IBAN.
            let policy_iban = used.policy_iban.filter(|_| !organiser.is_empty());
            let ibans = used.ibans.into_iter().chain(policy_iban);
            let map = self.node.map();
            let mut holdings = Vec::from_iter(ibans.map(|iban| {
                let holder = if map.platform_ibans.contains(&iban) { "" } else { organiser.as_str() };
                bank_account(iban, holder)
            }));
            let mut unknown = Vec::new();
            for name in used.providers {
                match self.node.providers().holding(event_id, name.as_str(), &used.currency) {
                    Some(holding) => holdings.push(holding),
                    None if used.holders.holder(Custodian::Provider(name)).is_none() => {
                        unknown.push(name.as_str().to_owned())
                    }
                    None => {}
                }
            }
            holdings.retain(|it| used.holders.is_new(it));
            if !holdings.is_empty() {
                self.node.run_service(event_id, IdempotencyKey::NONE, Service::RecordHolders { holdings }).await?;
            }
            Ok(unknown)
        })
    }

    /// Returns a warning if buyers are asked to pay into an IBAN that is not the organiser's.
    pub fn iban_warning(&self, event_id: SaleId) -> BoxFuture<'_, Option<Message>> {
        Box::pin(async move {
            let used = self.node.query(event_id, Accounts::read).await.ok()?;
            let iban = used.policy_iban?;
            let holder = iban_holder(&used.holders, &iban)?;
            (holder != self.node.event_entry(event_id).ok()?.organiser).then(|| {
                let holder = if holder.is_empty() { "the platform" } else { holder };
                format!("buyers still pay into {iban}, which belongs to {holder}. Change the IBAN in the policy").into()
            })
        })
    }

    async fn set_holder(&self, call: &Call, SetHolder { event_id, body: request }: SetHolder) -> Answer<HolderChange> {
        let mut used = self.node.query(event_id, Accounts::read).await?;
        let offered = self.node.providers().of_event(event_id);
        used.providers.extend(offered.iter().map(|it| it.name));
        used.ibans.extend(used.policy_iban);
        let organiser = match request.holder {
            AccountHolder::Platform => String::new(),
            AccountHolder::Organiser => self.node.event_entry(event_id)?.organiser,
        };
        let name = request.account.trim();
        let iban = name.replace(|it: char| !it.is_alphanumeric(), "").to_uppercase();
        let mut holding = match used.providers.into_iter().find(|it| it.is(name)) {
            Some(provider) => Holding { provider, organiser, ..Holding::default() },
            None if used.ibans.contains(&iban) => bank_account(iban, &organiser),
            None => return Ok(HolderChange { is_used: false }),
        };
        holding.is_override = true;
        let set = SetIbanHolder { iban: holding.iban.clone(), is_platform: holding.organiser.is_empty() };
        let holdings = vec![holding];
        self.node.run_service(event_id, call.key, Service::RecordHolders { holdings }).await?;
        // Events that begin to use the IBAN later take its holder from the map.
        let map = self.node.map();
        if !set.iban.is_empty()
            && set.is_platform != map.platform_ibans.contains(&set.iban)
            && Feature::PlatformIbans.is_active_at(map.log_level())
        {
            self.node.change_map(Change::SetIbanHolder(set)).await?;
        }
        Ok(HolderChange { is_used: true })
    }

    /// Makes a payout go to the named organiser. A former organiser has a separate account in the ledger.
    pub(super) async fn direct_payout(&self, event_id: SaleId, service: &mut Service, organiser: &str) -> Answer<()> {
        let Service::RecordTransfer { transfer: transfer @ Transfer::OrganiserPaid, amount, .. } = service else {
            return Err(Problem::bad_request("organiser: applies only to organiser_paid and organiser_paid_in").into());
        };
        let event = self.node.event_entry(event_id)?;
        let holders = self.node.query(event_id, |sale, _| Arc::clone(&sale.extensions().holders)).await?;
        let is_holder = !organiser.is_empty() && holders.records.iter().any(|it| it.organiser == organiser);
        if !event.has_belonged_to(organiser) && !is_holder {
            let reason = "organiser: has no part in this event. Use the name that the settlement shows";
            return Err(Problem::bad_request(reason).into());
        }
        if organiser != event.organiser {
            let organiser = HolderId::of(organiser);
            (*transfer, *amount) = (Transfer::FormerOrganiserPaidIn { organiser }, -*amount);
        }
        Ok(())
    }

    /// Like `record_holders`, but loads an archived event only if it lacks a record that would change its ledger.
    pub fn record_earlier_holders(&self, event_id: SaleId) -> BoxFuture<'_, Answer<()>> {
        Box::pin(async move {
            let replica = self.node.replica(event_id)?;
            let read = replica.read_or_cached(
                |sale: &Sale, _| {
                    let awaiting = accounts_awaiting_first_money(sale);
                    [sale.accounts_without_holder(), awaiting].concat()
                },
                |it: &ArchiveSummary| Some(it.business()?.accounts_without_holder.clone()),
            );
            let names = read.await.map_err(|failure| self.node.read_failed(failure))?;
            let holding = |name: &str| self.node.providers().holding(replica.id(), name, "");
            let mut holdings = names.iter().filter_map(|it| holding(it.as_str()));
            if holdings.any(|it| !it.organiser.is_empty() || it.fee.is_some()) {
                self.record_holders(event_id).await?;
            }
            Ok(())
        })
    }
}
