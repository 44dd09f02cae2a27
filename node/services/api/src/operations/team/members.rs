//! Team members and their passwords.

use onsale_auth::role::Right::*;

use super::partners::KeyId;
use super::session::Session;
use crate::operation::{PUBLIC, needs, operations};
use crate::team::{
    EditMember, ForgotPassword, InviteMember, MemberLink, PasswordLink, RenewLink, SetPassword, Team, TeamMember,
};
use crate::team_security::{DerivedAccess, DerivedAccessQuery};

operations! {
    /// Lists team members and open invitations.
    ListTeam: GET "/v1/team" {
        policy: needs(ReadKeys).organiser_scoped(),
        response: Team,
    }

    /// Invites a person, by email if there is a mail server. To remove a member, revoke the key.
    InviteTeamMember: POST "/v1/team" {
        policy: needs(ManageKeys).organiser_scoped(),
        body: InviteMember,
        response: MemberLink,
    }

    /// Replaces a member's name, roles and end of access. This also applies to open sessions.
    UpdateMember: PUT "/v1/team/{key_id}" {
        policy: needs(ManageKeys).organiser_scoped(),
        path: { key_id: KeyId },
        body: EditMember,
        response: TeamMember,
    }

    /// Sends a new invitation or password reset link. Earlier links stop working.
    RenewMemberLink: POST "/v1/team/{key_id}/link" {
        policy: needs(ManageKeys).organiser_scoped(),
        path: { key_id: KeyId },
        body: RenewLink,
        response: MemberLink,
    }

    /// Lists the keys, paired phones and links that would end if a member were removed or changed.
    GetDerivedAccess: GET "/v1/team/{key_id}/derived-access" {
        policy: needs(ReadKeys).organiser_scoped(),
        path: { key_id: KeyId },
        query: DerivedAccessQuery,
        response: DerivedAccess,
    }

    /// Makes a member's keys and paired phones depend on the caller's access instead.
    TakeOverKeys: POST "/v1/team/{key_id}/take-over-keys" {
        policy: needs(ManageKeys).organiser_scoped(),
        path: { key_id: KeyId },
    }

    /// Sets a password, ends the user's sessions and signs in. Requires the header X-Onsale-Console.
    ChangePassword: POST "/v1/password" {
        policy: PUBLIC,
        body: SetPassword,
        response: Session,
    }

    /// Returns whom an invitation or reset link is for. Requires the header X-Onsale-Console.
    ReadPasswordLink: POST "/v1/password-link" {
        policy: PUBLIC,
        body: PasswordLink,
        response: TeamMember,
    }

    /// Emails a reset link, if the address has an account. Requires the header X-Onsale-Console.
    RequestPasswordReset: POST "/v1/password-reset" {
        policy: PUBLIC,
        body: ForgotPassword,
    }
}
