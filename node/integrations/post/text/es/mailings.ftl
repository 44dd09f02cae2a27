### Model-translated; not yet reviewed by a native speaker.

email-mailing-button = Ver sus entradas
email-mailing-reason = Recibe este correo porque aceptó recibir nuestras novedades.
email-mailing-unsubscribe = Darse de baja
email-event_reminder-title = Recordatorio
email-event_reminder-text = Ya falta poco para { $event }. Tenga sus entradas a mano al llegar.
email-event_reminder-button = Ver sus entradas
