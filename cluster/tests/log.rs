//! Tests the write-ahead log with openraft's storage suite, corruption of every byte and bit, failing disk calls and
//! power failures. The disks are in memory or in a temporary directory.

mod damage;
mod faults;
mod golden;
mod parity;
mod power;
mod segments;
mod store;
mod suite;
mod support;
