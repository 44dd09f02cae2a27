//! The cluster map: nodes, placement, sales, partners and keys, replicated by the root group.
//! Pure: `apply` is total and the same on every replica. Who changes it is [`change`]; who carries
//! it in the root group is [`machine`].

mod brake;
pub(crate) mod change;
mod group;
mod hall;
mod identity_provider;
mod invitation;
mod key;
mod keyring;
mod listing;
pub(crate) mod machine;
mod mail_server;
mod node;
mod partner;
mod pass_key;
mod payment_account;
mod profile;
mod rejection;
mod release;
mod rewind;
mod sale;
mod series;
mod sites;
mod snapshot;
mod stay;
mod stray;
mod till;
pub(crate) mod trail;
mod trust;
mod upload;

use std::collections::BTreeMap;
use std::sync::Arc;

use proto::log::v1::map_change::Change;
use proto::log::v1::{
    LogLevel, PutBrake, PutIdentityProvider, PutMailServer, PutPaymentAccount, PutRelease,
    PutSeriesMember,
};

use crate::level::{self, Level};
use crate::types::{GroupId, NodeId};

pub use group::Placement;
pub use hall::Halls;
pub use invitation::Invitation;
pub use key::ApiKey;
pub use listing::Listing;
pub use node::{NodeEntry, NodeState};
pub use partner::Partner;
pub use pass_key::PassKey;
pub use profile::Profile;
pub use rejection::MapRejection;
pub use release::{BUCKETS, RELEASES_MAX};
#[doc(hidden)]
pub use rewind::{Rewound, Undone};
pub use sale::{SaleEntry, SaleState};
pub use sites::{Description, Expelled, Seizure};
pub use snapshot::BadMapSnapshot;
pub use stay::{MOVES_LEVEL, MOVES_MAX, Move, MoveStage, Stay, sale_index};
pub use stray::{STRAYS_MAX, Stray, StrayId};
pub use till::Tills;
pub use trail::Trail;
pub use trust::{Trust, TrustPurpose};
pub use upload::Uploads;

/// One version of the map. Readers hold it as long as they like.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Map {
    pub nodes: BTreeMap<NodeId, NodeEntry>,
    /// Of the nodes that name a site or a zone, or are absent.
    pub descriptions: BTreeMap<NodeId, Description>,
    /// What forced takeovers have left behind.
    pub seizure: Seizure,
    pub groups: BTreeMap<GroupId, Placement>,
    pub sales: BTreeMap<u64, SaleEntry>,
    /// Of the sales that have begun a move.
    pub stays: BTreeMap<u64, Stay>,
    pub partners: BTreeMap<u32, Partner>,
    pub keys: BTreeMap<String, ApiKey>,
    /// In the sequence of being made.
    pub pass_keys: Vec<PassKey>,
    /// By event and partner: the key whose tokens are taken.
    pub trusts: BTreeMap<(u64, u32), Trust>,
    pub strays: BTreeMap<StrayId, Stray>,
    pub invitations: BTreeMap<String, Invitation>,
    /// By breaker; the one on partners' calls has no name.
    pub brakes: BTreeMap<String, PutBrake>,
    pub releases: BTreeMap<String, PutRelease>,
    /// The catalogue's entries, by sale.
    pub listings: BTreeMap<u64, Listing>,
    /// The performances of all series, by sale.
    pub series: BTreeMap<u64, PutSeriesMember>,
    pub uploads: Uploads,
    pub halls: Halls,
    pub tills: Tills,
    /// By organiser.
    pub mail_servers: BTreeMap<String, PutMailServer>,
    /// By organiser.
    pub profiles: BTreeMap<String, Profile>,
    /// By organiser.
    pub identity_providers: BTreeMap<String, PutIdentityProvider>,
    /// By name.
    pub payment_accounts: BTreeMap<String, Arc<PutPaymentAccount>>,
    /// By sale: the accounts that it offers instead of its organiser's default.
    pub payment_bindings: BTreeMap<u64, Vec<String>>,
    #[doc(hidden)]
    pub keyring: Option<proto::log::v1::Keyring>,
    /// Rises by one with each change that was not rejected.
    pub version: u64,
    /// What the log level was raised to; 0 before it ever was.
    raised_to: Level,
}

impl Map {
    /// Carries a change out, or says why not and changes nothing.
    pub fn apply(&mut self, change: &Change) -> Result<(), MapRejection> {
        match change {
            Change::PutNode(put) => self.put_node(put),
            Change::RemoveNode(remove) => self.remove_node(remove),
            Change::DescribeNode(describe) => self.describe_node(describe),
            Change::SwitchSite(switch) => self.switch_site(switch),
            Change::PutGroup(put) => self.put_group(put),
            Change::ReserveSale(reserve) => self.reserve_sale(reserve),
            Change::SetSaleState(set) => self.set_sale_state(set),
            Change::PutPartner(put) => self.put_partner(put),
            Change::PutKey(put) => self.put_key(put),
            Change::ReplaceKey(replace) => self.replace_key(replace),
            Change::PutIdentityProvider(put) => self.put_identity_provider(put),
            Change::RevokeKey(revoke) => self.revoke_key(revoke),
            Change::PutPassKey(put) => self.put_pass_key(put),
            Change::PutTrust(put) => self.put_trust(put),
            Change::RaiseLevel(raise) => self.raise_level(raise),
            Change::DescribeSale(describe) => self.describe_sale(describe),
            Change::RemoveSale(remove) => self.remove_sale(remove),
            Change::MoveSale(change) => self.move_sale(change),
            // The trail beside the map takes these.
            Change::ExtendTrail(_) | Change::PutAuditKey(_) => Ok(()),
            Change::PutStray(put) => self.put_stray(put),
            Change::PutInvitation(put) => self.put_invitation(put),
            Change::TakeInvitation(take) => self.take_invitation(take),
            Change::PutBrake(put) => self.put_brake(put),
            Change::PutRelease(put) => self.put_release(put),
            Change::AppendToTill(change) => self.tills.append(change),
            Change::PutHall(put) => self.halls.put(put),
            Change::RemoveHall(remove) => self.halls.remove(remove),
            Change::PutUpload(put) => self.put_upload(put),
            Change::RemoveUpload(remove) => self.remove_upload(remove),
            Change::PutMailServer(put) => self.put_mail_server(put),
            Change::PutPaymentAccount(put) => self.put_payment_account(put),
            Change::BindPaymentAccounts(bind) => self.bind_payment_accounts(bind),
            Change::PutKeyring(put) => self.put_keyring(put),
            Change::ReplaceSecret(replace) => self.replace_secret(replace),
            Change::SetTestMode(set) => self.set_test_mode(set),
            Change::PutProfile(put) => self.put_profile(put),
            Change::PutSeriesMember(put) => self.put_series_member(put),
            Change::PutListing(put) => self.change_listing(put),
        }?;
        // A map from a snapshot may say anything; it must not stop the root group.
        self.version = self.version.saturating_add(1);
        Ok(())
    }

    /// What may stand in the cluster's logs and snapshots.
    pub fn log_level(&self) -> Level {
        self.raised_to.max(level::FIRST)
    }

    /// Raising to a level that is reached already changes nothing: the step can be repeated.
    fn raise_level(&mut self, raise: &LogLevel) -> Result<(), MapRejection> {
        let raised = level::read(Some(raise)).map_err(|_| MapRejection::BadValue)?;
        if self.log_level() < level::SCHEDULES && raised >= level::OPEN_ENDED_EVENTS {
            self.keep_sales_open_ended();
        }
        if raised > self.log_level() {
            self.raised_to = raised;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
