### Model-translated; not yet reviewed by a native speaker.

shop-checkout-title = Paiement
shop-checkout-reserved_for = Réservé pendant
shop-checkout-reserved_until = Réservé jusqu’au { $time }
shop-checkout-minutes =
    { $n ->
        [one] { $n } minute
       *[other] { $n } minutes
    }
shop-checkout-extend = Prolonger
shop-checkout-extended = Votre réservation a été prolongée.
shop-checkout-warning = Il reste moins de deux minutes. Choisissez « Prolonger » pour garder vos billets.
shop-checkout-last_warning = Il reste moins de deux minutes, et ce délai ne peut pas être prolongé.
shop-checkout-tickets =
    { $n ->
        [one] { $n } billet
       *[other] { $n } billets
    }
shop-checkout-season_tickets =
    { $n ->
        [one] { $n } abonnement
       *[other] { $n } abonnements
    }
shop-checkout-type_of = Tarif pour { $seat }
shop-checkout-remove = Retirer { $item }
shop-checkout-add = Ajouter des billets
shop-checkout-update = Recalculer le total
shop-checkout-changed = Votre panier a changé. Veuillez le vérifier avant de payer.
shop-checkout-page_updated = Cette page a été mise à jour. Rien n’a été débité. Veuillez vérifier la date, le lieu et les conditions de remboursement, puis confirmer à nouveau.
shop-checkout-conditions_changed = La date, le lieu ou les conditions de remboursement ont changé. Rien n’a été débité. Veuillez les vérifier et confirmer à nouveau.
shop-checkout-companion_first = Une place d’accompagnateur est liée à son emplacement pour fauteuil roulant. Retirez d’abord la place d’accompagnateur.
shop-checkout-not_sent = Nous n’avons pas pu confirmer votre modification. Vérifiez votre connexion et réessayez.
shop-checkout-replaced = Ces billets remplacent votre choix précédent. Pour en acheter d’autres, choisissez « Ajouter des billets ».
shop-checkout-total_changed = Le total est passé de { $was } à { $now }. Rien n’a été débité. Veuillez le vérifier et confirmer à nouveau.
shop-checkout-other_trip = Tous les billets d’un panier portent sur le même trajet. Payez d’abord votre panier, ou choisissez les mêmes arrêts.
shop-checkout-too_many_tickets =
    { $n ->
        [one] Vous pouvez acheter au maximum { $n } billet dans cette commande.
       *[other] Vous pouvez acheter au maximum { $n } billets dans cette commande.
    }
shop-checkout-too_many_baskets = Vous avez réservé trop de billets non payés. Payez ou videz un autre panier, ou réessayez plus tard.
shop-checkout-have_code = Un code promo, une carte cadeau ou un bon d’achat ?
shop-checkout-code = Code
shop-checkout-apply = Appliquer
shop-checkout-voucher = Bon d’achat
shop-checkout-code_applied = Appliqué
shop-checkout-code_unlocks = Vous pouvez maintenant choisir le tarif « { $type } ».
shop-checkout-code_used_up = Non appliqué : il est épuisé.
shop-checkout-code_not_now = Non appliqué : il n’est pas valable aujourd’hui.
shop-checkout-code_needs_more = Non appliqué : il nécessite plus de billets, ou d’autres billets.
shop-checkout-code_not_better = Non appliqué : vous bénéficiez déjà d’un meilleur prix.
shop-checkout-code_not_for_these = Non appliqué : il n’est pas valable pour ces billets.
shop-checkout-code_costs_more = Les prix ont augmenté depuis votre réservation : ce code ne vous ferait rien économiser. Vous gardez votre prix, plus avantageux.
shop-checkout-too_many_codes = Une commande peut comporter { $n } codes au maximum. Retirez-en un d’abord.
shop-checkout-your_details = Vos coordonnées
shop-checkout-name = Prénom et nom
shop-checkout-name_missing = Saisissez votre nom.
shop-checkout-email = Adresse e-mail
shop-checkout-email_hint = Nous y envoyons vos billets. Aucun compte n’est nécessaire.
shop-checkout-contact_hint = Pour que l’organisateur puisse vous joindre. Aucun compte n’est nécessaire.
shop-checkout-email_invalid = Saisissez une adresse e-mail, par exemple nom@example.com.
shop-checkout-too_long = Ce texte est trop long. Veuillez le raccourcir.
shop-checkout-kept_days =
    { $n ->
        [one] Ces données sont effacées { $n } jour après l’événement.
       *[other] Ces données sont effacées { $n } jours après l’événement.
    }
shop-checkout-holders = Qui vient ?
shop-checkout-holders_optional = Noms sur les billets (facultatif)
shop-checkout-holders_hint = Ces billets sont nominatifs. Chaque personne présente cette pièce à l’entrée.
shop-checkout-holders_registered = Ces billets sont réservés aux personnes que vous avez désignées dans la file d’attente. Choisissez-en une par billet.
shop-checkout-holder = Prénom et nom
shop-checkout-holder_missing = Saisissez le nom de la personne qui utilisera ce billet.
shop-checkout-document = Numéro de carte d’identité ou de passeport
shop-checkout-document_missing = Saisissez le numéro de la pièce d’identité de cette personne.
shop-checkout-delivery = Mode d’obtention
shop-checkout-digital = Billets sur mobile
shop-checkout-by_email = Par e-mail et sur votre téléphone, dès le paiement de votre commande.
shop-checkout-on_screen = Sur la page de votre commande, dès son paiement. Enregistrez son lien ou imprimez les billets.
shop-checkout-by_email_and_wallet = Par e-mail et dans le Wallet de votre téléphone, dès le paiement de votre commande.
shop-checkout-paper = Billets papier
shop-checkout-by_post = Par courrier, en plus des billets sur mobile.
shop-checkout-free = Gratuit
shop-checkout-address = Adresse postale
shop-checkout-address_hint = Rue, code postal, ville et pays
shop-checkout-address_missing = Saisissez l’adresse à laquelle envoyer les billets.
shop-checkout-payment = Moyen de paiement
shop-checkout-summary = Votre commande
shop-checkout-season = Abonnement pour { $n } dates, à partir du { $date }
shop-checkout-season_terms = Les dates d’un abonnement ne sont ni reprises ni échangées à l’unité, sauf annulation ou report.
shop-checkout-no_withdrawal = Le droit légal de rétractation ne s’applique pas aux billets pour une date déterminée.
shop-checkout-accept = En commandant, vous acceptez les conditions du vendeur.
shop-checkout-terms = Conditions de vente
shop-checkout-privacy = Confidentialité
shop-checkout-tax = Taxes
shop-checkout-tax_included = Dont { $tax } de taxes.
shop-checkout-total = Total
shop-checkout-pay = Payer { $total }
shop-checkout-pay_by_voucher = Payer avec le bon d’achat
shop-checkout-get_free = Obtenir les billets gratuits
shop-checkout-release = Vider le panier
shop-checkout-no_entry = Ces billets ne permettent plus d’entrer. Videz le panier et choisissez-en d’autres.
shop-checkout-no_provider = Le paiement en ligne est indisponible pour le moment. Contactez l’organisateur pour savoir quand ou comment payer.
shop-checkout-unsupported_amount = Ce moyen de paiement n’accepte pas ce montant ou cette devise. Annulez le paiement et choisissez un autre moyen.
shop-checkout-too_many_attempts = Ce panier a fait l’objet de trop de tentatives de paiement. Videz-le, puis réservez à nouveau les mêmes billets.
shop-checkout-other_details = Ce paiement a été commencé avec d’autres coordonnées. Continuez avec celles-ci, ou annulez-le pour utiliser les nouvelles.
shop-checkout-paying = Terminez votre paiement
shop-checkout-paying_hint = Vous avez déjà commencé à payer ces billets. Le montant ne sera débité qu’une fois.
shop-checkout-resume = Accéder à la page de paiement
shop-checkout-cancel = Annuler le paiement
shop-checkout-switch = Payer autrement
shop-checkout-cancel_hint = En payant autrement, vous gardez vos billets. L’annulation les libère, et toute somme reçue par la suite est remboursée.
shop-checkout-refused = Le paiement a été refusé et rien n’a été débité. Vos billets sont toujours réservés. Essayez une autre carte ou un autre moyen de paiement, ou contactez l’organisateur.
shop-checkout-on_its_way = Votre paiement est déjà en cours de traitement : il n’est plus possible de changer de moyen. Veuillez ne pas payer à nouveau.
shop-checkout-method_gone = Le moyen de paiement choisi n’est plus disponible. Rien n’a été débité. Veuillez vérifier le moyen de paiement et confirmer à nouveau.
shop-checkout-checking = Vérification de votre paiement
shop-checkout-checking_hint = Veuillez ne pas payer à nouveau. Vous pouvez fermer cette page : si vous avez payé, vos billets arriveront par e-mail.
shop-checkout-settling_hint = Veuillez ne pas payer à nouveau. Cette page affichera le résultat dès la réponse du prestataire de paiement.
shop-checkout-not_paid_yet = Je n’ai pas encore payé
shop-checkout-not_paid = Le paiement n’a pas abouti. Vos billets sont toujours réservés : vous pouvez réessayer.
shop-checkout-expired = Votre réservation a expiré
shop-checkout-released = Ces billets ne sont plus réservés
shop-checkout-cancelled_hint = Vous avez annulé le paiement, et toute somme reçue par la suite sera remboursée. Vous pouvez réserver à nouveau et payer autrement.
shop-checkout-ended_hint = Nous n’avons reçu aucun paiement. Si les billets sont encore disponibles, vous pouvez reprendre où vous en étiez.
shop-checkout-again =
    { $n ->
        [one] Réserver à nouveau ce billet
       *[other] Réserver à nouveau ces billets
    }
shop-checkout-choose_others = Choisir d’autres billets
shop-checkout-refunding = Votre paiement de { $amount } est arrivé alors que les billets n’étaient plus réservés. Nous le remboursons intégralement.
shop-checkout-refunded = Votre paiement de { $amount } est arrivé alors que les billets n’étaient plus réservés. Il a été intégralement remboursé.
shop-checkout-unmatched = Nous avons reçu { $amount }, ce qui ne correspond pas à cette commande. Veuillez contacter l’organisateur avant de payer à nouveau.
shop-checkout-provider-stripe = Carte et autres moyens
shop-checkout-provider-paypal = PayPal
shop-checkout-provider-unionpay = UnionPay
shop-checkout-provider-bank_transfer = Virement bancaire
shop-checkout-provider-alipay = Alipay
shop-checkout-provider-wechatpay = WeChat Pay
shop-checkout-provider-sandbox = Paiement test (sans argent réel)
shop-checkout-group-condition = Il s’agit d’une offre de groupe. Les billets deviennent valables si { $n } acheteurs participent à temps. Sinon, ils vous sont intégralement remboursés. Cela vaut pour toute la commande. Achetez donc les autres billets séparément.
shop-checkout-group-missing =
    { $n ->
        [one] Il manque { $n } acheteur à votre groupe
       *[other] Il manque { $n } acheteurs à votre groupe
    }
shop-checkout-group-deadline = Vous avez payé. Invitez vos proches avec le lien ci-dessous. Si le groupe n’est pas complet d’ici le { $time }, vous recevrez un remboursement intégral.
shop-checkout-group-new = Vous n’avez pas pu rejoindre le groupe de votre invitation : vous en avez donc créé un nouveau.
shop-checkout-group-copy = Copier le lien d’invitation
shop-checkout-group-copied = Copié
shop-checkout-group-order = Voir votre commande

shop-refusal-BANK_TRANSFER_NOT_OFFERED = Le virement bancaire n’est pas proposé pour ces billets. Veuillez choisir un autre moyen de paiement.
shop-refusal-DOCUMENT_IN_USE = Cette pièce d’identité est déjà utilisée pour un autre billet de cet événement. Chaque personne ne peut avoir qu’un billet. Si ce billet a été restitué, videz ce panier et refaites votre choix.

shop-checkout-map = Plan de salle indiquant vos places
shop-checkout-map_together = Vos places sont côte à côte.
shop-checkout-map_apart = Vos places ne sont pas toutes côte à côte.
