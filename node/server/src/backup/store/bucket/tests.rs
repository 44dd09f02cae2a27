//! Buckets against a mock server on loopback, which lacks what some real stores lack.

use std::collections::BTreeMap;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::Mutex;

use super::*;

const ROLE: &str = r#"{"AccessKeyId": "of-the-role", "SecretAccessKey": "secret", "Token": "temporary",
    "Expiration": "2999-01-01T00:00:00Z"}"#;

/// A store without conditional writes and bulk deletes, and an instance's metadata service.
#[derive(Default)]
struct Mock {
    objects: BTreeMap<String, Vec<u8>>,
    /// The request line and headers of each request, in lower case.
    requests: Vec<String>,
}

impl Mock {
    fn start() -> (u16, Arc<Mutex<Mock>>) {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let (port, mock) = (
            listener.local_addr().unwrap().port(),
            Arc::<Mutex<Mock>>::default(),
        );
        let serving = Arc::clone(&mock);
        std::thread::spawn(move || {
            for stream in listener.incoming() {
                serving.lock().unwrap().answer(&stream.unwrap());
            }
        });
        (port, mock)
    }

    fn answer(&mut self, mut stream: &TcpStream) {
        let (mut reader, mut head) = (BufReader::new(stream), String::new());
        while reader.read_line(&mut head).unwrap() > 2 {}
        let head = head.to_lowercase();
        let length = head
            .lines()
            .find_map(|line| line.strip_prefix("content-length: "));
        let mut body = vec![0; length.map_or(0, |length| length.parse().unwrap())];
        reader.read_exact(&mut body).unwrap();
        let words: Vec<&str> = head.split(' ').collect();
        let (status, body): (u16, Vec<u8>) = match (words[0], words[1]) {
            (_, "/latest/api/token") => (200, "token".into()),
            (_, "/latest/meta-data/iam/security-credentials/") => (200, "role".into()),
            (_, "/latest/meta-data/iam/security-credentials/role") => (200, ROLE.into()),
            ("put", path) if !head.contains("if-none-match") => {
                self.objects.insert(path.into(), body);
                (200, Vec::new())
            }
            ("get", path) => {
                (self.objects.get(path)).map_or((404, Vec::new()), |bytes| (200, bytes.clone()))
            }
            ("delete", path) => {
                self.objects.remove(path);
                (204, Vec::new())
            }
            _ => (501, "<Error><Code>NotImplemented</Code></Error>".into()),
        };
        self.requests.push(head);
        let head = format!(
            "HTTP/1.1 {status} -\r\nconnection: close\r\netag: \"1\"\r\ncontent-length: {}\r\n\
             last-modified: Tue, 01 Sep 2026 10:00:00 GMT\r\n\r\n",
            body.len()
        );
        stream
            .write_all(&[head.as_bytes(), &body].concat())
            .unwrap();
    }
}

fn config(host: &str, port: u16) -> BackupConfig {
    BackupConfig {
        endpoint: format!("http://{host}:{port}"),
        access_key_id: "id".into(),
        secret_access_key: "secret".into(),
        ..BackupConfig::default()
    }
}

#[test]
fn bucket_without_credentials_is_refused() {
    let config = BackupConfig {
        endpoint: "http://127.0.0.1:1".into(),
        ..BackupConfig::default()
    };
    let only_an_id = |name: &str| (name == "AWS_ACCESS_KEY_ID").then(|| "id".to_owned());
    let refused = Bucket::open("tickets/a", &config, only_an_id).err();
    assert!(refused.unwrap().to_string().contains("needs credentials"));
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
        let config = BackupConfig {
            virtual_hosted: true,
            ..config(host, port)
        };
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
    let mut config = BackupConfig {
        endpoint: url.clone(),
        ..BackupConfig::default()
    };
    assert!(Bucket::open("tickets/a", &config, variable).is_err());
    config.use_role = true;
    let bucket = Bucket::open("tickets/a", &config, variable).unwrap();
    bucket.put("drill", "done".into(), true).unwrap();
    let put = mock.lock().unwrap().requests.pop().unwrap();
    assert!(
        put.contains("credential=of-the-role/") && put.contains("x-amz-security-token: temporary"),
        "{put}"
    );
}
