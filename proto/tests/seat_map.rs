//! The handwritten `GetSeatMapResponse` matches its definition in `catalogue.proto`.

use onsale_proto::channel::v1::SeatMap;
use onsale_proto::seat_map::GetSeatMapResponse;
use prost::Message as _;

/// The message as prost would generate it.
#[derive(Clone, PartialEq, prost::Message)]
struct Generated {
    #[prost(string, tag = "1")]
    etag: String,
    #[prost(message, optional, tag = "2")]
    seat_map: Option<SeatMap>,
    #[prost(string, tag = "3")]
    next_page_token: String,
}

#[test]
fn encoding_matches_the_generated_message() {
    let seat_map = SeatMap { name: "The Bowl".into(), ..SeatMap::default() };
    let generated = Generated { etag: "7".into(), seat_map: Some(seat_map.clone()), next_page_token: "8".into() };
    let handwritten = GetSeatMapResponse {
        etag: "7".into(),
        seat_map: Some(seat_map.encode_to_vec().into()),
        next_page_token: "8".into(),
    };
    assert_eq!(handwritten.encode_to_vec(), generated.encode_to_vec());
    assert_eq!(Generated::decode(&handwritten.encode_to_vec()[..]), Ok(generated));
    let empty = GetSeatMapResponse::default();
    assert_eq!(empty.encode_to_vec(), Generated::default().encode_to_vec());
}

#[test]
fn fields_match_the_proto_file() {
    let text = include_str!("../onsale/channel/v1/catalogue.proto");
    let from = text.find("message GetSeatMapResponse").expect("is there");
    let message = &text[from..from + text[from..].find('}').expect("ends")];
    let fields: Vec<&str> = message.lines().map(str::trim).filter(|line| line.ends_with(';')).collect();
    let expected = ["string etag = 1;", "SeatMap seat_map = 2;", "string next_page_token = 3;"];
    assert_eq!(fields, expected);
}
