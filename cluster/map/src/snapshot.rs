//! Encodes and decodes the whole cluster map for the root group's snapshots.

use bytes::Bytes;
use onsale_log::v1 as pb;
use prost::Message;

use super::{ApiKey, Fencing, Map, NodeEntry, Partner, PassKey, Placement, SaleEntry, SaleState};
use crate::level;

#[derive(Debug, thiserror::Error)]
#[error("cannot read the cluster map's snapshot: {0}")]
pub struct BadMapSnapshot(String);

impl Map {
    pub fn encode(&self) -> Bytes {
        self.encode_with(
            self.uploads.entries().cloned().collect(),
            self.halls.of(None).cloned().collect(),
            self.tills.iter().cloned().collect(),
        )
    }

    /// Also leaves out the halls and cash sessions.
    pub(super) fn encode_without_uploads(&self) -> Bytes {
        self.encode_with(Vec::new(), Vec::new(), Vec::new())
    }

    fn encode_with(&self, uploads: Vec<pb::PutUpload>, halls: Vec<pb::PutHall>, tills: Vec<pb::Till>) -> Bytes {
        let Map {
            nodes,
            descriptions,
            fencing,
            groups,
            replicas,
            sales,
            assignments,
            partners,
            keys,
            pass_keys,
            trusts,
            unmatched_payments,
            invitations,
            overrides,
            feature_flags,
            listings,
            version,
            raised_to,
            uploads: _,
            halls: _,
            organisers,
            tills: _,
            restore_id,
            recovery,
            second_factor_teams,
            revoked_tokens,
            kept_defaults,
            saved_recovery_file,
            sales_clearance,
            removed_nodes,
            reference_salt,
            rehearsals,
            rollout_lock,
            owner_emails,
            webhooks,
            profiles,
            identity_providers,
            series,
            mail_servers,
            payment_accounts,
            payment_bindings,
            comparisons,
            platform_ibans,
            keyring,
            backup,
            sellers,
        } = self;
        let snapshot = pb::MapSnapshot {
            nodes: nodes.values().map(NodeEntry::to_proto).collect(),
            descriptions: (descriptions.iter()).map(|(node, description)| description.to_proto(*node)).collect(),
            fencing: (fencing.term > 0).then(|| fencing.to_proto()),
            groups: groups
                .iter()
                .map(|(group, placement)| pb::PlacedGroup {
                    group_id: *group,
                    replicas: placement.replicas.clone(),
                    epoch: placement.epoch,
                })
                .collect(),
            sales: sales
                .values()
                .chain(organisers.values())
                .map(|sale| pb::PlacedSale {
                    sale: Some(sale.to_reserve_change()),
                    state: sale.state.to_proto() as i32,
                    kind: sale.kind.into(),
                })
                .collect(),
            assignments: assignments
                .iter()
                .map(|(sale_id, assignment)| pb::MoveSale {
                    sale_id: *sale_id,
                    expected: None,
                    next: Some(assignment.to_proto()),
                })
                .collect(),
            partners: partners.values().map(Partner::to_proto).collect(),
            keys: keys.values().map(ApiKey::to_proto).collect(),
            pass_keys: pass_keys.iter().map(PassKey::to_proto).collect(),
            trusts: trusts.iter().map(|((sale_id, partner_id), trust)| trust.to_proto(*sale_id, *partner_id)).collect(),
            replicas: replicas.unwrap_or_default(),
            version: *version,
            keyring: keyring.clone(),
            backup: backup.clone(),
            log_level: level::to_proto(*raised_to),
            unmatched_payments: unmatched_payments.iter().map(|(id, it)| it.to_proto(id)).collect(),
            invitations: invitations.iter().map(|(id, invitation)| invitation.to_proto(id)).collect(),
            series: series.values().cloned().collect(),
            owner_emails: owner_emails.values().map(|it| (**it).clone()).collect(),
            webhooks: webhooks.values().map(|it| (**it).clone()).collect(),
            rehearsals: rehearsals.values().map(|it| (**it).clone()).collect(),
            payment_accounts: payment_accounts.values().map(|it| (**it).clone()).collect(),
            comparisons: comparisons.values().map(|it| (**it).clone()).collect(),
            payment_bindings: payment_bindings
                .iter()
                .map(|(sale_id, names)| pb::BindPaymentAccounts { sale_id: *sale_id, names: names.clone() })
                .collect(),
            mail_servers: mail_servers.values().cloned().collect(),
            overrides: overrides.values().cloned().collect(),
            feature_flags: feature_flags.values().cloned().collect(),
            upload_settings: self.uploads.settings,
            upload_pins: self.uploads.pins.values().cloned().collect(),
            uploads,
            halls,
            tills,
            platform_ibans: platform_ibans.iter().cloned().collect(),
            restore_id: *restore_id,
            rollout_lock: rollout_lock.clone(),
            recovery: recovery.as_deref().cloned(),
            reference_salt: reference_salt.clone(),
            second_factor_teams: second_factor_teams.iter().cloned().collect(),
            removed_nodes: removed_nodes.iter().copied().collect(),
            revoked_tokens: revoked_tokens.to_proto(),
            saved_recovery_file: *saved_recovery_file,
            sales_clearance: (*sales_clearance).into(),
            kept_defaults: kept_defaults.iter().map(|it| *it as i32).collect(),
            agents: sellers.agents().cloned().collect(),
            events_for_bound_keys: sellers.for_bound_keys.iter().copied().collect(),
            restricted_events: sellers.restricted.iter().copied().collect(),
            shop_partners: sellers.shops.iter().copied().collect(),
            identity_providers: identity_providers.values().cloned().collect(),
            profiles: profiles.values().map(|profile| pb::PutProfile::clone(&profile.0)).collect(),
            listings: listings.values().map(|listing| pb::PutListing::clone(&listing.0)).collect(),
        };
        snapshot.encode_to_vec().into()
    }

    pub fn decode(bytes: Bytes) -> Result<Self, BadMapSnapshot> {
        let invalid = |rejection: super::MapRejection| BadMapSnapshot(rejection.to_string());
        let snapshot = pb::MapSnapshot::decode(bytes).map_err(|error| BadMapSnapshot(error.to_string()))?;
        let pb::MapSnapshot {
            nodes,
            descriptions,
            fencing,
            groups,
            replicas,
            sales,
            assignments,
            partners,
            keys,
            version,
            pass_keys,
            trusts,
            log_level,
            unmatched_payments,
            invitations,
            overrides,
            feature_flags,
            listings,
            uploads,
            upload_settings,
            upload_pins,
            restore_id,
            recovery,
            second_factor_teams,
            revoked_tokens,
            kept_defaults,
            saved_recovery_file,
            sales_clearance,
            removed_nodes,
            reference_salt,
            rehearsals,
            rollout_lock,
            owner_emails,
            webhooks,
            halls,
            tills,
            profiles,
            identity_providers,
            series,
            mail_servers,
            payment_accounts,
            payment_bindings,
            comparisons,
            platform_ibans,
            keyring,
            backup,
            agents,
            restricted_events,
            events_for_bound_keys,
            shop_partners,
        } = snapshot;
        let raised = level::from_proto(log_level.as_ref());
        let raised_to = match raised.map_err(|error| BadMapSnapshot(error.to_string()))? {
            // Normalise an explicit first level to "never raised", so that equal maps compare equal.
            level::FIRST => 0,
            raised => raised,
        };
        let mut map = Map {
            replicas: (replicas > 0).then_some(replicas),
            restore_id,
            rollout_lock,
            recovery: recovery.map(Into::into),
            reference_salt: Bytes::copy_from_slice(&reference_salt),
            platform_ibans: platform_ibans.into_iter().collect(),
            second_factor_teams: second_factor_teams.into_iter().collect(),
            removed_nodes: removed_nodes.into_iter().collect(),
            revoked_tokens: super::RevokedTokens::from_proto(revoked_tokens),
            saved_recovery_file,
            sales_clearance: sales_clearance.try_into().unwrap_or_default(),
            kept_defaults: kept_defaults.into_iter().flat_map(pb::KeptDefault::try_from).collect(),
            sellers: super::Sellers::new(agents, restricted_events, events_for_bound_keys, shop_partners).into(),
            keyring,
            backup,
            version,
            raised_to,
            fencing: (fencing.filter(|fencing| fencing.term > 0).as_ref()).map(Fencing::from_proto).unwrap_or_default(),
            series: series.into_iter().map(|put| (put.sale_id, put)).collect(),
            ..Map::default()
        };
        // The order matters, because later entries are validated against the nodes, groups, sales, partners and
        // uploads.
        for put in &nodes {
            let node = NodeEntry::from_proto(put).map_err(invalid)?;
            map.nodes.insert(node.id, node);
        }
        for describe in &descriptions {
            map.describe_node(describe).map_err(invalid)?;
        }
        for placed in groups {
            let placement = Placement { replicas: placed.replicas, epoch: placed.epoch };
            map.groups.insert(placed.group_id, placement);
        }
        // Load unmatched payments before the sales. They are refused for a known sale, but a sale with the same ID may
        // have been restored or created after the payment was stored.
        for put in &unmatched_payments {
            map.put_unmatched_payment(put).map_err(invalid)?;
        }
        for placed in &sales {
            let state = SaleState::from_proto(placed.state()).map_err(invalid)?;
            let sale = placed.sale.as_ref();
            let sale = sale.ok_or_else(|| BadMapSnapshot("a state refers to an unknown sale".into()))?;
            map.insert_actor(SaleEntry { kind: placed.kind(), ..SaleEntry::from_proto(sale, state) });
        }
        for change in &assignments {
            map.put_assignment(change).map_err(invalid)?;
        }
        for put in &partners {
            map.put_partner(put).map_err(invalid)?;
        }
        for put in &keys {
            let key = ApiKey::from_proto(put).map_err(invalid)?;
            map.keys.insert(key.key_id.clone(), key);
        }
        for put in &pass_keys {
            map.pass_keys.push(PassKey::from_proto(put).map_err(invalid)?);
        }
        for put in &trusts {
            map.put_trust(put).map_err(invalid)?;
        }
        for put in &invitations {
            map.put_invitation(put).map_err(invalid)?;
        }
        for put in &overrides {
            map.insert_override(put).map_err(invalid)?;
        }
        for put in &feature_flags {
            map.insert_flag(put, put.revision).map_err(invalid)?;
        }
        for put in &listings {
            map.put_listing(put).map_err(invalid)?;
        }
        for till in tills {
            map.tills.insert(till);
        }
        for put in &halls {
            map.halls.insert(put);
        }
        map.uploads.settings = upload_settings;
        for pin in upload_pins {
            map.uploads.pins.insert(pin.series_id, pin);
        }
        for put in &uploads {
            map.uploads.insert(put);
        }
        for put in payment_accounts {
            map.payment_accounts.insert(put.name.clone(), put.into());
        }
        for emails in owner_emails {
            map.owner_emails.insert(emails.id, emails.into());
        }
        for webhook in webhooks {
            map.webhooks.insert(webhook.id.clone(), webhook.into());
        }
        for put in rehearsals {
            map.rehearsals.insert(put.sale_id, put.into());
        }
        for put in comparisons {
            map.comparisons.insert(put.account.clone(), put.into());
        }
        for bind in payment_bindings {
            map.payment_bindings.insert(bind.sale_id, bind.names);
        }
        for put in &mail_servers {
            map.put_mail_server(put).map_err(invalid)?;
        }
        for put in &identity_providers {
            map.put_identity_provider(put).map_err(invalid)?;
        }
        for put in &profiles {
            map.put_profile(put).map_err(invalid)?;
        }
        Ok(map)
    }
}
