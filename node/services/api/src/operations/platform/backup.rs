//! The backup. It has all data, so choosing its destination needs the right to dump sales.

use onsale_auth::role::Right::*;

use crate::backup::{BackupDestination, BackupStatus, RecoveryFile, TestBackup};
use crate::operation::{needs, operations};

operations! {
    /// Returns the backup's destination without its secrets, its progress and its last failure.
    GetBackup: GET "/v1/backup" {
        policy: needs(ReadNodes),
        response: BackupStatus,
    }

    /// Tests a destination, and makes all nodes back up to it. A new location must be empty.
    SetBackup: PUT "/v1/backup" {
        policy: needs(DumpSales),
        body: BackupDestination,
        response: BackupStatus,
    }

    /// Switches the backup off. Nothing is deleted from its location.
    StopBackup: DELETE "/v1/backup" {
        policy: needs(DumpSales),
    }

    /// Writes, reads, lists and deletes an object in a destination, or in the running backup.
    ProbeBackup: POST "/v1/backup/test" {
        policy: needs(DumpSales),
        body: TestBackup,
    }

    /// Returns the destination, credentials and keys with which a lost cluster is restored.
    CreateRecoveryFile: POST "/v1/backup/recovery-file" {
        policy: needs(DumpSales),
        response: RecoveryFile,
    }

    /// Lets a new installation open real sales without a backup and a recovery file. The audit log records it.
    WaiveBackup: POST "/v1/backup/waiver" {
        policy: needs(DumpSales),
    }
}
