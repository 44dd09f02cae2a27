//! Tests the retention and verification of pictures.

use onsale_log::v1::map_change::Change;
use onsale_log::v1::{MapChange, MapEntry, PutUpload};
use prost::Message as _;

use super::*;
use crate::uploads::{object_name, prune, verify};

#[tokio::test]
async fn deleted_picture_is_kept_and_verified_until_its_restore_points_expire() {
    let fixture = Fixture::new();
    let (store, id) = (&fixture.store, onsale_map::pictures::id_of("", b"picture"));
    let object = object_name(&id);
    let change = Some(Change::PutUpload(PutUpload { id, file_bytes: 7, ..PutUpload::default() }));
    let entry = MapEntry { changes: vec![MapChange { change, ..MapChange::default() }] };
    for (index, payload) in [(0, entry.encode_to_vec()), (1, vec![]), (2, vec![])] {
        let entries = vec![BackupEntry { index, payload: payload.into(), ..BackupEntry::default() }];
        let chunk = BackupChunk { entries, ..BackupChunk::default() };
        let name = Object::Chunk(Chunk { first: index, last: index, as_of_ms: 100 * (index + 1) }).name(0);
        store.put(&name, layout::encode(&name, &chunk)).unwrap();
    }
    // This snapshot no longer lists the picture.
    fixture.put_snapshot(1, 250).await;

    let damage = || verify(&fixture.backup()).unwrap().concat();
    assert!(damage().ends_with("it is missing"));
    store.put(&object, "picture".into()).unwrap();
    assert_eq!(damage(), "");
    fixture.flip_bit(&object, 3);
    assert!(damage().ends_with("does not match its hash"));

    assert_eq!(prune(store, |_| false).unwrap(), 0);
    retention::enforce(&fixture.backup(), 300).unwrap();
    assert_eq!(prune(store, |_| true).unwrap(), 0, "it was uploaded again");
    assert_eq!(prune(store, |_| false).unwrap(), 1);
    assert_eq!(store.get(&object).unwrap(), None);
}
