//! Tests buckets against a mock server on loopback, which omits the features that some real stores lack.

use super::*;
use crate::tests::mock_store::{Mock, config};

#[test]
fn bucket_without_credentials_is_refused() {
    let config = BackupConfig { endpoint: "http://127.0.0.1:1".into(), ..BackupConfig::default() };
    let only_an_id = |name: &str| (name == "AWS_ACCESS_KEY_ID").then(|| "id".to_owned());
    let error = Bucket::open("tickets/a", &config, only_an_id).err();
    assert!(error.unwrap().to_string().contains("needs credentials"));
    assert!(Bucket::open("tickets/a", &config, |_| Some("x".into())).is_ok());
    assert!(Bucket::open("/a", &config, |_| Some("x".into())).is_err());
}

#[test]
fn store_needs_neither_conditional_writes_nor_bulk_deletes() {
    let (port, _mock) = Mock::start();
    let bucket = Bucket::open("tickets/a", &config("127.0.0.1", port), |_| None).unwrap();
    bucket.put("cluster", "first".into(), false).unwrap();
    bucket.put("cluster", "second".into(), false).unwrap();
    assert_eq!(bucket.get("cluster").unwrap().unwrap(), "first");
    bucket.delete("cluster").unwrap();
    assert_eq!(bucket.get("cluster").unwrap(), None);
}

#[test]
fn virtual_hosted_bucket_is_named_in_the_host() {
    // With the bucket `127`, the host is a loopback address and needs no name server.
    for host in ["0.0.1", "127.0.0.1"] {
        let (port, mock) = Mock::start();
        let config = BackupConfig { virtual_hosted: true, ..config(host, port) };
        let bucket = Bucket::open("127/a", &config, |_| None).unwrap();
        bucket.put("drill", "done".into(), true).unwrap();
        assert!(mock.lock().unwrap().objects.contains_key("/a/drill"));
    }
}

#[test]
fn role_credentials_are_fetched_only_when_asked_for() {
    let (port, mock) = Mock::start();
    let url = format!("http://127.0.0.1:{port}");
    let variable = |name: &str| (name == "AWS_EC2_METADATA_SERVICE_ENDPOINT").then(|| url.clone());
    let mut config = BackupConfig { endpoint: url.clone(), ..BackupConfig::default() };
    assert!(Bucket::open("tickets/a", &config, variable).is_err());
    config.use_role = true;
    let bucket = Bucket::open("tickets/a", &config, variable).unwrap();
    bucket.put("drill", "done".into(), true).unwrap();
    let put = mock.lock().unwrap().requests.pop().unwrap();
    assert!(put.contains("credential=of-the-role/") && put.contains("x-amz-security-token: temporary"), "{put}");
}
