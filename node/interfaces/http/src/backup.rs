//! Handlers for `/v1/backup`. A backup has all data, so choosing its destination needs the right to dump sales.

use onsale_api::backup::{BackupDestination, BackupStatus, RecoveryFile, TestBackup};
use onsale_auth::role::Right::*;

use crate::call::{Call, Response};
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/backup", needs(ReadNodes), show)
        .response::<BackupStatus>()
        .summary("Returns the backup's destination without its secrets, its progress and its last failure.");
    routes.put("/v1/backup", needs(DumpSales), put)
        .body::<BackupDestination>().response::<BackupStatus>()
        .summary("Tests a destination, and makes all nodes back up to it. A new location must be empty.");
    routes.delete("/v1/backup", needs(DumpSales), stop)
        .summary("Switches the backup off. Nothing is deleted from its location.");
    routes.post("/v1/backup/test", needs(DumpSales), test)
        .body::<TestBackup>()
        .summary("Writes, reads, lists and deletes an object in a destination, or in the running backup.");
    routes.post("/v1/backup/recovery-file", needs(DumpSales), recovery_file)
        .response::<RecoveryFile>()
        .summary("Returns the destination, credentials and keys with which a lost cluster is restored.");
    routes.post("/v1/backup/waiver", needs(DumpSales), waive)
        .summary("Lets a new installation open real sales without a backup and a recovery file. The audit log records it.");
}

async fn show(call: Call) -> Response {
    call.reply(|admin| async move { Ok(admin.backup_status().await) }).await
}

async fn put(call: Call) -> Response {
    let settings = call.json()?;
    call.reply(move |admin| async move { admin.put_backup(settings).await }).await
}

async fn stop(call: Call) -> Response {
    call.reply_empty(|admin| async move { admin.stop_backup().await }).await
}

async fn test(call: Call) -> Response {
    let TestBackup { destination } = call.json()?;
    call.reply_empty(move |admin| async move { admin.test_backup(destination).await }).await
}

async fn recovery_file(call: Call) -> Response {
    call.reply(|admin| async move { admin.recovery_file().await }).await
}

async fn waive(call: Call) -> Response {
    call.reply_empty(|admin| async move { admin.waive_backup().await }).await
}
