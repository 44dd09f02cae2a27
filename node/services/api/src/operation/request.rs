//! The request of an operation as it travels: a node reads it, and a client writes it.

use bytes::Bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::PathParameter;
use crate::problem::Problem;

pub struct Incoming<'a> {
    /// The name and segment of each path parameter.
    pub parameters: Vec<(&'a str, &'a str)>,
    pub query: &'a str,
    pub body: &'a Bytes,
}

impl Incoming<'_> {
    pub(crate) fn parameter<T: PathParameter>(&self, name: &str) -> Result<T, Problem> {
        let found = self.parameters.iter().find(|(it, _)| *it == name);
        T::parse(name, found.map_or("", |(_, segment)| segment))
    }

    pub(crate) fn query<T: DeserializeOwned>(&self) -> Result<T, Problem> {
        parse_query(self.query).map_err(Problem::bad_request)
    }
}

pub fn parse_json<'a, T: Deserialize<'a>>(body: &'a [u8]) -> Result<T, Problem> {
    if body.is_empty() {
        return Err(Problem::bad_request("a JSON body is required"));
    }
    serde_json::from_slice(body).map_err(|error| Problem::bad_request(format!("body: {error}")))
}

/// Parses a query string. An error names the parameter that causes it on its own, if there is one.
pub fn parse_query<T: DeserializeOwned>(query: &str) -> Result<T, String> {
    serde_urlencoded::from_str(query).map_err(|error| {
        explain(query, &error, &|part| serde_urlencoded::from_str::<T>(part).is_err_and(|it| it == error))
    })
}

fn explain(query: &str, error: &serde_urlencoded::de::Error, fails: &dyn Fn(&str) -> bool) -> String {
    // If the empty query fails in the same way, a parameter is missing, and none of those given is at fault.
    let cause = query.split('&').find(|pair| fails(pair) && !fails(""));
    match cause.and_then(|pair| pair.split('=').next()) {
        Some(name) => format!("query: {name}: {error}"),
        None => format!("query: {error}"),
    }
}

#[derive(Clone, Debug)]
pub struct Outgoing {
    pub method: &'static str,
    pub path_and_query: String,
    pub body: Bytes,
}

impl Outgoing {
    pub fn new(method: &'static str, path: &str) -> Outgoing {
        Outgoing { method, path_and_query: path.into(), body: Bytes::new() }
    }

    pub fn with_parameter(self, name: &str, value: &impl PathParameter) -> Outgoing {
        Outgoing { path_and_query: self.path_and_query.replace(&format!("{{{name}}}"), &value.to_segment()), ..self }
    }

    pub fn with_query<Q: Serialize>(mut self, query: &Q) -> anyhow::Result<Outgoing> {
        let query = serde_urlencoded::to_string(query)?;
        if !query.is_empty() {
            self.path_and_query += &format!("?{query}");
        }
        Ok(self)
    }

    pub fn with_json<B: Serialize>(self, body: &B) -> anyhow::Result<Outgoing> {
        Ok(self.with_body(serde_json::to_vec(body)?.into()))
    }

    pub fn with_body(self, body: Bytes) -> Outgoing {
        Outgoing { body, ..self }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn query_error_names_its_parameter() {
        let read = parse_query::<std::collections::BTreeMap<String, u32>>;
        assert_eq!(read("page=2&page_size=ten").unwrap_err(), "query: page_size: invalid digit found in string");
    }

    #[test]
    fn typed_text_stays_inside_its_parameter() {
        let request = Outgoing::new("GET", "/v1/keys/{key_id}").with_parameter("key_id", &"a/b?c".to_owned());
        let request = request.with_query(&[("name", "x&y=z")]).unwrap();
        assert_eq!(request.path_and_query, "/v1/keys/a%2Fb%3Fc?name=x%26y%3Dz");
    }
}
