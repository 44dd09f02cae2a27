### Emails to staff, the platform's problems, and the results of rehearsals.

email-invitation-title = Your invitation to the team
email-invitation-text = You have been invited to join { $team } in its ticketing system. Open the link below to set up your account.
email-invitation-button = Accept the invitation
email-invitation-more = The link works once, for up to 7 days. If you did not expect this invitation, you can ignore it.

email-password_changed-title = Your password was changed
email-password_changed-text = The password of your account with { $team } was changed. If you did not expect this, reset your password and contact your manager at once.

email-second_factor_set-title = Two-factor authentication was set up
email-second_factor_set-text = An authenticator app was set up for your account with { $team }. Earlier apps and recovery codes no longer work. If you did not expect this, reset your password and contact your manager at once.

email-second_factor_removed-title = Two-factor authentication was turned off
email-second_factor_removed-text = You or an operator turned off two-factor authentication for your account with { $team }. If you did not expect this, reset your password and contact your manager at once.

email-second_factor_locked-title = Incorrect codes were entered for your account
email-second_factor_locked-text = Somebody passed the first step of signing in to your account with { $team }, and then entered five incorrect codes. If you did not expect this, reset your password and contact your manager at once.

email-recovery_code_used-title = A recovery code was used
email-recovery_code_used-text = One of the recovery codes of your account with { $team } was used, and will not work again. If you did not expect this, reset your password and contact your manager at once.

email-password_reset-title = Reset your password
email-password_reset-text = Open the link below to choose a new password for your account with { $team }.
email-password_reset-button = Choose a new password
email-password_reset-more = The link works once, for one hour. If you did not ask for it, ignore this email: your password stays the same.

email-destination-title = Please check a change to { $what }
email-destination-text = The user or API key { $person } changed { $what }. { $values }
email-destination-more = If you expected this, you need not do anything. Otherwise, remove that user or key in the console at once, and restore the old values.
email-destination-button = Open the audit log
email-destination-event = the payments or emails of { $name }
email-destination-payment_account = the payment account { $name } of { $organiser }
email-destination-mail_server = the mail server of { $organiser }
email-destination-reply_address = the reply address of { $organiser }
email-destination-backup = the backup
email-destination-platform = the platform
email-destination-added = { $name }: set to “{ $new }”.
email-destination-removed = { $name }: “{ $old }” was removed.
email-destination-replaced = { $name }: from “{ $old }” to “{ $new }”.
email-destination-hidden = { $name }: changed.
email-destination-recovery_file = the recovery file

email-recovery_download-title = The recovery file was downloaded
email-recovery_download-text = The user or API key { $person } downloaded { $what }. It opens all data in the backup, including buyers' details and the credentials of payment accounts and mail servers.
email-recovery_download-more = If you expected this, you need not do anything. Otherwise, remove that user or key in the console at once. The file cannot be revoked, so move the backup to a new location, block access to the old one, rotate the master key, and replace those credentials.
email-recovery_download-button = Open the audit log

email-destination_value-endpoint = Endpoint
email-destination_value-region = Region
email-destination_value-access_key_id = Access key ID
email-destination_value-secret_access_key = Secret access key
email-destination_value-virtual_hosted = Bucket in the host name
email-destination_value-keep_days = Days to keep
email-destination_value-recovery_file = Recovery file
email-destination_value-iban = IBAN
email-destination_value-account_holder = Account holder
email-destination_value-bic = BIC
email-destination_value-bank_name = Bank
email-destination_value-partner_shares = Partners' shares
email-destination_value-referral_code = Referral code
email-destination_value-supplier_sections = Supplier's sections
email-destination_value-notifications = Notifications
email-destination_value-payment_accounts = Payment accounts
email-destination_value-organiser = Organiser
email-destination_value-reply_address = Reply address
email-destination_value-provider = Provider
email-destination_value-is_active = Takes payments
email-destination_value-public_url = Public URL
email-destination_value-server = Server
email-destination_value-username = Username
email-destination_value-sender = Sender
email-destination_value-password = Password
email-destination_value-location = Location

email-test-title = Test message
email-test-text = This is a test message from Onsale. Delivery to this address works.

email-problem-title = Onsale problem: { $title }
email-problem-text = { $cause }
email-problem-more = What to do: { $remedy }
email-problem-button = Open the console
email-problem-node = node { $ids }
email-problem-nodes = nodes { $ids }

email-problem_reminder-title = Onsale problem continues: { $title }
email-problem_reminder-text = { $cause }
email-problem_reminder-more = What to do: { $remedy } This reminder is sent daily until the problem is resolved.
email-problem_reminder-button = Open the console

email-problem_resolved-title = Onsale problem resolved: { $title }
email-problem_resolved-text = Onsale no longer detects this problem. The console shows whether any others remain.
email-problem_resolved-button = Open the console

email-problem_disk_full-title = A disk is full
email-problem_disk_full-cause = Sales and other changes cannot be recorded on { $nodes }. Existing orders are safe.
email-problem_disk_full-remedy = Enlarge the disk, or delete other programs' files. Never delete anything in the directories `log` and `snapshots`. Sales resume automatically.

email-problem_master_key-title = The master key does not match
email-problem_master_key-cause = The key on { $nodes } is missing or cannot decrypt buyers' details and stored passwords, so the shop, payments and emails can fail.
email-problem_master_key-remedy = Run `onsale ctl master-key show` to see which key is needed, and put your copy of it in the file that `privacy.master_key` names. Do not create a new key.

email-problem_node_down-title = A node is unreachable
email-problem_node_down-cause = Requests from { $nodes } to { $subjects } are failing. An event stops selling if half or more of the nodes that store it are unreachable.
email-problem_node_down-remedy = Check that Onsale is running there with its own data directory, and that no firewall blocks its peer port. If the server is lost, replace the node.

email-problem_sales_stopped-title = Sales have stopped
email-problem_sales_stopped-cause = These groups have stopped: { $subjects }. Too few of their nodes can be reached from { $nodes }. Their events cannot be sold. Events in other groups are not affected.
email-problem_sales_stopped-remedy = Bring the unreachable nodes back, and sales resume by themselves. The console's Home page lists the stopped events.
email-problem_clock_provisional-title = The time needs to be confirmed
email-problem_clock_provisional-cause = The clock on { $nodes } has jumped by { $subjects }, or the server was off for that long. What is over by the new time is not sold, but on-sale times and prices still follow the old time.
email-problem_clock_provisional-remedy = If the server's time is wrong, correct it and turn on time synchronisation (NTP). If it is right, confirm it in the console or with `onsale ctl clock confirm`.

email-problem_transactions_stuck-title = Work between events is stuck
email-problem_transactions_stuck-cause = An exchange, season ticket, import or shared change on { $nodes } has been waiting for over five minutes. Its seats stay reserved until it ends.
email-problem_transactions_stuck-remedy = Run `onsale ctl transactions list` to see which event it waits for. The work continues by itself once that event is available.

email-problem_recovery_waiting-title = Sales are closed after a restore or a takeover
email-problem_recovery_waiting-cause = The recovery cannot continue by itself. Nobody can buy a ticket or be admitted until it does.
email-problem_recovery_waiting-remedy = Run `onsale ctl recovery show`, which says what it waits for.
email-problem_recovery_decisions-title = A recovery has left decisions to you
email-problem_recovery_decisions-cause = After a restore or a takeover, some changes or payments have no single right answer. Some events may be paused.
email-problem_recovery_decisions-remedy = Read the report under Backup in the console or with `onsale ctl recovery show`, deal with each decision, and acknowledge it.
email-problem_discrepancies-title = Events disagree about an order
email-problem_discrepancies-cause = After a loss of data, some work between events on { $nodes } could not be completed. A buyer may have too many tickets, or too few.
email-problem_discrepancies-remedy = Run `onsale ctl transactions list`, correct the orders that it names, and then dismiss each discrepancy.

email-problem_event_clock_ahead-title = An event's time is ahead
email-problem_event_clock_ahead-cause = A wrong clock has moved the time of these events ahead: { $subjects }. Their sales open and close too early.
email-problem_event_clock_ahead-remedy = Restore the backup to a point before the clock was wrong. A small difference ends by itself, by about 14 minutes a day.

email-problem_fenced-title = Another server has replaced this one
email-problem_fenced-cause = The backup says that a restore or a takeover has replaced { $nodes }. Sales and check-in have stopped there for good, so that no seat is sold twice.
email-problem_fenced-remedy = Send buyers, partners and doors to the new server. Keep this server's data until you are sure that the new one has every order.
email-problem_lease_expired-title = Sales are waiting for the backup or the standby site
email-problem_lease_expired-cause = Neither the backup store nor the standby site can be reached from { $nodes }. The standby site may have taken over, so sales and check-in have stopped.
email-problem_lease_expired-remedy = Restore the connection to either of them. Sales then continue by themselves, unless the standby site has taken over.
email-problem_clock_wrong-title = A clock is wrong
email-problem_clock_wrong-cause = The clock on { $nodes } disagrees with the rest of the cluster. Sales continue with the cluster's time.
email-problem_clock_wrong-remedy = Correct that server's clock, and turn on time synchronisation (NTP). No restart is needed.

email-problem_certificate_failing-title = An HTTPS certificate cannot be obtained
email-problem_certificate_failing-cause = The certificate for { $subjects } could not be issued or renewed. Browsers refuse a site that has no valid certificate.
email-problem_certificate_failing-remedy = Check that the name points to this server, and that port 80 is open. Then run `onsale setup` on the server, which tries again and shows the reason.

email-problem_certificate_expiring-title = A certificate expires soon
email-problem_certificate_expiring-cause = On { $nodes }, these certificates expire within two weeks or have expired: { $subjects }. Without its TLS certificates a node is cut off, and without Apple's it signs no passes.
email-problem_certificate_expiring-remedy = Renew TLS certificates with `onsale certs node`, and copy the files to the node, which reloads them. Renew Apple's in your developer account, and restart the node.

email-problem_shop_cannot_sell-title = The shop cannot sell
email-problem_shop_cannot_sell-cause = Buyers cannot reserve tickets in the shop on { $nodes }: { $subjects }.
email-problem_shop_cannot_sell-remedy = Fix any problem with a disk, node, clock or master key first. If you revoked the shop's API key, restart Onsale to replace it. The node's log has the exact error.
email-problem_shop_cannot_sell-starting = the shop is still starting
email-problem_shop_cannot_sell-cannot_start = the shop cannot start
email-problem_shop_cannot_sell-api_key = its API key is refused
email-problem_shop_cannot_sell-clock = its clock disagrees with the cluster
email-problem_shop_cannot_sell-no_leader = too few nodes are reachable
email-problem_shop_cannot_sell-unreachable = it cannot reach the cluster
email-problem_shop_cannot_sell-disk_full = a disk is full
email-problem_shop_cannot_sell-other = its test request fails

email-problem_test_account-title = An event on sale has only test accounts
email-problem_test_account-cause = Test money buys no real ticket, so buyers cannot pay online for these events: { $subjects }.
email-problem_test_account-remedy = Enter live credentials under Payment accounts in the console. To practise, use an event in test mode.

email-problem_payments_failing-title = Payments are failing
email-problem_payments_failing-cause = Buyers may be unable to pay, because requests from { $nodes } fail for these payment accounts: { $subjects }.
email-problem_payments_failing-remedy = Check the provider's status page, and test the account under Payment accounts in the console. Replace its key if it has expired, then try a purchase.

email-problem_payments_unconfirmed-title = Payments cannot be confirmed
email-problem_payments_unconfirmed-cause = Buyers may have paid without getting tickets, because { $nodes } cannot read their payments at these accounts: { $subjects }.
email-problem_payments_unconfirmed-remedy = Test the account under Payment accounts in the console, and correct what the test names. Each buyer then gets their tickets, or a refund if the places are gone.

email-problem_payment_webhooks-title = A payment provider's webhooks cannot be processed
email-problem_payment_webhooks-cause = Payments, refunds or disputes may be missing, because { $nodes } could not process genuine webhooks of these accounts: { $subjects }.
email-problem_payment_webhooks-remedy = Test the account under Payment accounts in the console, and correct what the test names. Then resend the failed webhooks from the provider's dashboard. This problem ends two hours after the last failure.

email-problem_refunds_failing-title = Refunds are failing
email-problem_refunds_failing-cause = Buyers are waiting for their money, because refunds fail at these accounts: { $subjects }.
email-problem_refunds_failing-remedy = Remove the obstacle at the provider. A refund that is listed with its event's ID has stopped: open that event's Payments page, and retry it or record how you repaid the buyer.

email-problem_money_unmatched-title = A payment matches no order
email-problem_money_unmatched-cause = A provider has taken money that bought no tickets, because its amount, currency or order does not match. The events are: { $subjects }.
email-problem_money_unmatched-remedy = Onsale refunds it by itself, by default after a day. To refund it now, open the event's Payments page. If the event no longer exists, refund the payment yourself: find it with onsale ctl payments list.

email-problem_provider_differences-title = A payment provider's records differ from Onsale's
email-problem_provider_differences-cause = The comparison with the providers has found money that Onsale cannot settle by itself. The accounts are: { $subjects }.
email-problem_provider_differences-remedy = Open Payment accounts in the console. Each difference says what to do. Dismiss it when it is settled.

email-problem_provider_unread-title = A payment account cannot be compared with its provider
email-problem_provider_unread-cause = Payments, refunds and disputes whose webhooks were lost stay unnoticed at these accounts: { $subjects }.
email-problem_provider_unread-remedy = Test the account under Payment accounts, and give its key the missing permission. Onsale tries again every hour, and then catches up.

email-problem_webhook_disabled-title = A webhook is disabled
email-problem_webhook_disabled-cause = These destinations get no messages, because their receiver answered HTTP 410: { $subjects }.
email-problem_webhook_disabled-remedy = Repair the receiver, and run `onsale ctl breakers close post:NAME` with the destination's name. Waiting messages are then sent in order.

email-problem_email_failing-title = Emails are not being sent
email-problem_email_failing-cause = Buyers are not getting their tickets by email, because delivery from { $nodes } fails at these mail servers: { $subjects }.
email-problem_email_failing-remedy = Send a test email under Settings in the console to see the error, and correct the server or its password. Waiting emails are then sent automatically.

email-problem_sign_in_off-title = Buyers cannot sign in
email-problem_sign_in_off-cause = The buyers of { $subjects } get no sign-in links, which they need for My tickets, their personal data and high-demand queues. Such a link opens their orders with every organiser, so it is not sent through an organiser's own mail server. Tickets are still emailed.
email-problem_sign_in_off-remedy = The operator must add a shared mail server, which belongs to no organiser, under Settings in the console.

email-problem_backup_behind-title = The backup is failing
email-problem_backup_behind-cause = The latest changes have not reached the backup, so a restore would lose them.
email-problem_backup_behind-remedy = Check that the backup's storage is reachable, has space and accepts the credentials. For the exact error, open Backup in the console, or search the log on { $nodes } for `the backup failed`.

email-problem_disk_low-title = A disk is nearly full
email-problem_disk_low-cause = Less than 10% of the disk is free on { $nodes }. A node with a full disk cannot sell.
email-problem_disk_low-remedy = Enlarge the disk, or delete other programs' files. Never delete anything in the directories `log` and `snapshots`.

email-problem_no_backup-title = There is no backup
email-problem_no_backup-cause = No backup is set up on { $nodes }, so lost orders and tickets could not be restored.
email-problem_no_backup-remedy = Open Backup in the console, and choose an S3 bucket or a directory on another disk.

email-problem_no_recovery_file-title = The recovery file has not been downloaded
email-problem_no_recovery_file-cause = No recovery file has the backup's current location and keys, so a lost server could not be restored.
email-problem_no_recovery_file-remedy = Download the recovery file under Backup in the console, and keep it in a safe place away from the server.
email-problem_plain_backup-title = The backup is not encrypted
email-problem_plain_backup-cause = Anybody who can read the backup can forge tickets. It stays unencrypted until you have saved its key.
email-problem_plain_backup-remedy = Download the recovery file under Backup in the console, and keep it away from the server. The backup is then encrypted where it is.

email-problem_backup_untested-title = The backup is untested
email-problem_backup_untested-cause = No restore drill has succeeded for two days, so the backup may be unusable.
email-problem_backup_untested-remedy = Run `onsale backup-drill --config FILE` with the node's configuration, and fix what it reports. Schedule it to run every night.

email-problem_rehearsal_failed-title = The rehearsal of an on-sale failed
email-problem_rehearsal_failed-cause = Buyers of these events may be unable to pay or to get their tickets: { $subjects }.
email-problem_rehearsal_failed-remedy = Open the rehearsal in the event's checklist, or run `onsale ctl rehearse EVENT`. Apply the remedies, and rehearse again.

email-rehearsal_test-title = Test message: the rehearsal for { $title }
email-rehearsal_test-text = Onsale is rehearsing the sale of { $title }, as it does on request and in the hour before a scheduled on-sale. This message shows that email delivery works. The other results are in the event's checklist.

email-rehearsal_failed-title = The rehearsal for { $title } failed
email-rehearsal_failed-text = The sale opens within an hour. These steps failed: { $steps }. If none of its payment accounts works by then, it is paused until you resume it. Otherwise it opens unless you postpone it.
email-rehearsal_failed-button = See the causes and remedies

email-rehearsal_step-event = The event's prices and dates
email-rehearsal_step-payment_methods = Ways to pay
email-rehearsal_step-nodes = The servers' health
email-rehearsal_step-shop = The shop's address
email-rehearsal_step-shop_https = HTTPS for the shop
email-rehearsal_step-clock = Agreement of the servers' clocks
email-rehearsal_step-selling = The shop's connection to the sale
email-rehearsal_step-event_page = The event's page, scripts and styles
email-rehearsal_step-forms = Buyers' forms
email-rehearsal_step-cookies = Buyers' cookies
email-rehearsal_step-client_address = Buyers' IP addresses at the shop
email-rehearsal_step-private_pages = Caching of personal pages
email-rehearsal_step-live_pages = Caching of the queue and the seat map
email-rehearsal_step-console = The console's address
email-rehearsal_step-console_https = HTTPS for the console
email-rehearsal_step-console_pages = The console and the door page
email-rehearsal_step-console_requests = Staff's sessions and changes
email-rehearsal_step-console_address = Buyers' IP addresses at the console's host
email-rehearsal_step-metrics = Privacy of the metrics
email-rehearsal_step-uploads = Uploads of 2 MiB
email-rehearsal_step-streams = Live updates
email-rehearsal_step-email = Acceptance of a test email
email-rehearsal_step-sign_in = Buyers' sign-in
email-rehearsal_step-spf = The sender's SPF record
email-rehearsal_step-dkim = The sender's DKIM key
email-rehearsal_step-dmarc = The sender's DMARC record
email-rehearsal_step-backup = The backup
email-rehearsal_step-credentials = Credentials
email-rehearsal_step-sale = Permissions for sales
email-rehearsal_step-refund = Permissions for refunds
email-rehearsal_step-dispute = Permissions for disputes
email-rehearsal_step-statement = Permissions for statements
email-rehearsal_step-mode = Live mode
email-rehearsal_step-payee = The payee
email-rehearsal_step-webhook = The webhook's registration
email-rehearsal_step-currency = The event's currency
email-rehearsal_step-webhook_secret = The webhook's signature
email-rehearsal_step-webhook_path = The webhook's path to Onsale
email-rehearsal_step-payment_pages = The payment and return pages

email-rehearsal_cause-reported = { $value }
email-rehearsal_cause-private = The cause is in the platform's settings, which only its operator can see.
email-rehearsal_cause-not_run = This step depends on one that did not pass, or ran out of time.
email-rehearsal_cause-no_prices = The event has no prices.
email-rehearsal_cause-unpriced = These price bands have no price, and cannot be sold: { $value }.
email-rehearsal_cause-over = The event or its sales window has ended.
email-rehearsal_cause-draft = The sale is scheduled, but the event is not published.
email-rehearsal_cause-warnings = The checklist warns: { $value }.
email-rehearsal_cause-test_mode = The event is in test mode, so its tickets are not real.
email-rehearsal_cause-account_missing = The event uses the payment account { $value }, which is missing, disabled or cannot be decrypted.
email-rehearsal_cause-no_payment = No payment account takes real money in the event's currency.
email-rehearsal_cause-no_shop = This node knows no shop.
email-rehearsal_cause-no_console = The console has no public URL, so links in emails to staff may not open.
email-rehearsal_cause-master_key = This node does not have the cluster's master key.
email-rehearsal_cause-placeholder = { $url } has a name that is reserved for examples and tests. It was not contacted.
email-rehearsal_cause-local = { $url } opens only on the server itself.
email-rehearsal_cause-not_public = The account's public URL, { $url }, is not a public HTTPS address. It was not contacted.
email-rehearsal_cause-dns = No usable address was found for { $url }: { $value }.
email-rehearsal_cause-unreachable = The connection to { $url } failed: { $value }.
email-rehearsal_cause-timeout = { $url } did not respond within six seconds.
email-rehearsal_cause-certificate = The certificate of { $url } is not trusted: { $value }.
email-rehearsal_cause-handshake = The TLS handshake with { $url } failed: { $value }.
email-rehearsal_cause-expiring = The certificate of { $url } expires in { $value } h.
email-rehearsal_cause-plain_http = { $url } is not encrypted.
email-rehearsal_cause-no_upgrade = { $url } does not lead to HTTPS.
email-rehearsal_cause-redirect = { $url } redirects to { $value }. Forms and webhooks do not survive a redirect.
email-rehearsal_cause-blocked = { $url } was refused with status { $value }.
email-rehearsal_cause-too_large = { $url } was refused because of the request's size.
email-rehearsal_cause-rate_limited = { $url } hit a rate limit after a few requests.
email-rehearsal_cause-upstream = { $url } returned status { $value }.
email-rehearsal_cause-misrouted = { $url } returned status { $value }, but not the expected response from Onsale.
email-rehearsal_cause-other_cluster = { $url } reaches another installation of Onsale, or an instance with other secrets.
email-rehearsal_cause-other_origin = The shop at { $url } takes { $value } for its address.
email-rehearsal_cause-clock = The clock at { $url } differs from this node's by { $value } seconds.
email-rehearsal_cause-clock_unconfirmed = This node's clock has jumped, or disagrees with the other nodes.
email-rehearsal_cause-cannot_sell = The shop reports that it cannot sell: { $value }
email-rehearsal_cause-event_unknown = The shop does not find the event at { $url }.
email-rehearsal_cause-content_type = { $url } arrives as { $value }, which browsers refuse.
email-rehearsal_cause-policy = A proxy adds a Content-Security-Policy to { $url }, which can block scripts or the way to the payment page: { $value }
email-rehearsal_cause-camera = A Permissions-Policy header forbids the camera at { $url }.
email-rehearsal_cause-body = The request's body was lost or changed at { $url }.
email-rehearsal_cause-header = The header { $value } was lost or changed at { $url }.
email-rehearsal_cause-query = The query string is dropped or ignored at { $url }.
email-rehearsal_cause-cookies = A cookie from { $url } was lost or changed.
email-rehearsal_cause-address_lost = At { $url }, Onsale sees a proxy's address instead of the buyer's. Rate limits and WeChat Pay need the buyer's.
email-rehearsal_cause-untrusted_proxy = The shop ignores X-Forwarded-For from { $value }, so all buyers share one rate limit.
email-rehearsal_cause-address_unknown = At { $url }, this node's request seemed to come from { $value }.
email-rehearsal_cause-address_forged = A buyer can claim any address with a header, and so avoid the rate limits.
email-rehearsal_cause-node_is_proxy = The shop trusts this node as a proxy, so the node cannot test whether buyers can claim another address.
email-rehearsal_cause-cache_header = A proxy or CDN has changed the Cache-Control header of { $url } to “{ $value }”, so browsers show old pages.
email-rehearsal_cause-private_cached = A cache stores personal pages under { $url }, so one person can get another's.
email-rehearsal_cause-live_cached = A cache keeps live pages under { $url } for longer than they allow, so the queue and the seat map freeze.
email-rehearsal_cause-buffered = A proxy buffers or compresses the event streams of { $url }, which holds live updates back.
email-rehearsal_cause-metrics = { $url } shows the metrics, with everyone's sales, without a key.
email-rehearsal_cause-no_mail_server = No mail server is set up, so buyers get no tickets by email.
email-rehearsal_cause-email_off = The event's policy turns email off.
email-rehearsal_cause-no_recipient = There was no address to send a test email to.
email-rehearsal_cause-no_spf = { $value } has no SPF record. Gmail and Outlook reject a bulk sender without one.
email-rehearsal_cause-no_dkim = There is no DKIM key at { $value }. Gmail and Outlook reject a bulk sender without one.
email-rehearsal_cause-no_dmarc = There is no DMARC record at { $value }. From 5,000 emails a day, Gmail and Outlook reject a sender without one.
email-rehearsal_cause-several_records = { $value } has several such records, so receivers use none of them.
email-rehearsal_cause-invalid_dkim = The DKIM key at { $value } is incomplete, damaged or too short.
email-rehearsal_cause-invalid_record = This record has no valid policy, or lets anybody send for your domain: { $value }
email-rehearsal_cause-spf_lookups = The SPF record needs more than ten DNS lookups, so receivers treat it as an error.
email-rehearsal_cause-dkim_selector = No DKIM key was found under a common selector.
email-rehearsal_cause-no_dns_answer = A DNS lookup failed: { $value }
email-rehearsal_cause-sender_unknown = Emails go to a webhook or a directory, so Onsale does not know their sender.
email-rehearsal_cause-sender_reserved = The sender's domain, { $value }, is local or reserved for examples and tests. It was not looked up.
email-rehearsal_cause-local_relay = The mail server runs on this machine, so { $value } was not looked up.
email-rehearsal_cause-test_copy = This is a test copy, which has no backup.
email-rehearsal_cause-no_backup = No backup is set up.
email-rehearsal_cause-no_recovery_file = The backup's current recovery file has not been downloaded. A lost server cannot be restored without it.
email-rehearsal_cause-backup = The backup does not work: { $value }
email-rehearsal_cause-currency = This account cannot charge the event's prices in { $value }.
email-rehearsal_cause-trial_payment = An unpaid trial payment failed: { $value }
email-rehearsal_cause-webhook_rejected = A webhook arrived, but was rejected.
email-rehearsal_cause-no_webhook = No webhook about the trial payment reached this node within eight seconds.
email-rehearsal_cause-no_webhook_yet = This provider sends webhooks only for real payments, and none has reached this node.

email-rehearsal_remedy-reported = { $remedy }
email-rehearsal_remedy-private = Ask the operator to open this event's rehearsal.
email-rehearsal_remedy-not_run = Fix the other steps, and rehearse again.
email-rehearsal_remedy-no_prices = Set them in the checklist.
email-rehearsal_remedy-unpriced = Give them a price, unless this is intended.
email-rehearsal_remedy-over = Correct the dates.
email-rehearsal_remedy-draft = Publish it in the checklist before the sale opens, unless only people with its link should find it.
email-rehearsal_remedy-warnings = Correct the event's policy.
email-rehearsal_remedy-test_mode = Leave test mode in the checklist, and rehearse again.
email-rehearsal_remedy-account_missing = Enable the account or enter its keys again, or choose other accounts in the checklist.
email-rehearsal_remedy-no_payment = Connect a live account under Payment accounts, or allow bank transfers.
email-rehearsal_remedy-no_shop = Set `shop.public_url`, unless only partners sell.
email-rehearsal_remedy-no_console = Set `http.public_url`.
email-rehearsal_remedy-master_key = Give all nodes the same `privacy.master_key` file.
email-rehearsal_remedy-placeholder = Replace it with your own domain.
email-rehearsal_remedy-local = Before you sell, set the public URL to your domain, with HTTPS.
email-rehearsal_remedy-not_public = Enter the console's address (`http.public_url`) in the payment account.
email-rehearsal_remedy-dns = Check the spelling and the DNS records.
email-rehearsal_remedy-unreachable = Check the URL and its port, the DNS records, the firewall, and that the proxy runs.
email-rehearsal_remedy-timeout = Check the firewall, the proxy's upstream address and the server's load.
email-rehearsal_remedy-certificate = Install a current certificate for this name from a public CA, with its full chain.
email-rehearsal_remedy-handshake = Serve TLS 1.2 or later on this port, and require no client certificate.
email-rehearsal_remedy-expiring = With the built-in HTTPS, run `onsale setup` to see why it was not renewed. Behind a proxy, renew it and reload the proxy.
email-rehearsal_remedy-plain_http = Set up HTTPS, and begin the public URL with https://.
email-rehearsal_remedy-no_upgrade = Open port 80, and redirect it to the shop's URL.
email-rehearsal_remedy-redirect = Use the final address as the public URL, or remove the redirect. If it loops, let the CDN reach your server by HTTPS.
email-rehearsal_remedy-blocked = Exempt this path and method from the proxy's password, IP restrictions, bot check and firewall rules, and pass the Origin header on.
email-rehearsal_remedy-too_large = Raise the proxy's limit. In nginx, set `client_max_body_size 64m`.
email-rehearsal_remedy-rate_limited = Raise the proxy's limit, because many buyers can share one address.
email-rehearsal_remedy-upstream = Check the proxy's upstream address and its rate limits, and read its error log.
email-rehearsal_remedy-misrouted = Check the URL. The proxy must pass all of the shop's paths unchanged to `shop.address`, and the console's and /payments/ to `node.http_address`.
email-rehearsal_remedy-other_cluster = Check the DNS records and the proxy's upstreams. All instances need the same master key and `shop.secrets`.
email-rehearsal_remedy-other_origin = Give all instances the same `shop.public_url`.
email-rehearsal_remedy-clock = Synchronise all servers with NTP. Webhooks and the opening depend on the time.
email-rehearsal_remedy-clock_unconfirmed = Synchronise it with NTP, and run `onsale ctl clock`.
email-rehearsal_remedy-cannot_sell = The shop's log has the details.
email-rehearsal_remedy-event_unknown = Check that the shop's API key belongs to this cluster and may sell for this organiser.
email-rehearsal_remedy-content_type = Let the proxy pass scripts and styles to Onsale, with their Content-Type.
email-rehearsal_remedy-policy = Remove it. Onsale sends its own.
email-rehearsal_remedy-camera = Allow `camera=(self)`, so that phones can scan tickets.
email-rehearsal_remedy-body = Let the proxy pass bodies on unchanged.
email-rehearsal_remedy-header = Let the proxy or CDN pass all request headers on.
email-rehearsal_remedy-query = Pass it on, and include it in the cache key.
email-rehearsal_remedy-cookies = Let the proxy or CDN pass Cookie and Set-Cookie on unchanged.
email-rehearsal_remedy-address_lost = Let every proxy set X-Forwarded-For, and list the proxies and the CDN in `shop.trusted_proxies`.
email-rehearsal_remedy-untrusted_proxy = Add that proxy to `shop.trusted_proxies`.
email-rehearsal_remedy-address_unknown = If that is this server's public address, nothing is wrong. If it is a proxy's, let the proxy set X-Forwarded-For, and add it to `shop.trusted_proxies`.
email-rehearsal_remedy-address_forged = Let the proxy set X-Forwarded-For to the address that it sees, and list only your proxies in `shop.trusted_proxies`.
email-rehearsal_remedy-node_is_proxy = List only your proxies in `shop.trusted_proxies`.
email-rehearsal_remedy-cache_header = Keep Onsale's header. In nginx, remove `expires`. In Cloudflare, set Browser Cache TTL to Respect Existing Headers.
email-rehearsal_remedy-private_cached = Make the cache obey Cache-Control, and purge it. In nginx, remove `proxy_ignore_headers`.
email-rehearsal_remedy-live_cached = Make the cache obey Cache-Control, without a minimum lifetime.
email-rehearsal_remedy-buffered = Turn both off for text/event-stream.
email-rehearsal_remedy-metrics = Set `http.metrics_need_key = true`, or block /metrics in the proxy.
email-rehearsal_remedy-no_mail_server = Add one under Settings.
email-rehearsal_remedy-email_off = Turn it on in the checklist.
email-rehearsal_remedy-no_recipient = Rehearse again with a recipient.
email-rehearsal_remedy-no_spf = Publish the TXT record that your mail provider gives you, which begins with v=spf1. Remove includes of providers that you no longer use.
email-rehearsal_remedy-no_dkim = Turn on DKIM for your domain at your mail provider, and publish the records that it shows. If you have, rehearse again with their selector.
email-rehearsal_remedy-no_dmarc = Publish a TXT record at that name. `v=DMARC1; p=none` is enough.
email-rehearsal_remedy-several_records = Merge them into one.
email-rehearsal_remedy-invalid_dkim = Copy the whole record from your mail provider again. An RSA key needs at least 1,024 bits.
email-rehearsal_remedy-invalid_record = End an SPF record with ~all or -all. Give a DMARC record p=none, p=quarantine or p=reject.
email-rehearsal_remedy-spf_lookups = Remove the includes that you do not need.
email-rehearsal_remedy-dkim_selector = Rehearse again with the selector that your mail provider shows, or look for dkim=pass in the test email's headers.
email-rehearsal_remedy-no_dns_answer = Rehearse again. If it persists, check the domain's name servers, or have the operator set `notifications.dns_servers`.
email-rehearsal_remedy-sender_unknown = Look for spf=pass, dkim=pass and dmarc=pass in the test email's headers.
email-rehearsal_remedy-sender_reserved = Send from a domain that you own.
email-rehearsal_remedy-local_relay = Have the operator set `notifications.dns_servers`, or look for spf=pass, dkim=pass and dmarc=pass in the test email's headers.
email-rehearsal_remedy-test_copy = Rehearse on the real installation.
email-rehearsal_remedy-no_backup = Set one up under Backup in the console.
email-rehearsal_remedy-no_recovery_file = Download it under Backup, and keep it away from the server.
email-rehearsal_remedy-backup = Correct it under Backup in the console, or in the `backup` settings.
email-rehearsal_remedy-currency = Choose other accounts for the event, or change its currency.
email-rehearsal_remedy-trial_payment = At the provider, check that the account is activated and has a payment method for this currency.
email-rehearsal_remedy-webhook_rejected = Enter the signing secret or key of this very webhook again, and check the server's clock.
email-rehearsal_remedy-no_webhook = Look at the deliveries of `checkout.session.expired` at Stripe. In a cluster, another node may have received it.
email-rehearsal_remedy-no_webhook_yet = Buy and refund one ticket, and rehearse again.
