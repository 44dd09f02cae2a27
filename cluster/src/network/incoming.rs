//! Lets tonic attach a connection's identity and activity to each request on the peer listener.

use onsale_connections::Activity;
use tonic::transport::server::Connected;

use crate::components::{ClientIdentity, InboundConnection};

/// The connection on which a request has arrived.
#[derive(Clone)]
pub struct Origin {
    pub(crate) certified: ClientIdentity,
    pub(crate) activity: Activity,
}

impl Connected for InboundConnection {
    type ConnectInfo = Origin;

    fn connect_info(&self) -> Origin {
        Origin { certified: self.certified.clone(), activity: self.activity.clone() }
    }
}
