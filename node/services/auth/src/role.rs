//! Permissions ([`Right`]) and the roles that grant them. Roles are fixed in this file. A test keeps a snapshot of them
//! in `rights.txt`, so that every change shows up in review.

mod set;

use std::fmt;

use onsale_log::v1 as pb;

pub use self::set::Roles;

/// A permission that a route or an rpc requires.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Right {
    /// Events, their seats, prices, waiting rooms and forecasts.
    ReadEvents,
    /// Creating, changing, opening and closing events.
    ManageEvents,
    /// Pausing and resuming a sale.
    PauseSales,
    /// Holding and buying seats on behalf of a partner.
    Sell,
    /// Selling to somebody at a counter, and printing, renaming and reissuing the tickets of any order.
    SellAtCounter,
    ReadOrders,
    /// Cancelling orders and releasing holds of partners.
    ManageOrders,
    ReadMoney,
    Refund,
    /// Recording payouts, fees and vouchers, and closing settlement periods.
    KeepBooks,
    /// Validating tickets, and fetching the key with which scanners do so offline.
    CheckTickets,
    /// Searching the audit logs, within the caller's other permissions, and taking checkpoints.
    ReadAudit,
    /// Exporting all records of all audit logs.
    ExportAudit,
    ReadPartners,
    ManagePartners,
    ReadKeys,
    /// Creating and revoking keys that have no more permissions than the caller.
    ManageKeys,
    ReadNodes,
    ManageNodes,
    /// Dumping a sale's entire state, including its buyers.
    DumpSales,
    /// Seeing names and addresses in orders and lists unmasked, and searching orders by them.
    ReadPersonal,
    /// Finding, exporting and erasing a person in all events. An export has document numbers.
    ManagePersonal,
}

impl Right {
    pub const ALL: [Right; 22] = [
        Right::ReadEvents,
        Right::ManageEvents,
        Right::PauseSales,
        Right::Sell,
        Right::SellAtCounter,
        Right::ReadOrders,
        Right::ManageOrders,
        Right::ReadMoney,
        Right::Refund,
        Right::KeepBooks,
        Right::CheckTickets,
        Right::ReadAudit,
        Right::ExportAudit,
        Right::ReadPartners,
        Right::ManagePartners,
        Right::ReadKeys,
        Right::ManageKeys,
        Right::ReadNodes,
        Right::ManageNodes,
        Right::DumpSales,
        Right::ReadPersonal,
        Right::ManagePersonal,
    ];

    pub fn name(self) -> &'static str {
        match self {
            Right::ReadEvents => "events:read",
            Right::ManageEvents => "events:manage",
            Right::PauseSales => "sales:pause",
            Right::Sell => "sales:sell",
            Right::SellAtCounter => "counter:sell",
            Right::ReadOrders => "orders:read",
            Right::ManageOrders => "orders:manage",
            Right::ReadMoney => "money:read",
            Right::Refund => "money:refund",
            Right::KeepBooks => "money:book",
            Right::CheckTickets => "tickets:check",
            Right::ReadAudit => "audit:read",
            Right::ExportAudit => "audit:export",
            Right::ReadPartners => "partners:read",
            Right::ManagePartners => "partners:manage",
            Right::ReadKeys => "keys:read",
            Right::ManageKeys => "keys:manage",
            Right::ReadNodes => "nodes:read",
            Right::ManageNodes => "nodes:manage",
            Right::DumpSales => "sales:dump",
            Right::ReadPersonal => "personal:read",
            Right::ManagePersonal => "personal:manage",
        }
    }
}

impl fmt::Display for Right {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// The role of an API key or a user.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Role {
    /// A program that sells.
    Partner,
    /// A device at a gate.
    Scanner,
    /// Staff who sell at a counter.
    BoxOffice,
    /// The owner of a set of events.
    Organiser,
    Operator,
    /// Keeps the nodes running, and sees nothing of buyers.
    Sre,
    /// Sees everything, with personal data masked, and changes nothing.
    Auditor,
}

impl Role {
    pub const ALL: [Role; 7] =
        [Role::Partner, Role::Scanner, Role::BoxOffice, Role::Organiser, Role::Operator, Role::Sre, Role::Auditor];

    pub fn name(self) -> &'static str {
        match self {
            Role::Partner => "partner",
            Role::Scanner => "scanner",
            Role::BoxOffice => "box-office",
            Role::Organiser => "organiser",
            Role::Operator => "operator",
            Role::Sre => "sre",
            Role::Auditor => "auditor",
        }
    }

    /// Reads a name however it is written: box office, Box-Office or box_office.
    pub fn read(text: &str) -> Option<Role> {
        let text = text.trim().to_lowercase().replace([' ', '_'], "-");
        Role::ALL.into_iter().find(|role| role.name() == text)
    }

    pub fn rights(self) -> &'static [Right] {
        use Right::*;
        match self {
            Role::Partner => &[Sell],
            Role::Scanner => &[ReadEvents, CheckTickets],
            Role::BoxOffice => &[ReadEvents, Sell, SellAtCounter, ReadOrders, ManageOrders, CheckTickets, ReadPersonal],
            Role::Organiser => &[
                ReadEvents,
                ManageEvents,
                PauseSales,
                SellAtCounter,
                ReadOrders,
                ManageOrders,
                ReadMoney,
                Refund,
                CheckTickets,
                ReadAudit,
                ReadPartners,
                ReadKeys,
                ManageKeys,
                ReadPersonal,
                ManagePersonal,
            ],
            Role::Operator => &[
                ReadEvents,
                ManageEvents,
                PauseSales,
                SellAtCounter,
                ReadOrders,
                ManageOrders,
                ReadMoney,
                KeepBooks,
                Refund,
                CheckTickets,
                ReadAudit,
                ExportAudit,
                ReadPartners,
                ManagePartners,
                ReadKeys,
                ManageKeys,
                ReadNodes,
                ManageNodes,
                DumpSales,
                ReadPersonal,
                ManagePersonal,
            ],
            Role::Sre => &[ReadEvents, PauseSales, ReadAudit, ReadNodes, ManageNodes],
            Role::Auditor => {
                &[ReadEvents, ReadOrders, ReadMoney, ReadAudit, ExportAudit, ReadPartners, ReadKeys, ReadNodes]
            }
        }
    }

    pub fn may(self, right: Right) -> bool {
        self.rights().contains(&right)
    }

    /// Returns whether this role may create keys for `other`. Only operators may grant permissions that they lack.
    pub fn may_appoint(self, other: Role) -> bool {
        self == Role::Operator || (self.may(Right::ManageKeys) && other.rights().iter().all(|right| self.may(*right)))
    }

    /// Returns whether this role may revoke keys of another. Organisers may revoke their staff's, not their auditors'.
    pub(crate) fn may_revoke(self, other: Role) -> bool {
        self == Role::Operator || (self.may(Right::ManageKeys) && other.needs_organiser())
    }

    /// Returns whether this role is always bound to one organiser.
    pub fn needs_organiser(self) -> bool {
        matches!(self, Role::Scanner | Role::BoxOffice | Role::Organiser)
    }

    pub fn to_stored(self) -> pb::Role {
        match self {
            Role::Partner => pb::Role::Partner,
            Role::Scanner => pb::Role::Scanner,
            Role::BoxOffice => pb::Role::BoxOffice,
            Role::Organiser => pb::Role::Organiser,
            Role::Operator => pb::Role::Operator,
            Role::Sre => pb::Role::Sre,
            Role::Auditor => pb::Role::Auditor,
        }
    }

    /// Converts a stored role, or returns `None` if it is unspecified.
    pub fn of(stored: pb::Role) -> Option<Role> {
        Role::ALL.into_iter().find(|role| role.to_stored() == stored)
    }
}

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// After an intended change, update the snapshot with `RIGHTS=write cargo test --workspace role`.
    #[test]
    fn rights_match_their_snapshot() {
        let lines = Role::ALL.iter().map(|role| {
            let rights = Right::ALL.iter().filter(|right| role.may(**right));
            let rights: Vec<&str> = rights.map(|right| right.name()).collect();
            format!("{role}: {}\n", rights.join(" "))
        });
        let rights: String = lines.collect();
        let file = concat!(env!("CARGO_MANIFEST_DIR"), "/src/rights.txt");
        if std::env::var_os("RIGHTS").is_some() {
            std::fs::write(file, &rights).unwrap();
        }
        assert_eq!(std::fs::read_to_string(file).unwrap(), rights);
    }

    #[test]
    fn role_names_are_parsed_leniently() {
        for role in Role::ALL {
            assert_eq!(Role::read(role.name()), Some(role));
            assert_eq!(Role::of(role.to_stored()), Some(role));
        }
        assert_eq!(Role::read(" Box Office"), Some(Role::BoxOffice));
        assert_eq!(Role::read("admin"), None);
    }

    #[test]
    fn creating_keys_cannot_escalate_privileges() {
        assert!(Role::Operator.may_appoint(Role::Partner));
        assert!(Role::Organiser.may_appoint(Role::Scanner));
        for role in [Role::Operator, Role::Sre, Role::Auditor, Role::Partner] {
            assert!(!Role::Organiser.may_appoint(role), "{role}");
        }
        assert!(!Role::Sre.may_appoint(Role::Scanner));
    }

    #[test]
    fn reference_lists_the_roles_of_every_right() {
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../docs/reference/roles.md");
        let page = std::fs::read_to_string(path).unwrap();
        for right in Right::ALL {
            let roles = Role::ALL.into_iter().filter(|role| role.may(right));
            let names: Vec<&str> = roles.map(Role::name).collect();
            let row = format!("| `{right}` | {} |", names.join(", "));
            assert!(page.contains(&row), "roles.md lacks {row}");
        }
    }
}
