//! Released paths of the items that have moved. New code uses the paths that these point to.

pub use onsale_api::{local_time as moment, price_preview as price_trial};
pub use onsale_audit::{command as verify_audit, waiting_room as evidence};
pub use onsale_auth::{breaker, bugs, trust as outside};
pub use onsale_engine::{recommend, trace, wallets};

pub mod access {
    pub use onsale_auth::Authenticator as Door;
    pub use onsale_auth::*;

    pub mod risk {
        pub use onsale_auth::risk::JoinAttempt as Comer;
        pub use onsale_auth::risk::*;
    }
}

pub mod audit {
    pub use onsale_audit::*;

    pub mod trail {
        pub use onsale_audit::log::AuditLog as Trail;
        pub use onsale_audit::log::*;
    }
}

pub mod backup {
    pub use onsale_backup::*;

    pub mod drill {
        pub use crate::commands::backup_drill::{Args, run};
    }

    pub mod gap {
        pub use onsale_api::gap::{Channel, Gap, Line, Recorded};
    }

    pub mod restore {
        pub use crate::commands::restore::{Args, run};
        pub use onsale_backup::gap::GAP_FILE;
        pub use onsale_backup::restore::*;
    }

    pub mod verify {
        pub use crate::commands::verify_backup::{Args, run};
        pub use onsale_backup::verify::*;
    }
}

pub mod certs {
    pub use crate::commands::certs::*;
    pub use onsale_api::invitation;
}

pub mod forecast {
    pub use onsale_engine::forecast::ForecastStore as Book;
    pub use onsale_engine::forecast::*;

    pub mod price {
        pub use onsale_api::forecast::Category;
        pub use onsale_engine::forecast::price::Proposals as Desk;
        pub use onsale_engine::forecast::price::*;
    }
}

pub mod gateway {
    pub use onsale_engine::answers::{
        BUSY, CallOutcome, CallOutcome as Ending, iter_packed, iter_packed as heads, pack_failures,
        pack_failures as failed,
    };
    pub use onsale_engine::gateway::*;
}

pub mod grpc {
    pub use onsale_engine::routing::{EventEntry, LeaderLocation as Keeper, Router as Whereabouts};
    pub use onsale_engine::wait_times::{WaitTimes as Waits, follow as follow_waits};
    pub use onsale_grpc::*;

    pub mod status {
        pub use onsale_engine::routing::peer::is_rejected_with as is;
        pub use onsale_grpc::status::*;
    }
}

pub mod http {
    pub use onsale_admin::logging::{STAFF_ACTIONS_TARGET, STAFF_ACTIONS_TARGET as OPERATORS};
    pub use onsale_api::{price_list, problem, timestamp};
    pub use onsale_engine::forward;
    pub use onsale_http::*;

    pub mod api {
        pub use onsale_api::operation::*;
        pub use onsale_api::responses::Feed;
    }

    pub mod bodies {
        pub use onsale_api::requests::Acknowledged as Told;
        pub use onsale_api::requests::*;
    }

    pub mod views {
        pub use onsale_api::listing::{Listing, Medium, Text};
        pub use onsale_api::responses::*;
        pub use onsale_api::text::{id_text, key_text, time_text, time_text as moment_text};
    }
}

pub mod observe {
    pub use actors::size::Size;
    pub use onsale_engine::monitoring::*;
    pub use onsale_engine::throttle::Throttle as Ration;
}

pub mod office {
    pub use onsale_api::ledger as money;

    pub mod courier {
        pub use onsale_admin::notifications::Dispatcher as Courier;
    }
}

pub mod privacy {
    pub use onsale_api::privacy::{Field, Person};
    pub use onsale_engine::privacy::Decryptor as Sight;
    pub use onsale_engine::privacy::*;

    pub mod search {
        pub use onsale_api::privacy::{Criterion, Criterion as Wanted};
        pub use onsale_engine::archive::vault::{VaultSummary, VaultSummary as VaultNote};
        pub use onsale_engine::privacy_search::*;
    }
}

pub mod providers {
    pub use onsale_engine::providers::*;
    pub use onsale_engine::providers::{PageOptions as Wishes, ProviderClient as Outside};
}

pub mod release {
    pub use onsale_api::feature_flags::{Behaviour, CohortCounts, CohortCounts as Side};
    pub use onsale_engine::feature_flag_watch::Watch;
    pub use onsale_engine::feature_flags::*;
    pub use onsale_engine::feature_flags::{FeatureFlag as Release, FeatureFlags as Releases};
}

pub mod resting {
    pub use onsale_engine::archive::*;
    pub use onsale_engine::archive::{ArchiveSummary as Noted, DirectoryArchive as FolderShelf};
}

pub mod serve {
    pub use crate::commands::serve::*;
    pub use crate::services as engine;
    pub use onsale_admin as admin;
    pub use onsale_engine::{hold_outcomes as outcomes, season as other_events};

    pub mod place {
        pub use onsale_engine::routing::ClusterRouter as Place;
        pub use onsale_engine::routing::cluster_map::*;
    }
}

pub mod shed {
    pub use onsale_api::shedding::Class;
    pub use onsale_engine::shedding::*;
}
