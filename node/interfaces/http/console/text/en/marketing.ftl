console-page-tags = Tags and subscribers
console-consent-active = Subscribed
console-consent-by_customer = Withdrawn by the customer
console-consent-by_staff = Withdrawal recorded by staff
console-consent-confirmed = Confirmed by email
console-consent-none = No confirmed consent, so campaigns skip this customer. Only they can give it, by ticking the box at checkout and confirming from their ticket email.
console-consent-order = Open the order
console-consent-requested = Ticked with an order
console-consent-source = Source: the checkout at { $shop }. Language: { $language }.
console-consent-title = Marketing consent
console-consent-withdraw = Record a withdrawal
console-consent-withdraw-hint = Campaigns to all of this customer's addresses stop at once. You cannot undo this: only the customer can subscribe again.
console-consent-withdrawn = Withdrawn
console-tags-add = Add a tag
console-tags-add-hint = Choose a tag, or type a new one. Tags are part of an export of the customer's personal data.
console-tags-any = Any
console-tags-any_event = Any event
console-tags-buyers_of = Buyers of
console-tags-by_rule = Purchase
console-tags-by_staff = Staff
console-tags-campaign = Write a campaign
console-tags-delete = Delete tag
console-tags-delete-hint = All customers lose the tag “{ $name }”. A tag cannot be deleted while an unfinished campaign uses it.
console-tags-everybody = All customers
console-tags-everybody-hint = Subscribers have ticked the box at checkout and confirmed it by email. Campaigns reach only them. The box appears once you can send email and your profile has a name.
console-tags-export = Export subscribers
console-tags-filter-clear = Show all customers
console-tags-filter-none = Nobody matches this filter yet.
console-tags-gone = An event that was deleted or transferred
console-tags-new = New tag
console-tags-none = No tags
console-tags-none-hint = A tag selects the audience of a campaign. Give it to customers yourself, or by what they have bought.
console-tags-product = Product or section
console-tags-rename = Rename
console-tags-rule-add = Add a rule
console-tags-rule-hint = Everybody who has bought such a ticket, or buys one later, gets the tag. Refunded tickets do not count.
console-tags-rule-none = No rules. Add one to tag buyers automatically, or add the tag on a customer's page.
console-tags-rules = Rules of { $name }
console-tags-series = All dates of { $name }
console-tags-set_by = Source
console-tags-subscribers =
    { $count ->
        [one] { $count } subscriber
       *[other] { $count } subscribers
    }
console-tags-tag = Tag
console-tags-title = Tags
console-tags-type = Ticket type
