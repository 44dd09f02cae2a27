//! Tests of the quotas, the migration and the freeing of uploads.

use onsale_log::v1::map_change::Change;
use onsale_log::v1::{FreeUploads, ListedMedium, PutListing, PutProfile, ReserveSale};

use super::*;
use crate::{SaleEntry, SaleState};

const DAY_MS: u64 = 86_400_000;

fn put(id: &str, organiser: &str, content: Vec<u8>) -> Change {
    Change::PutUpload(PutUpload {
        id: id.into(),
        organiser: organiser.into(),
        content: content.into(),
        ..PutUpload::default()
    })
}

fn remove(id: &str) -> Change {
    Change::RemoveUpload(RemoveUpload { id: id.into() })
}

#[test]
fn quotas_bound_a_file_an_organiser_and_the_cluster() {
    let mut map = Map::default();
    let too_large = put("x", "a", vec![0; Uploads::FILE_BYTES_MAX + 1]);
    assert_eq!(map.apply(&too_large), Err(MapRejection::BadValue));
    let full = Err(MapRejection::UploadQuotaExceeded);
    // Each tiny file counts as 32 KiB, so 1,024 of them fill an organiser's quota, and four organisers fill the
    // cluster's.
    for organiser in ["a", "b", "c", "d"] {
        for number in 0..1024 {
            map.apply(&put(&format!("{organiser}{number}"), organiser, vec![1])).unwrap();
        }
        assert_eq!(map.apply(&put("x", organiser, vec![1])), full);
    }
    assert_eq!(map.apply(&put("x", "e", vec![1])), full);
    assert_eq!(map.apply(&put("a0", "a", vec![1])), Ok(()), "a retry");
    map.apply(&remove("a0")).unwrap();
    assert_eq!(map.apply(&put("x", "e", vec![0; 40_000])), full);
    assert_eq!(map.apply(&put("x", "e", vec![1])), Ok(()));
}

#[test]
fn copies_share_the_files_and_the_digest_covers_them() {
    let [map, other] = [1, 2].map(|byte| {
        let mut map = Map::default();
        assert_eq!(map.digest(), xxh3_64(&map.encode()));
        map.apply(&put("x", "a", vec![byte; 100])).unwrap();
        map
    });
    assert_ne!(map.digest(), other.digest());
    assert_eq!(Map::decode(map.encode()).unwrap().digest(), map.digest());
    assert!(Arc::ptr_eq(&map.clone().uploads.entries, &map.uploads.entries));
}

#[test]
fn logo_is_an_upload_of_the_same_organiser_while_it_is_used() {
    let profile = |organiser: &str, logo_id: &str| {
        Change::PutProfile(PutProfile { organiser: organiser.into(), logo_id: logo_id.into(), ..PutProfile::default() })
    };
    let mut map = Map::default();
    map.apply(&put("x", "a", vec![1])).unwrap();
    assert_eq!(map.apply(&profile("b", "x")), Err(MapRejection::UnknownUpload));
    map.apply(&profile("a", "x")).unwrap();
    assert_eq!(Map::decode(map.encode()).unwrap(), map);
    assert_eq!(map.apply(&remove("x")), Err(MapRejection::UploadInUse));
    map.apply(&profile("a", "")).unwrap();
    assert_eq!(map.profile("a"), None);
    map.apply(&remove("x")).unwrap();
    assert_eq!(map.apply(&remove("x")), Err(MapRejection::UnknownUpload));
}

fn id(number: u8) -> String {
    format!("{number:032x}")
}

/// Adds a file of 1 MiB.
fn file(number: u8, organiser: &str) -> Change {
    Change::PutUpload(PutUpload {
        id: id(number),
        organiser: organiser.into(),
        file_bytes: 1 << 20,
        ..PutUpload::default()
    })
}

fn show(number: u8) -> Change {
    let medium = ListedMedium { upload_id: id(number), ..ListedMedium::default() };
    Change::PutListing(PutListing { media: vec![medium], ..PutListing::default() })
}

fn free(now_ms: u64) -> Change {
    Change::FreeUploads(FreeUploads { now_ms })
}

/// Applies changes, and returns the numbers of the uploads that remain.
fn apply(map: &mut Map, changes: &[Change]) -> Vec<u8> {
    for change in changes {
        map.apply(change).unwrap();
    }
    assert_eq!(Map::decode(map.encode()).unwrap(), *map);
    (0..10).filter(|it| map.upload_entry(&id(*it)).is_some()).collect()
}

/// Returns a map whose only event showed upload 1 and now shows 2. Upload 3 was never shown.
fn with_replaced_picture() -> Map {
    let mut map = Map { raised_to: level::UPLOAD_FILES, ..Map::default() };
    let event = SaleEntry::from_proto(&ReserveSale::default(), SaleState::Opened);
    map.sales.insert(0, event);
    apply(&mut map, &[file(1, "a"), file(2, "a"), file(3, "a")]);
    apply(&mut map, &[show(1), show(2), free(1)]);
    map
}

#[test]
fn replaced_picture_is_freed_after_a_day_and_cannot_be_shown_again() {
    let mut map = with_replaced_picture();
    assert!(!map.has_uploads_to_free(DAY_MS));
    assert_eq!(apply(&mut map, &[free(DAY_MS)]), [1, 2, 3]);
    assert!(map.has_uploads_to_free(DAY_MS + 1));
    assert_eq!(apply(&mut map, &[free(DAY_MS + 1)]), [2, 3]);
    assert_eq!(map.apply(&show(1)), Err(MapRejection::UnknownUpload));
}

#[test]
fn use_just_before_freeing_keeps_a_picture() {
    let pin = Change::PinUploads(PinUploads { series_id: 0, ids: vec![id(1)] });
    let logo = Change::PutProfile(PutProfile { organiser: "a".into(), logo_id: id(1), ..PutProfile::default() });
    for change in [show(1), file(1, "a"), pin, logo] {
        let changes = [change, free(2 * DAY_MS), free(4 * DAY_MS)];
        assert!(apply(&mut with_replaced_picture(), &changes).contains(&1));
    }
}

#[test]
fn pictures_that_were_never_shown_are_freed_only_on_request() {
    let mut map = with_replaced_picture();
    let settings = Change::PutUploadSettings(UploadSettings { free_never_shown: true, ..map.upload_settings() });
    assert_eq!(apply(&mut map, &[settings, free(2 * DAY_MS)]), [2, 3]);
    assert_eq!(apply(&mut map, &[free(3 * DAY_MS)]), [2]);
}

#[test]
fn full_quota_frees_only_the_organisers_replaced_pictures() {
    let mut map = with_replaced_picture();
    let quota = |organiser_mib, cluster_mib| {
        Change::PutUploadSettings(UploadSettings { organiser_mib, cluster_mib, ..Uploads::DEFAULT_SETTINGS })
    };
    let full = Err(MapRejection::UploadQuotaExceeded);
    apply(&mut map, &[quota(3, 3)]);
    assert_eq!(map.apply(&file(5, "b")), full);
    assert_eq!(apply(&mut map, &[file(4, "a"), quota(3, 9)]), [2, 3, 4]);
    assert_eq!(map.apply(&file(5, "a")), full);
    assert_eq!(apply(&mut map, &[quota(4, 9), file(5, "a")]), [2, 3, 4, 5]);
}

#[test]
fn migration_keeps_the_size_and_does_not_undo_a_deletion() {
    let mut map = Map::default();
    assert_eq!(map.apply(&file(1, "a")), Err(MapRejection::BadValue));
    apply(&mut map, &[put(&id(1), "a", vec![7; 50_000])]);
    map.raised_to = level::UPLOAD_FILES;
    let migrate = Change::MoveUploadToFile(PutUpload { id: id(1), ..PutUpload::default() });
    apply(&mut map, &[migrate.clone(), migrate.clone()]);
    assert_eq!(map.uploads.used_bytes(None), 50_000);
    assert!(map.encode().len() < 200);
    assert!(apply(&mut map, &[remove(&id(1)), migrate]).is_empty());
}

#[test]
fn restore_point_brings_back_a_freed_picture_that_it_shows() {
    let mut point = with_replaced_picture();
    let mut later = point.clone();
    assert_eq!(apply(&mut later, &[show(3), free(2), free(2 * DAY_MS)]), [3]);
    point.rewind(&later, &BTreeMap::new());
    assert_eq!(apply(&mut point, &[free(3 * DAY_MS)]), [2, 3]);
}
