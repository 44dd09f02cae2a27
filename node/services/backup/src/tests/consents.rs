//! A restore does not bring back a withdrawn or erased consent.

use std::sync::Arc;

use onsale_core::ids::{OrderId, PartnerId, SaleId};
use onsale_core::outcome::Outcome;
use onsale_domain::Sale;
use onsale_domain::command::Service;
use onsale_domain::customers::consents::{ListSubscribers, Source};
use onsale_domain::customers::{Block, Update};
use onsale_domain::orders::vault::Envelope;
use onsale_domain::sale::organiser::Query as _;
use onsale_log::v1 as log;
use prost::Message as _;

use super::Fixture;
use super::carry_over::{COMPLETE_MS, EVENT, POINT_MS, command};
use crate::carry_over::{apply, prepare};
use crate::cut::{RestoreState, unpack};

fn run(sale: &mut Sale, command: Service) {
    assert!(matches!(apply(sale, PartnerId(0), command.into()), Outcome::Done(_)));
}

#[tokio::test]
async fn later_withdrawals_are_kept_even_behind_a_hole() {
    let (sale_id, event) = (SaleId::of_organiser("Opera").0, SaleId(EVENT));
    let withdraw = |key| Service::WithdrawConsents { keys: vec![key], by_staff: false };
    let mut base = Sale::named_organiser("Opera", 1).unwrap();
    let block = Block { checksum: 1, contacts: vec![(1, 1), (2, 2), (3, 3), (4, 4)], ..Block::default() };
    let update = Box::new(Update { event, blocks: vec![block], ..Update::default() });
    run(&mut base, Service::UpdateCustomers { update });
    for key in 1..=4 {
        let source = Box::new(Source { event, order: OrderId(key), partner: PartnerId(1), at_ms: 0 });
        let envelope = Arc::new(Envelope { key: vec![1], sealed: vec![1], ..Envelope::default() });
        run(&mut base, Service::ConfirmConsent { key, source, envelope });
    }
    let mut changed = base.clone();
    run(&mut changed, withdraw(1));

    let fixture = Fixture::backup_with_sales(Vec::new(), Vec::new());
    let parts = Vec::from([withdraw(2), Service::EraseConsents { keys: vec![3] }].map(|it| {
        let (at_ms, body) = command(COMPLETE_MS, 1, it.into());
        log::Part { sale_id, at_ms, body: Some(body), ..Default::default() }
    }));
    fixture.log(2, 100, [log::Entry { parts }.encode_to_vec().into()]);
    for (last, expected) in [(&changed, vec![4]), (&base, vec![1, 4])] {
        let mut state = RestoreState::at(&fixture.backup(), POINT_MS).await.unwrap();
        let level = onsale_core::features::Feature::Customers.level();
        for (groups, sale) in [(&mut state.groups, &base), (&mut state.later_groups, last)] {
            let group = groups.get_mut(&2).unwrap();
            group.log_level = onsale_map::level::to_proto(level);
            group
                .sales
                .push(log::SaleSnapshot { sale_id, ..onsale_actors::codec::snapshot::write(&sale.export(), level) });
        }
        prepare(&mut state).unwrap();
        let restored = unpack(&state.groups[&2].sales[0]).unwrap();
        let query = ListSubscribers { segment: None, after: None, count: 9 };
        let (active, _) = query.run_with_vault(restored.organiser().unwrap(), restored.vault());
        assert_eq!(Vec::from_iter(active.iter().map(|it| it.key)), expected);
        assert!(onsale_domain::sale::invariants::check(&restored).is_empty());
    }
}
