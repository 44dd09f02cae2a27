//! A mock S3 server on loopback.

use std::collections::BTreeMap;
use std::io;
use std::net::TcpStream;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use onsale_mocks::http::{Request, respond_with, serve};

use crate::BackupConfig;

const ROLE: &str = r#"{"AccessKeyId": "of-the-role", "SecretAccessKey": "secret", "Token": "temporary",
    "Expiration": "2999-01-01T00:00:00Z"}"#;

/// A store without conditional writes and bulk deletes, and an instance's metadata service.
#[derive(Default)]
pub struct Mock {
    pub objects: BTreeMap<String, Vec<u8>>,
    /// The request line and headers of each request, in lower case.
    pub requests: Vec<String>,
    pub latency: Duration,
    /// Makes it a bucket with Object Lock. That needs a checksum with each write, and a deletion only hides an object.
    pub has_object_lock: bool,
}

impl Mock {
    pub fn start() -> (u16, Arc<Mutex<Mock>>) {
        let mock = Arc::<Mutex<Mock>>::default();
        let shared = Arc::clone(&mock);
        let address = serve(move |request, stream| {
            let latency = shared.lock().unwrap().latency;
            std::thread::sleep(latency);
            shared.lock().unwrap().respond(request, stream)
        });
        (address.port(), mock)
    }

    /// Returns a page of up to 1,000 names.
    fn list(&self, path: &str) -> String {
        let (bucket, query) = path.split_once('?').unwrap();
        let query: BTreeMap<String, String> = serde_urlencoded::from_str(query).unwrap();
        let prefix = &query["prefix"];
        let after = query.get("continuation-token").or(query.get("start-after"));
        // The NUL makes the range start just after that key.
        let start = format!("{bucket}/{}\0", after.unwrap_or(prefix));
        let (mut items, mut next) = (Vec::new(), String::new());
        for (name, bytes) in self.objects.range(start..) {
            let key = &name[bucket.len() + 1..];
            let Some(rest) = key.strip_prefix(prefix) else {
                break;
            };
            let item = match rest.split_once('/').filter(|_| query.contains_key("delimiter")) {
                Some((directory, _)) => {
                    format!("<CommonPrefixes><Prefix>{prefix}{directory}/</Prefix></CommonPrefixes>")
                }
                None => format!(
                    "<Contents><Key>{key}</Key><Size>{}</Size><LastModified>2026-09-01T10:00:00Z</LastModified></Contents>",
                    bytes.len()
                ),
            };
            if items.last() != Some(&item) {
                items.push(item);
            }
            if items.len() == 1_000 {
                next = format!("<NextContinuationToken>{key}</NextContinuationToken>");
                break;
            }
        }
        items.sort();
        let items = items.concat();
        format!("<ListBucketResult>{items}{next}</ListBucketResult>")
    }

    fn respond(&mut self, request: Request, stream: &TcpStream) -> io::Result<()> {
        let head = request.head.to_lowercase();
        let words: Vec<&str> = head.split(' ').collect();
        let (status, body): (u16, Vec<u8>) = match (words[0], words[1]) {
            (_, "/latest/api/token") => (200, "token".into()),
            (_, "/latest/meta-data/iam/security-credentials/") => (200, "role".into()),
            (_, "/latest/meta-data/iam/security-credentials/role") => (200, ROLE.into()),
            ("put", _) if self.has_object_lock != head.contains("x-amz-checksum-") => {
                (400, "<Error><Code>InvalidRequest</Code></Error>".into())
            }
            ("put", path) if self.has_object_lock && head.contains("if-none-match") => {
                let status = if self.objects.contains_key(path) { 412 } else { 200 };
                self.objects.entry(path.into()).or_insert(request.body);
                (status, Vec::new())
            }
            ("put", path) if !head.contains("if-none-match") => {
                self.objects.insert(path.into(), request.body);
                (200, Vec::new())
            }
            ("get", path) if path.contains("list-type=2") => (200, self.list(path).into()),
            ("get", path) => (self.objects.get(path)).map_or((404, Vec::new()), |bytes| (200, bytes.clone())),
            ("delete", path) => {
                self.objects.remove(path);
                (204, Vec::new())
            }
            _ => (501, "<Error><Code>NotImplemented</Code></Error>".into()),
        };
        self.requests.push(head);
        let head =
            format!("{status} -\r\nconnection: close\r\netag: \"1\"\r\nlast-modified: Tue, 01 Sep 2026 10:00:00 GMT");
        respond_with(stream, &head, body)
    }
}

pub fn config(host: &str, port: u16) -> BackupConfig {
    BackupConfig {
        endpoint: format!("http://{host}:{port}"),
        access_key_id: "id".into(),
        secret_access_key: "secret".into(),
        ..BackupConfig::default()
    }
}
