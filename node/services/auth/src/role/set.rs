//! The roles of one caller, whose permissions add up.

use std::fmt;

use onsale_log::v1::Access;

use super::{Right, Role};

/// The roles, from the one with the most permissions to the one with the fewest.
const WIDEST_FIRST: [Role; Role::ALL.len()] =
    [Role::Operator, Role::Organiser, Role::Auditor, Role::BoxOffice, Role::Sre, Role::Scanner, Role::Partner];

/// A bit set of roles that is never empty.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Roles(u8);

impl Roles {
    /// Returns `None` if there are no roles.
    pub fn new(roles: impl IntoIterator<Item = Role>) -> Option<Roles> {
        roles.into_iter().map(Roles::from).reduce(|all, next| Roles(all.0 | next.0))
    }

    /// Reads the roles of a stored key.
    pub fn of(access: &Access) -> Option<Roles> {
        let stored = access.more_roles().chain([access.role()]);
        Roles::new(stored.filter_map(Role::of))
    }

    /// Replaces the roles of a stored key.
    pub fn write(self, access: &mut Access) {
        access.role = self.widest().to_stored().into();
        access.more_roles = self.iter().skip(1).map(|role| role.to_stored().into()).collect();
    }

    /// Lists the roles, the widest first.
    pub fn iter(self) -> impl Iterator<Item = Role> {
        WIDEST_FIRST.into_iter().filter(move |role| self.has(*role))
    }

    pub fn has(self, role: Role) -> bool {
        self.0 & Roles::from(role).0 != 0
    }

    fn widest(self) -> Role {
        self.iter().next().unwrap_or(Role::Partner)
    }

    /// Returns the name of the widest role, for fields that hold only one.
    pub fn name(self) -> &'static str {
        self.widest().name()
    }

    pub fn may(self, right: Right) -> bool {
        self.iter().any(|role| role.may(right))
    }

    /// Returns whether the caller may create an API key with this role.
    pub fn may_appoint(self, other: Role) -> bool {
        self.iter().any(|role| role.may_appoint(other))
    }

    /// Returns whether the caller may invite, change and remove somebody who has all these roles.
    pub fn may_manage(self, others: Roles) -> bool {
        others.iter().all(|other| self.iter().any(|role| role.may_revoke(other)))
    }

    /// Returns whether the caller may change orders only as a box office, and so may be limited to one partner's.
    pub fn is_clerk(self) -> bool {
        self.has(Role::BoxOffice) && !self.may(Right::ManageEvents)
    }
}

impl From<Role> for Roles {
    fn from(role: Role) -> Roles {
        Roles(1 << (role as u8))
    }
}

impl PartialEq<Role> for Roles {
    /// Returns whether this is the only role.
    fn eq(&self, role: &Role) -> bool {
        self.0 == Roles::from(*role).0
    }
}

impl fmt::Display for Roles {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&Vec::from_iter(self.iter().map(Role::name)).join("+"))
    }
}

impl fmt::Debug for Roles {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn permissions_add_up_and_survive_storage() {
        let roles = Roles::new([Role::Scanner, Role::Auditor, Role::Scanner]).unwrap();
        assert!(roles.may(Right::CheckTickets) && roles.may(Right::ReadMoney));
        assert!(!roles.may(Right::Refund));
        let mut access = Access::default();
        roles.write(&mut access);
        assert_eq!(Roles::of(&access).unwrap().to_string(), "auditor+scanner");
        assert_eq!(Roles::new(Role::ALL).unwrap().iter().count(), Role::ALL.len());
        assert!(Roles::new([]).is_none());
    }

    #[test]
    fn organiser_manages_only_staff_without_other_roles() {
        for role in Role::ALL {
            let both = Roles::new([Role::Scanner, role]).unwrap();
            let is_staff = [Role::Scanner, Role::BoxOffice, Role::Organiser].contains(&role);
            let organiser = Roles::from(Role::Organiser);
            assert_eq!(organiser.may_manage(both), is_staff, "{role}");
            assert!(!Roles::from(Role::BoxOffice).may_manage(both));
        }
    }
}
