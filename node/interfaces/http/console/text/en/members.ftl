console-import-field-member_number = Member number
console-import-field-membership = Membership
console-import-field-onsale_card = Card number from an export
console-import-field-valid_from = First day
console-import-field-valid_until = Last day
console-import-members-about = Each row becomes a membership, free of charge. Importing again adds new members and updates the dates of the others.
console-import-members-added = New or changed members
console-import-members-count =
    { $count ->
        [one] { $count } member
       *[other] { $count } members
    }
console-import-members-done = Members get their benefits when they sign in to the shop with their email address.
console-import-members-example =
    Member number,Name,Email,Valid from,Valid until
    1001,Ada Byron,ada@example.org,2027-01-01,2027-12-31
console-import-members-title = Import members
console-members-actions = Actions
console-members-add_type = Tickets for { $name }
console-members-admits = Enters with the card
console-members-anonymous = No name
console-members-card = Membership card
console-members-cards = Memberships
console-members-choose = Sell to this member
console-members-create = Create membership
console-members-edit = Edit terms
console-members-edit-hint = Existing cards keep their dates.
console-members-end = End
console-members-end-hint = The card and its benefits stop at once. Tickets that were bought stay valid. To pay the fee back, refund the card's order instead.
console-members-entry = Free entry with the card
console-members-entry-all = All events
console-members-entry-hint = The card is scanned at the door, which must be online. It reserves no seat, and does not count towards the capacity.
console-members-entry-none = None
console-members-entry-some = Selected events
console-members-export = Export
console-members-extend = Change dates
console-members-extend-hint = Extend the membership without a payment. For a paid renewal, sell a new card to the same email address.
console-members-find = Find member
console-members-find-label = Scan the card, or enter its number, a name or an email address
console-members-import = Import
console-members-left = Member tickets available for this event: { $count }
console-members-limit = Member tickets per event
console-members-limit-hint = Set their prices and a presale in each event's prices, under Members.
console-members-months = Months
console-members-new = New membership
console-members-no_plans = No memberships yet
console-members-no_plans-hint = A membership gives member prices, a presale, or entry as a yearly card. Sell it, or import your members.
console-members-none = No members found
console-members-none-hint = Cards that you sell or import appear here.
console-members-not_on_sale = Not on sale
console-members-only = Only for members of
console-members-presale = Presale
console-members-presale-hint = Open the sale when the presale begins. Until the public sale opens, only member tickets and tickets behind a code are sold.
console-members-price = Price of the card
console-members-price-needed = Enter at least one price. It may be 0.
console-members-public = Public sale opens
console-members-public-hint = The shop shows this date. Leave it empty for no presale.
console-members-remove = Remove member
console-members-replace = Replace card
console-members-replace-hint = The old barcode and card number stop working. Print the new card from its order. The member also finds it under My tickets.
console-members-resume = Resume
console-members-resume-hint = The card is valid again until its last day.
console-members-reversed = The last day must not be before the first.
console-members-sales = Sales and prices
console-members-saved = The membership was updated.
console-members-search = Name, email address or number
console-members-sell = Sell a card
console-members-sell-doubles = This address has a card until { $date }. Another would be for the same period.
console-members-sell-hint = Enter the member's name and email address. They need the address to sign in to the shop and to renew.
console-members-sell-renews = This address has a card until { $date }. The sale renews it, and no days are lost.
console-members-sell_now = Sell it in the shop and at the counter
console-members-status-active = Active
console-members-status-all = All members
console-members-status-ended = Ended
console-members-status-expired = Expired
console-members-status-suspended = Payment disputed
console-members-status-upcoming = Not yet valid
console-members-summary-all = Free entry to all events
console-members-summary-entry =
    { $count ->
        [one] Free entry to { $count } event
       *[other] Free entry to { $count } events
    }
console-members-summary-limit =
    { $count ->
        [one] { $count } member ticket per event
       *[other] { $count } member tickets per event
    }
console-members-summary-months =
    { $count ->
        [one] { $count } month from purchase
       *[other] { $count } months from purchase
    }
console-members-term = Validity
console-members-term-fixed = For a fixed period
console-members-term-purchase = From the day of purchase
console-members-test = The cards of a membership in test mode work only for test events.
console-members-test_mode = Test mode: no real payments, and cards work only for test events
console-members-tickets = Member tickets
console-members-tickets-hint = Members get these after signing in to the shop, or when the counter looks them up.
console-members-tickets-more = These are ticket types, so you rename and remove them with the others.
console-members-valid = Valid
console-page-members = Members
console-terms-tab-members = Members
