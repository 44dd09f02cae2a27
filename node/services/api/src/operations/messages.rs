//! Emails, mailings and other notifications.

pub mod emails;
pub mod mail_server;
pub mod mailings;
pub mod partners;
pub mod undelivered;
