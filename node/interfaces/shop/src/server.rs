//! Answers one HTTP request: from the cache of public pages, or by checking it and running its route's handler.

mod lifecycle;
mod load;

use std::net::IpAddr;
use std::panic::AssertUnwindSafe;
use std::sync::{Arc, LazyLock, Once};
use std::time::Duration;

use bytes::Bytes;
use futures::FutureExt as _;
use futures::future::BoxFuture;
use http_body_util::BodyExt as _;
use hyper::http::request::Parts;
use hyper::{HeaderMap, Method};
use onsale_connections::RequestBody;
use tokio::sync::Semaphore;

use self::load::Load;
use crate::cache::{Cache, Value};
use crate::config::Config;
use crate::context::{Context, Request};
use crate::error::{Error, Refusal};
use crate::health::ONLY_IF_SELLING;
use crate::language::{Language, is_prefix};
use crate::limit::Limit;
use crate::metrics::{Metrics, RouteSeries};
use crate::response::{HttpResponse, PublicResponse, Reply, Response};
use crate::routes::{Kind, Route, Routes, split_language};
use crate::shop::{Shop, TtlSecs};
use crate::starting::StartupState;
use crate::{address, assets, error_page, preview, sign_in, wallet};

const CACHE_BYTES: usize = 32 << 20;
const BODY_BYTES_MAX: usize = 64 << 10;
/// A browser shows the refusal of a large form only if it could send all of it.
const DISCARDED_BYTES_MAX: usize = 16 << 20;
const FIELDS_MAX: usize = 2000;
const BODY_TIMEOUT: Duration = Duration::from_secs(20);

/// Limits for each client. Cached pages are not counted.
const PAGES: Limit = Limit::new("pages", 3000, Duration::from_secs(60));
const REDIRECTS: Limit = Limit::new("redirects", 3000, Duration::from_secs(60));
const FORMS: Limit = Limit::new("forms", 600, Duration::from_secs(60));

static ROUTES: LazyLock<Routes> = LazyLock::new(|| {
    let mut routes = Routes::default();
    routes.public("^/a/{version}/{name}", TtlSecs(3600), assets::serve);
    routes.public("^/healthz", TtlSecs(3600), health);
    crate::all_routes(&mut routes);
    routes
});

/// One instance of the shop. It is cheap to create and to clone.
#[derive(Clone)]
pub struct Server(Arc<Shared>);

struct Shared {
    shop: Shop,
    routes: &'static LazyLock<Routes>,
    pages: Cache,
    /// Bounds the handlers of forms, which outlive their connections.
    posts: Arc<Semaphore>,
    load: Arc<Load>,
    proxy_warning: Once,
    metrics: Arc<Metrics>,
    series: Vec<RouteSeries>,
    unrouted: RouteSeries,
}

/// A value of the page cache. It names its route, so that a hit is counted without routing.
struct CachedPage {
    route: usize,
    page: PublicResponse,
}

impl Server {
    /// Creates an instance without contacting a node. The error says which setting is unusable.
    pub fn new(config: Config, registry: &prometheus::Registry) -> Result<Server, String> {
        Server::start(config, StartupState::new(registry)?)
    }

    /// Creates an instance whose metrics are already registered.
    pub fn start(config: Config, starting: StartupState) -> Result<Server, String> {
        Server::with_routes(config, starting, &ROUTES)
    }

    fn with_routes(
        config: Config,
        StartupState(metrics): StartupState,
        routes: &'static LazyLock<Routes>,
    ) -> Result<Server, String> {
        Ok(Server(Arc::new(Shared {
            posts: Arc::new(Semaphore::new(config.connections_max.min(Semaphore::MAX_PERMITS))),
            shop: Shop::new(config, metrics.clone())?,
            pages: Cache::new(CACHE_BYTES),
            load: Arc::new(Load::new()),
            proxy_warning: Once::new(),
            series: routes.series(),
            unrouted: RouteSeries::other(),
            routes,
            metrics,
        })))
    }

    pub(crate) fn shop(&self) -> &Shop {
        &self.0.shop
    }

    /// Answers a request that another listener has received.
    pub fn handle(self, request: hyper::Request<RequestBody>, peer: IpAddr) -> BoxFuture<'static, HttpResponse> {
        Box::pin(async move { self.respond(request, peer).await })
    }

    pub(crate) async fn respond(&self, request: hyper::Request<RequestBody>, peer: IpAddr) -> HttpResponse {
        let (head, body) = request.into_parts();
        if let Some(response) = self.sales_health(&head) {
            return response.finish_private(&head.headers, &[]);
        }
        let visit = crate::visits::of_request(&head);
        let (series, response) = if is_read(&head)
            && let Some(Ok(value)) = self.0.pages.fresh(target(&head))
        {
            let CachedPage { route, page } = cached(&value);
            (&self.0.series[*route], page.to_http(&head.headers))
        } else {
            let routes: &'static Routes = self.0.routes;
            let route = routes.find(head.uri.path(), &head.method);
            let series = route.map_or(&self.0.unrouted, |route| &self.0.series[route.index]);
            let _timer = self.0.metrics.time_request(series);
            (series, self.dispatch(route, head, body, peer).boxed().await)
        };
        self.0.metrics.count_response(series, response.status().as_u16());
        if let (Some((event_id, stage)), 200 | 304) = (visit, response.status().as_u16()) {
            self.shop().visits().count(event_id, stage);
        }
        response
    }

    /// Tells a proxy whether this instance can sell. Buyers do not see these responses, so they are not counted.
    fn sales_health(&self, head: &Parts) -> Option<Response> {
        let is_check = head.uri.path() == "/healthz/sales";
        let (status, text) = match self.0.metrics.problem() {
            Some(problem) if head.headers.contains_key(ONLY_IF_SELLING) => (502, problem.text()),
            Some(problem) if is_check => (503, problem.text()),
            None if is_check => (200, "ok\n".to_owned()),
            _ => return None,
        };
        Some(Response::new("text/plain", text).status(status))
    }

    async fn dispatch(
        &self,
        route: Option<&'static Route>,
        mut head: Parts,
        body: RequestBody,
        peer: IpAddr,
    ) -> HttpResponse {
        if head.uri.path().starts_with(wallet::PREFIX) {
            return self.serve_wallet(head, body, peer).boxed().await;
        }
        let is_post = head.method == Method::POST;
        if !is_post && !is_read(&head) {
            let response = Response::default().status(405).header("allow", "GET, HEAD, POST");
            return response.finish_private(&head.headers, &[]);
        }
        if let Some(route) = route
            && matches!(route.kind, Kind::Public { .. })
        {
            drop_unused_query(&mut head, route);
        }
        self.warn_of_unknown_proxy(&head, peer);
        let body = if is_post { read_body(body).await } else { Ok(Bytes::new()) };
        let bytes = body.as_deref().unwrap_or_default();
        let visitor = (peer, std::mem::take(&mut head.headers));
        let cx = self.context(&head, route, bytes, Some(visitor));
        let headers = &cx.request().headers;
        // A page with a stale copy is not refused, because all its visitors share one refresh.
        if route.is_some_and(|route| !self.0.load.admits(route)) && (is_post || !self.0.pages.contains(target(&head))) {
            let wait = self.0.load.hold_back().boxed().await;
            return error_page::overloaded(&cx, wait).boxed().await.finish_private(headers, &cx.take_new_cookies());
        }
        let _in_progress = self.0.load.begin();
        // The rare cases are boxed, so that the future of every request stays small.
        let reply = match (route, body) {
            (_, Err(status)) => Ok(error_page::unreadable(&cx, status).boxed().await),
            (None, _) => nearest_page(&cx, self.0.routes).boxed().await,
            (Some(route), _) => match route.kind {
                Kind::Public { .. } if preview::is_for_admitted_event(&cx) => {
                    serve_private(&cx, route).boxed().await.map(|it| it.header("cache-control", "private, no-store"))
                }
                Kind::Public { ttl_s } => match self.serve_public(&cx, &head, route, ttl_s).boxed().await {
                    Ok(value) => return cached(&value).page.to_http(headers),
                    Err(error) => Err(error),
                },
                Kind::Private => serve_private(&cx, route).await,
                Kind::Post => self.serve_post(&cx, route).await,
            },
        };
        let response = match reply {
            Ok(response) => response,
            Err(error) => error_page::show(&cx, error).boxed().await,
        };
        response.finish_private(headers, &cx.take_new_cookies())
    }

    async fn serve_wallet(&self, mut head: Parts, body: RequestBody, peer: IpAddr) -> HttpResponse {
        let visitor = (peer, std::mem::take(&mut head.headers));
        let cx = self.context(&head, None, &[], Some(visitor));
        let response = match read_body(body).await {
            Ok(body) => wallet::serve(&cx, &head.method, &body).await,
            Err(status) => Response::default().status(status),
        };
        response.finish_private(&cx.request().headers, &[])
    }

    fn warn_of_unknown_proxy(&self, head: &Parts, peer: IpAddr) {
        let proxies = &self.shop().config().trusted_proxies;
        if proxies.iter().all(|it| it.addr().is_loopback())
            && !address::is_trusted(peer, proxies)
            && head.headers.contains_key("x-forwarded-for")
            // The rehearsal sends this header itself.
            && !head.uri.path().ends_with("/forged")
        {
            self.0.proxy_warning.call_once(|| {
                tracing::warn!(%peer, "buyers behind this proxy share the limits of one client. If it is yours, set shop.trusted_proxies");
            });
        }
    }

    /// Without a visitor's address and headers, the context is that of a public page.
    fn context(
        &self,
        head: &Parts,
        route: Option<&Route>,
        body: &[u8],
        visitor: Option<(IpAddr, HeaderMap)>,
    ) -> Context {
        let mut request = Request {
            uri: head.uri.clone(),
            is_post: head.method == Method::POST,
            is_public: visitor.is_none(),
            params: route.map(|route| route.params(head.uri.path())).unwrap_or_default(),
            ..Request::default()
        };
        if let Some((peer, headers)) = visitor {
            let proxies = &self.shop().config().trusted_proxies;
            request.client = address::key(address::client(peer, &headers, proxies));
            (request.peer, request.headers) = (Some(peer), headers);
        }
        let (language, _) = split_language(head.uri.path());
        request.language = language.unwrap_or_else(|| {
            let accepted = request.headers.get("accept-language");
            let accepted = accepted.and_then(|header| header.to_str().ok());
            Language::preferred(accepted.unwrap_or_default(), &Default::default())
        });
        request.read_fields(body);
        Context::new(self.shop().clone(), request)
    }

    async fn serve_public(&self, visitor: &Context, head: &Parts, route: &Route, ttl_s: u64) -> Result<Value, Error> {
        if !self.0.pages.contains(target(head)) {
            limit_requests(visitor, route, &PAGES)?;
        }
        let load = Box::pin(async move {
            let page = run(route, self.context(head, Some(route), &[], None)).await?.into_public(ttl_s);
            let bytes = page.size_bytes();
            let route = route.index;
            Ok::<_, Error>((Arc::new(CachedPage { route, page }) as Value, bytes))
        });
        let (pages, key) = (&self.0.pages, target(head));
        let page = pages.get(key, Duration::from_secs(ttl_s), load).await?;
        if let Some(ttl) = cached(&page).page.ttl_max() {
            pages.shorten(key, ttl);
        }
        Ok(page)
    }

    async fn serve_post(&self, cx: &Context, route: &'static Route) -> Reply {
        if route.pattern != crate::consents::ONE_CLICK {
            cx.check_form()?;
            sign_in::check_session(cx).await?;
            limit_requests(cx, route, &FORMS)?;
        }
        let permit = self.0.posts.clone().try_acquire_owned();
        let permit = permit.map_err(|_| Refusal::new("BUSY"))?;
        let handler = run(route, cx.clone());
        let handler = async move {
            let _permit = permit;
            handler.await
        };
        Uninterrupted(Some(handler.boxed())).finish().await
    }
}

/// A handler that continues in a task of its own if its connection is dropped.
struct Uninterrupted(Option<BoxFuture<'static, Reply>>);

impl Uninterrupted {
    async fn finish(mut self) -> Reply {
        let reply = self.0.as_mut().expect("a handler finishes once").await;
        drop(self.0.take());
        reply
    }
}

impl Drop for Uninterrupted {
    fn drop(&mut self) {
        if let Some(handler) = self.0.take()
            && let Ok(runtime) = tokio::runtime::Handle::try_current()
        {
            runtime.spawn(handler);
        }
    }
}

/// Counts the sign-in pages separately, so that they stay open to a network that has used up its allowance.
fn limit_requests(cx: &Context, route: &Route, limit: &Limit) -> Result<(), Error> {
    // The scope is 1 for those pages, and 0 for all others.
    let scope = route.pattern.starts_with("/sign-in").into();
    cx.check_rate_limit(limit, &sign_in::client(cx, scope), 1)
}

async fn serve_private(cx: &Context, route: &Route) -> Reply {
    sign_in::check_session(cx).await?;
    limit_requests(cx, route, &PAGES)?;
    run(route, cx.clone()).await
}

async fn run(route: &Route, cx: Context) -> Reply {
    crate::offer::guard_hidden(&cx, route.pattern).boxed().await?;
    let reply = AssertUnwindSafe((route.handler)(cx)).catch_unwind().await;
    let reply = reply.unwrap_or_else(|_| Err(Error::Internal("the handler panicked".into())));
    if let Err(Error::Internal(cause)) = &reply {
        tracing::error!(route = route.pattern, %cause, "cannot serve a page of the shop");
    }
    reply
}

/// Keeps the tracking parameters of shared links, and any query of a file, from filling the cache with copies.
fn drop_unused_query(head: &mut Parts, route: &Route) {
    let Some(query) = head.uri.query() else {
        return;
    };
    let is_file = route.pattern.starts_with('^');
    let is_tracking = |pair: &str| pair.starts_with("utm_") || pair.starts_with("mc_") || pair.contains("clid=");
    let used: Vec<&str> = query.split('&').filter(|pair| !is_file && !is_tracking(pair)).collect();
    let separator = if used.is_empty() { "" } else { "?" };
    if let Ok(uri) = format!("{}{separator}{}", head.uri.path(), used.join("&")).parse() {
        head.uri = uri;
    }
}

/// Handles a request that matches no route. A path without a known language is redirected to the best one that its
/// organiser offers, and a GET of a POST-only path to its nearest parent page.
async fn nearest_page(cx: &Context, routes: &Routes) -> Reply {
    let has_page = |path: &str| routes.find(path, &Method::GET).is_some();
    let first = cx.path().split('/').nth(1).unwrap_or_default();
    // Skip the first segment if it looks like a language, and is not a page's name.
    let start = if is_prefix(first) && !has_page(&cx.url(cx.path())) { 1 + first.len() } else { 0 };
    let path = cx.url(&cx.path()[start..]);
    if let Some(route) = routes.find(&path, &Method::GET).filter(|_| !cx.is_post()) {
        let event = route.params(&path).into_iter().find(|(name, _)| *name == "event");
        let event_id = event.and_then(|(_, id)| id.parse().ok()).unwrap_or(0);
        // Without the profile, the page itself corrects a language that is not offered.
        let profile = if cx.check_rate_limit(&REDIRECTS, &cx.client_key(), 1).is_ok() {
            cx.profile_if_quick(event_id, Language::default()).await
        } else {
            Arc::default()
        };
        let accepted = cx.header("accept-language").unwrap_or_default();
        // A link that must also accept a POST without a redirect names its language in the query.
        let code =
            Language::from_code(cx.value("lang")).unwrap_or_else(|| Language::preferred(accepted, &profile)).code();
        let target = cx.target().get(start..).filter(|it| *it != "/").unwrap_or_default();
        return Ok(Response::redirect(&format!("/{code}{target}")).header("vary", "accept-language"));
    }
    if routes.find(cx.path(), &Method::POST).is_some() {
        let mut path = cx.path();
        while let Some((parent, _)) = path.rsplit_once('/') {
            if has_page(parent) {
                return Ok(Response::redirect(parent));
            }
            path = parent;
        }
    }
    Err(Error::NotFound)
}

/// Reads a form, or returns the status with which to refuse it.
async fn read_body(mut body: RequestBody) -> Result<Bytes, u16> {
    let deadline = tokio::time::Instant::now() + BODY_TIMEOUT;
    let (mut bytes, mut length) = (Vec::<u8>::new(), 0);
    while let Some(frame) = tokio::time::timeout_at(deadline, body.frame()).await.map_err(|_| 408_u16)? {
        let data = frame.map_err(|_| 400_u16)?.into_data().unwrap_or_default();
        length += data.len();
        if length <= BODY_BYTES_MAX {
            bytes.extend_from_slice(&data);
        } else if length > DISCARDED_BYTES_MAX {
            break;
        }
    }
    if length > BODY_BYTES_MAX || bytes.split(|byte| *byte == b'&').count() > FIELDS_MAX {
        return Err(413);
    }
    Ok(bytes.into())
}

/// Succeeds even without the engine, because an instance then still serves its cached pages.
async fn health(_: Context) -> Reply {
    Ok(Response::new("text/plain", "ok\n").header("cache-control", "no-store"))
}

fn is_read(head: &Parts) -> bool {
    head.method == Method::GET || head.method == Method::HEAD
}

fn target(head: &Parts) -> &[u8] {
    head.uri.path_and_query().map_or("/", |target| target.as_str()).as_bytes()
}

fn cached(value: &Value) -> &CachedPage {
    value.downcast_ref().expect("this cache holds only pages")
}

#[cfg(test)]
mod tests;
