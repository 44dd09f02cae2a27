#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| onsale_chaos_tests::fuzz::run("session_packed", data));
