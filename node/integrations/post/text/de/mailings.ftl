### Model-translated; not yet reviewed by a native speaker.

email-mailing-button = Tickets ansehen
email-mailing-reason = Sie erhalten diese E-Mail, weil Sie dem Erhalt unserer Neuigkeiten zugestimmt haben.
email-mailing-unsubscribe = Abbestellen
email-event_reminder-title = Erinnerung
email-event_reminder-text = Bald ist es so weit: { $event }. Bitte halten Sie Ihre Tickets am Einlass bereit.
email-event_reminder-button = Tickets ansehen
