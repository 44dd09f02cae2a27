### Model-translated; not yet reviewed by a native speaker.

shop-members-title = Adhésions
shop-members-show = Afficher la carte
shop-members-renew = Renouveler
shop-members-period = Valable du { $from } au { $until }.
shop-members-months = Valable { $n } mois à compter du jour de l’achat.
shop-members-address = L’adhésion est liée à l’adresse e-mail que vous indiquez lors du paiement.
shop-members-menu = Adhérer
shop-members-none_on_sale = Aucune adhésion n’est en vente pour le moment.
shop-members-join = Adhérer ou renouveler
shop-members-choose = Choisissez votre adhésion
shop-members-count =
    { $n ->
        [one] { $n } adhésion
       *[other] { $n } adhésions
    }
shop-members-add = Ajouter une adhésion
shop-members-about = À propos de cette adhésion
shop-members-yours = Votre adhésion
shop-members-member = Adhérent
shop-members-number = Numéro de carte
shop-members-not_valid = Cette carte n’est pas valable.
shop-members-benefits = Vos avantages
shop-members-enters_all = Entrée gratuite à tous nos événements
shop-members-enters_some = Entrée gratuite à une sélection d’événements
shop-members-enters = Entrée gratuite : { $name }
shop-members-tickets = Tarifs adhérent et préventes pour les événements qui en proposent. Billets adhérent par événement : { $n }.
shop-members-delivery = Vous recevez votre carte par e-mail. Présentez-la sur votre téléphone ou imprimez-la.
shop-members-no_auto_renewal = L’adhésion ne se renouvelle pas automatiquement.
shop-members-renewal = Si cette adresse a déjà une carte, la nouvelle commence à son expiration, et vous ne perdez aucun jour.
shop-members-own = Vous êtes adhérent jusqu’au { $date }.
shop-members-renews_from = Votre nouvelle carte commence le { $date }.
shop-members-same_period = Une autre carte couvrirait la même période.
shop-members-over = Cette adhésion a pris fin le { $date }. La période suivante n’est pas encore en vente.
shop-members-upcoming = Votre adhésion commence le { $date }. Les billets adhérent vous sont proposés à partir de ce jour.
shop-members-sign_in_to_renew = Déjà adhérent ? Connectez-vous pour voir votre carte.
shop-members-public_opens = La vente grand public ouvre le { $time }.
shop-members-opens = La vente ouvre pour vous le { $time }.
shop-members-code = Un code de prévente permet d’acheter plus tôt.
shop-members-sign_in = Vous avez une adhésion ? Connectez-vous pour accéder aux billets adhérents.
shop-members-left =
    { $n ->
        [one] Votre adhésion donne droit à { $n } billet pour cet événement. Les billets supplémentaires relèvent de la vente grand public.
       *[other] Votre adhésion donne droit à { $n } billets pour cet événement. Les billets supplémentaires relèvent de la vente grand public.
    }
shop-members-used = Votre adhésion ne donne plus droit à aucun billet adhérent pour cet événement. Ceux d’un panier comptent aussi.
shop-members-none = { $email } n’a pas d’adhésion valable pour cet événement.
shop-members-unknown = Nous ne pouvons pas vérifier votre adhésion pour le moment. Pour les billets adhérents, actualisez cette page dans quelques instants.
shop-members-status-active = Active
shop-members-status-upcoming = Pas encore valable
shop-members-status-expired = Expirée
shop-members-status-ended = Terminée
shop-members-status-suspended = Suspendue

shop-refusal-MEMBER_LIMIT = Billets adhérents restants pour cet événement : { $left }. N’en choisissez pas davantage, et achetez les autres au tarif public ou dans une autre commande.
