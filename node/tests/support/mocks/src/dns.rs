//! A mock DNS resolver that has only TXT records. It answers for the name `broken.example` and below with SERVFAIL.

use std::net::{SocketAddr, UdpSocket};
use std::sync::{Arc, Mutex};

const HEADER_BYTES: usize = 12;

type Records = Vec<(String, String)>;

pub struct Dns {
    pub address: SocketAddr,
    records: Arc<Mutex<Records>>,
}

impl Dns {
    /// Starts a server that runs until the process ends.
    pub fn start() -> Dns {
        let socket = UdpSocket::bind("127.0.0.1:0").expect("a port is free");
        let dns = Dns { address: socket.local_addr().expect("the socket is bound"), records: Arc::default() };
        let records = Arc::clone(&dns.records);
        std::thread::spawn(move || {
            let mut query = [0; 1500];
            while let Ok((length, client)) = socket.recv_from(&mut query) {
                if let Some(response) = respond(&query[..length], &records.lock().unwrap()) {
                    let _ = socket.send_to(&response, client);
                }
            }
        });
        dns
    }

    /// Replaces all records. Each is a name and a text.
    pub fn publish(&self, records: &[(&str, &str)]) {
        *self.records.lock().unwrap() = records.iter().map(|&(name, text)| (name.into(), text.into())).collect();
    }
}

fn respond(query: &[u8], records: &Records) -> Option<Vec<u8>> {
    let (mut labels, mut at) = (Vec::new(), HEADER_BYTES);
    while let length @ 1.. = usize::from(*query.get(at)?) {
        labels.push(String::from_utf8_lossy(query.get(at + 1..at + 1 + length)?).to_lowercase());
        at += 1 + length;
    }
    let name = labels.join(".");
    let texts = Vec::from_iter(records.iter().filter(|it| it.0 == name).map(|it| it.1.as_bytes()));
    let exists = records.iter().any(|it| format!(".{}", it.0).ends_with(&format!(".{name}")));
    let code = match (name.ends_with("broken.example"), exists) {
        (true, _) => 2,
        (false, true) => 0,
        (false, false) => 3,
    };
    let mut response = vec![query[0], query[1], 0x81, 0x80 | code, 0, 1, 0, texts.len() as u8, 0, 0, 0, 0];
    // The question ends with the root label, its type and its class.
    response.extend(query.get(HEADER_BYTES..at + 5)?);
    for text in texts {
        // Short strings make the client join them, as it must for a long key.
        let data = Vec::from_iter(text.chunks(16).flat_map(|it| [&[it.len() as u8][..], it].concat()));
        // A pointer to the question's name, the type TXT, the class IN and a lifetime.
        response.extend([0xc0, HEADER_BYTES as u8, 0, 16, 0, 1, 0, 0, 0, 0]);
        response.extend((data.len() as u16).to_be_bytes());
        response.extend(data);
    }
    Some(response)
}
