//! The route table. A pattern is served under each language prefix, such as `/en`, unless it begins with `^`. `{name}`
//! matches one segment.

use std::collections::BTreeMap;

use futures::FutureExt as _;
use futures::future::BoxFuture;
use hyper::Method;

use crate::context::Context;
use crate::language::Language;
use crate::metrics::RouteSeries;
use crate::response::Reply;
use crate::shop::TtlSecs;

pub trait ReplyFuture: Future<Output = Reply> + Send + 'static {}

impl<F: Future<Output = Reply> + Send + 'static> ReplyFuture for F {}

#[derive(Default)]
pub struct Routes {
    all: Vec<Route>,
    /// Positions in `all`, by the number of segments and whether they take a POST. Fewer parameters come first.
    by_shape: BTreeMap<(usize, bool), Vec<usize>>,
}

pub struct Route {
    /// Logged instead of the path, because a path may contain a token.
    pub pattern: &'static str,
    pub kind: Kind,
    /// Its position in [`Routes::series`].
    pub index: usize,
    pub handler: Box<dyn Fn(Context) -> BoxFuture<'static, Reply> + Send + Sync>,
    segments: Vec<&'static str>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Public { ttl_s: u64 },
    Private,
    Post,
}

impl Routes {
    /// Adds a page that is cached by its path and query. Its handler sees no headers, and sets no cookies.
    /// A pattern with `^` is a file, whose query is ignored.
    pub fn public<F: ReplyFuture>(&mut self, pattern: &'static str, ttl: TtlSecs, handler: fn(Context) -> F) {
        self.add(pattern, Kind::Public { ttl_s: ttl.0 }, handler);
    }

    /// Adds a page that no cache may store.
    pub fn get<F: ReplyFuture>(&mut self, pattern: &'static str, handler: fn(Context) -> F) {
        self.add(pattern, Kind::Private, handler);
    }

    /// Adds the target of a form. Its handler runs to the end even if the browser disconnects.
    pub fn post<F: ReplyFuture>(&mut self, pattern: &'static str, handler: fn(Context) -> F) {
        self.add(pattern, Kind::Post, handler);
    }

    /// Adds a private page that also handles its own form.
    pub fn get_and_post<F: ReplyFuture>(&mut self, pattern: &'static str, handler: fn(Context) -> F) {
        self.get(pattern, handler);
        self.post(pattern, handler);
    }

    fn add<F: ReplyFuture>(&mut self, pattern: &'static str, kind: Kind, handler: fn(Context) -> F) {
        self.insert(Route {
            pattern,
            kind,
            index: self.all.len(),
            handler: Box::new(move |cx| handler(cx).boxed()),
            segments: segments(pattern.trim_start_matches('^')),
        });
    }

    fn insert(&mut self, route: Route) {
        let shape = (route.segments.len(), route.kind == Kind::Post);
        let similar = self.by_shape.entry(shape).or_default();
        similar.push(route.index);
        self.all.push(route);
        similar.sort_by_key(|index| self.all[*index].pattern.matches('{').count());
    }

    pub fn series(&self) -> Vec<RouteSeries> {
        let series = self.all.iter().map(|route| {
            let method = if route.kind == Kind::Post { "POST" } else { "GET" };
            RouteSeries::new(method, route.pattern.trim_start_matches('^'))
        });
        series.collect()
    }

    /// Returns the matching route with the fewest parameters.
    pub fn find(&self, path: &str, method: &Method) -> Option<&Route> {
        let (language, path) = split_language(path);
        let actual = segments(path);
        let similar = self.by_shape.get(&(actual.len(), *method == Method::POST))?;
        similar.iter().map(|index| &self.all[*index]).find(|route| {
            let mut pairs = route.segments.iter().zip(&actual).rev();
            pairs.all(|(expected, actual)| expected == actual || expected.starts_with('{'))
                && route.pattern.starts_with('^') == language.is_none()
        })
    }
}

impl Route {
    pub fn params(&self, path: &str) -> Vec<(&'static str, String)> {
        let (_, path) = split_language(path);
        let pairs = self.segments.iter().copied().zip(segments(path));
        pairs.filter_map(|(name, value)| Some((name.strip_prefix('{')?.strip_suffix('}')?, value.to_owned()))).collect()
    }
}

/// Splits `/en/search` into English and `/search`.
pub(crate) fn split_language(path: &str) -> (Option<Language>, &str) {
    let code = path.strip_prefix('/').and_then(|rest| rest.split(['/', '?']).next());
    match code.and_then(Language::from_code) {
        Some(language) => (Some(language), &path[1 + language.code().len()..]),
        None => (None, path),
    }
}

fn segments(path: &str) -> Vec<&str> {
    path.trim_end_matches('/').split('/').skip(1).collect()
}
