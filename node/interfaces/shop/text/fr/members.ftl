### Model-translated; not yet reviewed by a native speaker.

shop-members-title = Adhésions
shop-members-show = Afficher la carte
shop-members-renew = Renouveler
shop-members-period = Valable du { $from } au { $until }.
shop-members-months = Valable { $n } mois à compter du jour de l’achat.
shop-members-address = L’adhésion est liée à l’adresse e-mail que vous indiquez lors du paiement.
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
