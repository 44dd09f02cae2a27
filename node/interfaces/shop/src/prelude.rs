//! The names that nearly every page needs.

pub use std::sync::Arc;
pub use std::time::Duration;

pub use bytes::Bytes;
pub use maud::{Markup, PreEscaped, html};
pub use onsale_proto::channel::v1 as api;

pub use crate::context::Context;
pub use crate::error::{Error, Refusal};
pub use crate::form::encode_query;
pub use crate::language::Language;
pub use crate::limit::Limit;
pub use crate::page::{Page, Progress};
pub use crate::response::{Reply, Response};
pub use crate::routes::Routes;
pub use crate::shop::{Shop, TtlSecs, confirmed_ms, now_ms};
pub(crate) use crate::ui;
pub use crate::ui::{Field, Tone};
