//! The successful response of an operation, independent of the HTTP server.

use std::io;

use bytes::Bytes;
use futures::stream::BoxStream;
use serde::Serialize;

use crate::problem::Problem;

/// Whether a JSON response lists the IDs of its messages, by which the console translates them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MessageIds {
    Listed,
    Omitted,
}

pub struct Reply {
    pub status: u16,
    pub headers: Vec<(&'static str, String)>,
    pub body: ReplyBody,
}

pub enum ReplyBody {
    Empty,
    Whole(Bytes),
    /// An error aborts the download.
    Stream(BoxStream<'static, io::Result<Bytes>>),
}

impl Reply {
    pub fn empty() -> Reply {
        Reply { status: 204, headers: Vec::new(), body: ReplyBody::Empty }
    }

    pub fn json<T: Serialize>(value: &T, ids: MessageIds) -> Result<Reply, Problem> {
        let json = match ids {
            MessageIds::Listed => onsale_units::message::to_json(value),
            MessageIds::Omitted => serde_json::to_vec(value),
        };
        Ok(Reply::file("application/json", json.map_err(Problem::internal)?))
    }

    pub fn file(content_type: &str, contents: impl Into<Bytes>) -> Reply {
        Reply::with_body(content_type, ReplyBody::Whole(contents.into()))
    }

    pub fn stream(content_type: &str, chunks: BoxStream<'static, io::Result<Bytes>>) -> Reply {
        Reply::with_body(content_type, ReplyBody::Stream(chunks))
    }

    fn with_body(content_type: &str, body: ReplyBody) -> Reply {
        Reply { status: 200, headers: vec![("content-type", content_type.into())], body }
    }

    pub fn with_status(self, status: u16) -> Reply {
        Reply { status, ..self }
    }

    /// Adds a header, whose name is in lower case.
    pub fn with_header(mut self, name: &'static str, value: impl Into<String>) -> Reply {
        self.headers.push((name, value.into()));
        self
    }

    /// Keeps the response out of every cache.
    pub fn uncached(self) -> Reply {
        self.with_header("cache-control", "no-store")
    }

    /// Makes a browser save the response as a file. The name must need no escaping.
    pub fn saved_as(self, file_name: &str) -> Reply {
        self.with_header("content-disposition", format!("attachment; filename=\"{file_name}\""))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use onsale_units::message::listed_ids;

    use super::*;

    #[test]
    fn success_lists_message_ids_only_on_request() {
        let body = BTreeMap::from([("advice", onsale_units::message!("gate.blocked"))]);
        let listed = |ids| match Reply::json(&body, ids).unwrap().body {
            ReplyBody::Whole(json) => listed_ids(&json),
            _ => panic!("JSON is not streamed"),
        };
        assert!(listed(MessageIds::Omitted).is_empty());
        assert_eq!(listed(MessageIds::Listed), body["advice"].ids());
    }
}
