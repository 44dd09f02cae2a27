email-mailing-button = View your tickets
email-mailing-reason = You receive this email because you agreed to hear from us.
email-mailing-unsubscribe = Unsubscribe
email-event_reminder-title = Reminder
email-event_reminder-text = { $event } is coming up. Please have your tickets ready when you arrive.
email-event_reminder-button = View your tickets
