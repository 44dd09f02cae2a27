console-checklist-cancelled = The event is cancelled and cannot go on sale.
console-checklist-description = Description and picture
console-checklist-description-done = The event's page has a description.
console-checklist-description-edit = Edit description
console-checklist-description-missing = Tell buyers what they will see.
console-checklist-description-set = Add a description
console-checklist-done = Done
console-checklist-email = Email
console-checklist-email-done = Buyers get their tickets by email.
console-checklist-email-edit = Edit mail server
console-checklist-email-missing = Without a mail server, buyers get no tickets by email.
console-checklist-email-off = Email is turned off by “notifications” in the event's policy.
console-checklist-email-policy = Open the policy
console-checklist-email-set = Set up email
console-checklist-legal = Legal texts
console-checklist-legal-address = postal address
console-checklist-legal-done = The shop shows your details, terms and privacy notice.
console-checklist-legal-edit = Edit legal texts
console-checklist-legal-email = contact email
console-checklist-legal-missing = The shop does not show your { $parts } yet.
console-checklist-legal-privacy = privacy notice
console-checklist-legal-set = Add legal texts
console-checklist-legal-terms = terms of sale
console-checklist-missing = To do
console-checklist-optional = Optional
console-checklist-payments = Online payments
console-checklist-payments-done = Buyers pay through { $providers }.
console-checklist-payments-free = All tickets are free, so you need no payment provider.
console-checklist-payments-missing = No payment provider is connected for this currency, so paid tickets sell only at the box office.
console-checklist-payments-test = Test payments work. Real ones need a payment provider.
console-checklist-prices = Prices
console-checklist-prices-bands = Tickets in { $bands } have no price and cannot be sold.
console-checklist-prices-done = Every price band has a price.
console-checklist-prices-edit = Edit prices
console-checklist-prices-missing = Add ticket prices, and any tax, fees and promo codes.
console-checklist-prices-set = Set prices
console-checklist-progress = { $done } of { $all } done
console-checklist-real = Real tickets
console-checklist-real-done = Test mode is off.
console-checklist-real-missing = Test mode is still on, so tickets are not real.
console-checklist-safe = Backup
console-checklist-safe-ask = The first real sale needs a backup. Ask the operator to set one up.
console-checklist-safe-missing = The first real sale needs a backup and a saved recovery file.
console-checklist-refunds = Refund rule
console-checklist-refunds-done = Buyers see the rule before they pay.
console-checklist-refunds-edit = Edit refund rule
console-checklist-refunds-missing = Without a rule, buyers can return unused tickets for a full refund.
console-checklist-refunds-set = Add a refund rule
console-checklist-series =
    { $count ->
        [1] For the remaining performance.
       *[other] For all { $count } performances.
    }
console-checklist-some =
    { $count ->
        [one] { $text } This affects { $count } date.
       *[other] { $text } This affects { $count } dates.
    }
console-checklist-title = Before you go on sale
console-dates-count = Number of performances
console-dates-every = Repeat
console-dates-every-day = Daily
console-dates-every-month = Monthly
console-dates-every-once = Once
console-dates-every-week = Weekly
console-dates-interval-day = Interval in days
console-dates-interval-month = Interval in months
console-dates-interval-week = Interval in weeks
console-dates-many = You can create up to { $count } performances at once. Choose an earlier last day, and add the rest afterwards.
console-dates-matinee = Add matinees
console-dates-matinee-days = Matinee days
console-dates-matinee-time = Matinee time
console-dates-needs-end = Enter the number of performances or the last day.
console-dates-needs-matinee = Matinees need a time and at least one day.
console-dates-needs-start = Enter the first date and time.
console-dates-none = This gives no new performance. Check the dates and days.
console-dates-restore = Restore removed dates
console-dates-skip = Leave out { $date }
console-dates-start = Date and time
console-dates-total =
    { $count ->
        [one] { $count } performance
       *[other] { $count } performances
    }
console-dates-until = Or last day
console-dates-weekdays = On these days
console-describe-all = Your changes apply to all performances, except where one has its own value.
console-describe-picture = Cover picture
console-describe-picture-hint = A landscape picture works best.
console-describe-reset = { $field }: also replace it on dates that have their own ({ $count })
console-launch-anyway = Go on sale anyway
console-launch-branding = Add your logo and colour
console-launch-hint-open = Share this link with your audience.
console-launch-hint-over = No more tickets can be sold.
console-launch-hint-ready = This publishes the event in the shop and lets sales start.
console-launch-hint-scheduled = Buyers can already see the event in the shop.
console-launch-hint-test = Try the shop as a buyer would. When you are happy, leave test mode.
console-launch-incomplete = Some steps are not done yet
console-launch-later = Schedule the sale for later
console-launch-local = The shop has no public address yet, so its links work only on the computer that runs Onsale.
console-launch-more = Also useful
console-launch-no_shop = The shop is turned off on this server.
console-launch-only = Only this date
console-launch-open = Tickets are on sale
console-launch-opens = Sales open automatically on { $time }.
console-launch-over = Sales have ended
console-launch-preview = Preview in the shop
console-launch-publish =
    { $count ->
        [1] Publish
       *[other] Publish { $count } dates
    }
console-launch-ready = Go on sale
console-launch-scheduled = The sale is scheduled
console-launch-sell =
    { $count ->
        [1] Put on sale
       *[other] Put { $count } dates on sale
    }
console-launch-shop = Open the shop
console-launch-team = Invite your colleagues
console-launch-test =
    { $count ->
        [1] Start test sales
       *[other] Start test sales for { $count } dates
    }
console-launch-unpriced = Set prices first. Tickets cannot be sold without them.
console-new-capacity = Capacity
console-new-capacity-hint = For several areas with different prices, draw a hall with standing areas.
console-new-create =
    { $count ->
        [1] Create event
       *[other] Create { $count } performances
    }
console-new-hall = Hall
console-new-hall-needed = Reserved seats need a hall. Choose or draw one, or switch to standing.
console-new-hall-none = You have no hall yet
console-new-hall-none-hint = Draw or import it once, and reuse it for every event. What you have entered here is kept.
console-new-hall-option = { $name } (capacity { $count })
console-new-kind-cinema = Cinema
console-new-kind-comedy = Comedy
console-new-kind-concert = Concert
console-new-kind-dance = Dance
console-new-kind-family = Family
console-new-kind-musical = Musical
console-new-kind-opera = Opera
console-new-kind-other = No category
console-new-kind-sport = Sport
console-new-kind-talk = Talk
console-new-kind-theatre = Theatre
console-new-mode = Mode
console-new-mode-real = Sell real tickets
console-new-mode-real-hint = Every order counts. You cannot switch to test mode later.
console-new-mode-test = Try it in test mode first
console-new-mode-test-hint = Buy test tickets without paying. They are deleted when you switch to real tickets.
console-new-hours = Duration in hours
console-new-hours-hint = By default, sales stop when the event ends.
console-new-next = Prices come next. Nothing goes on sale yet.
console-new-organiser-hint = The name of your theatre or company. Its staff see only its events.
console-new-seating = Seating
console-new-seating-hall = Reserved seats
console-new-seating-hall-hint = Buyers choose from a seat map.
console-new-seating-standing = Standing or unreserved
console-new-seating-standing-hint = Only the capacity is limited.
console-new-standing-area = General admission
console-new-subtitle = One night or a whole run.
console-new-what = What's on
console-new-when = When
console-new-where = Where
console-page-checklist = Checklist
console-profile-accessibility = Accessibility statement
console-profile-accessibility-hint = Optional. For example: step-free access and hearing loops.
console-profile-address = Postal address
console-profile-color = Colour
console-profile-country = Country
console-profile-country-automatic = As in the address or the VAT number
console-profile-country-hint = Your legal duties to buyers follow from it.
console-profile-email = Contact email
console-profile-fallback = One language is enough. Buyers get it if theirs is missing.
console-profile-footer = Footer
console-profile-footer-hint = Ends every email to buyers.
console-profile-legal-hint = Plain text. The shop links to these pages.
console-profile-logo = Logo
console-profile-logo-hint = PNG, JPEG, WebP or SVG. It should look good on white.
console-profile-logo-remove = Remove logo
console-profile-look = Name, logo and colour
console-profile-look-hint = For the shop and this console. Emails and tickets show the name and logo.
console-profile-message = Message with the tickets
console-profile-message-hint = For example, when the doors open or where to park.
console-profile-name = Display name
console-profile-phone = Phone
console-profile-privacy = Privacy notice
console-profile-privacy-hint = Who is responsible for buyers' data, what you use it for, and how long you keep it.
console-profile-sample = Example
console-profile-sample-text = Thank you for your order.
console-profile-sample-title = Your tickets
console-profile-seller = Seller's details
console-profile-seller-hint = Shown in the shop and in emails. Buyers' replies go to the contact email.
console-profile-terms = Terms of sale
console-profile-terms-hint = For example: admission, latecomers, and changes to the programme.
console-profile-vat_number = VAT number
console-profile-website = Website
console-profile-words = Your words in emails
console-series-add = Add dates
console-series-dates = Dates
console-series-edit = Edit series
console-series-finish = Finish these dates
console-series-fixed = Sales open at the same time as for that performance
console-series-move-hint = Otherwise, buyers are notified of a new venue or address, and offered a refund.
console-series-notes = Please note
console-series-occupancy = Occupancy
console-series-open = Dates on sale
console-series-original = Copy the settings of
console-series-original-hint = New dates get its hall, prices, rules, house seats and mode.
console-series-overrides = Differs from the series: { $fields }
console-series-own = Changes here apply only to this date. To change all dates, edit the series.
console-series-publish = Publish
console-series-remaining = Still working. Dates remaining: { $count }
console-series-report = Report
console-series-reset = Use series details
console-series-reset-hint = This date will follow the series again in these details.
console-series-select = Select { $date }
console-series-selected = { $count } selected
console-series-show = Go to series
console-series-sold = Tickets sold
console-series-unfinished = Some dates are not fully set up, because their creation was interrupted.
console-series-unpriced = No prices yet
console-series-unpublish = Unpublish
console-series-unselected = Actions apply to all dates, unless you select some.
console-settings-branding = Branding
console-settings-continue = Continue
console-settings-legal = Legal texts
console-settings-mail = Mail server
console-settings-shared = Shared by all organisers
console-settings-unnamed = Events without an organiser
console-settings-who = Who sells the tickets?
console-smtp-client_id = Client ID
console-smtp-client_secret = Client secret
console-smtp-hint = Your email provider lists these settings. All your events use them at once.
console-smtp-host = Server name
console-smtp-method = Log in with
console-smtp-method-google = Google (OAuth)
console-smtp-method-google-hint = Create an OAuth client in Google Cloud. With it, get a refresh token for https://mail.google.com/ in Google's OAuth Playground. The username is the mailbox's address.
console-smtp-method-microsoft = Microsoft 365 (OAuth)
console-smtp-method-microsoft-hint = Ask your Microsoft 365 administrator for an app registration with the permission SMTP.SendAsApp and access to the mailbox. The username is the mailbox's address.
console-smtp-method-oauth = Another provider (OAuth)
console-smtp-method-oauth-hint = Enter a client secret, a refresh token or both, as your provider requires.
console-smtp-method-password = A password
console-smtp-method-password-hint = Choose OAuth for a mailbox at Microsoft 365 or Google.
console-smtp-none = No email is being sent. Add a mail server so that buyers get their tickets.
console-smtp-own = Tickets and invitations are sent through { $host }.
console-smtp-password = Password
console-smtp-password-hint = Stored encrypted and never shown again.
console-smtp-password-kept = Leave blank to keep the saved one.
console-smtp-port = Port
console-smtp-refresh_token = Refresh token
console-smtp-remove = Remove server
console-smtp-remove-hint = Emails then go through the operator's server, if there is one. Otherwise, buyers get none until you add a server again.
console-smtp-save = Test and save
console-smtp-saved = Saved. A test email is on its way to { $to }.
console-smtp-saved-unconfirmed = Saved, but the server has not confirmed the test email yet. Check that it arrives at { $to }.
console-smtp-scope = Scope
console-smtp-security = Encryption
console-smtp-security-none = None (local server)
console-smtp-security-starttls = STARTTLS
console-smtp-security-tls = SSL/TLS
console-smtp-sender = Sender address
console-smtp-sender-hint = An address that this account may send from, such as tickets@theatre.example.
console-smtp-per_day = Daily quota
console-smtp-per_day-hint = How many emails your provider accepts in a day, or 0 for any number. Messages and campaigns leave a fifth for tickets. If empty, a new server gets the quota of Google or Microsoft, or else 1,000.
console-smtp-shared = Email already works through a server that the operator has set up. Add your own to send from your address.
console-smtp-sign_in_off = Your buyers cannot sign in. A sign-in link opens their orders with other organisers too, so it is not sent through your own server. Ask the operator to add a shared mail server.
console-smtp-tenant = Directory (tenant) ID
console-smtp-title = Outgoing mail (SMTP)
console-smtp-to = Send a test email to
console-smtp-to-hint = The settings are not saved if the server refuses this email.
console-smtp-token_url = Token URL
console-smtp-username = Username
console-start-draw = Draw a hall
console-start-draw-hint = Start from a template, or import a seating plan.
console-start-event = New event
console-start-event-hint = One night or a whole run, seated or standing.
console-testMode-confirm = Delete test data and leave
console-testMode-deleted = All orders, baskets, vouchers and check-ins are deleted, including imported orders and guest lists. Payments through a provider are refunded. A waiting room that has been used is removed.
console-testMode-final = This cannot be undone. Discard all test tickets, printed or emailed. Real tickets will reuse their numbers, so typing one at the door would check in a real buyer's ticket.
console-testMode-kept = Prices, rules, promo codes and house seats are kept. Sales stop until you start them again or their scheduled time comes.
console-testMode-leave = Leave test mode
console-testMode-tickets =
    { $count ->
        [one] { $count } test ticket will stop working.
       *[other] { $count } test tickets will stop working.
    }
