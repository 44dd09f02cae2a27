### Model-translated; not yet reviewed by a native speaker.

email-mailing-button = チケットを表示する
email-mailing-reason = このメールは、お知らせの受信に同意いただいた方にお送りしています。
email-mailing-unsubscribe = 配信停止
email-event_reminder-title = まもなく開催
email-event_reminder-text = 「{ $event }」の開催が近づいてまいりました。ご来場の際はチケットをご用意ください。
email-event_reminder-button = チケットを表示する
