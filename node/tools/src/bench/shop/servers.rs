//! Starts the two servers that the workload compares. Dropping one ends its processes.

use std::ffi::OsStr;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context as _, bail};

use super::http::{Connection, Response};
use crate::bench::cores;
use crate::local::process::Process;
use crate::local::{LocalCluster, READY_WITHIN, ports, secret};

pub struct Server {
    pub address: String,
    processes: Vec<Process>,
    directory: tempfile::TempDir,
}

impl Server {
    /// Starts `onsale shop`, and also returns the address of its metrics.
    pub async fn shop(executable: &Path, local: &LocalCluster, key: &str) -> anyhow::Result<(Server, String)> {
        let (mut server, metrics) = Server::new()?;
        let config = server.directory.path().join("shop.toml");
        let settings = format!(
            "[shop]\naddress = {:?}\napi_key = {key:?}\nsecrets = [{:?}]\ntrusted_proxies = [\"127.0.0.1\"]\n\
             connections_max = 100000\n",
            server.address,
            secret()
        );
        std::fs::write(&config, settings)?;
        let nodes = local.partner_addresses().join(",");
        let arguments = ["shop", "--nodes", &nodes, "--metrics-listen", &metrics, "--config"];
        server.run(executable, &arguments, &config).await?;
        Ok((server, metrics))
    }

    /// Starts one nginx per core to serve this response at `path`. Returns `None` if nginx is not installed.
    pub(crate) async fn nginx(path: &str, response: &Response<'_>) -> anyhow::Result<Option<Server>> {
        let search = std::env::var_os("PATH").unwrap_or_default();
        let directories = std::env::split_paths(&search).chain([PathBuf::from("/usr/sbin")]);
        let Some(executable) = directories.map(|directory| directory.join("nginx")).find(|file| file.is_file()) else {
            return Ok(None);
        };
        let (mut server, _) = Server::new()?;
        let root = server.directory.path().to_owned();
        std::fs::write(root.join("body"), response.body)?;
        let mut directives = String::new();
        for (name, value) in response.headers() {
            match name {
                "content-length" | "date" | "etag" => {}
                "content-type" => writeln!(directives, "default_type {:?};", value.trim())?,
                _ => writeln!(directives, "add_header {name} {:?};", value.trim())?,
            }
        }
        for kind in ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"] {
            writeln!(directives, "{kind}_temp_path {:?};", root.join(kind))?;
        }
        // Without a master process, no worker can outlive the benchmark.
        let settings = format!(
            "daemon off; master_process off; error_log stderr; pid {:?}; events {{ worker_connections 16384; }}\n\
             http {{ access_log off; keepalive_requests 1000000000; open_file_cache max=16; {directives}\
             server {{ listen {} reuseport; location = {path} {{ alias {:?}; }} }} }}",
            root.join("pid"),
            server.address,
            root.join("body")
        );
        let config = root.join("nginx.conf");
        std::fs::write(&config, settings)?;
        for _ in 0..cores() {
            server.run(&executable, &["-c"], &config).await?;
        }
        Ok(Some(server))
    }

    pub fn cpu(&self) -> std::io::Result<Duration> {
        self.processes.iter().map(|process| process.usage().map(|usage| usage.cpu)).sum()
    }

    pub(crate) fn peak_bytes(&self) -> std::io::Result<u64> {
        self.processes.iter().map(Process::peak_bytes).sum()
    }

    /// Returns a server without processes, and a second available address.
    fn new() -> anyhow::Result<(Server, String)> {
        let [address, second, _] = ports::reserve(|_| false)?.map(|port| format!("127.0.0.1:{port}"));
        let server = Server { address, processes: Vec::new(), directory: tempfile::tempdir()? };
        Ok((server, second))
    }

    /// Starts a process with `config` as its last argument, and waits until the server listens.
    async fn run(&mut self, executable: &Path, arguments: &[&str], config: &Path) -> anyhow::Result<()> {
        let arguments: Vec<&OsStr> = arguments.iter().map(OsStr::new).chain([config.as_os_str()]).collect();
        let (log, start) = (self.directory.path().join("log"), Instant::now());
        let mut process = Process::run(executable, &arguments, &log)
            .with_context(|| format!("cannot start {}", executable.display()))?;
        while Connection::open(&self.address).await.is_err() {
            if process.try_wait()?.is_some() || start.elapsed() > READY_WITHIN {
                bail!("{} did not start: {}", executable.display(), std::fs::read_to_string(log)?);
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        self.processes.push(process);
        Ok(())
    }
}
