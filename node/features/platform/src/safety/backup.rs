//! What is unsafe about the backup. The fixes need a person, who chooses a location or keeps a file.

use onsale_api::safety::UnsafeSetting;
use onsale_backup::Plaintext;
use onsale_units::message;

use super::setting;
use crate::PlatformAdmin;

impl PlatformAdmin {
    pub(super) async fn unsafe_backup_settings(&self) -> Vec<UnsafeSetting> {
        let (status, mut found) = (self.node.backup_status().await, Vec::new());
        let mut add = |kind: &str, risk, remedy| found.push(setting(kind, "", risk, remedy));
        // A trial on loopback has nothing to lose, nor has a test copy.
        let is_real =
            !self.node.map().is_copy() && (self.node.has_public_url() || !self.node.parts.settings.has_local_console);
        if is_real && (!self.node.has_backup() || status.is_on_data_disk) {
            add("no_backup_elsewhere", message!("unsafe.no_backup"), message!("unsafe.no_backup_fix"));
        }
        match self.node.backup_plaintext() {
            Some(Plaintext::Continued) => {
                add("plain_backup", message!("unsafe.plain_backup"), message!("unsafe.recovery_file_fix"));
            }
            Some(Plaintext::Chosen) => {
                add("plain_backup", message!("unsafe.plain_backup"), message!("unsafe.plain_backup_fix"));
            }
            None if is_real && status.needs_recovery_file => {
                add("no_recovery_file", message!("unsafe.recovery_file"), message!("unsafe.recovery_file_fix"));
            }
            None => {}
        }
        found
    }
}
