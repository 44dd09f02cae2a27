//! Tests delivery to a directory, and the CloudEvents envelope that files share with webhooks.

use onsale_post::{DestinationConfig, Notification, PayloadKind};
use serde_json::{Value, json};

use crate::{message, open};

#[test]
fn each_id_creates_one_file_inside_the_directory() {
    let root = tempfile::tempdir().unwrap();
    let dir = root.path().join("out");
    let adapter = open(DestinationConfig {
        to: format!("file:{}", dir.display()),
        carries: PayloadKind::Sms,
        ..Default::default()
    });
    let ids = ["order-7", "ORDER-7", "../up", "..", "a\0", &"x".repeat(999)];
    for sequence in [9, 10] {
        for id in ids {
            adapter.deliver(&Notification { id: id.into(), sequence, ..message() }).unwrap();
        }
    }
    assert_eq!(root.path().read_dir().unwrap().count(), 1);
    assert_eq!(dir.read_dir().unwrap().count(), ids.len());
    let file = std::fs::read(dir.join("order-7.json")).unwrap();
    let expected = json!({
        "specversion": "1.0", "id": "order-7", "type": "onsale.order.placed", "source": "/sales/1",
        "subject": "7", "time": "1970-01-01T00:00:01.500Z", "datacontenttype": "application/json",
        "sequence": "00000000000000000009", "previous": "00000000000000000004",
        "data": {
            "order": 7, "to": "ada@buyer.example", "subject": "Your tickets: Aida",
            "text": "Your tickets for Aida are ready. Order: 7",
        },
    });
    assert_eq!(serde_json::from_slice::<Value>(&file).unwrap(), expected);
}
