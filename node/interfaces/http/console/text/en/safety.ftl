console-page-safety = Unsafe settings
console-safety-fix = Fix
console-safety-fix_all = Fix all { $count }
console-safety-none = No setting is unsafe
console-safety-none-hint = New events and keys start with safe settings.
console-safety-server = This installation
console-safety-subject = Applies to
console-safety-subtitle = These settings can lose money or disclose something. They date from an earlier version, or somebody chose them.
