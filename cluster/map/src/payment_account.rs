//! Organisers' payment accounts, and the events that offer them. The proposing node encrypts an account's secrets.

use std::sync::Arc;

use onsale_log::v1::{BindPaymentAccounts, PutPaymentAccount};

use super::sellers::set_member;
use super::{Map, MapRejection};

/// The limit for each organiser.
const ACCOUNTS_MAX: usize = 20;

impl Map {
    pub(super) fn set_iban_holder(&mut self, set: &onsale_log::v1::SetIbanHolder) -> Result<(), MapRejection> {
        set_member(&mut self.platform_ibans, set.iban.clone(), set.is_platform);
        Ok(())
    }

    pub fn payment_accounts_of<'a>(&'a self, organiser: &'a str) -> impl Iterator<Item = &'a Arc<PutPaymentAccount>> {
        self.payment_accounts.values().filter(move |it| it.organiser == organiser)
    }

    /// Creates or updates an account. An empty `kind` deletes it.
    pub(super) fn put_payment_account(&mut self, put: &PutPaymentAccount) -> Result<(), MapRejection> {
        let stored = self.payment_accounts.get(&put.name);
        // The proposing node may repeat a change whose outcome it does not know. So it is not an error to delete a
        // missing account, or to store an identical one.
        if stored.map_or(put.kind.is_empty(), |stored| **stored == *put) {
            return Ok(());
        }
        // A change must carry the next revision, starting at 1, so that concurrent edits cannot overwrite each other.
        if put.revision != stored.map_or(1, |stored| stored.revision.saturating_add(1))
            || stored.is_some_and(|stored| stored.organiser != put.organiser)
        {
            return Err(MapRejection::PaymentAccountChanged);
        }
        if put.kind.is_empty() {
            // A platform account must outlive the connected accounts that name it.
            if self.payment_accounts.values().any(|it| it.platform == put.name) {
                return Err(MapRejection::PaymentPlatformInUse);
            }
            self.payment_accounts.remove(&put.name);
            self.comparisons.remove(&put.name);
            return Ok(());
        }
        if !put.platform.is_empty() && !self.payment_accounts.contains_key(&put.platform) {
            return Err(MapRejection::PaymentAccountChanged);
        }
        if stored.is_none() && self.payment_accounts_of(&put.organiser).count() >= ACCOUNTS_MAX {
            return Err(MapRejection::TooManyPaymentAccounts);
        }
        self.payment_accounts.insert(put.name.clone(), Arc::new(put.clone()));
        Ok(())
    }

    /// Sets the accounts that an event offers. The names are not checked here, because they may refer to accounts in a
    /// node's configuration file. Nodes check ownership whenever they use one.
    pub(super) fn bind_payment_accounts(&mut self, bind: &BindPaymentAccounts) -> Result<(), MapRejection> {
        if !self.sales.contains_key(&bind.sale_id) {
            return Err(MapRejection::UnknownSale);
        }
        if bind.names.is_empty() {
            self.payment_bindings.remove(&bind.sale_id);
        } else {
            self.payment_bindings.insert(bind.sale_id, bind.names.clone());
        }
        Ok(())
    }

    /// Gives a new performance the accounts of the first event of its series.
    pub(super) fn inherit_payment_accounts(&mut self, sale_id: u64) {
        let first =
            self.series_of(sale_id).and_then(|series| self.series_members(series).min_by_key(|it| it.planned_start_ms));
        if let Some(names) = first.and_then(|first| self.payment_bindings.get(&first.sale_id)) {
            self.payment_bindings.insert(sale_id, names.clone());
        }
    }

    /// Records that a sale leaves `organiser`, whose accounts must still refund the payments that they took for it.
    pub(super) fn release_payment_accounts(&mut self, sale_id: u64, organiser: &str) {
        self.payment_bindings.remove(&sale_id);
        for account in self.payment_accounts.values_mut() {
            if account.organiser == organiser && !account.former_sale_ids.contains(&sale_id) {
                let account = Arc::make_mut(account);
                account.former_sale_ids.push(sale_id);
                // This rejects any edit that was prepared earlier and would drop the ID again.
                account.revision = account.revision.saturating_add(1);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn account(name: &str, organiser: &str, kind: &str, revision: u64) -> PutPaymentAccount {
        PutPaymentAccount {
            name: name.into(),
            organiser: organiser.into(),
            kind: kind.into(),
            revision,
            ..Default::default()
        }
    }

    #[test]
    fn payment_account_keeps_its_owner_and_survives_a_snapshot() {
        let mut map = Map::default();
        // The second 2 is a retry.
        for revision in [1, 2, 2] {
            map.put_payment_account(&account("a", "Opera", "stripe", revision)).unwrap();
        }
        for stale in
            [account("a", "Club", "stripe", 3), account("a", "Club", "", 3), account("a", "Opera", "stripe", 1)]
        {
            let result = map.put_payment_account(&stale);
            assert_eq!(result, Err(MapRejection::PaymentAccountChanged));
        }
        assert_eq!(Map::decode(map.encode()).unwrap(), map);
        map.put_payment_account(&account("a", "Opera", "", 3)).unwrap();
        assert_eq!(map, Map::default());
    }

    #[test]
    fn payment_accounts_are_limited_for_each_organiser() {
        let mut map = Map::default();
        let mut add =
            |name: usize, organiser| map.put_payment_account(&account(&name.to_string(), organiser, "stripe", 1));
        (0..ACCOUNTS_MAX).for_each(|name| add(name, "Opera").unwrap());
        assert_eq!(add(99, "Opera"), Err(MapRejection::TooManyPaymentAccounts));
        assert_eq!(add(99, "Club"), Ok(()));
    }
}
