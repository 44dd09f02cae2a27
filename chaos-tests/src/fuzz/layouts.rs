//! Fuzzes stored seat maps: decompresses them within the size limit, decodes them, and exports them as a seating plan.

use onsale_proto::channel::v1 as pb;
use prost::Message;

/// If the lowest bit of the first byte is set, the rest of the input is compressed first.
pub fn run(data: &[u8]) {
    let Some((flags, bytes)) = data.split_first() else {
        return;
    };
    let packed = match flags & 1 {
        1 => zstd::bulk::compress(bytes, 1).expect("in memory"),
        _ => bytes.to_vec(),
    };
    let Ok((_, layout)) = onsale_plan::layout_from_bytes(&packed) else {
        return;
    };
    let (etag, packed) = onsale_plan::layout_bytes(&layout).expect("in memory");
    let (decoded_etag, decoded) = onsale_plan::layout_from_bytes(&packed).expect("packed by us");
    // Compare the encodings, because a NaN coordinate is not equal to itself.
    assert_eq!(decoded.encode_to_vec(), layout.encode_to_vec());
    assert_eq!(decoded_etag, etag);
    let text = onsale_plan::write(&layout);
    // The plan may be invalid, but reading it must not panic.
    let _ = onsale_plan::read(&text, &onsale_plan::Options::default());
}

pub fn corpus() -> Vec<Vec<u8>> {
    let seat = |n: u32| pb::Seat {
        guid: format!("g{n}"),
        number: n.to_string(),
        x: f64::from(n) * 20.0,
        y: 1.5,
        category: n % 2,
        accessible: n == 1,
        companion: n == 2,
        restricted_view: n == 3,
        aisle_after: n == 4,
        retired: n == 5,
    };
    let layout = pb::SeatMap {
        name: "Hall".to_owned(),
        categories: ["A", "B"].map(|name| pb::Category { name: name.to_owned(), color: "#336699".to_owned() }).to_vec(),
        sections: vec![
            pb::Section {
                name: "Stalls".to_owned(),
                rows: vec![pb::Row { label: "1".to_owned(), seats: (0..6).map(seat).collect() }],
                ..Default::default()
            },
            pb::Section {
                name: "Floor".to_owned(),
                capacity: 50,
                category: 1,
                outline: vec![0.0, 0.0, 9.0, 0.0, 9.0, 9.0],
                ..Default::default()
            },
        ],
        width: 400.0,
        height: 300.0,
        ..Default::default()
    };
    let plain = layout.encode_to_vec();
    let packed = zstd::bulk::compress(&plain, 1).unwrap_or_default();
    let input = |flags: u8, bytes: &[u8]| [&[flags][..], bytes].concat();
    vec![input(1, &plain), input(0, &packed)]
}
