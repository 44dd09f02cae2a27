//! A loopback server for exactly one connection, with or without TLS.

use std::io::{self, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::Arc;
use std::time::Duration;

use rustls::pki_types::PrivateKeyDer;
use rustls::{ServerConfig, ServerConnection, StreamOwned};
use tempfile::NamedTempFile;

/// Returns the server's port.
pub fn serve(handler: impl FnOnce(TcpStream) -> io::Result<()> + Send + 'static) -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    std::thread::spawn(move || handler(listener.accept()?.0));
    port
}

/// Sends `start` and then `piece` until the caller hangs up.
pub fn endless(start: &'static str, piece: String) -> u16 {
    serve(move |mut stream| {
        stream.write_all(start.as_bytes())?;
        loop {
            stream.write_all(piece.as_bytes())?;
            std::thread::sleep(Duration::from_millis(20));
        }
    })
}

pub struct Identity {
    file: NamedTempFile,
    config: Arc<ServerConfig>,
}

impl Identity {
    pub fn new(host: &str) -> Self {
        let certified = rcgen::generate_simple_self_signed([host.to_owned()]).unwrap();
        let mut file = NamedTempFile::new().unwrap();
        file.write_all(certified.cert.pem().as_bytes()).unwrap();
        let key = PrivateKeyDer::Pkcs8(certified.signing_key.serialize_der().into());
        #[allow(deprecated, reason = "ring is the only provider in this workspace")]
        let config = ServerConfig::builder()
            .with_no_client_auth()
            .with_single_cert(vec![certified.cert.der().clone()], key)
            .unwrap();
        Self { file, config: Arc::new(config) }
    }

    pub fn ca_cert(&self) -> String {
        self.file.path().display().to_string()
    }

    pub fn wrap(&self, stream: TcpStream) -> impl Read + Write + use<> {
        StreamOwned::new(ServerConnection::new(self.config.clone()).unwrap(), stream)
    }
}

pub fn read_until(stream: &mut impl Read, end: &str) -> io::Result<String> {
    let mut bytes = Vec::new();
    while !bytes.ends_with(end.as_bytes()) {
        let mut byte = [0];
        stream.read_exact(&mut byte)?;
        bytes.extend(byte);
    }
    Ok(String::from_utf8(bytes).unwrap())
}
