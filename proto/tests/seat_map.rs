//! The handwritten `GetSeatMapResponse` matches its definition in `catalogue.proto`.

use prost::Message as _;
use proto::channel::v1::SeatMap;
use proto::seat_map::GetSeatMapResponse;

/// The message as `catalogue.proto` has it.
#[derive(Clone, PartialEq, prost::Message)]
struct AsWritten {
    #[prost(string, tag = "1")]
    etag: String,
    #[prost(message, optional, tag = "2")]
    seat_map: Option<SeatMap>,
    #[prost(string, tag = "3")]
    next_page_token: String,
}

#[test]
fn the_bytes_are_those_of_the_message() {
    let seat_map = SeatMap {
        name: "The Bowl".into(),
        ..SeatMap::default()
    };
    let written = AsWritten {
        etag: "7".into(),
        seat_map: Some(seat_map.clone()),
        next_page_token: "8".into(),
    };
    let kept = GetSeatMapResponse {
        etag: "7".into(),
        seat_map: Some(seat_map.encode_to_vec().into()),
        next_page_token: "8".into(),
    };
    assert_eq!(kept.encode_to_vec(), written.encode_to_vec());
    assert_eq!(AsWritten::decode(&kept.encode_to_vec()[..]), Ok(written));
    let nothing = GetSeatMapResponse::default();
    assert_eq!(
        nothing.encode_to_vec(),
        AsWritten::default().encode_to_vec()
    );
}

#[test]
fn the_fields_are_those_of_the_proto_file() {
    let text = include_str!("../onsale/channel/v1/catalogue.proto");
    let from = text.find("message GetSeatMapResponse").expect("is there");
    let message = &text[from..from + text[from..].find('}').expect("ends")];
    let fields: Vec<&str> = message
        .lines()
        .map(str::trim)
        .filter(|line| line.ends_with(';'))
        .collect();
    let known = [
        "string etag = 1;",
        "SeatMap seat_map = 2;",
        "string next_page_token = 3;",
    ];
    assert_eq!(fields, known);
}
