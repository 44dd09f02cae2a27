//! `onsale certs`: the certificates of a cluster, made and looked at without a node. The authorities stay in one folder
//! with whoever runs the cluster; nodes get theirs by copy or by invitation.

use std::path::PathBuf;

use clap::Subcommand;
use onsale_api::invitation::now_s;
use tls::making::Authorities;

#[derive(clap::Args, Debug)]
pub struct Args {
    #[command(subcommand)]
    verb: Verb,
}

#[derive(Subcommand, Debug)]
enum Verb {
    /// Create the certificate authorities (CAs) of a new cluster and certificates for its first nodes.
    Init {
        /// The output directory. Keep it private, and do not store it on the nodes.
        #[arg(default_value = "certs", value_name = "DIR")]
        folder: PathBuf,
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
        folder: PathBuf,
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
        folder: PathBuf,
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
        folder: PathBuf,
    },
}

pub fn run(args: Args) -> anyhow::Result<()> {
    match args.verb {
        Verb::Init {
            folder,
            nodes,
            cluster,
            hosts,
        } => {
            let now_s = now_s();
            let authorities = Authorities::make(&folder, &cluster, now_s)?;
            for id in 1..=nodes {
                let of_node = authorities.node(id, &hosts, now_s)?;
                println!(
                    "node {id}: tls.directory = {:?}",
                    of_node.display().to_string()
                );
            }
            let authority = folder.join(tls::folder::NODES);
            println!(
                "CA certificate for clients: {} (pass it to ctl with --ca-cert or \
                 ONSALE_CA_CERT)",
                authority.display()
            );
        }
        Verb::Node { id, folder, hosts } => {
            let of_node = Authorities::read(&folder)?.node(id, &hosts, now_s())?;
            println!(
                "node {id}: tls.directory = {:?}",
                of_node.display().to_string()
            );
        }
        Verb::Caller { key_id, folder } => {
            let of_caller = Authorities::read(&folder)?.caller(&key_id, now_s())?;
            println!("key {key_id}: {}", of_caller.display());
        }
        Verb::Accept {
            invitation,
            from,
            folder,
        } => {
            let files = onsale_api::invitation::accept(&invitation, &from, &folder)?;
            println!(
                "wrote {files} files to {}. Set tls.directory to this path and start the \
                 node",
                folder.display()
            );
        }
    }
    Ok(())
}
