//! The libFuzzer entry point of `onsale_chaos_tests::fuzz::admin_bodies`.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| onsale_chaos_tests::fuzz::run("admin_bodies", data));
