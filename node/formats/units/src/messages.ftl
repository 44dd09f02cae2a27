### The English sentences of the API, for `message!`. The console's catalogue links to this file.
###
### Each is one line without selectors. A comment above it says which values are quoted or cut.
### `$english` stands for a sentence that is written elsewhere, and gets its ID from `tag`.

console-detail-ADDITION_ALONE = { $english }
console-detail-ANOTHER_CURRENCY = { $english }
console-detail-CHANNEL_QUOTA = { $english }
console-detail-CODE_UNCONFIRMED = { $english }
console-detail-CODE_USED_UP = { $english }
console-detail-DOCUMENT_IN_USE = { $english }
console-detail-DOCUMENT_NEEDED = { $english }
console-detail-DUPLICATE_SEAT = { $english }
console-detail-EMPTY_HOLD = { $english }
console-detail-ENTRY_ENDED = { $english }
console-detail-EVENT_CANCELLED = { $english }
console-detail-GIFT_CARD_SPENT = { $english }
console-detail-HOLD_CONFIRMED = { $english }
console-detail-HOLD_EXPIRED = { $english }
console-detail-HOLD_RELEASED = { $english }
console-detail-IMPORT_ABORTED = { $english }
console-detail-IMPORT_UNDER_WAY = { $english }
console-detail-LIMIT_PER_BUYER = { $english }
console-detail-MEMBER_LIMIT = { $english }
console-detail-NOT_ENOUGH_ADJACENT = { $english }
console-detail-NOT_FOR_GIFT_CARDS = { $english }
console-detail-NOT_ON_SALE = { $english }
console-detail-NOT_RETURNABLE = { $english }
console-detail-NOT_WHOLE = { $english }
console-detail-NO_PRICES = { $english }
console-detail-NO_SUCH_SEATS = { $english }
console-detail-ONLY_IN_TEST_MODE = { $english }
console-detail-ORDER_CANCELLED = { $english }
console-detail-ORDER_DISPUTED = { $english }
console-detail-ORDER_OF_ANOTHER_PARTNER = { $english }
console-detail-PARTNER_NOT_ADMITTED = { $english }
console-detail-PERIOD_INVALID = { $english }
console-detail-PHASE_FORBIDS = { $english }
console-detail-QUEUE_REQUIRED = { $english }
console-detail-REFUND_TOO_SMALL = { $english }
console-detail-ROOM_EXISTS = { $english }
console-detail-ROOM_PLAN_INVALID = { $english }
console-detail-RULES_INVALID = { $english }
console-detail-SEAT_NOT_BLOCKED = { $english }
console-detail-SEAT_NOT_FREE = { $english }
console-detail-SECTION_NOT_ON_SALE = { $english }
console-detail-TICKET_RETURNED = { $english }
console-detail-TICKET_TYPE_FOR_OTHERS = { $english }
console-detail-TICKET_TYPE_NOT_ON_SALE = { $english }
console-detail-TICKET_TYPE_NOT_SOLD_HERE = { $english }
console-detail-TICKET_USED = { $english }
console-detail-TOO_MANY_OF_TICKET_TYPE = { $english }
console-detail-TOO_MANY_SEATS = { $english }
console-detail-TOO_MUCH_TO_KEEP = { $english }
console-detail-UNKNOWN_CODE = { $english }
console-detail-UNKNOWN_ORDER = { $english }
console-detail-UNKNOWN_SEAT = { $english }
console-detail-UNKNOWN_SECTION = { $english }
console-detail-UNKNOWN_TICKET_TYPE = { $english }
console-detail-UNKNOWN_VISITOR = { $english }
console-detail-VISITORS_JOINED = { $english }
console-detail-accounts-key_foreign = Stripe does not find this account's payments with the new key, so they could not be refunded. Use a key of the same merchant, or connect the other merchant as a new account
console-detail-accounts-key_untested = the new key could not read this account's payments ({ $why }). Check the key and its permissions, and try again
console-detail-accounts-key_waits = the new key cannot be checked against this account's payments while event { $event } is unavailable. Try again when it is back
console-detail-accounts-merchant = this account has payments that another merchant could not refund. Keep its ID, and connect the other merchant as a new account
console-detail-accounts-v2_key = is required, because tickets that are refunded on the merchant platform would otherwise admit until the next day
console-detail-accounts-again = is required for a new account or API address
console-detail-accounts-fee = fee_percent: must be at least 0 and below 100, with at most two decimals
console-detail-accounts-platform = { $english }
console-detail-accounts-private = is not an unencrypted RSA private key of at least 2048 bits in PEM format
console-detail-accounts-public = is not an RSA public key or certificate in PEM format
console-detail-agents-channel = this partner shares its sales channel, so an allotment would limit others too. Leave the allotment unchanged, or ask an operator for a partner with its own channel
console-detail-agents-forbidden = an agent can only sell tickets, and see its own orders and statement. Ask the organiser
console-detail-agents-limit = there are too many agents or invitations. Reuse an agent, or withdraw the invitations to past events
console-detail-agents-name = the agent's name must contain a letter, and differ from those of the platform's partners. Choose another name, or assign events to the existing partner
console-detail-agents-organiser = an agent works for one organiser. Choose one, or first enter it in the event's settings
console-detail-agents-series = the partner is invited to the whole series. Withdraw that invitation, or set this date's allotment to 0
console-detail-api-key = the API key is not valid
console-detail-backup-behind = the storage works, but the latest changes have not reached it. Check that every node can write to the same location
console-detail-backup-changed = somebody else has just changed the backup. Reload and try again
console-detail-backup-credentials = the storage does not accept the access key. Check its ID and its secret, or create a new key
console-detail-backup-days = must be between 1 and 36500 days
console-detail-backup-denied = the access key lacks a permission. Allow it to get, put, list and delete objects in the bucket ({ $error })
console-detail-backup-directory = the directory cannot be used. Give it to the user that runs Onsale, on a file system with hard links. With the Debian package, it must be under /mnt, /media, /srv or /var/backups/onsale ({ $error })
console-detail-backup-emptied = the backup is no longer in its location, which was emptied or unmounted. Bring it back, or choose a new location
console-detail-backup-endpoint = must be a URL such as https://s3.example, without a username or a query
console-detail-backup-failed = the backup's storage cannot be used. Check its settings ({ $error })
console-detail-backup-from_file = the configuration file sets the backup. Change it there, or remove backup.to and restart the node
console-detail-backup-full = the backup's storage is full. Enlarge it, or keep fewer days
console-detail-backup-inside = the backup cannot be inside the data directory. Choose a directory on another disk
console-detail-backup-key = the location has a backup with a different encryption key. Choose an empty location
console-detail-backup-location = must be s3://BUCKET/PREFIX or a full path such as /mnt/backup/onsale
console-detail-backup-no_bucket = the bucket does not exist. Create it at your storage provider, or correct its name
console-detail-backup-none = no backup is set up. Set one up under Backup in the console
console-detail-backup-occupied = the location contains other data. Add a new name to it, such as /onsale
console-detail-backup-other = the location has the backup of another installation. Choose an empty location
console-detail-backup-private = the endpoint must be a public address that begins with https://. To use another, add it to backup.allow_private in the configuration file
console-detail-backup-region = the bucket is in another region. Enter the region and the endpoint that your storage provider shows
console-detail-backup-required = is required for a new endpoint or access key
console-detail-backup-sale_needs_backup = the first real sale needs a backup. An operator can set one up, or waive it, under Backup in the console
console-detail-backup-sale_needs_disk = the first real sale needs a backup that is not on the same disk as the data. An operator can move it, or waive it, under Backup in the console
console-detail-backup-sale_needs_file = the first real sale needs a saved recovery file. An operator can download it under Backup in the console
console-detail-backup-sale_needs_working = the first real sale needs a working backup, which is still starting or has failed. An operator can see why under Backup in the console
console-detail-backup-text = must be one line of at most 500 bytes
console-detail-backup-unreachable = the backup's storage cannot be reached. Check its address and the network ({ $error })
console-detail-badges-many = one file has at most { $max } badges. Print a range of orders at a time
console-detail-badges-none = there are no badges to print, because these orders have no valid tickets
console-detail-badges-question = question: the event has no question with this ID
console-detail-clock-differs = cannot confirm the clock of node { $node }: it shows { $shown }, but you gave { $given }. If your time is right, correct the node's system clock
console-detail-customer-email = email: must be an address such as ada@example.org
console-detail-customer-unavailable = cannot read all of the customers' data: an event is not responding, is frozen, or is still being read. Try again shortly
console-detail-customer-unknown = the customer does not exist, or was merged or erased. Search for them again
console-detail-duration-days = { $count } days
console-detail-duration-hours = { $count } h
console-detail-duration-minutes = { $count } min
console-detail-duration-seconds = { $count } s
console-detail-entry-add_on = the add-on "{ $name }" would open the main gate. Give it an entry rule of its own with `doors`, and list the other sections in theirs
console-detail-entry-add_on_covered = this rule has no `sections`, so the add-on "{ $name }" would open the main gate. List the other sections here, and give the add-on a rule with `doors`
console-detail-entry-add_on_doors = this rule has no `doors`, so the add-on "{ $name }" would open the main gate. Name the doors that it opens
console-detail-entry-copy = the entry rules would turn away valid tickets, or let add-ons open the main gate. Correct them before you copy the event: see Unsafe settings
console-detail-entry-doors = "{ $doors }" counts as one door, which no gate has. Write a list, like ["north", "south"]
console-detail-entry-pass = the pass "{ $name }" would be refused on its second day. Give it an entry rule of its own, for example with `times_a_day = 1`
console-detail-entry-period = an entry rule ends before it starts, so it admits nobody. Correct its `from` or `until`
console-detail-event-past = { $name } is in the past. Check the year. To record a past event, create it without a date, and then set that
console-detail-event-unpriced = the event has no prices, so the shop could sell nothing. Set them first
console-detail-event-holds = cannot delete the event: buyers are holding seats. Try again when their holds have ended
console-detail-first-link = this link has already been used or is more than 30 minutes old. Sign in with the key that was printed with it
console-detail-gate-blocked = the ticket is only for attending online, it is up for resale, its payment is disputed, or its group is incomplete
console-detail-gate-days = valid only on { $choices }
console-detail-gate-document = enter the attendee's ID document number
console-detail-gate-document-differs = the ID document does not match the ticket
console-detail-gate-document-none = no ID document is on file: send the attendee to the box office
console-detail-gate-door = go to { $choices }
console-detail-gate-early = entry begins in { $duration }
console-detail-gate-entered = entered at { $gate }, { $duration } ago
console-detail-gate-expired = the barcode has expired, or the phone's clock is wrong
console-detail-gate-forged = wrong performance, or the barcode is not genuine
console-detail-gate-inside = { $entered } and has not left
console-detail-gate-late = entry ended { $duration } ago
console-detail-gate-limit = the ticket has reached its scan limit, or is being changed. Scan it once more, then send the attendee to the box office
console-detail-gate-locked = too many failed attempts: try again in { $seconds } s
console-detail-gate-medium = no ticket is linked to this wristband or card
console-detail-gate-missing = ticket not found
console-detail-gate-number = not a valid ticket number: enter one like 1042-3-KQFMB
console-detail-gate-or = { $one } or { $other }
console-detail-gate-other = wrong performance: the ticket is for another event
console-detail-gate-pause = { $entered }; may enter again in { $duration }
console-detail-gate-reissued = the ticket was reissued: ask for the new barcode
console-detail-gate-letters = enter the number with its five letters, or find the ticket by name
console-detail-gate-renumbered = the ticket has a new number: enter it with its five letters
console-detail-gate-reset = the barcode belongs to an order that was lost in a restore, or deleted with the test data
console-detail-gate-rotating = only the rotating code is valid: ask for the mobile ticket
console-detail-gate-several = enter one of these ticket numbers: { $numbers }
console-detail-gate-today = { $entered }; no more entries today
console-detail-gate-typo = wrong performance, or a typing error: check the ticket's date and number
console-detail-gate-unknown = unknown ticket
console-detail-gate-reserved = this door is for an add-on; scan its own ticket, or use another door
console-detail-gate-way = this ticket type and section are not valid for entry
console-detail-import-ambiguous = "{ $text }" fits several places in the seating plan. Add the section
# $text is cut to 40 characters.
console-detail-import-amount = "{ $text }" is not an amount in { $currency }. Write it like { $example }
console-detail-import-areas = the event has several standing areas. Add the section
console-detail-import-balance = the balance is missing
console-detail-import-barcode_owner = the barcode was imported earlier with another order
# $date is cut to 40 characters.
console-detail-import-became_date = the spreadsheet has turned a value into the date { $date }. Format the column as text and enter it again
console-detail-import-cancelled = the performance { $date } is cancelled. Leave it out
# $text is cut to 40 characters.
console-detail-import-code = "{ $text }" { $why }
console-detail-import-corrected = an earlier import seems to have this person under another name or email address. Undo that import first. If they are two people, list both in this file
# $text is cut to 40 characters.
console-detail-import-count = "{ $text }" is not a whole number from 0 to { $count }
console-detail-import-currencies = the performances differ in currency or price step. Import them one at a time
# $text is cut to 40 characters.
console-detail-import-currency = the column "{ $heading }" has the currency "{ $text }", but the event sells in { $currency }. Convert the amount, or map this currency to skip
console-detail-import-damaged = the workbook is damaged ({ $cause }). Save it again, or save it as CSV
console-detail-import-date = "{ $text }" is not a date. Write it like 2027-02-13
console-detail-import-date_order = "{ $text }" can be read in two ways. Choose whether the day or the month comes first
console-detail-import-differs = this was imported earlier with other tickets or dates. Remove the row, and change the order here
console-detail-import-divided = Each row's total, less its fees, is divided evenly among its tickets.
# $text is cut to 40 characters.
console-detail-import-doubt = "{ $text }" in the column "{ $heading }" may change whether the row is valid, its value or its number of tickets. Map the column to a field, or leave it out
# $text is cut to 60 characters.
console-detail-import-email = "{ $text }" is not an email address. Correct it, or leave the cell empty
console-detail-import-empty = the file is empty
# $text is cut to 40 characters.
console-detail-import-encoding = The file was read as { $encoding }. If "{ $text }" looks wrong, save it as XLSX.
console-detail-import-expired = Expired vouchers are skipped. Rows: { $rows }
console-detail-import-foreign = Other currencies are skipped. Rows: { $rows }
console-detail-import-format = the file is { $format }. Save it as CSV or XLSX
# $text is cut to 40 characters.
console-detail-import-merged_amount = "{ $text }" is merged over several rows, so it could apply to each or to all together. Give each row its own value
# $text is cut to 40 characters.
console-detail-import-formula = the formula "{ $text }" has no usable result. Replace it with its value
console-detail-import-full = too few places are available for { $date }
console-detail-import-gift_card = this code is already a gift card, so it could be spent twice. Remove the row
console-detail-import-guess = "{ $text }" could be guessed. A code needs at least { $count } letters or digits
console-detail-import-identity = a standing ticket needs an order number or a barcode
console-detail-import-large = the file has more than { $limit }. Remove unneeded columns and sheets, or split it
# $headings is cut to 2000 characters.
console-detail-import-left_out = These columns are left out: { $headings }
console-detail-import-long = the value is longer than { $count } bytes. Shorten it
console-detail-import-many_places = one import can have { $count } tickets or seats over all performances. Split the file
console-detail-import-many_rows = the file has more than { $count } rows. Split it
console-detail-import-multiplied = The price counts for each ticket of a row. If it is the total, divide it first. Rows: { $rows }
console-detail-import-name = the name is missing
console-detail-import-need_balances = choose the column with the balances
console-detail-import-need_codes = choose the column with the codes
console-detail-import-need_names = choose the column with the names
console-detail-import-need_orders = choose the column with the order numbers, the barcodes or the seats
console-detail-import-need_performance = choose at least one performance
console-detail-import-need_seats = choose the column with the seats
console-detail-import-need_target = choose the discount or ticket type that the codes unlock
console-detail-import-no_admission = Products that are not tickets are skipped. Rows: { $rows }
console-detail-import-no_barcode = Tickets without a barcode need a new ticket or a name at the door. Rows: { $rows }
console-detail-import-no_performance = no performance starts on "{ $text }". Correct the date, or skip other dates
console-detail-import-no_prices = the event has no prices yet. Set them first
console-detail-import-no_rows = the file has no rows below its headings
console-detail-import-no_seat = the row names no seat
console-detail-import-no_status = the column "{ $heading }" is blank, although other rows have a status. Fill it in, or map blank cells to valid or skip
console-detail-import-no_target = no discount or ticket type needs a promo code. Add one under Prices first
console-detail-import-one_person = a barcode admits one person. Give each ticket its own row and barcode
console-detail-import-order_size = an order can have { $count } tickets. Give the others another order number
console-detail-import-other_dates = Other dates are skipped. Rows: { $rows }
console-detail-import-other_email = An order keeps only its first email address. Rows with another: { $rows }
console-detail-import-performances = several performances start on "{ $text }". Add the time
# $text is cut to 40 characters.
console-detail-import-phone = "{ $text }" is not a phone number. Correct it, or leave the cell empty
console-detail-import-quantity = the number of tickets is { $tickets }, but the number of seats is { $seats }
console-detail-import-quote = row { $row }: a quotation mark is never closed. Close or remove it
console-detail-import-reasons = the file has more than { $count } different reasons. Combine some
console-detail-import-remark = looks like a remark. Remove the row or, if it is a code, its spaces
console-detail-import-repeated = Repeated codes and rows without a code are skipped. Rows: { $rows }
console-detail-import-reserved = the reason "{ $text }" is reserved. Choose another
# $text is cut to 40 characters.
console-detail-import-rounded = the spreadsheet has rounded "{ $text }". Export the file again, with this column as text
console-detail-import-same_code = row { $row } has the same code
console-detail-import-same_guest = row { $row } has the same guest. Combine the rows, or add email addresses
console-detail-import-same_seat = row { $row } has the same seat
# $headings is cut to 2000 characters.
console-detail-import-saved_left_out = Your saved mapping leaves out these columns: { $headings }
console-detail-import-season = a season ticket needs 2 to { $count } performances of one series or season
console-detail-import-seat = the seating plan has no seat "{ $text }"
# $text is cut to 40 characters.
console-detail-import-section = the seating plan has no section "{ $text }"
# $sheet is cut to 40 characters.
console-detail-import-sheet_only = Only the sheet "{ $sheet }" is imported.
console-detail-import-short = Short codes are easier to guess, especially if they are numbered consecutively. Rows: { $rows }
console-detail-import-similar = Possible duplicates: an earlier import has the same name or email address, or the same barcode on another date. Rows: { $rows }
console-detail-import-skipped = Titles, totals and repeated headings are skipped. Rows: { $rows }
console-detail-import-spent = Spent and cancelled vouchers are skipped. Rows: { $rows }
console-detail-import-standing = standing places cannot be house seats
# $text is cut to 40 characters.
console-detail-import-status = the status "{ $text }" in the column "{ $heading }" does not say whether the row is valid. Map it to valid or skip
# $text is cut to 40 characters.
console-detail-import-step = "{ $text }" is not a multiple of the price step, { $step }
console-detail-import-still_valid = Some cancelled tickets were imported earlier, and stay valid until you cancel them here. Rows: { $rows }
console-detail-import-taken = { $seat } is already sold, held or blocked for { $date }. Release it, or choose another seat
# $text is cut to 40 characters.
console-detail-import-type = the event has no ticket type for "{ $text }" in the column "{ $heading }". Map it to one, or to skip if it admits nobody
console-detail-import-unavailable = nothing was changed, because another event of the organiser cannot be checked right now. Try again shortly
console-detail-import-unclear = The column "{ $heading }" is not imported. Check that it does not mark rows as invalid, or count tickets.
console-detail-import-undated = No column has the performance's date, so all rows are for this performance.
console-detail-import-undecodable = line { $line } is not valid { $encoding }. Save the file as UTF-8 or XLSX
console-detail-import-undo_member = the import cannot be undone, because one of its cards was used for "{ $event }". End the wrong memberships one by one
console-detail-import-undo_moved = the import cannot be undone, because one of its performances now belongs to another organiser. Cancel its orders one by one
console-detail-import-undo_spent = the import cannot be undone, because one of its vouchers has been used. Import only the missing vouchers instead
console-detail-import-undo_unknown = the event has no import with this ID. List its imports to find the ID
console-detail-import-undo_used = the import cannot be undone, because tickets for { $event } were checked in, passed on, exchanged, refunded or invoiced. Cancel wrong orders one by one instead. Used orders: { $orders }
console-detail-import-unit = the amounts in the column "{ $heading }" are not in { $currency }. Convert them, and change the heading or the title
console-detail-import-unknown_encoding = the encoding is unclear, perhaps { $encoding }. Save the file as UTF-8
console-detail-import-unlisted = People from earlier imports keep their tickets, even if this file omits or skips them. Their number: { $count }
console-detail-import-unpriced = Tickets without a price count as free, so a refund pays nothing for them. Rows: { $rows }
console-detail-import-unreadable = the value has an unreadable character. Correct it, and save the file as XLSX
console-detail-import-unusable_codes = Codes that are not valid, used up or for another discount are skipped. Rows: { $rows }
console-detail-import-void = Rows that are not valid, add-ons and rows with no tickets are skipped. Rows: { $rows }
console-detail-import-voucher_twice = the performance { $performance } already has this voucher, so it could be spent twice. Remove the row
console-detail-import-whole_row = Without a seat number, the whole row of seats is blocked. Rows: { $rows }
console-detail-import-wide = the row has too many columns. Put quotation marks around values that contain the separator
console-detail-input-bytes = must be { $count } bytes or fewer
console-detail-input-channel = rules.channels: channel { $channel } is listed twice
console-detail-input-control = must not contain control characters
console-detail-input-currency = currency: is required with a price, for example EUR
console-detail-input-empty = must not be empty
console-detail-input-floor = rules.channels.floor: { $floor } of channel { $channel } is more than its cap, { $cap }
console-detail-input-future = must be in the future
console-detail-input-hold = { $field }: { $seconds } s exceeds the maximum hold lifetime (rules.hold_lifetime_max_s is { $most })
# $tag is quoted.
console-detail-input-language = { $field }: { $tag } is not a valid language tag, such as en or zh-Hant
console-detail-input-long = must be 200 characters or fewer
# $name is quoted.
console-detail-input-name = name: must be { $name }, the name of event { $id }
console-detail-input-one = must be 1 or more
console-detail-input-range = must not be before from
console-detail-input-texts = the texts and links of an event must not exceed 16,000 bytes in total
# $url is quoted.
console-detail-input-url = media.url: { $url } is not a valid URL, such as https://example.org/poster.jpg
# $zone is quoted.
console-detail-input-zone = zone: { $zone } is not a valid time zone, such as Europe/Berlin
console-detail-line-fare = the fare from { $from } to { $to } must be an amount above zero, such as 12.50
console-detail-line-fraction = a fare for { $type } in { $class } would include a fraction of the smallest coin. Round the fares, or choose another percentage
console-detail-line-precise = fares this high cannot differ by such small amounts. Round them, for example to whole units
console-detail-line-seats = the numbered seats times the legs must not exceed { $max }. Use unnumbered places or fewer stops
console-detail-line-stops = a line needs 2 to { $max } stops, each with a short name of its own
console-detail-line-vehicles = a line needs 1 to { $max } vehicles, each with a short name of its own
console-detail-mapping-column = the mapping names column { $column }, but the table has { $width } columns. Correct the number
# $field is quoted.
console-detail-mapping-field = { $field } is not a field of this table. Use ignore, or one of: { $fields }
console-detail-mapping-invalid = the mapping is not valid: { $cause }
console-detail-members-early = the membership starts on { $date }
console-detail-members-ended = the membership has ended or was refunded
console-detail-members-expired = the membership expired on { $date }
console-detail-members-full = all places are taken, so the card cannot enter now
console-detail-members-inside = the card has already entered today, and no exit was scanned
# $text is cut to 40 characters.
console-detail-members-levels = the file lists several kinds of membership. Map "{ $text }" to "{ $plan }", or to skip
console-detail-members-no_benefit = the card is not valid, or has no member tickets left for this event. Look the member up again, or sell without the card
console-detail-members-no_email = Members without an email address cannot sign in to the shop. Rows: { $rows }
console-detail-members-no_entry = the membership does not include entry to this event: a ticket is needed
console-detail-members-no_plan = this event is not a membership plan. Choose one on the Members page
console-detail-members-online = membership cards can only be checked online
console-detail-members-period = enter dates like 2027-12-31. The last day must not be before the first
console-detail-members-redated = Existing members get the dates in the file. Rows: { $rows }
console-detail-members-replaced = the card was replaced: ask for the new one
console-detail-members-same = row { $row } has the same member or card. Remove one, or give each its own member number
console-detail-members-skipped = Former members and other kinds of membership are skipped. Rows: { $rows }
console-detail-members-undated = Members without a last day get the usual period of this membership. Rows: { $rows }
console-detail-money-early = resale profits are due when the event ends, at { $time }, because a refund would reverse them. Pay them then, or use `onsale ctl money mark-paid --early`
console-detail-money-most = amount: only { $amount } is { $what }. Enter that amount or less
console-detail-money-positive = must be greater than zero
console-detail-money-step = must be a multiple of the price list's step, { $step }
console-detail-move-blocked = blocked seats do not move (there are { $count }). Block seats in the saved hall, or after the move
console-detail-move-busy = a purchase across several events, or a refund, is being completed. Try again in a moment, or pause the sale first
console-detail-move-house_seats = the event has house seats ({ $count }), but every seat of the new hall would go on public sale. Block seats in the new hall, or confirm with `without_house_seats`
console-detail-move-dropped = rules or discounts name { $sections }, for which no new section is chosen. Choose one to keep them
console-detail-move-line = a trip cannot move to a hall. Change its vehicle on the Products page
console-detail-move-nothing = the event sells only passes, days, add-ons or time slots, which belong to no hall. Change its venue in Settings, and its capacities on the Products page
console-detail-move-promised = seats are kept for buyers under "{ $purpose }", and would not move. Complete those renewals or orders, or release the seats first
console-detail-move-reopened = sales are stopped in { $sections }, but all new sections go on sale. Stop them again after the move if you need to
console-detail-move-shut = no entry rule admits to { $sections }, so nobody is placed there. Move a current section there, or add an entry rule for all sections
console-detail-move-silent = the event sends no email, SMS or webhook, so you must tell its buyers yourself
console-detail-move-staying = these products keep their capacities: { $sections }. Change them on the Products page
console-detail-move-stuck = orders or holds without a suitable place: { $count }, such as { $ids }. Review the proposal again, and assign places or refund them
console-detail-move-unknown = { $name } is not a section or category of that hall. A preview lists the names
console-detail-online-copy = the link of an online event is not copied, so set one for each new date
console-detail-online-note = must have at most 500 characters, and no control characters
console-detail-online-url = must begin with https:// and have no spaces
console-detail-order-bytes = must be at most { $count } bytes
console-detail-order-card_no_address = nobody would receive the gift card's new code. Add an email address to the order first
console-detail-order-card_no_email = nobody would receive the gift card's new code, because no email is sent for these cards. Set up email first, or block the card and give a complimentary one
console-detail-order-email = must be an email address such as ada@example.org, but { $why }
console-detail-order-empty = give a name, an email address or a phone number
console-detail-order-gone = the ticket was cancelled, returned, exchanged or resold
console-detail-order-no_address = the order has no email address. Add one to its contact details
console-detail-order-no_email = this event sends no email. Print the tickets, or ask a manager to set up email
console-detail-order-no_ticket = the recipient would get no ticket, because this event sends no email or accepts only rotating codes
console-detail-order-transferred = all tickets were transferred or are offered for resale. To send one to its recipient again, reissue it
console-detail-pairing-code = this pairing code has expired, was already used or was revoked. Ask for a new one
console-detail-pairing-door = this phone is paired only for these doors: { $doors }
console-detail-pairing-doors = a phone has at most 20 doors. List none to allow every door
console-detail-pairing-events = choose 1 to 200 performances for the phone
console-detail-pairing-full = an organiser has at most 500 paired phones. Revoke some first
console-detail-payments-bic = a BIC has 8 or 11 letters and digits. Put a national bank code into bank_name
console-detail-payments-descriptor = a statement descriptor has at most 22 ASCII characters, at least one letter, and none of < > \ ' " *
console-detail-payments-grace = pay_within and grace can be at most 45 days together
console-detail-bank-amount = the amount must be positive, and at most { $rest }
console-detail-bank-decided = this booking is no longer open. Reload the list
console-detail-bank-not_held = the order has less money than this debit. Upload the statement with its credit, enter a smaller amount, or dismiss the debit
console-detail-bank-order = choose one of this organiser's orders that is paid by bank transfer, in an event that is not in test mode
console-detail-bank-qr_iban = { $iban } is a QR-IBAN, which does not accept the RF references that buyers get. Enter the ordinary IBAN of the same account
console-detail-bank-qr_iban_copy = cannot copy the event: its account { $iban } is a QR-IBAN, which does not accept the RF references that buyers get. Enter the ordinary IBAN of the same account in the bank transfer settings of the original event, and then copy it again
console-detail-destination-expires = this request changes where money, email or the backup goes, which a user or key that expires cannot do. Keep the current bank details, accounts, commissions and addresses, or ask a colleague whose access does not expire
console-detail-payments-iban = this is not a valid IBAN: its length or check digits are wrong. Compare it with your bank statement
console-detail-payments-most = amount: enter the amount that was paid, at most { $most }
console-detail-payments-name = banks accept names of at most 70 characters
console-detail-payments-reference = reference: a refund of { $amount } is already recorded under it. Do not pay that again. For a further refund, enter another reference
console-detail-payments-reminder = remind_before must be shorter than pay_within
console-detail-payments-statement = cannot read the statement: { $why }
console-detail-payments-twice = the provider has not refused this refund for good, so the buyer could be paid twice. Wait for it or retry it. If its dashboard shows no such refund, repeat with force
console-detail-payments-wait = { $key } must be more than zero and at most 45 days
console-detail-picture-damaged = the picture is damaged or incomplete. Export it again
console-detail-picture-format = the file is not a PNG, JPEG or WebP picture. Convert it to one of these formats
console-detail-plan-capacity = the capacity must be a whole number, at least 1
console-detail-plan-cell = a cell can have at most { $count } characters, and no control characters
console-detail-plan-changed = { $english }
# $text is quoted.
console-detail-plan-date = { $text } looks like a date: format the column as text, and enter the seats again
console-detail-plan-empty = the list has no seats
console-detail-plan-id = this ID is also in line { $line }: each seat needs its own
console-detail-plan-ids = { $count } seats shared their IDs, and were given unique ones
# $kind is quoted.
console-detail-plan-kind = { $kind } is not a kind of seat: use wheelchair, companion, restricted view or blocked
console-detail-plan-wheelchair_marks = this seat seems to be marked as a wheelchair place, but would be sold as an ordinary one (seats like it: { $count }). Say which they are: put "wheelchair_marks": "wheelchair" or "ordinary" in the plan, or run `onsale ctl plan convert --wheelchair-marks`. In the hall editor, make them wheelchair places, or rename their category
console-detail-plan-large = a hall can take 3 MiB when compressed, and its drawing 16 MiB before that. Use a smaller background picture
console-detail-plan-limit = a seat list can have at most { $sections } sections and { $seats } seats
console-detail-plan-positions = give x and y for all seats or for none
console-detail-plan-quota = { $english }
console-detail-plan-range = a range can have at most { $count } seats
console-detail-plan-rows = a line can have only one row: give each row its own line
console-detail-plan-seat = the seat is missing: enter a number, or a range such as 1-20
console-detail-plan-shared = a range of seats cannot have one position or ID: list each seat
console-detail-plan-standing = a standing area needs a section name of its own
console-detail-plan-twice = seat { $seat } of this row is also in line { $line }: remove one of them
console-detail-plan-unknown = the hall may have been deleted. Choose one from the list of halls
console-detail-plan-xy = x and y must be numbers between -1000000 and 1000000
# $name is quoted.
console-detail-products-ambiguous = several sections are called { $name }, or one has no name, so entry rules cannot tell them apart. Rename one first
# $name is quoted.
console-detail-products-capacity = the capacity of { $name } must be from 1 to { $count }
# $name is quoted.
console-detail-products-days = { $name } cannot admit once a day, because two of its periods fall on one day or entry never pauses overnight. Allow re-entry instead
# $name is quoted.
console-detail-products-fixed = this change to { $name } is not possible here. Change seats in the seating plan, and their prices in the price list
# $name is quoted.
console-detail-products-includes = the pass { $name } includes nothing. Choose at least one day
console-detail-products-midnight = this rule runs into the next day, so an entry after midnight uses up the next day's. Set `day_begins_at_hour` to an hour when entry is closed
# $name is quoted.
console-detail-products-missing = there is no product called { $name }. Add it first
console-detail-products-name = a product needs a name of at most { $count } characters, without square brackets
# $name is quoted.
# $other is quoted.
console-detail-products-needed = cannot remove { $name }, because { $other } depends on it. Change that product first
console-detail-products-none = the event has nothing to sell. Add at least one product
# $name is quoted.
console-detail-products-period = the entry times of { $name } are not valid. Enter a date and a time for each, with the end after the start
# $name is quoted.
console-detail-products-price = { $name } has no price. Enter one, or 0 if it is free
console-detail-products-repeat = entries count across all rules, so this rule refuses a ticket that has entered on another day. For one entry each day, use `times_a_day = 1` instead of `times`. For one entry on any one day, use both
# $name is quoted.
console-detail-products-rules = { $name } has entry rules that this form cannot change. Edit the entry rules instead
# $name is quoted.
console-detail-products-sold = the new entry terms of { $name } also apply to the tickets already sold. Buyers are emailed about new times, but not about other terms
# $name is quoted.
console-detail-products-twice = a product called { $name } exists already. Choose another name
console-detail-products-unknown = the product does not exist, or is listed twice. Load the products again
# $name is quoted.
console-detail-questions-choice = the answer to { $name } must be one of its choices
console-detail-questions-choices = a choice question needs a list of choices, and other questions take none
# $name is quoted.
console-detail-questions-date = the answer to { $name } must be a date like 1990-12-31
console-detail-questions-id = use only letters, digits, hyphens and underscores
console-detail-questions-long = use at most { $count } characters
# $name is quoted.
console-detail-questions-missing = { $name } needs an answer
console-detail-questions-place = the answer to { $name } has the wrong place: use 0 for a question about the order, and otherwise a ticket's position
# $name is quoted.
console-detail-questions-text = the answer to { $name } must be one line of at most { $count } characters
# $text is quoted.
console-detail-questions-twice = { $text } is listed twice
console-detail-questions-unknown = the event has no question with this ID. Load its questions again
# $name is quoted.
console-detail-questions-yes_no = the answer to { $name } must be yes or no
console-detail-queue-simulate = cannot simulate buyers yet: open the sale or its lobby first
console-detail-queue-needs_mail_server = High demand needs a mail server, because visitors sign in by email before they join. Set one up first.
console-detail-queue-unfair_without_mail = A waiting room needs a mail server. Without one, nobody can sign in, and scripts get most of the tickets. Set one up first.
console-detail-refund-changed = the amount has changed since it was quoted. Check the new amount and try again
console-detail-refund-exchange = the event policy allows no exchange of these tickets now. A manager can override it
console-detail-refund-many = at most { $most } tickets can move to another date at once. Select fewer
console-detail-refund-policy = the event policy allows no refund of these tickets now. A manager can override it
console-detail-refund-gift_card = a gift card cannot be exchanged, and only a manager can refund it, in full and while it is unused
console-detail-refund-repeated = this order has already got a refund of the same amount within the last 24 hours. If another one is meant, confirm it (`repeat`, `--repeat`)
console-detail-refund-season = one performance of a season ticket can be refunded or exchanged only with a manager's override
console-detail-refund-undone = the old tickets changed during the exchange, so it was undone. Open the order again
console-detail-refund-unsold = the other date could not sell the new tickets, so the exchange did not take place. Open the order again
console-detail-refund-unfinished = an exchange for these tickets is still being completed. Try again in a minute
console-detail-refund-used = a selected ticket is checked in. If that was a mistake, undo the scan first
console-detail-refund-void = only a whole, unchanged sale at the counter can be voided, within 30 minutes. Refund the tickets instead
console-detail-revision-blocks = the plan takes existing seats off sale: { $count }
console-detail-revision-blocks_sold = some seats that the plan blocks are sold, and their tickets stay valid: { $count }
console-detail-revision-capacity = a capacity must be from 1 to 10,000,000. To sell no more tickets, stop selling the product
console-detail-revision-conflicts = the change would take away sold or held places. Keep those places, exchange or refund the orders, or wait until the holds end. Orders and holds ({ $count }): { $orders }
console-detail-revision-empty = an event must keep at least one place. To stop selling, close the sale or cancel the event
console-detail-revision-hall = this date has moved to the hall { $hall }, but the plan is that of { $other }. Use a plan with the name of its hall, or move it again
console-detail-revision-labels = tickets that were already printed or emailed for relabelled seats stay valid, but show the old labels. Their buyers get them again by email
console-detail-revision-legs = { $section } must have the same seats as the other legs of its vehicle. Change the vehicle on the Products page
console-detail-revision-outdated = the seating plan has just been changed. Reload the page and try again
console-detail-revision-overfull = { $section } has { $taken } sold or held places, so its capacity cannot be lower. Choose a higher capacity, or refund orders first: { $orders }
console-detail-revision-renewals = the new plan lacks seats that are kept for season ticket renewals, such as { $seats }. Agree other seats with their holders, and unblock these first
console-detail-revision-rules = the new plan does not fit the event's rules. Check that the channels' minimum quotas fit its capacity, and that the sections of passes, add-ons and tables remain
console-detail-revision-standing = { $section } is not a standing section of this event. To add or remove seats, revise the seating plan
console-detail-revision-unpriced = these new categories need a price: { $categories }
console-detail-sale-cancelled = the event is cancelled
console-detail-season-deadline = the deadline for renewals must be in the future
# $name is quoted.
console-detail-season-no_holders = { $name } has no season tickets whose seats are available in the new season. Sell or import them first
console-detail-season-not_kept = seats that are offered for renewal may not be kept on this date. Check the season's renewals
console-detail-season-past = this date has started or is no longer on sale. Sell the season ticket from its next date
console-detail-season-plan = these seats differ in the seating plan of { $name }. Choose others, or take that date out of the season
# $name is quoted.
console-detail-season-renewing = the holders of { $name } can still renew. End those renewals first
console-detail-season-size = a season ticket needs 2 to { $max } dates that have not started. Change the dates of the season
console-detail-season-taken = another season is called { $name }. Choose a different name, or add this date to that season under Season tickets or with join_season
# $name is quoted.
console-detail-season-unknown = the organiser has no other season named { $name }. Test and real seasons cannot be mixed
console-detail-season-unpriced = save the season's prices before you offer renewals
console-detail-seats-few = not enough matching seats ({ $count } available): request fewer
console-detail-seats-gone = no matching seats are left
console-detail-seats-held = no matching seats are available; { $count } are held and may be released
console-detail-sections-passes = is required, because sold passes include this day. Set it to true (--keep-passes) to keep them valid for their other days, or to false (--refund-passes) to refund them in full
console-detail-sell-changed = the amount to pay has changed. Clear the cart and start again
console-detail-sell-free_gift_card = only staff who may refund can give a gift card away. Ask a manager
console-detail-sell-group = the counter sells group tickets only to at least { $needed } people together. Add tickets, or choose another ticket type
console-detail-sell-group_online = the counter cannot sell group tickets until the upgrade is finished. Choose another ticket type
console-detail-sell-outside = only the venue's own box office can sell house seats, issue complimentary tickets and make reservations. Sell available seats instead
console-detail-sell-several_cards = an order takes one voucher, or up to { $max } of the organiser's gift cards. Check the codes, or remove one
console-detail-sell-phone = phone: must be a phone number such as +44 7700 900123, but { $why }
console-detail-sell-until = the time for collection must be in the future, and no later than { $time }
console-detail-series-seat = the plan of this date has no seat { $seat }, or has several. Choose the seats on its own map
console-detail-setup-codes = the single-use codes of { $name } were not copied. Add new ones, or share them with all your events
console-detail-setup-hall = the new dates take place at { $venue }, like the date whose hall they copy
console-detail-setup-opening = the sales window would have begun already, so the copy stays off sale until you open it
console-detail-setup-queue = its waiting room will open it
console-detail-setup-imports = leaving test mode would delete imported tickets. Undo their import or reset the test data, and import them again afterwards
console-detail-setup-room = the waiting room was used in the test and has been removed. Enable it again if you need one
console-detail-setup-rooms = waiting rooms are not copied, so the new dates stay off sale until you enable one for each, or open them
console-detail-setup-slots = the copy would sell the same time slots again. Give the original a start, and the copy another one
console-detail-setup-test = the copy is not in test mode, so it will sell real tickets
console-detail-setup-unreached = the change is saved, but this performance is not responding. It will follow when it is back
console-detail-setup-weekdays = the time slots now fall on other weekdays. Check them against your closing days
console-detail-setup-window = its sales window will open it
console-detail-setup-zone = the event's time zone is { $zone }, so the start times do not follow daylight saving time
console-detail-setup-zone_needed = the event's time zone is { $zone }, so its dates would be an hour off after the clocks change. Set a named time zone first, such as Europe/London
# $name is quoted.
console-detail-shared-automatic = { $name } needs no promo code, so its limits cannot be shared. Give it a code first
# $name is quoted.
console-detail-shared-codes = { $name } has generated or imported promo codes. Stop sharing in an event that offers it, which then keeps them
# $name is quoted.
console-detail-shared-copy = the copy has the series' shared limits for { $name } as its own, and counts its uses separately
console-detail-shared-currency = the shared budget is in { $currency }, so the code gives no discount in this event
# $name is quoted.
console-detail-shared-dates = { $name } has single-use codes, so its limits now count over all dates
console-detail-shared-followed = the limits of { $name } are shared with other events, and have changed for all of them together
# $name is quoted.
console-detail-shared-left = the previous organiser's shared limits and codes for { $name } no longer apply to this event. Check its limits
console-detail-shared-lower = this event's price list has a lower limit, which still applies to it
console-detail-shared-many = at most { $most } generated and imported codes can be shared, not { $count }. Remove some first
# $name is quoted.
console-detail-shared-organiser = cannot change the organiser: used promo codes of { $name } would work again. Remove it from this event's price list, or end its sharing first
# $name is quoted.
console-detail-shared-overlap = another series already shares { $name }. Stop sharing it there, or use another name
console-detail-shared-stays = { $name } shares a lower limit with other events, which still applies. Change it under Shared promo codes
# $name is quoted.
console-detail-shared-upgrade = the single-use codes of { $name } work once on each date. Share them when the upgrade is finished
# $name is quoted.
console-detail-shared-used = used promo codes of { $name } would work again. Keep the sharing, or allow their reuse (`allow_reuse`, `--allow-reuse`)
console-detail-shared-waiting = event { $event } has not confirmed the latest change to its shared promo codes yet. Try again shortly
# $text is cut to 40 characters.
console-detail-slots-day = { $text } is not a valid date. Write it like 2027-03-02
# $name is quoted.
console-detail-slots-entry = { $name } admits by time slot, so an entry rule cannot name it. Change its opening hours instead
console-detail-slots-every = time slots must be 5 to 1,440 minutes apart, in at most { $rows } rows of opening hours
console-detail-slots-many = an event can have at most 65,535 time slots, including past and removed ones. Choose a shorter period or longer slots, or continue in a new event
# $name is quoted.
console-detail-slots-name = { $name } cannot name a weekday price. Choose another name of up to 100 characters without square brackets, which no other price category has
console-detail-slots-none = these opening hours have no time slot in the future. Check the dates and the weekdays
console-detail-slots-period = the last day must be on or after the first day, and at most ten years later
console-detail-slots-places = all time slots of an event can have at most 10,000,000 places together. Choose a shorter period or a lower capacity
console-detail-slots-seated = these time slots have numbered seats. Revise the seating plan to change them
console-detail-slots-times = write the first and the last entry like 09:30, with the last not before the first. Slots after midnight need a row for the next day
console-detail-slots-twice = a weekday cannot have two prices. Choose each day only once
console-detail-slots-weekdays = choose at least one weekday in each row, from Monday (1) to Sunday (7)
console-detail-smtp-expires = an account that expires cannot change the mail server. Ask a colleague whose account does not
console-detail-smtp-failed = cannot send the email: { $cause }. { $remedy }
# $host is quoted.
console-detail-smtp-host = { $host } is not a valid host name
console-detail-smtp-oauth-login = OAuth needs the mailbox as the username, and no password
console-detail-smtp-oauth-long = the client secret and the refresh token must each be one line of at most 4,096 bytes
console-detail-smtp-oauth-secret = the client secret or refresh token is required for a new server, mailbox or OAuth client
console-detail-smtp-plain = security: only an operator can allow a server without encryption. Choose STARTTLS or TLS
console-detail-smtp-remedy-account = Check that the sender's mailbox is not full, that the account is within its sending limit, and that it may use the sender address.
console-detail-smtp-remedy-busy = The server is busy, or limits this account. Try again in a few minutes.
console-detail-smtp-remedy-certificate = The server's certificate is not trusted. Use exactly the server name that your provider lists.
console-detail-smtp-remedy-connection = The server cannot be reached. Check its name, port and encryption.
console-detail-smtp-remedy-destination = Check the server and the destination's settings.
console-detail-smtp-remedy-encryption = The server does not use this encryption on this port. Try STARTTLS with 587, or SSL/TLS with 465.
console-detail-smtp-remedy-later = Check the recipient, or try again later.
console-detail-smtp-remedy-login = The server refused the login. Check the username and password, and that the mailbox may use SMTP. Some providers need OAuth or an app password.
console-detail-smtp-remedy-private = This server is on a private network. Use your email provider's public server, or ask the operator to allow this one.
console-detail-smtp-remedy-recipient = Check the recipient, and that this account and sender address may send to other domains.
console-detail-smtp-remedy-sender = The server refused the sender address. Use one that belongs to this account.
console-detail-smtp-remedy-settings = Open Settings, then Mail server, and enter your email provider's settings.
console-detail-smtp-remedy-sign_in = Ask the operator to add a shared mail server.
console-detail-smtp-remedy-slow = The server has not confirmed the email yet. Look for it in the inbox. Emails to buyers wait longer for the confirmation.
console-detail-smtp-remedy-token = Check the tenant or token URL and the client ID, and that the client secret and the refresh token have not expired.
console-detail-smtp-sender = sender: is not a valid email address, such as tickets@theatre.example
console-detail-smtp-sign_in = Buyers cannot sign in. A sign-in link opens their orders with other organisers too, so it is not sent through your own mail server.
console-detail-smtp-username = username: is required with a password
console-detail-statement-balance = Line { $line } gives the balance as { $stated }, but the bookings lead to { $sum }.
# $value is cut to 40 characters.
console-detail-statement-column = column { $column } has "{ $value }", which may change what the row means. Assign the column in the mapping, or ignore it
console-detail-statement-conflict = columns { $first } and { $second } cannot both be used in this way. Ignore one of them in the mapping
console-detail-statement-currency = The file names no currency, so its amounts are read as { $currency }.
console-detail-statement-missing = no column was recognised for: { $fields }. Assign the columns in the console, or with --map COLUMN=FIELD. They are { $columns }
console-detail-statement-other = These columns are only searched for payment references: { $columns }.
console-detail-statement-positive = positive amounts in column { $column } seem to be money that went out. Assign that column, or a direction column, in the mapping
# $value is cut to 40 characters.
console-detail-statement-sign = the amount is negative, but "{ $value }" in column { $column } means incoming. Change the mapping, so that the sign decides or is inverted
console-detail-statement-unknown = unknown format: it has no rows with a date, an amount and a text. Export it from the bank as camt.053, CSV or a workbook
console-detail-statement-unsigned = No amount has a sign or a direction, so all are read as money received.
# $value is cut to 40 characters.
console-detail-statement-value = column { $column } has "{ $value }", whose meaning is unknown. Give it one in the mapping: { $meanings }
console-detail-team-attempt = the provider's response belongs to another attempt. Try again
console-detail-team-client = the provider does not accept the client ID or secret. Check both
console-detail-team-code = this account has a second factor. Enter a code from the authenticator app, or a recovery code
console-detail-team-code-late = the sign-in has expired. Start it again
console-detail-team-code-locked = too many incorrect codes. Try again in { $minutes } min, or use a recovery code
console-detail-team-code-new = the code does not match this QR code. Enter the app's current code, and check the phone's clock
console-detail-team-code-sealed = cannot check the code, because this server lacks the master key. Use a recovery code, or ask an operator
console-detail-team-code-wrong = the code is incorrect or was already used. Wait for the app's next code, or use a recovery code
console-detail-team-confirm = this change needs a sign-in from the last ten minutes. Confirm your password, and try again
console-detail-team-current = the current password is incorrect
console-detail-team-discovery = the URL { $url } is not an OpenID Connect discovery document. Check the issuer URL
console-detail-team-email = email: is not a valid email address, because { $why }
console-detail-team-exists = the address { $email } is already in the team. Edit that member instead
console-detail-team-expired = your invitation or access has expired. Ask your manager to renew it
console-detail-team-factor-missing = your team requires two-factor authentication. Set it up in the console first
console-detail-team-factor-required = your team requires two-factor authentication, so you cannot turn it off. Set up another app instead
console-detail-team-factor-temporary = only somebody whose access has no end date can change this requirement
# $issuer is cut to 200 characters.
console-detail-team-issuer = the provider calls itself { $issuer }. Use that as the issuer URL
console-detail-team-length = the new password must have { $least } to { $most } characters
console-detail-team-link = this link has expired, was already used or has been replaced. Sign in, or ask for a new link
console-detail-team-often = too many sign-in attempts for this username. Try again in a minute
console-detail-team-outlive = until: must be no later than { $until }, when your own key expires
console-detail-team-link_host = a shared mail server sends this link only once an operator has set http.public_url
console-detail-team-past = the end of access must be in the future
# $url is cut to 200 characters.
console-detail-team-reach = cannot reach { $url }: { $why }
# $why is cut to 200 characters.
console-detail-team-refused = the provider refused the sign-in: { $why }
console-detail-team-self = you cannot end your own access or your permission to manage the team. Ask a colleague
# $url is cut to 200 characters.
console-detail-team-status = the URL { $url } answered with status { $status }. Check the issuer URL and the provider
console-detail-team-stranger = the address { $email } is not in the team, or its role cannot use this provider. Use your password, or ask for an invitation
console-detail-team-temporary = only somebody whose access has no end date can change single sign-on
console-detail-team-unknown = there is no such team member
console-detail-team-unverified = the provider sent no verified email address. Verify yours there, or have its administrator add the email claim. In Keycloak, they can turn on Email verified for you. authentik needs an email scope mapping that sets email_verified, and Microsoft Entra ID the optional claim xms_edov
# $name is quoted.
console-detail-terms-added = { $name } has generated or imported promo codes. Withdraw them first
console-detail-terms-amount = is not a valid amount: write it like 65 or 65.00
console-detail-terms-band = { $type } is not sold in { $band }
console-detail-terms-changed = a setting that you edited has changed since you read it. Review the saved value, and save again
console-detail-terms-closing = must be before the sale closes, { $time }. Open it earlier, or set a later sale_closes_at
# $code is quoted.
console-detail-terms-code = unknown promo code { $code }
# $text is quoted.
console-detail-terms-count = { $text } is not a whole number from { $least } to { $most }
console-detail-terms-currency = needs a currency: set the event's price list first
console-detail-terms-empty = an empty entry rule admits every ticket, whatever the other rules say: remove it
console-detail-terms-gap = no entry rule admits { $tickets } in { $places }, so they cannot be sold, and gates refuse any that were. Add them to an [[entry]] rule in the policy
# $kind is quoted.
console-detail-terms-gap-type = { $kind } tickets
# $id is quoted.
console-detail-terms-idle = the rule { $id } gives no discount: { $why }
console-detail-terms-idle-price = its `price` is not below the list price of its tickets
console-detail-terms-idle-type = a ticket type that it needs has no price
console-detail-terms-idle-zero = `off` is zero
# $key is quoted.
console-detail-terms-key = unknown key { $key }, expected one of: { $keys }
# $text is quoted.
console-detail-terms-long = { $text } is longer than { $count } bytes
console-detail-terms-many = too many entries: the limit is { $count }
console-detail-terms-most = an order can have at most { $count } tickets of type { $type }
console-detail-terms-others = { $type } is restricted to certain channels, members or promo codes
console-detail-terms-passed-rule = `until` has passed, so the rule can no longer be used
console-detail-terms-passed-type = `until` has passed, so the ticket type can no longer be used
# $name is quoted.
console-detail-terms-rule = duplicate rule ID { $name }
console-detail-terms-secret = this name is also a promo code, so orders and reports reveal the code. If it is secret, use another code
console-detail-terms-type_code = a promo code equals the ID of the ticket type { $id }, which partners and staff can see. Change the code, for example by adding random letters
console-detail-terms-skip-best = another rule gives a larger discount
console-detail-terms-skip-budget = its budget, uses or ticket allowance have run out
console-detail-terms-skip-count = too few tickets
console-detail-terms-skip-floor = it would not lower the price
console-detail-terms-skip-open = it needs another channel, member class or promo code
console-detail-terms-skip-section = no ticket is in one of its sections or time slots
console-detail-terms-skip-slot = the visit starts outside its slot, or has no start time
console-detail-terms-skip-time = it is not valid at this time
console-detail-terms-skip-total = the order is below its minimum total
console-detail-terms-skip-types = the order has too few tickets of the required types
console-detail-terms-locked_out = these times do not suit the event's date, so gates would refuse tickets that were sold for "{ $section }". Update `from` and `until`, or change the event's start first, which moves the entry rules. If you mean these rules, begin the policy with `entry_times_for = { $start }`
console-detail-terms-empty_policy = the policy is empty, and would remove the event's rules for entry, refunds and payment. To return to the defaults, use `onsale ctl policy set --reset`, or `?reset=true`
console-detail-terms-off_step = `floor` and the amounts of discounts must be multiples of `step`. Round them, or choose a smaller step
console-detail-terms-unpriced_sale = the event has no prices. Set them first. If partners set their own, use `onsale ctl events open --without-prices`, or add `?without_prices=true`
console-detail-terms-step = { $price } is not a multiple of `step`, which is { $step }
console-detail-terms-tiers = two refund tiers end at the same time
console-detail-terms-time = { $type } is not on sale at that time
# $code is quoted.
console-detail-terms-used = the promo code { $code } is used up
# $text is quoted.
console-detail-terms-value = { $text } { $why }
console-detail-terms-weekdays = the rule never applies: none of its `weekdays` falls between `from` and `until`
console-detail-till-changed = money went into or out of this till while you were counting. Check the count, and close it again
console-detail-till-closed = { $english }
console-detail-till-incomplete = an event is unavailable, so the expected cash may be wrong. Try again later, or allow an incomplete closing
console-detail-till-limit = { $english }
console-detail-till-name = { $english }
console-detail-till-paid = this is not the amount that is owed, perhaps because a colleague has paid it. Check the order before you hand over any money
console-detail-till-partner = the partner that sold this order has been asked to pay the refund. If it has agreed not to, set `instead_of_partner`
console-detail-till-short = the drawer does not hold that much cash. Check the amount, or first record the cash that was added
console-detail-till-unknown = the cash session does not exist, or belongs to other staff. Choose one from the list
console-detail-till-zero = amount: must not be zero
console-detail-upload-missing = no reachable node has an intact copy of this picture. Try again later, or upload the same file again
console-detail-upload-quorum = cannot store the picture on a majority of the nodes ({ $reason }). Try again, or ask an operator to check the nodes and their disks
console-detail-upload-quota = { $english }
console-detail-upload-used = { $english }
console-detail-weekday-friday = Friday
console-detail-weekday-monday = Monday
console-detail-weekday-saturday = Saturday
console-detail-weekday-sunday = Sunday
console-detail-weekday-thursday = Thursday
console-detail-weekday-tuesday = Tuesday
console-detail-weekday-wednesday = Wednesday
console-detail-referrals-code = this code cannot be part of a link. Use letters, digits, hyphens and underscores: up to 47 without accents, or 15 in other scripts
console-detail-referrals-commission = a commission needs both a partner and a percentage. Enter both, or neither
console-detail-mailing-placeholder = { $field }, line { $line }: { $name } is not a placeholder. Use one of { $known }, or double a brace to show it
console-detail-mailing-no_server = no mail server is set up, so nothing can be sent. Add one under Settings, then Mail server
console-detail-mailing-no_address = a campaign must show your postal address. Add it to your profile under Settings
console-detail-mailing-nobody = nobody would get this message. Choose other recipients, and check that the event sends emails
console-detail-mailing-time = send_at: must be a date and time within the next two years. Leave it empty to send now
console-detail-mailing-incomplete = each text needs a subject of one line and at most 200 characters, and a body
console-detail-mailing-long = the texts have more than { $max } bytes together. Shorten them
console-detail-mailing-finished = the message has already been sent or cancelled. Write a new one
console-detail-referrals-exists = a link with this code exists already. Edit that link, or choose another code
console-detail-tag-event = rules: the organiser has no such event or series. Choose another
console-detail-tag-limit = an organiser can have at most { $max } tags. Delete one first
console-detail-tag-name = name: a tag must have 1 to { $max } characters, and not only punctuation
console-detail-tag-rules = rules: a tag can have at most { $max } rules. Remove one first
console-detail-tag-taken = name: another tag has this name. Choose a different one
console-detail-tag-unknown = the organiser has no such tag. Choose one from the list of tags
console-detail-unsafe-partners = every API partner can take tickets on credit
console-detail-unsafe-partners_fix = admit only invited partners, and those with a key for the organiser
console-detail-unsafe-private_host = partners and organisers can make the nodes call this private host
console-detail-unsafe-private_host_fix = remove it from notifications.allow_private, and set allow_private in the destination or the backup that needs it
console-detail-unsafe-webhook = this webhook receives the orders of all partners
console-detail-unsafe-webhook_fix = set partner, organiser or all_partners in its destination
console-detail-unsafe-no_backup = there is no backup away from this server, so a lost disk loses all orders and tickets
console-detail-unsafe-no_backup_fix = choose a bucket or a network drive under Backup
console-detail-unsafe-plain_backup = the backup is not encrypted, so anybody who can read it can forge tickets
console-detail-unsafe-plain_backup_fix = remove backup.encrypt from the configuration file, and download the recovery file under Backup
console-detail-unsafe-recovery_file = no recovery file has the current keys, so they would be lost with this server
console-detail-unsafe-recovery_file_fix = download the recovery file under Backup, and keep it away from this server
console-detail-unsafe-draft = anybody who knows a draft's ID can buy once it is on sale
console-detail-unsafe-draft_fix = require its private link. Links that you have handed out stop working
console-detail-unsafe-end = an event without an end keeps selling for a day or more after its start
console-detail-unsafe-end_fix = end it three hours after its start
console-detail-unsafe-refunds = buyers who stay at home can still get a full refund after the start
console-detail-unsafe-refunds_fix = end refunds at the start, for new orders
console-detail-unsafe-room = a waiting room gives one person any number of places, so touts get most tickets
console-detail-unsafe-room_fix = add a slow lane for bots and for visitors who do not sign in, and limit each inbox
console-detail-unsafe-waitlist = the waiting list reserves nothing, so the fastest buyer gets a returned ticket
console-detail-unsafe-waitlist_fix = reserve returned tickets for the next party
console-detail-unsafe-groups = buyers can complete a group and then return their tickets, while the others keep the group price
console-detail-unsafe-groups_fix = allow no returns of group tickets in new orders
console-detail-unsafe-email = buyers are not sent their tickets by email
console-detail-unsafe-email_fix = also send email to buyers
console-detail-unsafe-cards = these cards enter an event whose places are all taken, so it can be overfull
console-detail-unsafe-cards_fix = admit a card only while a place is left
console-detail-unsafe-empty = the policy has an empty condition, such as doors = [], which allows everything
console-detail-unsafe-empty_fix = under Prices and rules › Advanced, fill it in, or remove it if you mean to allow everything
console-detail-unsafe-code = a promo code equals the ID of a ticket type, which partners and staff can see
console-detail-unsafe-code_fix = under Prices and rules, replace the code with one that cannot be guessed
console-detail-unsafe-entry = an entry rule turns away valid tickets, such as a pass on its second day, or an add-on opens the main gate
console-detail-unsafe-entry_fix = let each pass enter on all its days, and give each add-on its own door, under Products or Prices and rules › Entry
console-detail-unsafe-prices = the sale is open or scheduled without prices, so partners issue tickets for which Onsale records no money
console-detail-unsafe-prices_fix = set the prices under Prices and rules, unless partners set their own
console-detail-unsafe-opening = the sale is scheduled, but stays closed until it has prices
console-detail-unsafe-codes = a single-use promo code discounts an order of any size
console-detail-unsafe-codes_fix = let each such code cover one ticket, or the smallest group that its discount needs
console-detail-unsafe-gifts = a partner that reads a whole order gets the codes of the tickets that were given away, and may show them to the giver
console-detail-unsafe-gifts_fix = return those codes only to a call that names the ticket. Check first that partners deliver gifts that way
console-detail-unsafe-v2_key = a WeChat Pay account has no API v2 key, so tickets that are refunded on the merchant platform admit until the next day
console-detail-unsafe-v2_key_fix = enter the key under Payment accounts, or as `api_v2_key` in the configuration file
console-detail-unsafe-rate = partners have no rate limit, so one of them can overload a node for all
console-detail-unsafe-rate_fix = limit each partner, except the built-in shop, to 20,000 calls a second on each node
console-detail-unsafe-rate_key = remove partner.calls_per_s = 0 from each node's configuration
console-detail-unsafe-metrics = anybody who reaches the console's address can read all sales figures at /metrics
console-detail-unsafe-metrics_fix = require a key. Give Prometheus one first, or its scrape stops
console-detail-unsafe-numbers = a door that runs your own program admits a guessed ticket number, such as 1-1
console-detail-unsafe-numbers_fix = require the five letters from programs too. Have yours send `typed_number` or the barcode first
console-detail-unsafe-copy = the copy from before the migration has personal data that erasure and retention do not reach
console-detail-unsafe-copy_fix = delete this directory once you no longer want to go back to the earlier release
console-detail-unsafe-links = an organiser can make a shared mail server send invitations that lead to any site
console-detail-unsafe-links_fix = email such links only if http.public_url is set. Set it first, or invitations must be passed on by hand
console-detail-unsafe-host = the shop has the console's host name, so browsers send it the console's cookie
console-detail-unsafe-host_fix = give http.public_url a host name of its own
console-detail-unsafe-sessions = anybody who has a copy of a data directory can sign in as an operator
console-detail-unsafe-sessions_fix = sign sessions with the master key. Everybody signs in again, and open invitations must be sent again
console-detail-unsafe-factor = the password of a manager or an operator is enough to redirect money
console-detail-unsafe-factor_fix = make them set up a second factor before they continue
console-detail-unsafe-quota = a message or a campaign can use up a mail server's daily quota, so that tickets wait
console-detail-unsafe-quota_fix = assume 1,000 emails a day for each server that has no quota. Enter a higher one first, if its provider allows more
console-detail-unsafe-sign_on = anybody who can choose their address at this provider can sign in as a member
console-detail-unsafe-sign_on_fix = accept only addresses that it marks as verified. In Microsoft Entra ID, add the optional claim xms_edov first
console-detail-unsafe-plaintext = TLS is off, so keys and sales cross the network as plain text
console-detail-unsafe-plaintext_fix = run `onsale certs init`, and set tls.directory on each node
console-detail-unsafe-key = this box-office key reads the barcodes and buyers of other partners' orders
console-detail-unsafe-key_fix = limit it to its partner's orders. Invite your own box office's staff to the team first
