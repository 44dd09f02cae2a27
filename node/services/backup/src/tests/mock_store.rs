//! A mock S3 server on loopback.

use std::collections::BTreeMap;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::time::Duration;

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
}

impl Mock {
    pub fn start() -> (u16, Arc<Mutex<Mock>>) {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let (port, mock) = (
            listener.local_addr().unwrap().port(),
            Arc::<Mutex<Mock>>::default(),
        );
        let serving = Arc::clone(&mock);
        std::thread::spawn(move || {
            for stream in listener.incoming() {
                let mock = Arc::clone(&serving);
                std::thread::spawn(move || {
                    let latency = mock.lock().unwrap().latency;
                    std::thread::sleep(latency);
                    mock.lock().unwrap().answer(&stream.unwrap());
                });
            }
        });
        (port, mock)
    }

    /// Returns a page of up to 1,000 names.
    fn list(&self, path: &str) -> String {
        let (bucket, query) = path.split_once('?').unwrap();
        let query: BTreeMap<String, String> = serde_urlencoded::from_str(query).unwrap();
        let (prefix, after) = (
            &query["prefix"],
            query.get("continuation-token").or(query.get("start-after")),
        );
        let (mut items, mut next) = (Vec::new(), String::new());
        for (name, bytes) in self
            .objects
            .range(format!("{bucket}/{}\0", after.unwrap_or(prefix))..)
        {
            let key = &name[bucket.len() + 1..];
            let Some(rest) = key.strip_prefix(prefix) else {
                break;
            };
            let item = match rest
                .split_once('/')
                .filter(|_| query.contains_key("delimiter"))
            {
                Some((directory, _)) => format!(
                    "<CommonPrefixes><Prefix>{prefix}{directory}/</Prefix></CommonPrefixes>"
                ),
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
        format!(
            "<ListBucketResult>{}{next}</ListBucketResult>",
            items.concat()
        )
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
            ("get", path) if path.contains("list-type=2") => (200, self.list(path).into()),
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

pub fn config(host: &str, port: u16) -> BackupConfig {
    BackupConfig {
        endpoint: format!("http://{host}:{port}"),
        access_key_id: "id".into(),
        secret_access_key: "secret".into(),
        ..BackupConfig::default()
    }
}
