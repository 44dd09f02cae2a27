//! Decides what a point-in-time restore does with each later change to the map: it is kept, or undone and listed.
//!
//! Access rights, credentials and records of money are kept, because a restore does not rewind the outside world. No
//! pattern here has `..`, so a new field does not compile until it has a rule. `docs/reference/restores.md` lists the
//! rules.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::sync::Arc;

use onsale_log::v1 as pb;

use super::{ApiKey, Listing, Map, SaleEntry, SaleState, Uploads};
use crate::{CollectMap as _, GroupId, level};

/// The changes after the restore point, and what the restore did with them.
#[derive(Debug, Default)]
pub struct RewindReport {
    /// Lines for the operator.
    pub notes: Vec<String>,
    pub events: BTreeMap<u64, UndoneChanges>,
}

/// The later changes that one event loses.
#[derive(Debug, Default)]
pub struct UndoneChanges {
    pub changes: Vec<String>,
    /// One of them may have taken something off sale, so the event must not sell until it has been reviewed.
    pub needs_pause: bool,
}

impl UndoneChanges {
    /// Lists a change that cannot have taken anything off sale.
    pub fn record_if_changed(&mut self, name: &str, is_changed: bool) {
        if is_changed && !self.changes.iter().any(|stored| stored == name) {
            self.changes.push(name.to_owned());
        }
    }

    /// Lists a change that may have taken something off sale.
    pub fn list_and_pause(&mut self, name: &str, is_changed: bool) {
        self.record_if_changed(name, is_changed);
        self.needs_pause |= is_changed;
    }
}

impl Map {
    /// Turns the map of a restore point into the restored one. `later` is the backup's last map. The `adopted` events
    /// are restored into the given groups with their state from `later`.
    pub fn rewind(&mut self, later: &Map, adopted: &BTreeMap<u64, GroupId>) -> RewindReport {
        let mut report = RewindReport::default();
        self.adopt(later, adopted);
        if self.log_level() < later.log_level() {
            // Older levels never close a sale by themselves, and raising the level must not change that.
            if self.log_level() < level::SCHEDULES && later.log_level() >= level::OPEN_ENDED_EVENTS {
                self.keep_sales_open_ended();
            }
            report.note_kept("log level", [later.raised_to]);
        }
        // A restore never lowers the log level. Anything that is kept needs the level at which it was written.
        self.raised_to = self.raised_to.max(later.raised_to);
        let has_user_roles = self.log_level() >= level::SCHEDULES;
        let used_uploads = BTreeSet::from_iter(self.uploads_in_use().into_iter().map(String::from));
        let Map {
            // Replaced: the restored cluster has new members, its own record of forced takeovers, and a new key to sign
            // waiting-room passes.
            nodes: _,
            descriptions: _,
            fencing: _,
            groups: _,
            pass_keys: _,
            restore_id: _,
            // Dropped: they prove nothing about the new servers.
            rehearsals,
            rollout_lock,
            // Follows the actors that are restored.
            organisers: _,
            // Switched off by every restore, because the location belongs to the original cluster.
            backup: _,
            // Kept.
            replicas,
            partners,
            sellers,
            trusts,
            unmatched_payments,
            tills,
            owner_emails,
            webhooks,
            second_factor_teams,
            revoked_tokens,
            kept_defaults,
            saved_recovery_file,
            sales_clearance,
            removed_nodes,
            reference_salt,
            mail_servers,
            identity_providers,
            payment_accounts,
            payment_bindings,
            comparisons,
            platform_ibans,
            keyring,
            recovery,
            series,
            uploads,
            version,
            raised_to: _,
            // Undone, except for withdrawals such as a revoked key or an unpublished event.
            sales,
            listings,
            keys,
            feature_flags,
            // Undone.
            assignments,
            halls,
            profiles,
            overrides,
            invitations,
        } = self;

        // Take the later version of everything that is kept.
        report.note_kept("number of replicas", later.replicas.filter(|count| *replicas != Some(*count)));
        *replicas = later.replicas;
        report.keep("partner", partners, &later.partners);
        report.keep("mail server of organiser", mail_servers, &later.mail_servers);
        report.keep("single sign-on of organiser", identity_providers, &later.identity_providers);
        report.note_kept(
            "second-factor requirement of organiser",
            second_factor_teams.symmetric_difference(&later.second_factor_teams),
        );
        second_factor_teams.clone_from(&later.second_factor_teams);
        revoked_tokens.clone_from(&later.revoked_tokens);
        recovery.clone_from(&later.recovery);
        kept_defaults.clone_from(&later.kept_defaults);
        (*saved_recovery_file, *sales_clearance) = (later.saved_recovery_file, later.sales_clearance);
        removed_nodes.clone_from(&later.removed_nodes);
        // The IDs of orders that are reinstated later were derived with it.
        reference_salt.clone_from(&later.reference_salt);
        let mut kept = super::Sellers::clone(&later.sellers);
        // An event that was deleted later comes back with its invitations, and as restricted as it was.
        kept.restore_grants(sellers, later);
        for (kept, old) in
            [(&mut kept.restricted, &sellers.restricted), (&mut kept.for_bound_keys, &sellers.for_bound_keys)]
        {
            kept.extend(old.iter().filter(|it| !later.sales.contains_key(it)));
            kept.retain(|it| sales.contains_key(it));
        }
        if **sellers != kept {
            *sellers = Arc::new(kept);
            report.notes.push("kept: agents, their invitations and excluded partners".into());
        }
        owner_emails.clone_from(&later.owner_emails);
        report.rewind_webhooks(webhooks, keys, later);
        let changed_charges = changed(&*unmatched_payments, &later.unmatched_payments).map(|id| &id.charge);
        report.note_kept("unmatched charge", changed_charges);
        unmatched_payments.clone_from(&later.unmatched_payments);
        if *keyring != later.keyring {
            keyring.clone_from(&later.keyring);
            let note = "kept: master key rotations and revoked links";
            report.notes.push(note.into());
        }
        for till in later.tills.iter() {
            if tills.get(&till.id) != Some(till) {
                let note = format!("kept: till {:?} ({})", till.name, till.id);
                report.notes.push(note);
                tills.insert(till.clone());
            }
        }
        report.note_kept("holder of IBAN", platform_ibans.symmetric_difference(&later.platform_ibans));
        platform_ibans.clone_from(&later.platform_ibans);
        // The comparison goes back to the restore point when it notices the rewind.
        comparisons.extend(later.comparisons.clone());
        // A deleted account may have to refund the orders that come back.
        let mut accounts = payment_accounts.clone();
        for account in accounts.values_mut() {
            Arc::make_mut(account).is_active = false;
        }
        accounts.extend(later.payment_accounts.clone());
        report.keep("payment account", payment_accounts, &accounts);
        // Each restored event gets its latest accounts, or keeps its old ones if it was deleted later.
        let mut bindings = payment_bindings.clone();
        bindings.retain(|event, _| !later.sales.contains_key(event));
        bindings.extend(later.payment_bindings.clone());
        bindings.retain(|event, _| sales.contains_key(event));
        report.keep("payment accounts of event", payment_bindings, &bindings);
        // Take the latest trusted keys, except those of later events, which the restore drops.
        let mut trusted = later.trusts.clone();
        trusted.retain(|(event, _), _| sales.contains_key(event) || !later.sales.contains_key(event));
        report.keep("trusted key of event and partner", trusts, &trusted);
        report.rewind_series(series, later, sales);
        *version = later.version.max(*version);

        // Undo changes to events, keys and feature flags, except for withdrawals.
        let mut drafts = Vec::new();
        for (event, entry) in sales.iter_mut() {
            report.rewind_sale(entry, later.sales.get(event));
            if report.compare_listing(*event, listings.get(event), later) {
                drafts.push(*event);
            }
        }
        report.rewind_keys(keys, later, has_user_roles);
        report.rewind_flags(feature_flags, later);
        report.rewind_uploads(uploads, later, &used_uploads);

        // An assignment's `traces` lists the groups that must still erase an old copy of a sale. A new data directory
        // has no such copy.
        assignments.values_mut().for_each(|it| it.traces.clear());
        let [old, last] = [&*halls, &later.halls].map(|halls| halls.of(None).map(|hall| (&hall.id, hall)));
        for id in changed(old, last) {
            // A hall that has moved to its organiser was not deleted.
            let deleted = halls.get(id).filter(|hall| !later.has_actor_for(&hall.organiser));
            let hall = later.halls.get(id).or(deleted);
            let note = hall.map(|hall| format!("undone: hall {:?} ({id})", hall.name));
            report.notes.extend(note);
        }
        report.note_undone("profile of organiser", changed(&*profiles, &later.profiles));
        let changed_overrides = changed(&*overrides, &later.overrides);
        report.note_undone("load shedding or circuit breaker", changed_overrides);
        rehearsals.clear();
        *rollout_lock = None;
        // An invitation works only once, and may have been used since.
        invitations.clear();
        report.note_undone("node invitation", later.invitations.keys());

        self.end_derived_access();
        drafts.into_iter().for_each(|event| self.unpublish(event));
        report
    }

    /// Makes an event a draft, as private as the log level allows.
    pub fn unpublish(&mut self, sale_id: u64) {
        let has_private_links = self.log_level() >= level::SAFE_DEFAULTS;
        if self.log_level() > level::FIRST && self.sales.contains_key(&sale_id) {
            let listing = self.listings.entry(sale_id).or_insert_with(|| Listing(Arc::default()));
            let listing = Arc::make_mut(&mut listing.0);
            (listing.sale_id, listing.is_draft) = (sale_id, true);
            if has_private_links {
                listing.set_draft_access(pb::DraftAccess::PrivateLink);
            }
        }
    }

    /// Copies the adopted events' entries and listings from `later`. An event that already exists keeps its group and
    /// state.
    fn adopt(&mut self, later: &Map, adopted: &BTreeMap<u64, GroupId>) {
        for (event, group) in adopted {
            let Some(entry) = later.sales.get(event) else {
                continue;
            };
            let stored = self.sales.get(event).map(|it| (it.group, it.state));
            let mut entry = entry.clone();
            (entry.group, entry.state) = stored.unwrap_or((*group, SaleState::Reserved));
            self.sales.insert(*event, entry);
            self.listings.extend(later.listings.get(event).map(|it| (*event, it.clone())));
            self.series.remove(event);
        }
    }
}

impl RewindReport {
    fn note_kept(&mut self, kind: &str, names: impl IntoIterator<Item: Debug>) {
        for name in names {
            self.notes.push(format!("kept: {kind} {name:?}"));
        }
    }

    fn note_undone(&mut self, kind: &str, names: impl IntoIterator<Item: Debug>) {
        for name in names {
            self.notes.push(format!("undone: {kind} {name:?}"));
        }
    }

    /// Replaces a table with its later version, and notes each difference as kept.
    fn keep<K, V>(&mut self, kind: &str, table: &mut BTreeMap<K, V>, later: &BTreeMap<K, V>)
    where
        K: Ord + Clone + Debug,
        V: PartialEq + Clone,
    {
        self.note_kept(kind, changed(&*table, later));
        table.clone_from(later);
    }

    fn rewind_sale(&mut self, entry: &mut SaleEntry, later: Option<&SaleEntry>) {
        let SaleEntry {
            sale_id,
            group,
            name,
            venue,
            organiser,
            starts_at_ms,
            test_mode,
            // These follow the event's own state.
            state: _,
            kind: _,
            details,
        } = entry;
        let Some(later) = later else {
            let undone = self.events.entry(*sale_id).or_default();
            return undone.list_and_pause("deletion", true);
        };
        // The former organiser must not regain the buyers and the money.
        if *organiser != later.organiser {
            organiser.clone_from(&later.organiser);
            self.note_kept("organiser of event", [*sale_id]);
        }
        details.past.clone_from(&later.details.past);
        let pb::SaleDetails {
            // Kept together with the organiser.
            past: _,
            zone,
            address,
            ends_at_ms,
            sale_opens_at_ms,
            sale_closes_at_ms,
            last_move,
            season,
            // These follow the files, the date and the log level.
            file_zone: _,
            offset: _,
            open_ended: _,
            default_duration_ms: _,
            version: _,
        } = &*details;
        let (undone, last) = (self.events.entry(*sale_id).or_default(), &later.details);
        undone.record_if_changed("name", *name != later.name);
        undone.record_if_changed("time zone", *zone != last.zone);
        undone.record_if_changed("address", *address != last.address);
        undone.record_if_changed("season", *season != last.season);
        undone.record_if_changed("move to another group", *group != later.group);
        undone.list_and_pause("venue", *venue != later.venue);
        undone.list_and_pause("date", *starts_at_ms != later.starts_at_ms);
        undone.list_and_pause("date", *ends_at_ms != last.ends_at_ms);
        undone.list_and_pause("postponement", *last_move != last.last_move);
        undone.list_and_pause("sales window", *sale_opens_at_ms != last.sale_opens_at_ms);
        undone.list_and_pause("sales window", *sale_closes_at_ms != last.sale_closes_at_ms);
        undone.list_and_pause("test mode", *test_mode != later.test_mode);
    }

    /// Returns whether the event was unpublished or deleted later. An event without a listing is public.
    fn compare_listing(&mut self, event: u64, listing: Option<&Listing>, later: &Map) -> bool {
        if !later.sales.contains_key(&event) {
            return true;
        }
        let empty = pb::PutListing::default();
        let [old, last] = [listing, later.listings.get(&event)].map(|it| it.map_or(&empty, |it| &*it.0));
        let pb::PutListing { sale_id: _, kind, city, zone, texts, media, is_draft, draft_access } = old;
        let undone = self.events.entry(event).or_default();
        let is_changed = [kind, city, zone] != [&last.kind, &last.city, &last.zone];
        undone.record_if_changed("listing", is_changed);
        undone.record_if_changed("listing", (texts, media) != (&last.texts, &last.media));
        undone.record_if_changed("publication", *is_draft && !last.is_draft);
        let is_unpublished = last.is_draft && (!*is_draft || *draft_access != last.draft_access);
        self.note_kept("draft status of event", is_unpublished.then_some(event));
        is_unpublished
    }

    /// Every restored event stays in its series, so that the series does not create its date again.
    fn rewind_series(
        &mut self,
        series: &mut BTreeMap<u64, pb::PutSeriesMember>,
        later: &Map,
        sales: &BTreeMap<u64, SaleEntry>,
    ) {
        let date = |it: &pb::PutSeriesMember| (it.series_id, it.planned_start_ms);
        for (event, member) in &later.series {
            if sales.contains_key(event) && !series.contains_key(event) {
                // The date may have been deleted and created again.
                series.retain(|_, stored| date(stored) != date(member));
                series.insert(*event, member.clone());
                self.note_kept("series of event", [event]);
            }
        }
    }

    /// A webhook keeps its latest settings, unless its key is undone. The feed decides what its position now means.
    fn rewind_webhooks(
        &mut self,
        webhooks: &mut BTreeMap<String, Arc<pb::PartnerWebhook>>,
        keys: &BTreeMap<String, ApiKey>,
        later: &Map,
    ) {
        let [old, last] = [&*webhooks, &later.webhooks].map(|all| all.iter().map(|(id, it)| (id, it.revision)));
        for id in changed(old, last) {
            if later.webhooks.get(id).is_some_and(|it| !keys.contains_key(&it.key_id)) {
                self.note_undone("partner's webhook", [id]);
            } else {
                self.note_kept("partner's webhook", [id]);
            }
        }
        webhooks.clone_from(&later.webhooks);
    }

    /// Revoked keys stay revoked, and users keep their latest passwords, second factors and roles. New keys are undone.
    fn rewind_keys(&mut self, keys: &mut BTreeMap<String, ApiKey>, later: &Map, has_user_roles: bool) {
        for (id, key) in &later.keys {
            match keys.get_mut(id) {
                Some(stored) if *stored == *key => {}
                // A user has a password instead of a secret's hash.
                Some(user) if has_user_roles && key.hash.is_empty() => {
                    *user = key.clone();
                    self.note_kept("password and roles of user", [id]);
                }
                // The key was shortened with its creator's access, or a colleague took it over.
                Some(stored) if !key.hash.is_empty() && stored.hash == key.hash => {
                    *stored = key.clone();
                    self.note_kept("end and owner of key", [id]);
                }
                _ => {
                    let staff = if key.operator { "an operator" } else { "staff" };
                    let owner = later.partners.get(&key.partner).map_or(staff, |it| &it.name);
                    self.notes
                        .push(format!("key {id} of {owner} was created later and is not restored. Create a new key"));
                }
            }
        }
        // This drops the keys that were revoked or replaced later.
        keys.retain(|id, key| later.keys.get(id) == Some(&*key));
    }

    /// A feature flag that was removed, rolled back or reduced stays so. None is switched on or widened.
    fn rewind_flags(&mut self, flags: &mut BTreeMap<String, pb::PutRelease>, later: &Map) {
        let before = flags.clone();
        flags.retain(|name, flag| {
            let Some(last) = later.feature_flags.get(name) else {
                return false;
            };
            let pb::PutRelease {
                revision,
                buckets,
                channels,
                sale_ids,
                returned,
                // Undone.
                name: _,
                seed: _,
                value: _,
                tolerance: _,
                is_removed: _,
            } = flag;
            // Keep only the scope and the share of buyers (`buckets`) that both versions cover.
            let has_scope = narrow(channels, &last.channels) && narrow(sale_ids, &last.sale_ids);
            let shared_buckets = last.buckets.min(*buckets);
            *buckets = if has_scope { shared_buckets } else { 0 };
            // `returned` is the reason for an automatic rollback.
            if !last.returned.is_empty() {
                returned.clone_from(&last.returned);
            }
            *revision = last.revision;
            true
        });
        for name in changed(&before, &later.feature_flags) {
            if flags.get(name) == later.feature_flags.get(name) {
                self.note_kept("feature flag", [name]);
            } else {
                self.note_undone("feature flag", [name]);
            }
        }
    }

    /// Uploads are public, so a deleted one comes back only if something restored shows it.
    fn rewind_uploads(&mut self, uploads: &mut Uploads, later: &Map, used: &BTreeSet<String>) {
        let before = std::mem::replace(uploads, later.uploads.clone());
        if before.settings != uploads.settings {
            self.notes.push("kept: upload settings".into());
        }
        uploads.pins.extend(before.pins.clone());
        for upload in before.entries().filter(|it| later.upload_entry(&it.id).is_none()) {
            if used.contains(&upload.id) {
                uploads.insert(upload);
                self.note_undone("deletion of upload", [&upload.id]);
            } else {
                self.note_kept("deletion of upload", [&upload.id]);
            }
        }
    }
}

/// Returns the keys that were added, changed or removed.
fn changed<K: Ord, V: PartialEq>(
    old: impl IntoIterator<Item = (K, V)>,
    later: impl IntoIterator<Item = (K, V)>,
) -> std::vec::IntoIter<K> {
    let (mut old, mut keys) = (old.into_iter().collect_map(), Vec::new());
    for (key, value) in later {
        if old.remove(&key) != Some(value) {
            keys.push(key);
        }
    }
    keys.extend(old.into_keys());
    keys.into_iter()
}

/// Limits a scope to a later one, where an empty list means everything: `[1, 2]` and `[2, 3]` give `[2]`. If they have
/// nothing in common, returns false and leaves `scope` alone, because emptying it would widen it to everything.
fn narrow<T: PartialEq + Copy>(scope: &mut Vec<T>, later: &[T]) -> bool {
    let mut common = later.to_vec();
    common.retain(|it| scope.is_empty() || scope.contains(it));
    if common.is_empty() {
        return later.is_empty();
    }
    *scope = common;
    true
}
