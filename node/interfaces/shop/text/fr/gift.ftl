### Model-translated; not yet reviewed by a native speaker.

shop-gift-review = Nous envoyons à cette personne une invitation de votre part. Tant qu’elle n’a pas accepté, le billet reste à vous et vous pouvez reprendre le cadeau.
shop-gift-pending = Proposé à { $email }. Votre code fonctionne jusqu’à son acceptation.
shop-gift-accepted = Envoyé à { $email }. Cette personne peut vous rendre le billet, ou le restituer selon vos conditions. Tout remboursement vous revient.
shop-gift-unreachable = Nous ne pouvons pas prévenir le destinataire de la modification de cet événement. Pour obtenir votre remboursement, reprenez d’abord le cadeau. Son code cessera alors de fonctionner.
shop-gift-recall = Reprendre le cadeau
shop-gift-too_late = Ce cadeau a été accepté ou modifié entre-temps. Votre commande indique qui le détient.
shop-gift-from = Un cadeau de la part de { $name }
shop-gift-invitation = Le billet vous est offert. Acceptez-le pour recevoir votre code d’entrée.
shop-gift-accept = Accepter le billet
shop-gift-decline = Refuser
shop-gift-options = Rendre ou faire rembourser
shop-gift-keep = Garder le billet
shop-gift-sign_in = Pour rendre ce billet ou le faire rembourser, connectez-vous avec l’adresse à laquelle il a été envoyé.
shop-gift-give_back = Le rendre
shop-gift-give_back_hint = La personne qui vous l’a offert récupère le billet, et votre code cesse de fonctionner.
shop-gift-refund = Le faire rembourser
shop-gift-refund_hint = La restitution annule le billet. Le remboursement de { $amount } est versé à son acheteur, sur son moyen de paiement.
shop-gift-done = Merci
shop-gift-given_back = Le billet est revenu à la personne qui l’avait offert.
shop-gift-refunded = Le billet a été restitué. Tout remboursement revient à son acheteur.
