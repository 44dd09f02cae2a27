//! A test copy says what it is, and reaches nobody although it has the original's settings.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use onsale_mocks::{Server, listen};

use super::*;

#[test]
fn copy_is_marked_and_contacts_nobody() {
    let store = tempfile::tempdir().unwrap();
    let mut config = backup_config(store.path());
    let connections = Arc::new(AtomicU32::new(0));
    let counted = Arc::clone(&connections);
    let outside = Server::start(listen(), move |_| {
        counted.fetch_add(1, Ordering::SeqCst);
        Ok(())
    });
    let (address, files) = (outside.address, tempfile::tempdir().unwrap());
    let destinations = format!(
        "allow_private = ['127.0.0.1']
        destinations = [
          {{ name = 'email', carries = 'email', to = 'smtp://{address}', from = 'box@opera.example' }},
          {{ name = 'hook', carries = 'email', to = 'http://{address}', secret = 'secret' }},
          {{ name = 'files', carries = 'email', to = 'file:{}' }},
        ]",
        files.path().display()
    );
    config.notifications = toml::from_str(&destinations).unwrap();
    config.shop.address = listen().local_addr().unwrap().to_string();
    config.shop.public_url = format!("http://{}", config.shop.address);
    let mut original = crate::admin::start(1, config.clone());
    let shop = &config.shop.public_url;
    let console = format!("http://{}", original.nodes()[0].http_address);
    let marks = || {
        let payment = format!("{console}/payments/stripe/page/old");
        [format!("{console}/"), format!("{console}/gate"), format!("{shop}/en/search"), payment].map(|url| {
            let request = || ureq::get(&url).header("accept", "text/html").config().http_status_as_error(false).build();
            let page = until("the page opens", || request().call().ok()?.body_mut().read_to_string().ok());
            page.to_lowercase().contains("test copy")
        })
    };
    assert_eq!(marks(), [false; 4]);
    until_backed_up(&config);
    original.kill(0);

    let spare = SpareNode::replacing(&original);
    let (file, dir) = (path_str(&spare.file), path_str(&spare.config.node.data_dir));
    onsale(&["restore", "--no-fence", "--from", path_str(store.path()), "--config", file, dir]).unwrap();
    let copy = spare.start();
    until("every page is marked", || (marks() == [true; 4]).then_some(()));
    for destination in ["email", "hook", "files"] {
        let result = ctl(&copy, &["notifications", "test", "ada@buyer.example", "--destination", destination]);
        assert_err(result, "this is a test copy");
    }
    let backup = get(&copy, "/v1/backup");
    assert_eq!((&backup["state"], &backup["needs_recovery_file"]), (&json!("off"), &json!(false)));
    assert_err(ctl(&copy, &["backup", "test"]), "this is a test copy");
    let problems = get(&copy, "/v1/problems").to_string();
    assert!(!problems.contains("no_backup") && !problems.contains("no_recovery_file"), "{problems}");
    assert_eq!((connections.load(Ordering::SeqCst), files.path().read_dir().unwrap().count()), (0, 0));
    assert!(!Path::new(&spare.config.backup.to).exists());
}
