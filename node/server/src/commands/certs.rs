//! `onsale certs`: creates a cluster's TLS certificates without a running node. The operator keeps the CAs in one
//! directory. A node gets its certificates either as copied files, or by accepting an invitation.

use std::path::PathBuf;

use clap::Subcommand;
use onsale_api::invitation::now_s;
use onsale_tls::provision::Authorities;

#[derive(clap::Args, Debug)]
pub struct Args {
    #[command(subcommand)]
    verb: Command,
}

#[derive(Subcommand, Debug)]
enum Command {
    /// Create the certificate authorities (CAs) of a new cluster and certificates for its first nodes.
    Init {
        /// The output directory. Keep it private, and do not store it on the nodes.
        #[arg(default_value = "certs", value_name = "DIR")]
        dir: PathBuf,
        /// The number of nodes. Their IDs start at 1.
        #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u64).range(0..=100))]
        nodes: u64,
        /// The cluster name to put in the certificates.
        #[arg(long, default_value = "onsale", value_name = "NAME")]
        cluster: String,
        /// A host name or IP address that clients use to reach the nodes. Can be repeated.
        /// Loopback names are always included.
        #[arg(long = "host", value_name = "NAME")]
        hosts: Vec<String>,
    },
    /// Issue or renew a node's certificates. A running node reloads changed files within ten seconds.
    Node {
        /// The node ID.
        id: u64,
        /// The CA directory that `certs init` created.
        #[arg(default_value = "certs", value_name = "DIR")]
        dir: PathBuf,
        /// A host name or IP address that clients use. Can be repeated. Defaults to the node's previous names.
        #[arg(long = "host", value_name = "NAME")]
        hosts: Vec<String>,
    },
    /// Issue a client certificate that can be used instead of an API key.
    Caller {
        /// The key ID from `onsale ctl keys list`. The certificate has the key's permissions while the key is valid.
        key_id: String,
        /// The CA directory that `certs init` created.
        #[arg(default_value = "certs", value_name = "DIR")]
        dir: PathBuf,
    },
    /// Download a new node's certificates from its cluster, using an invitation.
    Accept {
        /// The invitation that `onsale ctl nodes invite` printed.
        invitation: String,
        /// The HTTP address of any node, such as https://10.0.0.1:7200.
        #[arg(long, value_name = "URL")]
        from: String,
        /// Where to write the certificates. Use this path as the node's tls.directory.
        #[arg(default_value = "certs", value_name = "DIR")]
        dir: PathBuf,
    },
}

pub fn run(args: Args) -> anyhow::Result<()> {
    match args.verb {
        Command::Init { dir, nodes, cluster, hosts } => {
            let now_s = now_s();
            let authorities = Authorities::make(&dir, &cluster, now_s)?;
            for id in 1..=nodes {
                let path = authorities.issue_node(id, &hosts, now_s)?.display().to_string();
                println!("node {id}: tls.directory = {path:?}");
            }
            let ca_cert = dir.join(onsale_tls::directory::NODE_CA_FILE);
            println!(
                "CA certificate for clients: {} (pass it to ctl with --ca-cert or ONSALE_CA_CERT)",
                ca_cert.display()
            );
        }
        Command::Node { id, dir, hosts } => {
            let path = Authorities::read(&dir)?.issue_node(id, &hosts, now_s())?.display().to_string();
            println!("node {id}: tls.directory = {path:?}");
        }
        Command::Caller { key_id, dir } => {
            let path = Authorities::read(&dir)?.issue_caller(&key_id, now_s())?;
            println!("key {key_id}: {}", path.display());
        }
        Command::Accept { invitation, from, dir } => {
            let files = onsale_api::invitation::accept(&invitation, &from, &dir)?;
            println!("wrote {files} files to {}. Set tls.directory to this path and start the node", dir.display());
        }
    }
    Ok(())
}
