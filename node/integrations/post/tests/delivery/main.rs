//! Delivers notifications to loopback servers and temporary directories.

mod config;
mod directory;
mod sender_records;
mod server;
mod sms;
mod smtp;
mod webhook;

use std::sync::Arc;

use onsale_post::{
    Adapter, Config, DeliveryError, DestinationConfig, Notice, NoticeKind, NoticeTicket, Notification, Receipt,
};

fn open(destination: DestinationConfig) -> Arc<dyn Adapter> {
    open_with(&["127.0.0.1"], destination)
}

fn open_with(allowlist: &[&str], mut destination: DestinationConfig) -> Arc<dyn Adapter> {
    destination.name = "test".into();
    let config = Config {
        allow_private: allowlist.iter().map(ToString::to_string).collect(),
        destinations: vec![destination],
        ..Default::default()
    };
    config.open().unwrap().remove(0).1
}

fn message() -> Notification {
    let ticket =
        NoticeTicket { place: "Row 3".into(), code: "CODE".into(), png: b"PNG".to_vec(), ..NoticeTicket::default() };
    Notification {
        id: "order-7".into(),
        kind: "onsale.order.placed".into(),
        source: "/sales/1".into(),
        subject: "7".into(),
        at_ms: 1500,
        sequence: 9,
        previous: 4,
        data: serde_json::json!({ "order": 7 }),
        notice: Some(Notice {
            to: "ada@buyer.example".into(),
            name: "Ada".into(),
            language: "it".into(),
            event: "Aida".into(),
            order: "7".into(),
            details: onsale_post::Details::default(),
            about: NoticeKind::Tickets { tickets: vec![ticket] },
        }),
    }
}

#[track_caller]
fn assert_fails(outcome: Result<Receipt, DeliveryError>, kind: &str, cause: &str) {
    let failure = outcome.unwrap_err().to_string();
    assert!(failure.starts_with(kind) && failure.contains(cause), "{failure}");
}
