shop-sign_in-title = Sign in
shop-sign_in-lead = Confirm your email address to continue.
shop-sign_in-for_order = To protect your tickets, sign in with the email address of this order.
shop-sign_in-email = Email address
shop-sign_in-send = Email me a link
shop-sign_in-no_password = No password needed. We send you a link and a code, and a cookie keeps you signed in.
shop-sign_in-bad_email = Enter an email address such as ada@example.org.
shop-sign_in-check_email = Check your email
shop-sign_in-sent = We sent an email to { $email }. Open its link or enter its code within { $minutes } minutes.
shop-sign_in-limited = This address has just had several emails, so we sent no new one. Use the latest, or try again in a few minutes.
shop-sign_in-code = Code from the email
shop-sign_in-bad_code = This code is wrong or has expired. Check its ten characters, or ask for a new email.
shop-sign_in-remember = Keep me signed in for 30 days
shop-sign_in-missing = No email? Look in your spam folder.
shop-sign_in-other_address = Use another address
shop-sign_in-resend = Send a new email
shop-sign_in-confirm = Continue as { $email }?
shop-sign_in-expired = This link has expired. Ask for a new one below.
shop-sign_in-used = This email has already been used to sign in. Ask for a new one below.
shop-sign_in-current = Signed in as { $email }
shop-sign_in-sign_out = Sign out
shop-sign_in-at_limit = To continue, sign in with the email address that you are using for these tickets. Your basket is kept.
shop-sign_in-working = Your browser is doing a short check. This takes a few seconds, and then we send your email.
shop-sign_in-no_script = Many sign-in emails have just been requested. Turn on JavaScript to continue now, or try again later.
shop-sign_in-unpaid-title = Replace your unpaid reservation?
shop-sign_in-unpaid-replace = Cancel it and place this order

## The engine's error reasons. A placeholder is a name from the error's metadata.

shop-refusal-ADDRESS_UNVERIFIED = This would exceed a limit per person. Check your other orders under My tickets, or contact the organiser.
shop-refusal-UNPAID_ORDERS = An unpaid reservation under your email address counts towards the limit per person. If it is not yours, or you no longer want it, you can replace it. Any money that still arrives for it will be paid back.
shop-refusal-DISCOUNT_USED = You have already used a discount that is limited per person, so we removed it. Please check the new total.
shop-refusal-LIMIT_PER_BUYER_first = The ticket limit is { $limit } per person.
shop-refusal-TRANSFER_LIMIT = No more tickets can be reserved for a bank transfer at the moment. Choose another payment method, or try again later.
shop-refusal-TRANSFER_LIMIT_buyer = The limit for tickets awaiting a bank transfer is { $max } per person. Choose another payment method, or fewer tickets.
shop-refusal-NO_EMAIL_SERVER = This shop cannot send email at the moment, so you cannot sign in. Contact the organiser. If you have an order, its link still works.
shop-refusal-TOO_MANY_EMAILS = This address has had too many emails. Use the latest one, or try again in a few minutes.
