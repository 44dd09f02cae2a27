//! Policies as organisers write them, and what a sale does by them.

mod entry;
mod files;
mod postings;
mod returns;
mod shop;
