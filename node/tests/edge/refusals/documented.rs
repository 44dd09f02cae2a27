//! Compares the error reference with what the APIs return. `onsale_api` checks HTTP's own reasons and those of passes.

use std::collections::BTreeSet;

use onsale_api::problem::Problem;
use onsale_api::rejection::{name, retry_name};
use onsale_core::rejection::{Packed, Rejection};
use onsale_grpc::status;
use onsale_proto::channel::v1::FailureReason;
use tonic::Status;

const PAGE: &str = "docs/reference/errors.md";

fn read(path: &str) -> String {
    std::fs::read_to_string(format!("{}/../{path}", env!("CARGO_MANIFEST_DIR"))).expect(path)
}

/// Returns a status code as gRPC spells it, such as `NOT_FOUND`.
fn code(status: &Status) -> String {
    let mut name = String::new();
    for letter in format!("{:?}", status.code()).chars() {
        if letter.is_uppercase() && !name.is_empty() {
            name.push('_');
        }
        name.push(letter.to_ascii_uppercase());
    }
    name
}

#[test]
fn rejections_are_documented_with_statuses_and_retries() {
    let page = read(PAGE);
    for number in Rejection::NUMBERS {
        // The retry advice can depend on a rejection's first detail, `a`: the phase, or how many seats are held.
        let cases = [0, 1, 2, 3, 1 << 32].map(|a| Packed { reason: *number, a, ..Packed::default() });
        let cases: Vec<_> = cases.into_iter().filter_map(Rejection::unpack).collect();
        let retries: BTreeSet<_> = cases.iter().map(|case| retry_name(case.retry())).collect();
        let row = format!(
            "| `{}` | {} | {} | `{}` |",
            name(cases[0]),
            code(&status::rejected(cases[0], 0)),
            Problem::rejected(cases[0]).status,
            Vec::from_iter(retries).join("`, `")
        );
        assert!(page.contains(&row), "{PAGE} lacks {row}");
    }
}

#[test]
fn grpc_failures_are_documented() {
    let page = read(PAGE);
    for reason in (0_i32..256).filter_map(|number| FailureReason::try_from(number).ok()) {
        let code = code(&status::failed(reason, 0));
        let row = format!("| `{}` | {code} |", status::failure_name(reason));
        assert!(page.contains(&row), "{PAGE} lacks {row}");
    }
    // The other reasons have no enum. They are the upper-case literals of the one file that makes statuses.
    let source = read("node/interfaces/grpc/src/status.rs");
    let is_word = |word: &str| !word.is_empty() && word.bytes().all(|it| it.is_ascii_uppercase());
    let reasons: BTreeSet<&str> = source.split('"').filter(|text| text.split('_').all(is_word)).collect();
    assert!(reasons.contains("RATE_LIMITED"), "{reasons:?}");
    for reason in reasons {
        assert!(page.contains(&format!("| `{reason}` |")), "{PAGE} lacks {reason}");
    }
}
