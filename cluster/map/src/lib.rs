//! The cluster map: nodes, placement, sales, partners and keys, replicated by the root group. `apply` is pure and
//! total, so all replicas agree. `onsale-cluster` runs it as a state machine.

mod assignment;
mod audit_log;
mod backup;
mod collect;
mod comparison;
mod derived_access;
mod feature_flag;
mod group;
mod hall;
mod identity_provider;
mod ids;
mod invitation;
mod kept_defaults;
mod key;
mod keyring;
pub mod level;
mod listing;
mod mail_server;
mod node;
mod organiser;
mod overrides;
mod owner_emails;
mod partner;
mod pass_key;
mod payment_account;
pub mod pictures;
mod profile;
mod recovery;
mod rehearsal;
mod rejection;
mod replicas;
mod revoked_tokens;
mod rewind;
mod rollout;
mod sale;
mod second_factor;
mod sellers;
mod series;
mod sites;
mod snapshot;
mod till;
mod trust;
mod unmatched_payment;
mod upload;
mod webhook;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

pub use assignment::{Assignment, MOVES_MAX, Move, MoveStage, index_in_group, sale_index};
pub use audit_log::{RootAuditLog, draft_audit_record};
pub use collect::CollectMap;
pub use feature_flag::{BUCKETS, FEATURE_FLAGS_MAX};
pub use group::Placement;
pub use hall::Halls;
pub use ids::{DataDirs, GroupId, Indexes, NodeId, ROOT_GROUP, Term};
pub use invitation::Invitation;
pub use kept_defaults::KeptDefault;
pub use key::ApiKey;
pub use listing::Listing;
pub use node::{NodeEntry, NodeState};
use onsale_log::v1::map_change::Change;
use onsale_log::v1::{
    self as pb, LogLevel, PutBrake, PutIdentityProvider, PutMailServer, PutPaymentAccount, PutRelease, PutSeriesMember,
};
pub use partner::Partner;
pub use pass_key::PassKey;
pub use profile::Profile;
pub use recovery::add_recovery_notes;
pub use rejection::MapRejection;
pub use replicas::REPLICA_COUNTS;
pub use revoked_tokens::{RevokedTokens, TokenId, TokenList, TokenScope};
pub use rewind::{RewindReport, UndoneChanges};
pub use sale::{SaleEntry, SaleState};
pub use second_factor::differs_only_by_attempts;
pub use sellers::Sellers;
pub use sites::{AcceptedLoss, ExpelledDir, Fencing, NodeDescription};
pub use snapshot::BadMapSnapshot;
pub use till::CashSessions;
pub use trust::{TrustPurpose, TrustedKey};
pub use unmatched_payment::{UnmatchedId, UnmatchedPayment};
pub use upload::{FileReader, UploadFiles, Uploads};
pub use webhook::{WEBHOOKS_MAX, WEBHOOKS_PER_ACCOUNT_MAX};

use crate::level::Level;

/// One version of the map. Readers may hold it indefinitely.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Map {
    pub nodes: BTreeMap<NodeId, NodeEntry>,
    /// Only nodes that have a site or a zone, or are marked absent, have a description.
    pub descriptions: BTreeMap<NodeId, NodeDescription>,
    /// The state of forced takeovers by a standby site.
    pub fencing: Fencing,
    pub groups: BTreeMap<GroupId, Placement>,
    /// The number of replicas that an operator has chosen. See [`Map::replicas_or`].
    pub replicas: Option<u32>,
    pub sales: BTreeMap<u64, SaleEntry>,
    pub organisers: BTreeMap<u64, SaleEntry>,
    /// The group assignments of sales that have started a move between groups.
    pub assignments: BTreeMap<u64, Assignment>,
    pub partners: BTreeMap<u32, Partner>,
    pub keys: BTreeMap<String, ApiKey>,
    /// The keys that sign waiting-room passes, oldest first.
    pub pass_keys: Vec<PassKey>,
    /// The keys whose tokens are accepted, by event and partner.
    pub trusts: BTreeMap<(u64, u32), TrustedKey>,
    /// Payments that match no sale.
    pub unmatched_payments: BTreeMap<UnmatchedId, UnmatchedPayment>,
    pub invitations: BTreeMap<String, Invitation>,
    /// Manual overrides, by circuit breaker. The empty name is the override that sheds partners' calls.
    pub overrides: BTreeMap<String, PutBrake>,
    pub feature_flags: BTreeMap<String, PutRelease>,
    /// The catalogue's entries, by sale.
    pub listings: BTreeMap<u64, Listing>,
    /// The performances of all series, by sale.
    pub series: BTreeMap<u64, PutSeriesMember>,
    pub uploads: Uploads,
    pub halls: Halls,
    pub tills: CashSessions,
    /// By organiser.
    pub mail_servers: BTreeMap<String, PutMailServer>,
    /// By organiser.
    pub profiles: BTreeMap<String, Profile>,
    /// By organiser.
    pub identity_providers: BTreeMap<String, PutIdentityProvider>,
    pub second_factor_teams: BTreeSet<String>,
    /// Sessions that were signed out, and sign-in emails that were used.
    pub revoked_tokens: RevokedTokens,
    /// Makes the IDs that are derived from partners' references unpredictable. It is set once, at their first use.
    pub reference_salt: bytes::Bytes,
    pub sellers: Arc<Sellers>,
    /// By name.
    pub payment_accounts: BTreeMap<String, Arc<PutPaymentAccount>>,
    /// The accounts that each sale offers instead of its organiser's default.
    pub payment_bindings: BTreeMap<u64, Vec<String>>,
    /// The state of each payment account's comparison with its provider, by name.
    pub comparisons: BTreeMap<String, Arc<pb::ProviderComparison>>,
    /// The IBANs that an operator has named as the platform's. Any other belongs to the organiser that uses it.
    pub platform_ibans: BTreeSet<String>,
    /// The emails about changes to where money or email goes, by ID.
    pub owner_emails: BTreeMap<u64, Arc<pb::OwnerEmails>>,
    pub webhooks: BTreeMap<String, Arc<pb::PartnerWebhook>>,
    pub rehearsals: BTreeMap<u64, Arc<pb::PutRehearsal>>,
    pub keyring: Option<pb::Keyring>,
    pub backup: Option<pb::PutBackup>,
    pub saved_recovery_file: Option<pb::SavedRecoveryFile>,
    pub sales_clearance: pb::SalesClearance,
    /// Distinguishes two restores of one backup, which use the same log indices. It is random, or 0.
    pub restore_id: u64,
    /// The last restore, recovery or forced takeover.
    pub recovery: Option<Arc<pb::Recovery>>,
    /// The lock of the last rollout, unless that has released it. It may have expired.
    pub rollout_lock: Option<pb::RolloutLock>,
    /// The number of accepted changes.
    pub version: u64,
    /// See [`Map::has_removed`].
    removed_nodes: BTreeSet<NodeId>,
    /// See [`Map::keeps`].
    kept_defaults: BTreeSet<KeptDefault>,
    /// The log level, or 0 if it was never raised.
    raised_to: Level,
}

impl Map {
    /// Applies a change. A rejected change leaves the map untouched.
    pub fn apply(&mut self, change: &Change) -> Result<(), MapRejection> {
        match change {
            Change::PutNode(put) => self.put_node(put),
            Change::RemoveNode(remove) => self.remove_node(remove),
            Change::DescribeNode(describe) => self.describe_node(describe),
            Change::SwitchSite(switch) => self.switch_site(switch),
            Change::PutGroup(put) => self.put_group(put),
            Change::SetReplicas(count) => self.set_replicas(*count),
            Change::ReserveSale(reserve) => self.reserve_sale(reserve),
            Change::SetSaleState(set) => self.set_sale_state(set),
            Change::PutPartner(put) => self.put_partner(put),
            Change::PutKey(put) => self.put_key(put),
            Change::ReplaceKey(replace) => self.replace_key(replace),
            Change::PutIdentityProvider(put) => self.put_identity_provider(put),
            Change::SetReferenceSalt(salt) => {
                if self.reference_salt.is_empty() {
                    self.reference_salt = bytes::Bytes::copy_from_slice(salt);
                }
                Ok(())
            }
            Change::RequireSecondFactor(put) => self.require_second_factor(put),
            Change::ChangeSellers(change) => self.change_sellers(change),
            Change::RevokeKey(revoke) => self.revoke_key(revoke),
            Change::DropKeptDefault(default) => self.drop_kept_default(*default),
            Change::RevokeTokens(revoke) => self.revoked_tokens.revoke(revoke),
            Change::PutPassKey(put) => self.put_pass_key(put),
            Change::PutTrust(put) => self.put_trust(put),
            Change::RaiseLevel(raise) => self.raise_level(raise),
            Change::DescribeSale(describe) => self.describe_sale(describe),
            Change::RemoveSale(remove) => self.remove_sale(remove),
            Change::MoveSale(change) => self.move_sale(change),
            // These change only the audit log, which is stored beside the map.
            Change::ExtendTrail(_) | Change::PutAuditKey(_) => Ok(()),
            Change::PutStray(put) => self.put_unmatched_payment(put),
            Change::PutInvitation(put) => self.put_invitation(put),
            Change::TakeInvitation(take) => self.take_invitation(take),
            Change::PutBrake(put) => self.put_override(put),
            Change::PutRelease(put) => self.put_flag(put),
            Change::DropMigrated(drop) => self.drop_migrated(&drop.organiser),
            // An organiser's actor copies these records, so a later change would be lost.
            Change::AppendToTill(pb::Till { organiser, .. })
            | Change::PutHall(pb::PutHall { organiser, .. })
            | Change::RemoveHall(pb::RemoveHall { organiser, .. })
                if self.has_actor_for(organiser) =>
            {
                Err(MapRejection::EpochMoved)
            }
            Change::AppendToTill(change) => self.tills.append(change),
            Change::PutHall(put) => self.halls.put(put),
            Change::RemoveHall(remove) => self.halls.remove(remove),
            Change::PutUpload(put) => self.put_upload(put),
            Change::RemoveUpload(remove) => self.remove_upload(remove),
            Change::MoveUploadToFile(put) => self.move_upload_to_file(put),
            Change::FreeUploads(free) => self.free_uploads(free),
            Change::PutUploadSettings(put) => self.put_upload_settings(put),
            Change::PinUploads(pin) => self.pin_uploads(pin),
            Change::PutMailServer(put) => self.put_mail_server(put),
            Change::PutPaymentAccount(put) => self.put_payment_account(put),
            Change::BindPaymentAccounts(bind) => self.bind_payment_accounts(bind),
            Change::PutComparison(put) => self.put_comparison(put),
            Change::SetIbanHolder(set) => self.set_iban_holder(set),
            Change::PutBackup(put) => self.put_backup(put),
            Change::SaveRecoveryFile(saved) => {
                self.saved_recovery_file = Some(*saved);
                Ok(())
            }
            Change::ClearSales(clearance) => self.clear_sales(*clearance),
            Change::PutRecovery(put) => self.put_recovery(put),
            Change::PutRolloutLock(put) => self.put_rollout_lock(put),
            Change::PutKeyring(put) => self.put_keyring(put),
            Change::ReplaceSecret(replace) => self.replace_secret(replace),
            Change::ScheduleSale(schedule) => self.schedule_sale(schedule),
            Change::SetTestMode(set) => self.set_test_mode(set),
            Change::SetSaleKind(set) => self.set_sale_kind(set),
            Change::PutRehearsal(put) => self.put_rehearsal(put),
            Change::ChangeOwnerEmails(change) => self.change_owner_emails(change),
            Change::PutWebhook(put) => self.put_webhook(put),
            Change::PutWebhookProgress(put) => self.put_webhook_progress(put),
            Change::RemoveWebhook(id) => self.remove_webhook(id),
            Change::OfferLanguages(offer) => self.offer_languages(offer),
            Change::PutProfile(put) => self.change_profile(put),
            Change::PutSeriesMember(put) => self.put_series_member(put),
            Change::PutListing(put) => self.change_listing(put),
        }?;
        // A snapshot may contain any version, and an overflow must not stop the root group.
        self.version = self.version.saturating_add(1);
        Ok(())
    }

    /// Returns the level that determines which formats the cluster's logs and snapshots may use.
    pub fn log_level(&self) -> Level {
        self.raised_to.max(level::FIRST)
    }

    /// Raises the log level. A level that was already reached is ignored, so retries are safe.
    fn raise_level(&mut self, raise: &LogLevel) -> Result<(), MapRejection> {
        let raised = level::from_proto(Some(raise)).map_err(|_| MapRejection::BadValue)?;
        // A cluster that skips the level which introduced schedules must not have its existing sales close
        // automatically.
        if self.log_level() < level::SCHEDULES && raised >= level::OPEN_ENDED_EVENTS {
            self.keep_sales_open_ended();
        }
        self.keep_defaults_if_upgraded(raised);
        if raised > self.log_level() {
            self.raised_to = raised;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
