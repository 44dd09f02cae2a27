//! Tests authentication on the peer listener.

use hyper_util::rt::TokioIo;
use onsale_cluster::components::Net;
use onsale_log::peer::v1::GetClockRequest;
use onsale_log::peer::v1::peer_service_client::PeerServiceClient;
use tonic::transport::Endpoint;
use tonic::{Code, Request};
use tower::service_fn;

use crate::nodes::harness::{Harness, SECRET, address};

#[test]
fn peer_calls_need_the_secret_and_the_right_addressee() {
    let test = Harness::new(1, |config| config.replicas = 1);
    let net = test.net.net("stranger");
    let call = |secret: &'static str| {
        let net = net.clone();
        test.run_on(1, async move {
            let connector = service_fn(move |_| {
                let net = net.clone();
                async move { Net::dial(net.as_ref(), &address(1)).await.map(TokioIo::new) }
            });
            let endpoint = Endpoint::from_static("http://peer");
            let channel = endpoint.connect_with_connector(connector).await.unwrap();
            let mut request = Request::new(GetClockRequest {});
            if !secret.is_empty() {
                let value = secret.parse().expect("a header");
                request.metadata_mut().insert("x-onsale-peer", value);
            }
            PeerServiceClient::new(channel).get_clock(request).await
        })
    };
    for wrong in ["", "x", "between peerz"] {
        let status = call(wrong).expect_err("refused");
        assert_eq!(status.code(), Code::Unauthenticated);
    }
    // The secret is right, but the request lacks the addressee's incarnation ID.
    let status = call(SECRET).expect_err("refused");
    assert_eq!(status.code(), Code::FailedPrecondition);
    assert!(status.message().starts_with("ANOTHER_LIFE"), "{status}");
}
