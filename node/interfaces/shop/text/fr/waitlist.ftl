### Model-translated; not yet reviewed by a native speaker.

shop-waitlist-note = Si des billets se libèrent, nous les réservons pour la première demande qu’ils peuvent satisfaire et envoyons un e-mail. L’inscription est gratuite.
shop-waitlist-done = Nous vous avons envoyé par e-mail un lien vers votre inscription. Quand ce sera votre tour, nous vous écrirons à nouveau et garderons vos billets pendant { $time } au maximum. Si vous étiez déjà sur la liste, vous gardez votre position. Si aucun e-mail n’arrive, connectez-vous et réinscrivez-vous.
shop-waitlist-minutes = { $n } min
shop-waitlist-hours = { $n } h
shop-waitlist-section = Billets pour
shop-waitlist-any = Les premiers qui se libèrent
shop-waitlist-available = Ces billets sont disponibles : vous pouvez les acheter dès maintenant.
shop-waitlist-position = Vous êtes en position { $n } sur la liste. Un groupe plus petit peut passer avant si trop peu de billets se libèrent pour le vôtre.
shop-waitlist-change = Modifier le nombre de billets
shop-waitlist-changed = Votre modification est enregistrée, et vous gardez votre position.
shop-waitlist-leave = Quitter la liste d’attente
shop-waitlist-reserved = Des billets vous sont réservés
shop-waitlist-until = Nous les gardons jusqu’au { $time }. Vous pourrez choisir les tarifs lors du paiement.
shop-waitlist-buy = Acheter pour { $amount }
shop-waitlist-decline = Refuser et quitter la liste
shop-waitlist-ordered = Ces billets ont été commandés et sont en attente de paiement. Le lien figure dans l’e-mail relatif à ce paiement.
shop-waitlist-ended = Vous n’êtes plus sur la liste d’attente
shop-waitlist-ended_hint = Vous avez acheté les billets ou quitté la liste, ou bien la réservation ou la vente a pris fin.
