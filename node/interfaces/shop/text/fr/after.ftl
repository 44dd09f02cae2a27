### Model-translated; not yet reviewed by a native speaker.

shop-after-back = Retour à votre commande
shop-after-continue = Continuer
shop-after-select_one = Sélectionnez au moins un billet.
shop-after-add_on_alone = Une option nécessite un billet correspondant. Restituez aussi l’option, ou conservez un tel billet.
shop-after-given_away = Vous avez offert ce billet et ne pouvez donc plus le modifier.
shop-after-not_possible = Cette opération n’est pas possible pour ces billets actuellement. Votre commande indique leur état et leurs conditions.
shop-after-incomplete = Le formulaire était incomplet. Veuillez le vérifier et confirmer à nouveau.
shop-after-check_details = Veuillez corriger les champs signalés.
shop-after-email_hint = Nous envoyons le billet à cette adresse.
shop-after-refund = Votre remboursement
shop-after-refund_hint = Le montant est reversé sur votre moyen de paiement, ce qui peut prendre quelques jours. Si vous avez payé ailleurs, adressez-vous à l’organisateur.
shop-after-refund_changed = Le remboursement n’est plus de { $was }. Vos billets sont inchangés. Veuillez vérifier le nouveau montant.
shop-after-price_changed = Le montant à payer n’est plus de { $was }. Rien n’a été débité. Veuillez vérifier le nouveau montant.
shop-after-unsupported = Ce moyen de paiement n’accepte pas ce montant ou cette devise. Veuillez en choisir un autre ou contacter l’organisateur.
shop-after-paid = Vous avez déjà réglé cet achat.
shop-after-view = Voir vos billets
shop-after-not_completed = L’achat n’a pas abouti
shop-after-refused = Le paiement a été refusé et rien n’a été débité. Vous pouvez réessayer avec un autre moyen de paiement.
shop-after-not_paid = Nous n’avons reçu aucun paiement.
shop-after-too_late = Votre paiement de { $amount } est arrivé alors que les billets n’étaient plus disponibles à ce prix. Il vous est intégralement remboursé.
shop-after-return-which = Quels billets souhaitez-vous restituer ?
shop-after-return-quote = Voir le montant remboursé
shop-after-return-value = Payé pour ces billets
shop-after-return-kept = Non remboursé
shop-after-return-related = Retenu lors de restitutions précédentes
shop-after-return-final = Les billets cessent aussitôt d’être valables, et cette opération est définitive.
shop-after-return-confirm = Restituer et recevoir { $amount }
shop-after-return-for_nothing = Restituer sans remboursement
shop-after-return-season = Restituer l’abonnement
shop-after-return-dates =
    { $n ->
        [one] { $n } date restante
       *[other] Les { $n } dates
    }
shop-after-return-season_hint = Un abonnement se restitue en totalité, tant qu’il n’a pas été utilisé. Chaque date est remboursée selon ses conditions.
shop-after-return-season_refused = Une date a été utilisée, a été offerte ou ne peut plus être restituée. L’abonnement reste donc valable. L’organisateur peut rembourser des dates à l’unité.
shop-after-exchange-date = Date
shop-after-exchange-held = Les billets que vous avez choisis pour une autre date sont toujours réservés. Un nouveau choix les remplace.
shop-after-exchange-refunded_on_failure = Si l’échange n’est plus possible à l’arrivée de votre paiement, celui-ci vous est remboursé et vous gardez vos anciens billets.
shop-after-exchange-other_names = Cette date n’est vendue qu’aux personnes que vous avez désignées dans la file d’attente, et vos billets doivent déjà être à leur nom. Veuillez contacter l’organisateur.
shop-after-exchange-which = Quels billets souhaitez-vous échanger ?
shop-after-exchange-old = Vous rendez
shop-after-exchange-new = Nouveaux billets
shop-after-exchange-prices = Les prix ci-dessous concernent les nouveaux achats. Les réductions et les frais peuvent différer pour votre échange. Vous verrez votre prix à l’étape suivante.
shop-after-exchange-hint = Choisissez ce que vous souhaitez à la place. Vous verrez la différence de prix avant toute modification.
shop-after-exchange-from = Départ
shop-after-exchange-to = Arrivée
shop-after-exchange-day = Jour
shop-after-exchange-show = Afficher
shop-after-exchange-quote = Vérifier l’échange
shop-after-exchange-choose = Choisissez vos nouveaux billets.
shop-after-exchange-exactly =
    { $n ->
        [one] Choisissez exactement { $n } place.
       *[other] Choisissez exactement { $n } places.
    }
shop-after-exchange-no_places = Aucune autre place n’est disponible à cette date pour ces billets actuellement.
shop-after-exchange-no_seats = Nous n’avons pas trouvé de telles places pour tout votre groupe. Veuillez faire un autre choix.
shop-after-exchange-other_date = Vous préférez une autre date ?
shop-after-exchange-other_date_hint = Chaque date est vendue séparément. Vérifiez d’abord votre remboursement, puis achetez les nouveaux billets et restituez ceux-ci.
shop-after-exchange-check = Confirmez votre échange
shop-after-exchange-credit = Valeur de vos anciens billets
shop-after-exchange-kept = Frais et retenues
shop-after-exchange-due = À payer
shop-after-exchange-final = Les anciens billets cessent d’être valables une fois l’échange effectué. Vos conditions de remboursement restent les mêmes.
shop-after-exchange-not_reserved = Si les nouveaux billets sont vendus pendant votre paiement, celui-ci vous est remboursé et vous gardez les anciens.
shop-after-exchange-for_refund = Échanger et récupérer { $amount }
shop-after-exchange-unchanged = Cette tentative n’a pas modifié vos billets.
shop-after-exchange-not_completed = L’échange n’a pas abouti
shop-after-give-title = Offrir un billet
shop-after-give-season = Vous n’offrez que cette date. Vous ne pourrez ensuite plus restituer l’abonnement.
shop-after-give-who = À qui est-il destiné ?
shop-after-give-no_email = Cet événement n’envoie pas d’e-mails : nous ne pouvons donc pas remettre de cadeau. Ouvrez le billet depuis votre commande et partagez son lien.
shop-after-give-check = L’adresse est-elle correcte ?
shop-after-give-final = Cette opération est gratuite et définitive. Votre code cesse de fonctionner, et seule cette personne reçoit le nouveau.
shop-after-give-confirm = Envoyer le billet
shop-after-give-edit = Modifier les coordonnées
shop-after-resell-title = Revendre un billet
shop-after-resell-price = Votre prix en { $currency }
shop-after-resell-at_most = Vous pouvez demander { $amount } au maximum.
shop-after-resell-any_price = Le billet a coûté { $amount } hors frais.
shop-after-resell-invalid = Saisissez un montant, par exemple { $example }.
shop-after-resell-step = Le prix doit être un multiple de { $amount }.
shop-after-resell-quote = Voir ce que vous recevrez
shop-after-resell-buyer_pays = L’acheteur paie
shop-after-resell-proceeds = Vous recevez en cas de vente
shop-after-resell-profit = La somme de { $refund } est reversée sur votre moyen de paiement. Le solde de { $profit } est versé séparément après l’événement.
shop-after-resell-hint = Le billet n’est pas utilisable tant qu’il est en vente. Vous pouvez le retirer tant que personne ne l’a acheté.
shop-after-resell-confirm = Mettre en vente à { $amount }
shop-after-resell-edit = Modifier le prix
shop-after-resell-offered = Ce billet est en vente à { $amount }. Retirez-le de la vente pour l’utiliser ou en modifier le prix.
shop-after-resell-withdraw = Retirer de la vente
shop-after-offers-title = Billets en revente
shop-after-offers-hint = Ces billets sont proposés par d’autres acheteurs. Vous recevez un nouveau code que personne d’autre ne détient, sans frais supplémentaires.
shop-after-offers-none = Aucun billet n’est en revente pour le moment
shop-after-offers-event = Retour à l’événement
shop-after-offers-buy = Acheter pour
shop-after-offers-taken = Paiement en cours par un tiers
shop-after-offers-reserved = Réservé à une personne en attente
shop-after-offers-yours = Ces billets vous sont réservés jusqu’au { $time }.
shop-after-offers-queue = Cet événement a une file d’attente. Vous pourrez acheter ces billets quand ce sera votre tour.
shop-after-offers-more = Plus d’offres
shop-after-offers-all = Tous les billets en revente
shop-after-offers-checkout = Acheter un billet en revente
shop-after-offers-terms = En cas de restitution, le remboursement ne dépasse pas le prix d’origine du billet.
