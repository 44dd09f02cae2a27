//! Tests gRPC reflection and health checks, which generic clients use without an API key.

use tonic_health::pb::health_client::HealthClient;
use tonic_health::pb::{HealthCheckRequest, health_check_response::ServingStatus};
use tonic_reflection::pb::{v1, v1alpha};

use super::fixture::TestNode;

const SERVICES: [&str; 4] = [
    "onsale.channel.v1.CatalogueService",
    "onsale.channel.v1.SeatsService",
    "onsale.channel.v1.SalesService",
    "onsale.channel.v1.SessionService",
];

#[tokio::test]
async fn reflection_v1_lists_the_services() {
    use v1::server_reflection_client::ServerReflectionClient;
    use v1::server_reflection_request::MessageRequest;
    use v1::server_reflection_response::MessageResponse;

    let node = TestNode::open(1, 1).await;
    let mut client = ServerReflectionClient::new(node.channel.clone());
    let request = v1::ServerReflectionRequest {
        host: String::new(),
        message_request: Some(MessageRequest::ListServices(String::new())),
    };
    let responses = client.server_reflection_info(tokio_stream::once(request));
    let mut responses = responses.await.unwrap().into_inner();
    let response = responses.message().await.unwrap().unwrap();
    let Some(MessageResponse::ListServicesResponse(list)) = response.message_response else {
        panic!("unexpected response: {response:?}");
    };
    let names: Vec<String> = list.service.into_iter().map(|it| it.name).collect();
    for service in SERVICES {
        assert!(names.iter().any(|name| name == service), "{service}");
    }
}

#[tokio::test]
async fn reflection_v1alpha_describes_services_and_error_details() {
    use v1alpha::server_reflection_client::ServerReflectionClient;
    use v1alpha::server_reflection_request::MessageRequest;
    use v1alpha::server_reflection_response::MessageResponse;

    let node = TestNode::open(1, 1).await;
    let mut client = ServerReflectionClient::new(node.channel.clone());
    for symbol in [SERVICES[2], "google.rpc.ErrorInfo", "google.rpc.RetryInfo", "grpc.reflection.v1.ServerReflection"] {
        let request = v1alpha::ServerReflectionRequest {
            host: String::new(),
            message_request: Some(MessageRequest::FileContainingSymbol(symbol.into())),
        };
        let responses = client.server_reflection_info(tokio_stream::once(request));
        let mut responses = responses.await.unwrap().into_inner();
        let response = responses.message().await.unwrap().unwrap();
        let Some(MessageResponse::FileDescriptorResponse(file)) = response.message_response else {
            panic!("unexpected response: {response:?}");
        };
        assert!(!file.file_descriptor_proto.is_empty());
    }
}

#[tokio::test]
async fn each_service_reports_its_health() {
    let node = TestNode::open(1, 1).await;
    let mut health = HealthClient::new(node.channel.clone());
    let mut status = async |service: &str| {
        let request = HealthCheckRequest { service: service.into() };
        let response = health.check(request).await.unwrap();
        response.into_inner().status
    };
    for service in SERVICES.into_iter().chain([""]) {
        assert_eq!(status(service).await, ServingStatus::NotServing as i32);
    }
    node.set_ready();
    for service in SERVICES.into_iter().chain([""]) {
        while status(service).await != ServingStatus::Serving as i32 {
            tokio::time::sleep(std::time::Duration::from_millis(20)).await;
        }
    }
}
