//! A store in an S3 or S3-compatible bucket.
//!
//! Credentials come from the configuration or the environment. Only with `backup.use_role` does the client ask a metadata
//! service for them.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock, mpsc};
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, ensure};
use bytes::Bytes;
use futures::{FutureExt as _, TryStreamExt as _};
use object_store::aws::{AmazonS3, AmazonS3Builder, AmazonS3ConfigKey, Checksum};
use object_store::path::Path;
use object_store::{ClientOptions, Error, ObjectStore as _, ObjectStoreExt as _, PutMode, RetryConfig};
use tokio::runtime::Runtime;

use super::guarded::{AddressFilter, Connector};
use super::{Backend, ObjectInfo};
use crate::BackupConfig;

/// The timeout for a small object. It is short, so that a dead connection costs little.
const TIMEOUT: Duration = Duration::from_secs(20);
/// Larger objects get enough extra time to be transferred at this rate.
const BYTES_PER_S_MIN: usize = 256 << 10;
const LIST_TIMEOUT: Duration = Duration::from_secs(3_600);

/// The time within which a competing unconditional write is assumed to arrive.
const RACE_WINDOW: Duration = Duration::from_secs(2);

/// The variables by which AWS tells a process where the credentials of its role are.
const ROLE_VARIABLES: [(&str, AmazonS3ConfigKey); 8] = [
    ("AWS_WEB_IDENTITY_TOKEN_FILE", AmazonS3ConfigKey::WebIdentityTokenFile),
    ("AWS_ROLE_ARN", AmazonS3ConfigKey::RoleArn),
    ("AWS_ROLE_SESSION_NAME", AmazonS3ConfigKey::RoleSessionName),
    ("AWS_ENDPOINT_URL_STS", AmazonS3ConfigKey::StsEndpoint),
    ("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", AmazonS3ConfigKey::ContainerCredentialsRelativeUri),
    ("AWS_CONTAINER_CREDENTIALS_FULL_URI", AmazonS3ConfigKey::ContainerCredentialsFullUri),
    ("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", AmazonS3ConfigKey::ContainerAuthorizationTokenFile),
    ("AWS_EC2_METADATA_SERVICE_ENDPOINT", AmazonS3ConfigKey::MetadataEndpoint),
];

#[derive(Clone)]
pub(super) struct Bucket {
    client: Arc<AmazonS3>,
    /// Adds a checksum header to each write. A bucket with Object Lock requires that, and some other stores refuse it.
    checksum_client: Arc<AmazonS3>,
    /// Whether the store has taken a write only with that header.
    needs_checksum: Arc<AtomicBool>,
    prefix: Path,
    connection: Arc<BackupConfig>,
}

impl Bucket {
    /// `location` is `BUCKET/PREFIX`. `variable` reads the environment.
    pub fn open(location: &str, config: &BackupConfig, variable: impl Fn(&str) -> Option<String>) -> Result<Bucket> {
        Bucket::open_with(location, config, variable, None)
    }

    /// Works like `open`. With a filter, it connects only to the addresses that this returns.
    pub fn open_with(
        location: &str,
        config: &BackupConfig,
        variable: impl Fn(&str) -> Option<String>,
        filter: Option<AddressFilter>,
    ) -> Result<Bucket> {
        // The HTTP client uses the process-wide crypto provider. If one is already installed, it is the same.
        let _installed = Arc::unwrap_or_clone(onsale_tls::cryptography()).install_default();
        let (bucket, prefix) = location.split_once('/').unwrap_or((location, ""));
        let is_plain = |it: char| it.is_ascii_alphanumeric() || "-._".contains(it);
        ensure!(
            !bucket.is_empty() && bucket.chars().all(is_plain),
            "{bucket:?} is not a valid bucket name. Use the form s3://BUCKET/PREFIX"
        );
        let non_empty = |value: &str| (!value.is_empty()).then(|| value.to_owned());
        let variable = |name: &str| non_empty(variable(name)?.trim());
        let region = non_empty(&config.region).or_else(|| variable("AWS_REGION"));
        let region = region.or_else(|| variable("AWS_DEFAULT_REGION"));
        let region = region.unwrap_or_else(|| "us-east-1".into());
        // The client puts the region into a header, and would panic on an invalid character.
        ensure!(region.chars().all(is_plain), "{region:?} is not a valid region");

        // `run` sets a timeout for each request instead, because large objects need longer.
        let options = ClientOptions::new().with_timeout_disabled();
        let retry = RetryConfig { max_retries: 2, ..RetryConfig::default() };
        let builder = AmazonS3Builder::new()
            .with_client_options(options)
            .with_retry(retry)
            .with_bucket_name(bucket)
            .with_region(&region)
            .with_virtual_hosted_style_request(config.virtual_hosted)
            // Some stores lack the bulk delete, and objects are deleted one by one anyway.
            .with_disable_bulk_delete(true);
        let mut builder = with_credentials(builder, config, &variable)?;
        let endpoint = non_empty(&config.endpoint).or_else(|| variable("AWS_ENDPOINT_URL"));
        let amazon = filter.is_some().then(|| format!("https://s3.{region}.amazonaws.com"));
        if let Some(endpoint) = endpoint.or(amazon) {
            let uri = endpoint.parse::<ureq::http::Uri>().ok();
            ensure!(
                uri.is_some_and(|uri| matches!(uri.scheme_str(), Some("http" | "https"))),
                "{endpoint:?} is not a valid endpoint. Use a URL such as https://store.example:9000"
            );
            let is_plain_text = endpoint.starts_with("http://");
            // Virtual-hosted requests name the bucket in the host: `https://s3.example` becomes
            // `https://BUCKET.s3.example`.
            let in_host = format!("://{bucket}.");
            let endpoint = if config.virtual_hosted && !endpoint.contains(&in_host) {
                endpoint.trim_end_matches('/').replacen("://", &in_host, 1)
            } else {
                endpoint
            };
            if let Some(filter) = filter {
                builder = builder.with_http_connector(Connector::new(&endpoint, filter)?);
            }
            builder = builder.with_allow_http(is_plain_text).with_endpoint(endpoint);
        }
        Ok(Bucket {
            client: Arc::new(builder.clone().build()?),
            checksum_client: Arc::new(builder.with_checksum_algorithm(Checksum::SHA256).build()?),
            needs_checksum: Arc::default(),
            prefix: Path::parse(prefix)?,
            connection: Arc::new(config.clone()),
        })
    }

    fn path(&self, name: &str) -> Path {
        Path::from_iter(self.prefix.parts().chain(name.split('/').map(Into::into)))
    }

    fn top_level(&self) -> Result<object_store::ListResult> {
        let prefix = self.prefix.clone();
        self.run(TIMEOUT, |client| async move { client.list_with_delimiter(Some(&prefix)).await })
    }

    /// Writes an object, and finds out whether the store needs a checksum. Stores word that refusal differently, so
    /// any bad request is repeated with one.
    fn write(&self, name: &str, bytes: &Bytes, replace: bool) -> Result<()> {
        let send = |client: &Arc<AmazonS3>| {
            let (client, path, payload) = (Arc::clone(client), self.path(name), bytes.clone().into());
            let mode = if replace { PutMode::Overwrite } else { PutMode::Create };
            self.run(timeout_for(bytes.len()), move |_| async move {
                match client.put_opts(&path, payload, mode.into()).await {
                    Err(Error::AlreadyExists { .. }) if !replace => Ok(()),
                    result => result.map(drop),
                }
            })
        };
        if !self.needs_checksum.load(Ordering::Relaxed) {
            let result = send(&self.client);
            if !result.as_ref().is_err_and(|it| format!("{it:#}").contains("400 Bad Request")) {
                return result;
            }
        }
        send(&self.checksum_client)?;
        self.needs_checksum.store(true, Ordering::Relaxed);
        Ok(())
    }

    /// Runs a request on a runtime that all buckets share, and blocks until it finishes.
    fn run<T: Send + 'static, F>(&self, timeout: Duration, request: impl FnOnce(Arc<AmazonS3>) -> F) -> Result<T>
    where
        F: Future<Output = Result<T, Error>> + Send + 'static,
    {
        static RUNTIME: OnceLock<std::io::Result<Runtime>> = OnceLock::new();
        let runtime = RUNTIME.get_or_init(|| {
            tokio::runtime::Builder::new_multi_thread()
                .worker_threads(2)
                .thread_name("backup-store")
                .enable_all()
                .build()
        });
        let runtime = runtime.as_ref().map_err(|error| anyhow!("{error}"))?;
        let (reply, response) = mpsc::sync_channel(1);
        let request = request(Arc::clone(&self.client));
        let task = runtime.spawn(async move { reply.send(request.await).is_ok() }.boxed());
        let response = response.recv_timeout(timeout);
        task.abort();
        Ok(response.context("the object store did not respond")??)
    }
}

fn with_credentials(
    mut builder: AmazonS3Builder,
    config: &BackupConfig,
    variable: &dyn Fn(&str) -> Option<String>,
) -> Result<AmazonS3Builder> {
    if config.use_role {
        for (name, key) in ROLE_VARIABLES {
            if let Some(value) = variable(name) {
                builder = builder.with_config(key, value);
            }
        }
        return Ok(builder);
    }
    let (id, secret, token) = if config.access_key_id.is_empty() {
        let (id, secret) = variable("AWS_ACCESS_KEY_ID").zip(variable("AWS_SECRET_ACCESS_KEY")).context(
            "the object store needs credentials. Set backup.access_key_id and \
             backup.secret_access_key, or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or backup.use_role",
        )?;
        (id, secret, variable("AWS_SESSION_TOKEN"))
    } else {
        (config.access_key_id.clone(), config.secret_access_key.clone(), None)
    };
    // The client puts the ID and the token into headers, and would panic on an invalid character.
    let is_printable = |text: &String| text.bytes().all(|byte| byte.is_ascii_graphic());
    ensure!(
        [&id].into_iter().chain(&token).all(is_printable),
        "the access key ID or its session token contains spaces or unprintable characters"
    );
    if let Some(token) = token {
        builder = builder.with_token(token);
    }
    Ok(builder.with_access_key_id(id).with_secret_access_key(secret))
}

/// Returns whether a store has refused a request for a feature that it lacks.
fn is_unsupported(error: &anyhow::Error) -> bool {
    let text = format!("{error:#}");
    text.contains("NotImplemented") || text.contains("Not Implemented")
}

fn timeout_for(bytes: usize) -> Duration {
    TIMEOUT + Duration::from_secs((bytes / BYTES_PER_S_MIN) as u64)
}

impl Backend for Bucket {
    fn get(&self, name: &str) -> Result<Option<Bytes>> {
        let path = self.path(name);
        let object = self.run(TIMEOUT, |client| async move {
            match client.get(&path).await {
                Err(Error::NotFound { .. }) => Ok(None),
                object => object.map(Some),
            }
        })?;
        let download =
            |object: object_store::GetResult| self.run(timeout_for(object.meta.size as usize), |_| object.bytes());
        object.map(download).transpose()
    }

    fn put(&self, name: &str, bytes: Bytes, replace: bool) -> Result<()> {
        let result = self.write(name, &bytes, replace);
        if replace || !result.as_ref().is_err_and(is_unsupported) {
            return result;
        }
        // This store cannot create conditionally, so the last writer wins. Wait for competing writes to land, so that
        // all writers read back the same content.
        if self.get(name)?.is_none() {
            self.put(name, bytes, true)?;
        }
        std::thread::sleep(RACE_WINDOW);
        Ok(())
    }

    fn list(&self, dir: &str, after: &str) -> Result<Vec<ObjectInfo>> {
        let prefix = self.path(dir);
        let mut objects = match after {
            "" => self.client.list(Some(&prefix)),
            _ => self.client.list_with_offset(Some(&prefix), &self.path(&format!("{dir}/{after}"))),
        };
        self.run(LIST_TIMEOUT, |_| async move {
            let mut listing = Vec::new();
            loop {
                let next = tokio::time::timeout(TIMEOUT, objects.try_next()).await;
                let timed_out = |elapsed| Error::Generic { store: "S3", source: Box::new(elapsed) };
                let Some(object) = next.map_err(timed_out)?? else {
                    return Ok(listing);
                };
                if let Some(name) = object.location.filename() {
                    listing.push((name.to_owned(), object.size));
                }
            }
        })
    }

    fn dirs(&self) -> Result<Vec<String>> {
        Ok(self.top_level()?.common_prefixes.iter().filter_map(Path::filename).map(str::to_owned).collect())
    }

    fn has_top_level_objects(&self) -> Result<bool> {
        // A provider's console shows an empty directory by creating an object with the directory's own name.
        Ok(self.top_level()?.objects.iter().any(|it| it.location != self.prefix))
    }

    fn connection(&self) -> BackupConfig {
        BackupConfig { key_file: Default::default(), ..BackupConfig::clone(&self.connection) }
    }

    fn nested(&self, dir: &str) -> Arc<dyn Backend> {
        Arc::new(Bucket { prefix: self.path(dir), ..self.clone() })
    }

    fn delete(&self, name: &str) -> Result<()> {
        let path = self.path(name);
        self.run(TIMEOUT, |client| async move {
            match client.delete(&path).await {
                Err(Error::NotFound { .. }) => Ok(()),
                result => result,
            }
        })
    }
}

#[cfg(test)]
mod tests;
