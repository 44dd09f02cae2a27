### Model-translated; not yet reviewed by a native speaker.

email-mailing-button = Voir vos billets
email-mailing-reason = Vous recevez cet e-mail parce que vous avez accepté de recevoir nos actualités.
email-mailing-unsubscribe = Se désabonner
email-event_reminder-title = Rappel
email-event_reminder-text = { $event }, c’est bientôt. Merci de préparer vos billets avant votre arrivée.
email-event_reminder-button = Voir vos billets
