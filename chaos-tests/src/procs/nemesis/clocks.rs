//! Injects wall clock faults into one node at a time.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::time::Duration;

use super::{ActiveFault, Harness};
use crate::procs::BoxError;
use crate::procs::fault::Kind;

const TWO_HOURS_S: i64 = 7_200;
const FLIPS: u32 = 10;
const READ_TIMEOUT: Duration = Duration::from_secs(2);

impl Harness {
    pub(super) fn skew_clock(&mut self, active: &ActiveFault) -> Result<(), BoxError> {
        let index = active.nodes[0];
        match active.kind {
            Kind::ClockForward => self.cluster.shift_clock(index, &format!("+{TWO_HOURS_S}")),
            Kind::ClockBackward => self.cluster.shift_clock(index, &format!("-{TWO_HOURS_S}")),
            // `ClockStrobe` alternates between ten minutes ahead and ten minutes behind.
            _ => {
                for flip in 0..FLIPS {
                    let sign = if flip % 2 == 0 { '+' } else { '-' };
                    self.cluster.shift_clock(index, &format!("{sign}600"))?;
                    self.run_for(Duration::from_millis(100))?;
                }
                Ok(())
            }
        }
    }

    /// Corrects the clock. Returns 1 if the node really reported a wrong time, otherwise 0.
    pub(super) fn reset_clock(&mut self, active: &ActiveFault) -> Result<u64, BoxError> {
        let index = active.nodes[0];
        let date = fetch_date(&self.cluster.nodes[index].http_address);
        let now = httpdate_now();
        self.cluster.shift_clock(index, "+0")?;
        let is_wrong = date.is_ok_and(|date| minutes(&date).abs_diff(minutes(&now)) > 3);
        Ok(is_wrong.into())
    }
}

/// Returns the `Date` header of a node's response.
fn fetch_date(address: &str) -> std::io::Result<String> {
    let mut stream = TcpStream::connect(address)?;
    stream.set_read_timeout(Some(READ_TIMEOUT))?;
    write!(stream, "GET /healthz HTTP/1.1\r\nhost: node\r\nconnection: close\r\n\r\n")?;
    let mut response = String::new();
    stream.read_to_string(&mut response)?;
    let date = response.lines().find_map(|line| {
        let (name, value) = line.split_once(": ")?;
        name.eq_ignore_ascii_case("date").then(|| value.to_owned())
    });
    date.ok_or_else(|| std::io::ErrorKind::InvalidData.into())
}

/// Formats the current time like the end of an HTTP date: `… HH:MM:SS GMT`.
fn httpdate_now() -> String {
    let now = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
    let seconds = now.map_or(0, |now| now.as_secs()) % 86_400;
    let (hours, minutes) = (seconds / 3600, seconds / 60 % 60);
    format!("now {hours:02}:{minutes:02}:{:02} GMT", seconds % 60)
}

/// Returns the minutes since midnight in an HTTP date.
fn minutes(date: &str) -> u32 {
    let clock = date.split(' ').find(|word| word.contains(':'));
    let parts = clock.unwrap_or("").split(':');
    let mut parts = parts.map(|part| part.parse::<u32>().unwrap_or(0));
    parts.next().unwrap_or(0) * 60 + parts.next().unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn minutes_of_the_day_are_read_from_a_date() {
        assert_eq!(minutes("Thu, 26 Nov 2026 03:19:04 GMT"), 199);
        assert!(minutes(&httpdate_now()) < 1440);
    }
}
