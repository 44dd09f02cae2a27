//! The bytes of an SMTP connection: a blocking socket with a deadline, TLS, and the syntax of replies and messages.
//!
//! The library `lettre` waits for the reply to each command, so it cannot pipeline.

use std::io::{self, BufRead, BufReader, ErrorKind, Read, Write};
use std::net::{Shutdown, TcpStream};
use std::time::{Duration, Instant};

use rustls::ClientConnection;

const REPLY_BYTES_MAX: usize = 100_000;
/// The socket's own timeout. It changes only this close to a deadline, which saves a system call at each step.
const WAIT_MAX: Duration = Duration::from_secs(1);

pub struct Wire(BufReader<Stream>);

pub struct Reply {
    pub code: u16,
    /// At least one, without the code.
    pub lines: Vec<String>,
}

struct Stream {
    socket: Socket,
    tls: Option<Box<ClientConnection>>,
}

struct Socket {
    tcp: TcpStream,
    deadline: Instant,
    timeout: Duration,
}

impl Wire {
    pub fn new(tcp: TcpStream, deadline: Instant) -> io::Result<Wire> {
        tcp.set_nodelay(true)?;
        let socket = Socket { tcp, deadline, timeout: Duration::ZERO };
        Ok(Wire(BufReader::new(Stream { socket, tls: None })))
    }

    /// Completes a TLS handshake, within the last deadline.
    pub fn encrypt(&mut self, tls: ClientConnection) -> io::Result<()> {
        // Anybody on the path could have written these bytes, which would pass for the server's encrypted replies.
        if !self.0.buffer().is_empty() {
            return Err(io::Error::other("unexpected data after the STARTTLS reply"));
        }
        let stream = self.0.get_mut();
        let tls = stream.tls.insert(Box::new(tls));
        while tls.is_handshaking() {
            tls.complete_io(&mut stream.socket)?;
        }
        Ok(())
    }

    /// Writes the bytes, if there are any, and reads one reply.
    pub fn exchange(&mut self, bytes: &[u8], deadline: Instant) -> io::Result<Reply> {
        let Stream { socket, tls } = self.0.get_mut();
        socket.deadline = deadline;
        match tls {
            Some(tls) => {
                let mut encrypted = rustls::Stream::new(&mut **tls, socket);
                encrypted.write_all(bytes)?;
                encrypted.flush()?;
            }
            None => socket.write_all(bytes)?,
        }
        Reply::read(&mut self.0)
    }

    /// Makes every further exchange fail.
    pub fn abort(&self) {
        let _already_closed = self.0.get_ref().socket.tcp.shutdown(Shutdown::Both);
    }
}

impl Reply {
    fn read(source: impl BufRead) -> io::Result<Reply> {
        let (mut source, mut lines, mut first_code) = (source.take(REPLY_BYTES_MAX as u64), Vec::new(), None);
        loop {
            let mut line = Vec::new();
            source.read_until(b'\n', &mut line)?;
            if !line.ends_with(b"\n") {
                return Err(io::Error::other(match source.limit() {
                    0 => "the reply is too large",
                    _ => "the server closed the connection",
                }));
            }
            let line = String::from_utf8_lossy(line.trim_ascii_end());
            let separator = line.as_bytes().get(3).unwrap_or(&b' ');
            let code = line.get(..3).and_then(|it| it.parse::<u16>().ok()).unwrap_or(0);
            // All lines of a reply have the same code, and all but the last have a hyphen after it.
            if !(200..600).contains(&code) || !b" -".contains(separator) || *first_code.get_or_insert(code) != code {
                return Err(io::Error::other("the reply is not valid SMTP"));
            }
            lines.push(line.get(4..).unwrap_or_default().to_owned());
            if *separator == b' ' {
                return Ok(Reply { code, lines });
            }
        }
    }

    /// Joins the lines, without repeating an enhanced status code.
    pub fn text(&self) -> String {
        let first_word = self.lines[0].split_inclusive(' ').next();
        let status = first_word.filter(|it| it.starts_with(['4', '5'])).unwrap_or_default();
        self.lines[1..]
            .iter()
            .fold(self.lines[0].clone(), |text, line| text + " " + line.strip_prefix(status).unwrap_or(line))
    }
}

/// Doubles each dot that starts a line, and appends the final dot. Some servers also end a line at a lone CR or LF.
pub fn frame(message: &[u8]) -> Vec<u8> {
    let (mut framed, mut rest) = (Vec::with_capacity(message.len() + 64), message);
    while let Ok(1..) = rest.read_until(b'.', &mut framed) {
        if let [b'.'] | [.., b'\r' | b'\n', b'.'] = framed[..] {
            framed.push(b'.');
        }
    }
    if !framed.ends_with(b"\r\n") {
        framed.extend(b"\r\n");
    }
    framed.extend(b".\r\n");
    framed
}

impl Read for Stream {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match &mut self.tls {
            Some(tls) => rustls::Stream::new(&mut **tls, &mut self.socket).read(buffer),
            None => self.socket.read(buffer),
        }
    }
}

impl Socket {
    fn until_deadline(&mut self, mut call: impl FnMut(&mut TcpStream) -> io::Result<usize>) -> io::Result<usize> {
        loop {
            let timeout = WAIT_MAX.min(self.deadline.saturating_duration_since(Instant::now()));
            if timeout.is_zero() {
                return Err(io::Error::new(ErrorKind::TimedOut, "timed out"));
            }
            if std::mem::replace(&mut self.timeout, timeout) != timeout {
                self.tcp.set_read_timeout(Some(timeout))?;
                self.tcp.set_write_timeout(Some(timeout))?;
            }
            match call(&mut self.tcp) {
                Err(error) if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted) => {}
                result => return result,
            }
        }
    }
}

impl Read for Socket {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.until_deadline(|tcp| tcp.read(buffer))
    }
}

impl Write for Socket {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.until_deadline(|tcp| tcp.write(bytes))
    }

    fn write_vectored(&mut self, parts: &[io::IoSlice<'_>]) -> io::Result<usize> {
        self.until_deadline(|tcp| tcp.write_vectored(parts))
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_line_can_end_a_message_early() {
        assert_eq!(frame(b".a.\r\n.\r\n..\n.\r."), b"..a.\r\n..\r\n...\n..\r..\r\n.\r\n");
        assert_eq!(frame(b"a\r\n"), b"a\r\n.\r\n");
    }

    #[test]
    fn reply_is_read_only_if_it_is_complete_and_consistent() {
        let read = |text: &str| Reply::read(text.as_bytes()).ok().map(|it| (it.code, it.text()));
        assert_eq!(read("550-5.1.1 no\r\n550 5.1.1 user\r\n250 ok\r\n"), Some((550, "5.1.1 no user".into())));
        assert_eq!(read("250\r\n"), Some((250, String::new())));
        for text in ["", "250 ok", "250-ok\r\n", "550-no\r\n250 ok\r\n", "2500\r\n", "25é\r\n", "+25 ok\r\n"] {
            assert_eq!(read(text), None, "{text}");
        }
    }
}
