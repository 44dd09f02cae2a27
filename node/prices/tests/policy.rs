//! Policies as organisers write them, and what a sale does by them.

mod entry;
mod festival;
mod files;
mod groups;
mod house;
mod month;
mod museum;
mod postings;
mod railway;
mod returns;
mod shop;
mod vault;
mod walk;
