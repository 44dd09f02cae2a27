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
    /// Make the authorities of a new cluster, and the certificates of its first nodes.
    Init {
        /// The folder for them. Keep it where only you read it, and not on the nodes.
        #[arg(default_value = "certs")]
        folder: PathBuf,
        /// How many nodes, numbered from 1 on.
        #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u64).range(0..=100))]
        nodes: u64,
        /// What the cluster is called in its certificates.
        #[arg(long, default_value = "onsale", value_name = "NAME")]
        cluster: String,
        /// By what partners and people find the nodes, a name or an IP address; may be repeated. This machine's own
        /// names are always in.
        #[arg(long = "host", value_name = "NAME")]
        hosts: Vec<String>,
    },
    /// Make certificates for a node, new or not. One that runs takes them over within ten seconds.
    Node {
        /// The node's number.
        id: u64,
        /// The folder of the authorities.
        #[arg(default_value = "certs")]
        folder: PathBuf,
        /// As for `certs init`; without it those of the last time.
        #[arg(long = "host", value_name = "NAME")]
        hosts: Vec<String>,
    },
    /// Make a certificate that a caller shows instead of an API key.
    Caller {
        /// The key's id, as `onsale ctl keys list` shows it. The certificate opens what the key does, and ends with it.
        key_id: String,
        /// The folder of the authorities.
        #[arg(default_value = "certs")]
        folder: PathBuf,
    },
    /// Take the certificates of a new node from its cluster, by an invitation.
    Accept {
        /// What `onsale ctl nodes invite` printed.
        invitation: String,
        /// The HTTP address of any node, like https://10.0.0.1:7200.
        #[arg(long, value_name = "URL")]
        from: String,
        /// Where the node's certificates go: its tls.folder.
        #[arg(default_value = "certs")]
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
                    "node {id}: tls.folder = {:?}",
                    of_node.display().to_string()
                );
            }
            let authority = folder.join(tls::folder::NODES);
            println!(
                "callers trust {}; ctl by --authority or ONSALE_AUTHORITY",
                authority.display()
            );
        }
        Verb::Node { id, folder, hosts } => {
            let of_node = Authorities::read(&folder)?.node(id, &hosts, now_s())?;
            println!(
                "node {id}: tls.folder = {:?}",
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
                "{files} files in {}: start the node with it as tls.folder",
                folder.display()
            );
        }
    }
    Ok(())
}
