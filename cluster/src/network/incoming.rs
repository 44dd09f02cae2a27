//! Lets tonic attach the identity from a connection's client certificate to each request on the peer listener.

use tonic::transport::server::Connected;

use crate::components::{Accepted, Certified};

impl Connected for Accepted {
    type ConnectInfo = Certified;

    fn connect_info(&self) -> Certified {
        self.certified.clone()
    }
}
