//! The macros that turn the table of commands into types, encodings and dispatch. `table.rs` describes a row.

/// Declares `CommandKind`, `Service` and their dispatch. The caller names the variables that its rows use.
macro_rules! commands {
    (
        |$sale:ident, $request:ident, $partner:ident, $now_ms:ident, $changes:ident|
        $(
            $number:literal $kind:ident $name:literal $by:ident $seats:ident $retry:ident $load:ident $level:literal
            $( =>
                $(
                    { $( $(#[$doc:meta])* $field:ident: $type:ty ),* $(,)? }
                    $([ $( $tag:literal $added:ident: $added_type:ty => $feature:ident ),+ ])?
                )?
                seasons: $guard:expr, apply: $apply:expr
            )?;
        )*
    ) => {
        /// The kind of a command. Its number is stored in the log, and must never change.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        #[repr(u8)]
        pub enum CommandKind {
            $( $kind = $number, )*
        }

        impl CommandKind {
            pub const ALL: &[CommandKind] = &[ $( CommandKind::$kind, )* ];

            /// Returns the kind with this number, or `None` if this version does not know it.
            #[inline(always)]
            pub const fn from_number(number: u8) -> Option<CommandKind> {
                match number {
                    $( $number => Some(CommandKind::$kind), )*
                    _ => None,
                }
            }

            #[inline(always)]
            pub const fn about(self) -> CommandInfo {
                match self {
                    $( CommandKind::$kind => CommandInfo {
                        name: $name,
                        asked_by: CallerKind::$by,
                        seats: SeatEffect::$seats,
                        retry: Retry::$retry,
                        load: MetricCategory::$load,
                        level: $level,
                    }, )*
                }
            }
        }

        services! {
            $($( $number $kind $(
                { $( $(#[$doc])* $field: $type ),* } $([ $( $tag $added: $added_type => $feature ),+ ])?
            )?; )?)*
        }

        // Each arm binds all fields of its command, and its expression uses those that it needs.
        #[allow(unused_variables)]
        impl Service {
            pub fn kind(&self) -> CommandKind {
                match self {
                    $($( Service::$kind $({ $( $field, )* .. })? => CommandKind::$kind, )?)*
                }
            }

            /// Rejects the command if it conflicts with work that spans events. See `command::guard`.
            pub(crate) fn check_seasons(&self, $sale: &Sale, $partner: PartnerId) -> Result<(), Rejection> {
                match self {
                    $($( Service::$kind $({ $( $field, )* $($( $added, )+)? })? => $guard, )?)*
                }
            }

            pub(super) fn apply(&self, $sale: &mut Sale, $request: &Request<'_>, $changes: &mut Vec<Change>) -> CommandResult {
                let ($partner, $now_ms) = ($request.partner, $sale.now_ms);
                match self {
                    $($( Service::$kind $({ $( $field, )* $($( $added, )+)? })? => $apply, )?)*
                }
            }
        }

        commands!(@pattern $($( $kind $apply; )?)*);
    };
    (@pattern $( $kind:ident $apply:expr; )+) => {
        /// A pattern that matches the kind of every `Service`. `CommandKind` has to be in scope.
        #[macro_export]
        macro_rules! service_kinds {
            () => { $( CommandKind::$kind )|+ };
        }
    };
}

macro_rules! services {
    ($(
        $number:literal $kind:ident $(
            { $( $(#[$doc:meta])* $field:ident: $type:ty ),* }
            $([ $( $tag:literal $added:ident: $added_type:ty => $feature:ident ),+ ])?
        )?;
    )+) => {
        /// A command off the purchase path. Each is described in its own file.
        #[derive(Clone, Debug, PartialEq, Eq)]
        pub enum Service {
            $( $kind $({ $( $(#[$doc])* $field: $type, )* $($( $added: $added_type, )+)? })?, )+
        }

        stored!(Service: $( $number $kind $({ $( $field )* $([ $( $tag $added ),+ ])? })? ),+);

        impl Service {
            /// Returns the log level that the extension fields in use need, or 0 if none is set.
            pub(super) fn extensions_level(&self) -> u32 {
                let level: u32 = 0;
                $($($($(
                    let level = match self {
                        Service::$kind { $added, .. } if !onsale_core::stored::is_default($added) => {
                            level.max(onsale_core::features::Feature::$feature.level())
                        }
                        _ => level,
                    };
                )+)?)?)+
                level
            }
        }
    };
}

#[cfg(test)]
mod tests {
    use onsale_core::features::Feature;
    use onsale_core::stored;
    use onsale_core::stored::Stored as _;

    services! {
        1 Sweep;
        2 Scan { ticket: u8 } [1 gate: u8 => Prices, 2 phone: u8 => PairedPhones];
    }

    #[test]
    fn extension_field_needs_its_feature_only_when_set() {
        let scan = |gate, phone| Service::Scan { ticket: 7, gate, phone };
        assert_eq!(scan(0, 0).to_bytes(), [2, 7]);
        for (service, level) in [
            (Service::Sweep, 0),
            (scan(0, 0), 0),
            (scan(1, 0), Feature::Prices.level()),
            (scan(1, 1), Feature::PairedPhones.level()),
        ] {
            assert_eq!(service.extensions_level(), level);
            assert_eq!(Service::from_bytes(&service.to_bytes()), Some(service));
        }
    }
}
