//! A partner's feed across restores.

use super::{SpareNode, assert_err, backup_config, onsale, open_event, path_str, until_backed_up};
use crate::admin::account::Reader;
use crate::support::nodes::start;

#[test]
#[ignore = "slow: restores a backup twice"]
fn feed_skips_nothing_when_one_backup_is_restored_twice() {
    let target = tempfile::tempdir().unwrap();
    let config = backup_config(target.path());
    let mut local = start(1, config.clone());
    let event = open_event(&local);
    let mut reader = Reader::new(&local.api().create_partner("Shop").unwrap().key);
    let first = reader.buy(&local, event);
    reader.new_orders(&local);
    until_backed_up(&config);
    local.kill(0);

    // The second history reuses the log indices of the first, and grows longer.
    let spare = SpareNode::replacing(&local);
    for count in [2, 8] {
        spare.restore(&config.backup.to, None).unwrap();
        if count == 8 {
            assert_err(onsale(&["serve", "--config", path_str(&spare.file)]), "has already replaced");
            spare.confirm();
        }
        let mut restored = spare.start();
        let mut orders = vec![first.clone()];
        orders.extend((0..count).map(|_| reader.buy(&restored, event)));
        assert_eq!(reader.new_orders(&restored), orders);
        restored.kill(0);
        std::fs::remove_dir_all(&spare.config.node.data_dir).unwrap();
        std::fs::remove_dir_all(&spare.config.backup.to).unwrap();
    }
}
