console-settings-pictures = Pictures
console-pictures-none = No pictures yet
console-pictures-none-hint = Your logo and the pictures of your events appear here.
console-pictures-quota = { $used } of { $quota } MiB used
console-pictures-hint = Replaced pictures are deleted automatically. To delete one that is in use, first remove it from its events or from your branding.
console-pictures-picture = Picture
console-pictures-pixels = Pixels
console-pictures-size = Size
console-pictures-use = Status
console-pictures-used = In use
console-pictures-unused = Unused
console-pictures-freed = Unused, kept until { $time }
console-pictures-more = Show more
console-pictures-delete = Delete { $name }
console-pictures-delete-all =
    { $count ->
        [one] Delete { $count } unused picture
       *[other] Delete { $count } unused pictures
    }
console-pictures-delete-hint = This cannot be undone. Links from other websites stop working.
