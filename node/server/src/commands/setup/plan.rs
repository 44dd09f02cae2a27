//! Decides the new text of the configuration file. Other settings and comments stay as they are.

use anyhow::{Context as _, ensure};
use toml_edit::{DocumentMut, Item, Value};

use super::{ACME_CA_CERT, Args, CONFIG_FILE, DATA_DIR, MASTER_KEY, random_key};
use crate::config::Config;
use crate::config::https::{HttpsConfig, domain};

pub struct Plan {
    pub text: String,
    /// The changed settings, without secrets.
    pub changes: Vec<String>,
}

/// `was_served` returns whether links to a host may exist. Such a host becomes an alias when it is replaced.
pub fn make(old_text: Option<&str>, args: &Args, was_served: &dyn Fn(&str) -> bool) -> anyhow::Result<Plan> {
    let initial = format!(
        "# Written by `onsale setup`, which keeps your edits. /usr/share/doc/onsale/examples/default.toml has all keys.\n\n\
         [node]\ndata_dir = {DATA_DIR:?}\n\n[privacy]\nmaster_key = {MASTER_KEY:?}\n"
    );
    let text = old_text.unwrap_or(&initial);
    let old = Config::parse(text, CONFIG_FILE.as_ref())?;
    let https = &old.https;
    let [old_shop, old_console] = [&old.shop.public_url, &old.http.public_url].map(|url| domain(url).ok());
    let shop = args.domain.as_ref().or(old_shop.as_ref());
    let shop = shop.context("name the shop's domain: onsale setup tickets.example --email you@theatre.example")?;
    // A console whose domain was derived follows the shop.
    let is_derived = old_console == old_shop.as_deref().map(default_console);
    let console = args.console.as_ref().or(old_console.as_ref().filter(|_| !is_derived));
    let console = console.cloned().unwrap_or_else(|| default_console(shop));

    let (mut document, mut changes) = (text.parse::<DocumentMut>()?, Vec::new());
    let mut set = |table: &str, key: &str, value: Value| changes.extend(replace(&mut document, table, key, value));
    set("shop", "public_url", format!("https://{shop}").into());
    set("http", "public_url", format!("https://{console}").into());
    if old.http.operator_key.is_empty() {
        // With a configured key, the node prints none into the journal.
        set("http", "operator_key", random_key()?.into());
    }
    set("https", "enabled", true.into());
    for (key, value) in [
        ("email", args.email.as_deref()),
        ("acme_directory", args.acme_directory.as_deref().map(str::trim)),
        ("acme_ca_cert", args.acme_ca_cert.as_ref().map(|_| ACME_CA_CERT)),
    ] {
        if let Some(value) = value {
            set("https", key, value.into());
        }
    }
    let is_current = |host: &String| host == shop || *host == console;
    ensure!(
        !args.remove_domain.iter().any(is_current),
        "cannot remove the current domain of the shop or the console. Name its new domain too"
    );
    for (key, before, former) in
        [("shop_aliases", &https.shop_aliases, &old_shop), ("console_aliases", &https.console_aliases, &old_console)]
    {
        let mut aliases = before.clone();
        aliases.extend(former.clone().filter(|host| was_served(host)));
        aliases.retain(|it| !domain(it).is_ok_and(|host| is_current(&host) || args.remove_domain.contains(&host)));
        if aliases != *before {
            set("https", key, Value::from_iter(aliases));
        }
    }
    let text = if changes.is_empty() { text.to_owned() } else { document.to_string() };
    Ok(Plan { text, changes })
}

/// Returns the old configuration with the `new` certificate authority, and with `hosts` among its aliases.
pub(crate) fn trial(old_text: &str, new: &HttpsConfig, hosts: &[String]) -> anyhow::Result<String> {
    let config = Config::validate(old_text, CONFIG_FILE.as_ref())?;
    let https = &config.https;
    let known = https.hosts(&config)?;
    let added = hosts.iter().filter(|host| !known.contains_key(*host));
    let mut document = old_text.parse::<DocumentMut>()?;
    for (key, value) in [
        ("shop_aliases", Value::from_iter(https.shop_aliases.iter().chain(added))),
        ("email", new.email.as_str().into()),
        ("acme_directory", new.acme_directory.as_str().into()),
        ("acme_ca_cert", new.acme_ca_cert.display().to_string().into()),
    ] {
        replace(&mut document, "https", key, value);
    }
    Ok(document.to_string())
}

fn default_console(shop: &str) -> String {
    format!("office.{}", shop.strip_prefix("www.").unwrap_or(shop))
}

/// Sets a key, and describes the change if it is one.
fn replace(document: &mut DocumentMut, table: &str, key: &str, mut value: Value) -> Option<String> {
    let shown = if key == "operator_key" { "(a new secret)".to_owned() } else { value.to_string() };
    let item = &mut document.entry(table).or_insert_with(toml_edit::table)[key];
    if let Some(old) = item.as_value() {
        if !old.is_array() && (old.as_str(), old.as_bool()) == (value.as_str(), value.as_bool()) {
            return None;
        }
        *value.decor_mut() = old.decor().clone();
    }
    *item = Item::Value(value);
    Some(format!("{table}.{key} = {shown}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn named(domain: &str) -> Args {
        Args { domain: Some(domain.into()), ..Args::default() }
    }

    fn hosts(plan: &Plan) -> String {
        let config = Config::validate(&plan.text, CONFIG_FILE.as_ref()).unwrap();
        let hosts = config.https.hosts(&config).unwrap().into_iter();
        Vec::from_iter(hosts.map(|(host, site)| format!("{host} {site:?}"))).join(", ")
    }

    #[test]
    fn repeated_setup_changes_nothing() {
        assert!(make(None, &Args::default(), &|_| true).is_err());
        let first = make(None, &named("www.a.example"), &|_| true).unwrap();
        assert_eq!(hosts(&first), "office.a.example Console, www.a.example Shop");
        for args in [named("www.a.example"), Args::default()] {
            assert_eq!(make(Some(&first.text), &args, &|_| true).unwrap().text, first.text);
        }
    }

    #[test]
    fn former_domain_stays_only_if_it_was_served() {
        let first = make(None, &named("a.example"), &|_| true).unwrap();
        let corrected = make(Some(&first.text), &named("b.example"), &|_| false).unwrap();
        assert_eq!(hosts(&corrected), "b.example Shop, office.b.example Console");
        let moved = make(Some(&first.text), &named("b.example"), &|_| true).unwrap();
        let all = "a.example ShopAlias, b.example Shop, office.a.example ConsoleAlias, office.b.example Console";
        assert_eq!(hosts(&moved), all);
        let back = Args { remove_domain: vec!["b.example".into(), "office.b.example".into()], ..named("a.example") };
        assert_eq!(hosts(&make(Some(&moved.text), &back, &|_| true).unwrap()), hosts(&first));
    }

    #[test]
    fn edits_are_kept_and_no_secret_is_shown() {
        let old = "http = { public_url = 'https://staff.example' }\n[shop]\n# Ours\npublic_url = '' # later\nlimit_factor = 3\n";
        let plan = make(Some(old), &named("a.example"), &|_| true).unwrap();
        assert_eq!(hosts(&plan), "a.example Shop, staff.example Console");
        assert!(plan.text.contains("# Ours\npublic_url = \"https://a.example\" # later\nlimit_factor = 3\n"));
        // The node must find its data and its master key where they were.
        assert!(!plan.text.contains("data_dir") && !plan.text.contains("master_key"));
        let key = Config::parse(&plan.text, CONFIG_FILE.as_ref()).unwrap().http.operator_key;
        assert!(!plan.changes.concat().contains(&key));
    }
}
