//! The libFuzzer entry point of `chaos_tests::fuzz::admin_bodies`.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| chaos_tests::fuzz::run("admin_bodies", data));
