//! Forwards Ethernet frames between two interfaces of the bridge's namespace, and delays, duplicates or reorders them.
//! Each frame keeps the kernel's metadata for checksum and segmentation offload.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::io;
use std::os::fd::{AsRawFd as _, FromRawFd as _, OwnedFd};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

/// The faults that a relay applies to frames.
#[derive(Clone, Copy, Debug, Default)]
pub struct Impairment {
    pub delay: Duration,
    /// The maximum random extra delay. It does not reorder frames.
    pub jitter: Duration,
    pub duplicate_percent: u32,
    /// The percentage of frames that skip the queue.
    pub reorder_percent: u32,
}

/// The numbers of frames that a relay has affected.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct RelayStats {
    pub delayed: u64,
    pub duplicated: u64,
    pub reordered: u64,
}

pub struct Relay {
    stop: Arc<AtomicBool>,
    thread: JoinHandle<io::Result<RelayStats>>,
}

/// With segmentation offload, frames can be much larger than the MTU.
const FRAME_BYTES_MAX: usize = 1 << 17;
/// The queue's capacity. Further frames are dropped.
const FRAMES_MAX: usize = 50_000;
const POLL_INTERVAL: Duration = Duration::from_millis(20);

impl Relay {
    /// Starts a relay between two interfaces of the calling thread's network namespace.
    pub fn start(first: &str, second: &str, impairment: Impairment, seed: u64) -> io::Result<Relay> {
        let sockets = [open_socket(first)?, open_socket(second)?];
        let stop = Arc::new(AtomicBool::new(false));
        let stopped = Arc::clone(&stop);
        let thread = std::thread::spawn(move || {
            let mut forwarder = Forwarder {
                sockets,
                impairment,
                rng: StdRng::seed_from_u64(seed),
                waiting: BinaryHeap::new(),
                last_due: [Instant::now(); 2],
                sequence: 0,
                stats: RelayStats::default(),
            };
            while !stopped.load(Ordering::Relaxed) {
                forwarder.wait()?;
                forwarder.receive()?;
                forwarder.send_due();
            }
            Ok(forwarder.stats)
        });
        Ok(Relay { stop, thread })
    }

    pub(crate) fn stop(self) -> io::Result<RelayStats> {
        self.stop.store(true, Ordering::Relaxed);
        let result = self.thread.join();
        result.unwrap_or_else(|_| Err(io::Error::other("the relay panicked")))
    }
}

/// A queued frame, ordered by due time and then by arrival.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Frame {
    due: Instant,
    sequence: u64,
    /// The index of the outgoing socket.
    to: usize,
    bytes: Vec<u8>,
}

struct Forwarder {
    sockets: [OwnedFd; 2],
    impairment: Impairment,
    rng: StdRng,
    waiting: BinaryHeap<Reverse<Frame>>,
    /// The due time of the last in-order frame for each socket.
    last_due: [Instant; 2],
    sequence: u64,
    stats: RelayStats,
}

impl Forwarder {
    fn wait(&self) -> io::Result<()> {
        let next = self.waiting.peek().map(|Reverse(frame)| frame.due);
        let wait = next.map_or(POLL_INTERVAL, |due| due.saturating_duration_since(Instant::now()));
        let wait = wait.min(POLL_INTERVAL);
        let timeout = libc::timespec { tv_sec: 0, tv_nsec: wait.subsec_nanos().into() };
        let mut fds = self.sockets.each_ref().map(|socket| libc::pollfd {
            fd: socket.as_raw_fd(),
            events: libc::POLLIN,
            revents: 0,
        });
        // SAFETY: the array and the timeout outlive the call, and the signal mask may be null.
        let count = unsafe { libc::ppoll(fds.as_mut_ptr(), 2, &timeout, std::ptr::null()) };
        match count {
            -1 if io::Error::last_os_error().kind() != io::ErrorKind::Interrupted => Err(io::Error::last_os_error()),
            _ => Ok(()),
        }
    }

    fn receive(&mut self) -> io::Result<()> {
        let mut buffer = vec![0; FRAME_BYTES_MAX];
        for from in 0..2 {
            loop {
                // SAFETY: the pointer and length describe `buffer`, which outlives the call.
                let read = unsafe {
                    libc::recv(
                        self.sockets[from].as_raw_fd(),
                        buffer.as_mut_ptr().cast(),
                        buffer.len(),
                        libc::MSG_DONTWAIT,
                    )
                };
                let Ok(len) = usize::try_from(read) else {
                    match io::Error::last_os_error() {
                        error if error.kind() == io::ErrorKind::WouldBlock => break,
                        // The interface goes down with its node's namespace.
                        error if error.raw_os_error() == Some(libc::ENETDOWN) => break,
                        error => return Err(error),
                    }
                };
                self.schedule(1 - from, &buffer[..len]);
            }
        }
        Ok(())
    }

    fn schedule(&mut self, to: usize, bytes: &[u8]) {
        if self.waiting.len() > FRAMES_MAX {
            return;
        }
        let jitter_us = self.impairment.jitter.as_micros() as u64;
        let jitter = Duration::from_micros(self.rng.random_range(0..=jitter_us));
        let now = Instant::now();
        if self.rng.random_range(0..100) < self.impairment.reorder_percent {
            self.stats.reordered += u64::from(self.last_due[to] > now);
            self.enqueue(now, to, bytes);
            return;
        }
        let due = (now + self.impairment.delay + jitter).max(self.last_due[to]);
        self.last_due[to] = due;
        self.stats.delayed += u64::from(due > now);
        self.enqueue(due, to, bytes);
        if self.rng.random_range(0..100) < self.impairment.duplicate_percent {
            self.stats.duplicated += 1;
            self.enqueue(due, to, bytes);
        }
    }

    fn enqueue(&mut self, due: Instant, to: usize, bytes: &[u8]) {
        self.sequence += 1;
        self.waiting.push(Reverse(Frame { due, sequence: self.sequence, to, bytes: bytes.to_vec() }));
    }

    fn send_due(&mut self) {
        let now = Instant::now();
        while let Some(Reverse(frame)) = self.waiting.peek() {
            if frame.due > now {
                return;
            }
            let Some(Reverse(frame)) = self.waiting.pop() else {
                return;
            };
            // A frame that cannot be sent is lost, as on a real network.
            // SAFETY: the pointer and length describe `frame.bytes`, which outlives the call.
            let _ = unsafe {
                libc::send(
                    self.sockets[frame.to].as_raw_fd(),
                    frame.bytes.as_ptr().cast(),
                    frame.bytes.len(),
                    libc::MSG_DONTWAIT,
                )
            };
        }
    }
}

/// Opens a raw socket that receives all of an interface's incoming frames, each preceded by the kernel's metadata.
fn open_socket(interface: &str) -> io::Result<OwnedFd> {
    let protocol = (libc::ETH_P_ALL as u16).to_be();
    // SAFETY: the call takes three integers.
    let raw = unsafe { libc::socket(libc::AF_PACKET, libc::SOCK_RAW, i32::from(protocol)) };
    if raw < 0 {
        return Err(io::Error::last_os_error());
    }
    // SAFETY: the descriptor is new and has no other owner.
    let socket = unsafe { OwnedFd::from_raw_fd(raw) };
    for option in [libc::PACKET_VNET_HDR, libc::PACKET_IGNORE_OUTGOING] {
        let on: libc::c_int = 1;
        // SAFETY: the pointer and length describe `on`.
        let result = unsafe {
            libc::setsockopt(raw, libc::SOL_PACKET, option, (&raw const on).cast(), size_of::<libc::c_int>() as u32)
        };
        if result != 0 {
            return Err(io::Error::last_os_error());
        }
    }
    let name = std::ffi::CString::new(interface)?;
    // SAFETY: the name is NUL-terminated.
    let index = unsafe { libc::if_nametoindex(name.as_ptr()) };
    if index == 0 {
        return Err(io::Error::last_os_error());
    }
    // SAFETY: all zeros is a valid address.
    let mut address: libc::sockaddr_ll = unsafe { std::mem::zeroed() };
    address.sll_family = libc::AF_PACKET as u16;
    address.sll_protocol = protocol;
    address.sll_ifindex = index as i32;
    // SAFETY: the pointer and length describe a `sockaddr_ll`.
    let result = unsafe { libc::bind(raw, (&raw const address).cast(), size_of::<libc::sockaddr_ll>() as u32) };
    match result {
        0 => set_promiscuous(socket, index),
        _ => Err(io::Error::last_os_error()),
    }
}

/// Makes the socket receive frames for other addresses too.
fn set_promiscuous(socket: OwnedFd, index: u32) -> io::Result<OwnedFd> {
    let request = libc::packet_mreq {
        mr_ifindex: index as i32,
        mr_type: libc::PACKET_MR_PROMISC as u16,
        mr_alen: 0,
        mr_address: [0; 8],
    };
    // SAFETY: the pointer and length describe a `packet_mreq`.
    let result = unsafe {
        libc::setsockopt(
            socket.as_raw_fd(),
            libc::SOL_PACKET,
            libc::PACKET_ADD_MEMBERSHIP,
            (&raw const request).cast(),
            size_of::<libc::packet_mreq>() as u32,
        )
    };
    match result {
        0 => Ok(socket),
        _ => Err(io::Error::last_os_error()),
    }
}
