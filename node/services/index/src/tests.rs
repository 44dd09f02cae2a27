//! Tests the index with real sales, against a naive model, and on sled. Manual ticks drive the worker, and property
//! tests print the input that reproduces a failure.

mod mock_sales;
mod model;
mod stores;
mod worker;
