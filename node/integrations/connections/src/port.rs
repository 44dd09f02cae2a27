//! Divides the process's limit of open files among its listeners. More than a fifth is left for storage and for
//! outbound connections.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// A higher limit is treated as this one, because memory would run out first.
const FILES_MAX: u64 = 1 << 20;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Port {
    Partners,
    Peers,
    /// The HTTP API, with the console, the probes and a node's metrics.
    Http,
    /// The shop inside a node.
    Shop,
    /// Port 443 of the built-in HTTPS. A request to the console takes a second file, for the loopback connection.
    Https,
    /// Port 80 of the built-in HTTPS.
    Redirects,
    /// The shop in a process without a node.
    StandaloneShop,
    /// The metrics of such a shop.
    ShopMetrics,
}

impl Port {
    /// Returns how many connections this listener may have under the current limit of open files.
    pub fn connections_max(self) -> usize {
        self.share_of(getrlimit(Resource::Nofile).current.unwrap_or(FILES_MAX))
    }

    pub(crate) fn share_of(self, files: u64) -> usize {
        let divisor = match self {
            Port::StandaloneShop => 2,
            Port::Partners | Port::Shop => 4,
            Port::Peers | Port::Http | Port::Https => 16,
            Port::Redirects | Port::ShopMetrics => 64,
        };
        (files.min(FILES_MAX) / divisor).max(1) as usize
    }
}

/// Raises the soft limit of open files to the hard one. Call it before any budget is made.
pub fn raise_file_limit() {
    let maximum = getrlimit(Resource::Nofile).maximum;
    // If this fails, the budgets follow the limit as it is.
    let _ = setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum });
}
