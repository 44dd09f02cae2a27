//! Tests the probe of a store, and the guard on entered endpoints.

use std::net::SocketAddr;
use std::sync::Arc;

use onsale_api::backup::BackupDestination;
use onsale_mocks::http::{respond_with, serve};

use super::mock_store::Mock;
use crate::claim::{Claim, Takeover};
use crate::service::{AddressFilter, Destination, Probe};
use crate::{ProbeFailure, Store};

fn open(location: &str, endpoint: &str, key: u8, allowed: Option<u16>) -> anyhow::Result<Store> {
    let settings = BackupDestination {
        location: location.into(),
        endpoint: endpoint.into(),
        access_key_id: "id".into(),
        secret_access_key: "secret".into(),
        ..Default::default()
    };
    let filter: AddressFilter = Arc::new(move |_: &str| {
        let addresses = allowed.map(|port| vec![SocketAddr::from(([127, 0, 0, 1], port))]);
        addresses.ok_or_else(|| "not in allow_private".to_owned())
    });
    Destination { settings, key: [key; 32] }.open(Some(filter))
}

fn cause(store: anyhow::Result<Store>, incarnation: u64, is_in_use: bool) -> &'static str {
    let probe = store.map_err(ProbeFailure::from).map(|store| Probe {
        store,
        incarnations: [(1, incarnation)].into(),
        takeover_term: 0,
        is_in_use,
    });
    probe.and_then(|it| it.run()).err().map_or("", |it| it.cause)
}

#[test]
fn directory_must_be_empty_or_hold_this_clusters_backup() {
    let dir = tempfile::tempdir().unwrap();
    let store = |name: &str, key| open(dir.path().join(name).to_str().unwrap(), "", key, None);
    assert_eq!(cause(store("a", 1), 7, true), "emptied");
    assert_eq!(cause(store("a", 1), 7, false), "");
    Claim::acquire(&store("a", 1).unwrap(), &[(1, 7)].into(), Takeover::default()).unwrap();
    assert_eq!(cause(store("a", 1), 7, false), "");
    assert_eq!(cause(store("a", 1), 8, false), "other_cluster");
    assert_eq!(cause(store("a", 2), 7, false), "wrong_key");
    assert_eq!(cause(store("", 1), 7, false), "invalid");
    assert_eq!(cause(store("a/cluster/b", 1), 7, false), "not_writable");
    std::fs::create_dir(dir.path().join("letters")).unwrap();
    std::fs::write(dir.path().join("letters/offer.txt"), "").unwrap();
    assert_eq!(cause(store("letters", 1), 7, false), "invalid");
}

#[test]
fn bucket_is_reached_only_at_allowed_addresses_and_its_refusals_are_named() {
    let bucket = |host: &str, port: u16, is_allowed: bool| {
        let endpoint = format!("http://{host}:{port}");
        cause(open("s3://b/p", &endpoint, 1, is_allowed.then_some(port)), 7, false)
    };
    let (port, mock) = Mock::start();
    for host in ["127.0.0.1", "2130706433", "localhost"] {
        assert_eq!(bucket(host, port, false), "invalid", "{host}");
    }
    for (status, code, expected) in [
        (404, "NoSuchBucket", "no_bucket"),
        (403, "SignatureDoesNotMatch", "credentials"),
        (403, "AccessDenied", "not_writable"),
        (307, "", "failed"),
    ] {
        let refusing = serve(move |_, stream| {
            let head = format!("{status} -\r\nconnection: close\r\nlocation: http://127.0.0.1:{port}/b");
            respond_with(stream, &head, format!("<Error><Code>{code}</Code></Error>").into_bytes())
        });
        assert_eq!(bucket("127.0.0.1", refusing.port(), true), expected);
    }
    assert!(mock.lock().unwrap().requests.is_empty());
    assert_eq!(bucket("localhost", port, true), "");
    assert!(mock.lock().unwrap().objects.is_empty());
}
