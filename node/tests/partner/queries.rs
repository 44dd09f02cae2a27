//! The query layer gives the same answer on every node, with or without a replica, and says what it could not read.

use std::sync::Arc;
use std::time::Duration;

use onsale_api::call::Answer;
use onsale_api::problem::{Problem, Reason};
use onsale_core::ids::SaleId;
use onsale_engine::query::{Freshness, Queries, Query, Share};
use onsale_engine::routing::{ClusterRouter, Router as _};
use serde::{Deserialize, Serialize};

use super::cluster::{EVENT, TestCluster};

#[derive(Serialize, Deserialize)]
enum Visit {
    Read,
    Skip,
    Refuse,
    Busy,
}

impl Query for Visit {
    const NAME: &'static str = "test.visit";
    /// The events that were read.
    type Part = Vec<u64>;

    fn freshness(&self) -> Freshness {
        Freshness::Latest
    }
}

async fn visit(_: &ClusterRouter, query: &Visit, share: &Share) -> Answer<Vec<u64>> {
    assert!(share.log_index.is_some());
    match query {
        Visit::Read => Ok(share.ids().iter().map(|id| id.0).collect()),
        Visit::Skip => {
            share.skip(SaleId(EVENT));
            Ok(Vec::new())
        }
        Visit::Refuse => Err(Problem::bad_request("no").into()),
        Visit::Busy => Err(Problem::new(Reason::Busy, "later").into()),
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_node_reads_each_event_once_or_reports_it_missing() {
    let cluster = TestCluster::open(3, 1).await;
    for node in &cluster.nodes {
        let router = Arc::downgrade(&node.router);
        node.router.handlers.add(move || router.upgrade(), visit);
    }
    let (event, unknown) = (SaleId(EVENT), SaleId(EVENT + 1));
    for node in &cluster.nodes {
        let queries = Queries::new(&*node.router);
        assert_eq!(queries.ask_whole(Visit::Read, vec![event, unknown, event]).await.unwrap(), [vec![EVENT]]);
        assert!(queries.ask_one(Visit::Read, unknown).await.unwrap_err().is(Reason::UnknownEvent));
        assert_eq!(queries.current_events(None).await, [event]);
        assert_eq!(queries.active_events(None, 0..1, None).await, [event]);

        let skipped = queries.ask(Visit::Skip, vec![event]).await.unwrap();
        assert_eq!(Vec::from_iter(skipped.missing.events), [event]);
        assert!(queries.ask_whole(Visit::Skip, vec![event]).await.unwrap_err().is(Reason::NoLeader));
        assert!(queries.ask_one(Visit::Refuse, event).await.unwrap_err().is(Reason::BadRequest));
        let busy = queries.without_retries().ask(Visit::Busy, vec![event]).await.unwrap();
        assert!(busy.parts.is_empty() && busy.missing.to_problem().is(Reason::Busy));
    }

    let (holders, others): (Vec<_>, Vec<_>) = cluster.nodes.iter().partition(|it| it.sales.get(event).is_some());
    holders[0].router.cluster().unwrap().shutdown().await;
    let queries = Queries::new(&*others[0].router).within(Duration::from_millis(300));
    let gathered = queries.ask(Visit::Read, vec![event]).await.unwrap();
    assert!(gathered.parts.is_empty());
    assert_eq!((Vec::from_iter(gathered.missing.events), gathered.missing.groups.len()), (vec![event], 1));
    assert_eq!(queries.current_events(None).await, [event], "a group that is down may have current events");
    for node in others {
        node.router.cluster().unwrap().shutdown().await;
    }
}
