//! Finds the data that is encrypted under the master key, and reports whether each node's key can decrypt it.

use std::sync::atomic::Ordering;
use std::time::Duration;

use onsale_actors::SaleHandle;
use onsale_core::ids::SaleId;
use onsale_domain::Sale;
use onsale_log::peer::v1::vault_service_client::VaultServiceClient;
use onsale_log::peer::v1::{GetKeyStatusRequest, GetKeyStatusResponse};
use onsale_log::v1::{PutIdentityProvider, PutMailServer};
use onsale_map::{Map, NodeId};

use crate::archive::ArchiveSummary;
use crate::providers::stored;
use crate::routing::Router;

const PEER_TIMEOUT: Duration = Duration::from_secs(5);

/// Returns the encryption context of an SMTP password. It binds the password to one account and server, so that it
/// is never sent to another.
pub fn mail_context(server: &PutMailServer) -> String {
    let PutMailServer { organiser, host, port, security, username, .. } = server;
    let oauth = server
        .oauth
        .as_ref()
        .map_or_else(String::new, |it| format!("\n{}\n{}\n{}", it.token_url, it.client_id, it.scope));
    format!("smtp\n{organiser}\n{host}\n{port}\n{security}\n{username}{oauth}")
}

/// Binds the backup's secrets to one store and account.
pub fn backup_context(backup: &onsale_log::v1::PutBackup) -> String {
    format!("backup {}\n{}", backup.endpoint, backup.access_key_id)
}

pub fn sign_on_context(provider: &PutIdentityProvider) -> String {
    format!("identity provider {}\n{}", provider.issuer, provider.organiser)
}

pub fn second_factor_context(key_id: &str) -> String {
    format!("second factor\n{key_id}")
}

pub(crate) fn webhook_context(id: &str) -> String {
    format!("webhook\n{id}")
}

/// Returns the context and ciphertext of every encrypted secret in the map.
pub fn stored_secrets(map: &Map) -> Vec<(String, &[u8])> {
    let payment = map.payment_accounts.values().map(|it| (stored::context(it), &it.encrypted_secrets[..]));
    let emails = map.owner_emails.values().flat_map(|it| &it.unsent);
    let servers = map.mail_servers.values().chain(emails.flat_map(|it| &it.servers));
    let mail = servers.map(|it| (mail_context(it), &it.encrypted_password[..]));
    let sign_on = map.identity_providers.values().map(|it| (sign_on_context(it), &it.sealed_secret[..]));
    let webhooks = map.webhooks.values().map(|it| (webhook_context(&it.id), &it.sealed_secrets[..]));
    let all = payment.chain(mail).chain(sign_on).chain(webhooks);
    let all = all.chain(map.backup.iter().map(|it| (backup_context(it), &it.encrypted_secrets[..])));
    let all = all.chain(map.keys.values().filter_map(|key| {
        let secret = &key.second_factor()?.sealed_secret[..];
        Some((second_factor_context(&key.key_id), secret))
    }));
    all.filter(|(_, secret)| !secret.is_empty()).collect()
}

/// Returns the ID of an event's original master key, and the number of its encrypted records that are not under
/// `key_id`. An archived event is not loaded.
pub async fn envelope_keys(replica: &SaleHandle, key_id: u64) -> Option<(Option<u64>, u64)> {
    let read = |sale: &Sale, _: u64| (sale.vault().master(), Vec::from_iter(sale.envelopes_by_key()));
    let archived = |it: &ArchiveSummary| Some((it.vault.master, it.vault.by_key.clone()));
    let (original, counts) = replica.read_or_cached(read, archived).await.ok()?;
    let others = counts.into_iter().filter(|(id, _)| *id != key_id);
    Some((original, others.map(|(_, count)| u64::from(count)).sum()))
}

/// Reads this node's key file again, and compares it with the map and the node's replicas.
pub async fn status(router: &dyn Router) -> GetKeyStatusResponse {
    let map = router.cluster().map(onsale_cluster::Cluster::map).unwrap_or_default();
    let file = router.master_file();
    let mut status = GetKeyStatusResponse { is_ready: router.is_ready(), ..Default::default() };
    let (ids, master) = file.reload();
    match ids {
        Ok(ids) => status.file_key_ids = ids,
        Err(error) => status.file_error = format!("{error:#}"),
    }
    status.key_id = master.as_ref().map_or(0, |master| master.key_id());
    // The key is mismatched if an event uses another, or if there is encrypted data and none can be decrypted.
    // `remaining` counts the secrets and records that are not under the current key yet.
    let secrets = stored_secrets(&map);
    let mut has_data = map.keyring.is_some() || !secrets.is_empty();
    let mut can_decrypt = map.keyring.is_some() && master.is_some();
    if let Some(master) = &master {
        for (context, secret) in &secrets {
            can_decrypt |= master.decrypt_secret(context, secret).is_some();
            status.remaining += u64::from(master.reencrypt_secret(context, secret).is_some());
        }
    }
    for &event_id in map.sales.keys().chain(map.organisers.keys()) {
        let Some(replica) = router.actor(SaleId(event_id)) else {
            continue;
        };
        let Some((original, remaining)) = envelope_keys(&replica, status.key_id).await else {
            status.unread_event_ids.push(event_id);
            continue;
        };
        status.remaining += remaining;
        if let Some(original) = original {
            let is_same = master.as_ref().is_some_and(|master| master.id() == original);
            (has_data, can_decrypt) = (true, can_decrypt || is_same);
            status.is_mismatched |= !is_same;
        }
    }
    status.is_mismatched |= has_data && !can_decrypt;
    file.needs_attention.fetch_or(status.is_mismatched || status.remaining > 0, Ordering::Relaxed);
    status
}

/// Returns `None` if the node does not answer.
pub async fn status_of(router: &dyn Router, node: NodeId) -> Option<GetKeyStatusResponse> {
    let cluster = router.cluster()?;
    if node == cluster.node_id() {
        return Some(status(router).await);
    }
    let mut client = VaultServiceClient::new(cluster.peer(node)?);
    let request = client.get_key_status(GetKeyStatusRequest {});
    Some(tokio::time::timeout(PEER_TIMEOUT, request).await.ok()?.ok()?.into_inner())
}

#[cfg(test)]
mod tests {
    use onsale_log::v1::map_change::Change;
    use onsale_log::v1::{OwnerEmail, OwnerEmails, PartnerWebhook, PutPaymentAccount};

    use super::*;
    use crate::privacy::MasterKeys;

    #[test]
    fn rotation_reaches_every_kind_of_stored_secret() {
        let (old, mut map) = (MasterKeys::new(&[1; 32]), Map::default());
        let encrypt = |context: String| bytes::Bytes::from(old.encrypt_secret(&context, "secret").unwrap());
        let mail = map.mail_servers.entry(String::new()).or_default();
        mail.encrypted_password = encrypt(mail_context(mail));
        let (mut email, mut emails) = (OwnerEmail::default(), OwnerEmails::default());
        email.servers.push(mail.clone());
        emails.unsent.push(email);
        map.owner_emails.insert(0, emails.into());
        let webhook = PartnerWebhook { sealed_secrets: encrypt(webhook_context("")), ..Default::default() };
        map.webhooks.insert(String::new(), webhook.into());
        let sign_on = map.identity_providers.entry(String::new()).or_default();
        sign_on.sealed_secret = encrypt(sign_on_context(sign_on));
        let backup = map.backup.get_or_insert_default();
        backup.encrypted_secrets = encrypt(backup_context(backup));
        let mut account = PutPaymentAccount::default();
        account.encrypted_secrets = encrypt(stored::context(&account));
        map.payment_accounts.insert(String::new(), account.into());

        let both = MasterKeys::unlock(&[[1; 32], [2; 32]], None).unwrap();
        let new = both.rotated(MasterKeys::new(&[2; 32]).id()).unwrap();
        for (context, secret) in stored_secrets(&map.clone()) {
            let replace = new.reencrypt_secret(&context, secret).unwrap();
            map.apply(&Change::ReplaceSecret(replace)).unwrap();
        }
        assert_eq!(stored_secrets(&map).len(), 6);
        for (context, secret) in stored_secrets(&map) {
            assert_eq!(new.decrypt_secret(&context, secret).unwrap(), "secret");
            assert_eq!(old.decrypt_secret(&context, secret), None);
            assert_eq!(new.reencrypt_secret(&context, secret), None);
        }
    }
}
