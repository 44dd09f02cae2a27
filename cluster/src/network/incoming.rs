//! Lets tonic attach the identity from a connection's client certificate to each request on the peer listener.

use tonic::transport::server::Connected;

use crate::components::{ClientIdentity, InboundConnection};

impl Connected for InboundConnection {
    type ConnectInfo = ClientIdentity;

    fn connect_info(&self) -> ClientIdentity {
        self.certified.clone()
    }
}
